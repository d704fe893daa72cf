"""Tests deploying folders and files that are too large for configs, with the real manager."""

import os
from pathlib import Path

import pytest
from warren.compose.converting import files

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run
from tests.unit.cli.commands.test_compose_folders import files_in, write_compose, write_files

SITE = {f"{number}.html": b"page" for number in range(60)}
LARGE = b"x" * 600_000


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")


def up(warren: Run, manager: InMemoryManager) -> str:
    """Deploys the project, and returns the name of the volume that its service mounts."""
    ran = warren("compose", "up")
    assert ran.code == 0, ran.err
    (mount,) = manager.state.services["shop-web"].spec.mounts
    return mount.source


def test_each_change_is_deployed_and_the_previous_copy_is_kept(
    warren: Run, manager: InMemoryManager
) -> None:
    write_compose("./site:/site:ro")
    write_files("site", SITE)
    write_files("site/.git", {"HEAD": b"1"})

    first = up(warren, manager)
    write_files("site/.git", {"HEAD": b"2"})
    os.utime("site/0.html", (0, 0))
    assert up(warren, manager) == first
    write_files("site", {"0.html": b"news"})
    second = up(warren, manager)
    assert up(warren, manager) == second

    assert files_in(manager, first) == SITE
    assert files_in(manager, second) == SITE | {"0.html": b"news"}
    Path("site/1.html").unlink()
    assert f"{first} is an outdated copy" in warren("compose", "up", "--dry-run").err
    assert first in manager.state.volumes
    third = up(warren, manager)
    assert {name for name, each in manager.state.volumes.items() if not each.removing} == {
        second,
        third,
    }


def test_a_large_read_only_file_is_mounted_from_its_copy(
    warren: Run, manager: InMemoryManager
) -> None:
    write_compose("./geo.mmdb:/etc/geo:ro")
    Path("real").write_bytes(LARGE)
    Path("geo.mmdb").symlink_to("real")

    volume = up(warren, manager)

    (mount,) = manager.state.services["shop-web"].spec.mounts
    assert (mount.file, mount.target, mount.read_only) == ("geo.mmdb", "/etc/geo", True)
    assert files_in(manager, volume) == {"geo.mmdb": LARGE}


@pytest.mark.parametrize("later", [b"small", LARGE * 2, None], ids=["small", "large", "missing"])
def test_a_large_writable_file_keeps_its_data(
    warren: Run, manager: InMemoryManager, later: bytes | None
) -> None:
    write_compose("./app.db:/app.db")
    Path("app.db").write_bytes(LARGE)
    volume = up(warren, manager)
    before = manager.state.services["shop-web"].spec

    Path("app.db").unlink()
    if later is not None:
        Path("app.db").write_bytes(later)
    up(warren, manager)

    assert manager.state.services["shop-web"].spec == before
    assert files_in(manager, volume) == {"app.db": LARGE}


def test_a_folder_above_the_limit_is_rejected(warren: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(files, "SNAPSHOT_BYTES_MAX", 512 * 1024)
    write_compose("./media:/media:ro")
    write_files("media", {"film": LARGE})

    ran = warren("compose", "up")

    assert ran.code == 1
    assert "./media is larger than 512 KiB: use a node path" in ran.err
