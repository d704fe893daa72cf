"""Tests that `warren compose up` turns host folders into volumes that are populated only once."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.copying import packing
from warren.model.errors import FailedPrecondition

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

DATA = {"README.md": b"read me\n", "app.sqlite": b"SQLite format 3\0" * 50_000}


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Changes to the directory of the project shop, which Alice deploys."""
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("HOME", "/home/alice")


def write_compose(*volumes: str, **others: dict[str, Any]) -> None:
    services = {"web": {"image": "web:1", "volumes": list(volumes)}, **others}
    Path("compose.yaml").write_text(yaml.safe_dump({"services": services}))


def write_files(folder: str, files: dict[str, bytes]) -> None:
    Path(folder).mkdir(exist_ok=True, parents=True)
    for name, content in files.items():
        Path(folder, name).write_bytes(content)


def files_in(manager: InMemoryManager, volume: str = "shop-data") -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in manager.volume_directory(volume).glob("*")}


def mounts_of(manager: InMemoryManager, service: str = "shop-web") -> list[tuple[str, str]]:
    return [(each.type.value, each.source) for each in manager.state.services[service].spec.mounts]


def deploy_as_released(warren: Run, mount: dict[str, str], **more: Any) -> None:
    """Applies the manifest that the previous release generated for a folder mounted at /data."""
    web = {"image": "web:1", "stack": "shop", "mounts": [{**mount, "target": "/data"}]}
    manifest = {"services": {"shop-web": web | more.pop("web", {})}, **more}
    if "type" not in mount:
        manifest["volumes"] = {mount["source"]: {"mode": "0777"}, **more.get("volumes", {})}
    Path("old.yml").write_text(yaml.safe_dump(manifest))
    ran = warren("apply", "-d", "--owner", "shop", "-f", "old.yml")
    assert ran.code == 0, ran.err


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"README.md": b"a"}, {"README.md": b"a"}),
        (DATA, DATA),
        ({str(n): b"" for n in range(60)}, {str(n): b"" for n in range(60)}),
        ({".gitkeep": b""}, {}),
    ],
    ids=["small", "large", "many", "placeholder"],
)
def test_a_writable_folder_becomes_a_volume_with_its_files(
    warren: Run, manager: InMemoryManager, files: dict[str, bytes], expected: dict[str, bytes]
) -> None:
    write_compose("./data:/data")
    write_files("data", files)

    warren("compose", "up", "--dry-run")
    before = dict(manager.state.volumes)
    ran = warren("compose", "up")

    assert (before, ran.out.splitlines()[-1]) == ({}, "volume shop-data: created")
    assert (mounts_of(manager), files_in(manager)) == ([("volume", "shop-data")], expected)


def test_a_volume_is_never_filled_again(warren: Run, manager: InMemoryManager) -> None:
    write_compose("./data:/data")
    write_files("data", DATA)
    warren("compose", "up")
    (manager.volume_directory("shop-data") / "app.sqlite").write_bytes(b"written by the task")
    written = files_in(manager)
    write_files("data", {"later": b"x"})

    again = warren("compose", "up")
    warren("compose", "down")
    after_down = warren("compose", "up")

    assert again.out.splitlines()[-1] == "volume shop-data: unchanged"
    assert (after_down.code, files_in(manager)) == (0, written)


@pytest.mark.parametrize("mount", ["./data:/data", "./data:/data:ro"])
def test_a_volume_stays_when_its_folder_gets_a_file(
    warren: Run, manager: InMemoryManager, mount: str
) -> None:
    write_compose(mount)
    write_files("data", {})
    warren("compose", "up")
    write_files("data", {"README.md": b"a"})

    ran = warren("compose", "up", "-d")

    assert (ran.code, mounts_of(manager), files_in(manager)) == (0, [("volume", "shop-data")], {})


def test_adding_ro_deploys_the_local_files_and_keeps_the_volume(
    warren: Run, manager: InMemoryManager
) -> None:
    write_compose("./data:/data")
    write_files("data", {"app.conf": b"old"})
    warren("compose", "up", "-d")
    write_files("data", {"app.conf": b"new"})
    write_compose("./data:/data:ro")

    ran = warren("compose", "up", "-d")
    configs, mounts = manager.state.services["shop-web"].spec.configs, mounts_of(manager)
    write_compose("./data:/data")
    warren("compose", "up", "-d")

    assert [each.target for each in configs] == ["/data/app.conf"]
    assert ("volume", "shop-data") not in mounts
    assert "its local files replace the volume shop-data" in ran.err
    assert mounts_of(manager) == [("volume", "shop-data")]
    assert files_in(manager) == {"app.conf": b"old"}


def test_an_interrupted_fill_is_completed_by_the_next_up(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_compose("./data:/data")
    write_files("data", DATA)
    pack = packing.pack

    def interrupted(*arguments: Any, **keywords: Any) -> Iterator[bytes]:
        yield from list(pack(*arguments, **keywords))[:-1]
        raise FailedPrecondition("the disk failed")

    with monkeypatch.context() as patch:
        patch.setattr(packing, "pack", interrupted)
        failed = warren("compose", "up")
    left = (dict(manager.state.services), files_in(manager))
    warren("compose", "up")

    assert failed.err.endswith(f"volume shop-data from {Path.cwd()}/data: the disk failed\n")
    assert (left, files_in(manager)) == (({}, {}), DATA)


def test_the_volume_suits_all_services_that_must_share_its_node(
    warren: Run, manager: InMemoryManager
) -> None:
    on_m3 = {"placement": {"constraints": ["node.hostname == m3"]}}
    reader = {"image": "a:1", "volumes": ["./data:/data:ro"]}
    cache = {"image": "a:1", "volumes": ["./cache:/cache"], "deploy": on_m3, "user": "7"}
    write_compose("./data:/data", "./cache:/cache:ro", reader=reader, cache=cache)
    write_files("data", DATA)

    ran = warren("compose", "up", "--wait-timeout", "10s")

    assert (ran.code, mounts_of(manager, "shop-reader")) == (0, [("volume", "shop-data")])
    assert {task.node_id for task in manager.state.tasks.values()} == {"m3"}


@pytest.mark.parametrize(("user", "owner"), [("70", 70), ("", 999)])
def test_the_files_belong_to_a_numeric_user_or_keep_their_owner(
    warren: Run, manager: InMemoryManager, user: str, owner: int
) -> None:
    write_compose(db={"image": "a:1", "volumes": ["./data:/data"], "user": user})
    write_files("data", {"table": b"a"})
    os.chown("data/table", 999, 999)

    warren("compose", "up")

    assert (manager.volume_directory("shop-data") / "table").stat().st_uid == owner


def test_a_folder_that_was_deployed_as_configs_becomes_a_volume(
    warren: Run, manager: InMemoryManager
) -> None:
    web = {"configs": [{"name": "shop-data-a", "target": "/data/a"}]}
    deploy_as_released(
        warren, {"type": "tmpfs"}, web=web, configs={"shop-data-a": {"content": "a"}}
    )
    write_compose("./data:/data")
    write_files("data", {"a": b"a"})

    warren("compose", "up", "-d")

    assert (mounts_of(manager), files_in(manager)) == ([("volume", "shop-data")], {"a": b"a"})


@pytest.mark.parametrize(
    ("path", "volume"),
    [
        ("~/data", "shop-home-data"),
        ("$HOME/data", "shop-home-data"),
        ("${NOT_SET:-~}/data", "shop-home-data"),
        ("../data", "shop-data"),
        ("${PWD}/data", "shop-data"),
        ("/home/alice/data", "shop-home-alice-data"),
    ],
)
def test_the_volume_is_the_same_whoever_deploys(
    warren: Run, monkeypatch: pytest.MonkeyPatch, path: str, volume: str
) -> None:
    write_compose(f"{path}:/data")
    monkeypatch.setenv("PWD", str(Path.cwd()))
    found = []

    for home in ("/home/alice", "/root", "/Users/bob", Path.cwd().parent):
        monkeypatch.setenv("HOME", str(home))
        found += yaml.safe_load(warren("compose", "convert").out)["volumes"]

    assert found == [volume] * 4


@pytest.mark.parametrize("old", ["shop-home-bob-data", "shop-root-data", "shop-data"])
def test_a_volume_with_the_name_of_an_earlier_release_is_kept(
    warren: Run, manager: InMemoryManager, old: str
) -> None:
    deploy_as_released(warren, {"source": old})
    write_compose("~/data:/data")

    first = warren("compose", "up", "-d")
    warren("compose", "down")
    warren("compose", "up", "-d")

    assert f"~/data is the volume {old}, which keeps its data" in first.err
    assert (mounts_of(manager), list(manager.state.volumes)) == ([("volume", old)], [old])


def test_several_volumes_of_an_earlier_release_are_rejected(warren: Run) -> None:
    deploy_as_released(warren, {"source": "shop-root-data"}, volumes={"shop-home-bob-data": {}})
    write_compose("~/data:/data")
    warren("compose", "down")

    ran = warren("compose", "up")

    assert ran.code == 1
    assert "may be in any of the volumes shop-home-bob-data, shop-root-data: mount" in ran.err


@pytest.mark.parametrize(
    ("old", "path", "new"),
    [
        ({"type": "bind", "source": "/Users/bob/data"}, "~/data", ("bind", "/Users/bob/data")),
        ({"type": "bind", "source": "/srv/data"}, "/data", ("bind", "/data")),
        ({"source": "shop-data"}, "/srv/data", ("bind", "/srv/data")),
        ({"source": "shop-data"}, "./other", ("volume", "shop-other")),
    ],
)
def test_a_deployed_mount_changes_only_if_the_file_names_another_path(
    warren: Run, manager: InMemoryManager, old: dict[str, str], path: str, new: tuple[str, str]
) -> None:
    deploy_as_released(warren, old)
    write_compose(f"{path}:/data")

    warren("compose", "up", "-d")

    assert mounts_of(manager) == [new]


def test_folders_with_similar_names_get_separate_volumes(warren: Run) -> None:
    write_compose("./data:/a", "../data:/b")

    assert len(yaml.safe_load(warren("compose", "convert").out)["volumes"]) == 2


def test_notes_explain_replicas_single_files_and_global_services(warren: Run) -> None:
    write_files("data", {"app.db": b"a"})
    many = {"image": "a:1", "volumes": ["./data:/data"], "scale": 2}
    write_compose("./data/app.db:/app.db", many=many)
    converted = warren("compose", "convert")
    write_compose(agent={"image": "a:1", "volumes": ["./data:/data"], "deploy": {"mode": "global"}})
    refused = warren("compose", "convert")

    assert [line.split(": ", 2)[-1] for line in converted.err.splitlines()] == [
        "./data becomes the volume shop-data, which is filled from the folder only once. Copy "
        "later changes with warren cp, or add :ro to deploy the files as configs. All replicas "
        "share it and run on its node",
        "./data/app.db becomes the config shop-data-app-db, which is read-only: if tasks write to "
        "it, mount its folder instead",
        f"warren apply creates this volume empty; populate it with warren cp {Path.cwd()}/data/. "
        "volume:shop-data",
    ]
    assert "./data is writable, so it becomes a volume on one node" in refused.err
