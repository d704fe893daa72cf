"""Tests `warren cp` with the real manager and worker code. A directory simulates the container."""

import io
import os
import stat
import sys
import tarfile
from dataclasses import replace
from pathlib import Path

import pytest
from warren.model.services import MountSpec, Placement
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

LARGE = bytes(range(256)) * 6000
"""Data that exceeds a stream's flow control window."""


@pytest.fixture
def container(manager: InMemoryManager, tmp_path: Path) -> Path:
    """Returns the root directory of the task web.1, which runs as the user app."""
    root = tmp_path / "container"
    (root / "etc").mkdir(parents=True)
    (root / "srv").mkdir()
    (root / "etc/passwd").write_text("app:x:1234:1235::/work:/bin/sh\ndb:x:70:71::/:/bin/sh\n")
    (root / "etc/group").write_text("staff:x:50:app\n")
    manager.hosts.commands.root, manager.hosts.commands.user = root, (1234, 1235)
    manager.put(a_spec("web"))
    return root


@pytest.fixture(autouse=True)
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Creates a subdirectory of the current directory with one entry of each file type."""
    site = tmp_path / "here/site"
    (site / "empty").mkdir(parents=True, mode=0o750)
    (site / "a b: c").write_bytes(LARGE)
    (site / os.fsdecode(b"caf\xe9")).touch(0o600)
    (site / "run").write_text("#!")
    (site / "run").chmod(0o755)
    (site / "link").symlink_to("/etc/hostname")
    monkeypatch.chdir(site.parent)
    return site


def tree(root: Path) -> dict[str, tuple[str, object]]:
    def content(path: Path) -> object:
        return path.readlink() if path.is_symlink() else path.is_file() and path.read_bytes()

    return {
        str(path.relative_to(root)): (stat.filemode(path.lstat().st_mode), content(path))
        for path in root.rglob("*")
    }


def owners(root: Path) -> set[tuple[int, int]]:
    return {(path.lstat().st_uid, path.lstat().st_gid) for path in (root, *root.rglob("*"))}


def an_archive(*members: tuple[str, str]) -> bytes:
    """Returns a tar archive. Each member is a name and a symlink target, which is empty for a
    regular file.
    """
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, target in members:
            member = tarfile.TarInfo(name)
            member.type, member.linkname = tarfile.SYMTYPE if target else tarfile.REGTYPE, target
            member.size = 0 if target else 2000
            archive.addfile(member, io.BytesIO(b"x" * member.size))
    return buffer.getvalue()


def pipe(monkeypatch: pytest.MonkeyPatch, data: bytes) -> None:
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(data)))


def test_a_directory_is_copied_to_a_task_and_back(warren: Run, container: Path, site: Path) -> None:
    sent = warren("cp", "site", "web.1:/srv")
    fetched = warren("cp", "web:srv/site", "./back:up")

    assert [(ran.code, ran.out, ran.err) for ran in (sent, fetched)] == [(0, "", "")] * 2
    assert tree(container / "srv/site") == tree(Path("back:up")) == tree(site)
    assert owners(container / "srv/site") == {(1234, 1235)}
    assert owners(Path("back:up")) == {(os.getuid(), os.getgid())}


@pytest.mark.parametrize(
    ("arguments", "created"),
    [
        (["site", "web:/srv/new"], "srv/new/run"),
        (["site/", "web:/srv"], "srv/site/run"),
        (["site/.", "web:/srv"], "srv/run"),
        (["site/.", "web:/srv/new/"], "srv/new/run"),
        (["site/run", "web:/srv/"], "srv/run"),
        (["site/run", "web:/srv/a:b"], "srv/a:b"),
        (["site/run", "web:"], "run"),
        (["--parents", "site/run", "web:/a/b/"], "a/b/run"),
        (["--parents", "site/run", "web:/a/b"], "a/b"),
    ],
)
def test_the_destination_follows_the_rules_of_docker_cp(
    warren: Run, container: Path, arguments: list[str], created: str
) -> None:
    assert warren("cp", *arguments).err == ""
    assert (container / created).read_text() == "#!"


@pytest.mark.parametrize(
    ("options", "user", "owner"),
    [
        ([], (0, 0), (70, 71)),
        (["--chown", "db:staff"], (1234, 1235), (70, 50)),
        (["--chown", "9"], (1234, 1235), (9, 1235)),
        (["-a"], (1234, 1235), (os.getuid(), os.getgid())),
    ],
)
def test_files_get_the_requested_owner_or_for_root_the_directory_owner(
    warren: Run,
    manager: InMemoryManager,
    container: Path,
    options: list[str],
    user: tuple[int, int],
    owner: tuple[int, int],
) -> None:
    manager.hosts.commands.user = user
    os.chown(container / "srv", 70, 71)

    warren("cp", *options, "site", "web:/srv")

    assert owners(container / "srv/site") == {owner}


def test_a_dry_run_lists_the_changes_that_the_next_copy_makes(
    warren: Run, container: Path, site: Path
) -> None:
    warren("cp", "site", "web:/srv")
    before = tree(container)
    (site / "a b: c").write_bytes(LARGE[:-1] + b"!")
    (site / "run").chmod(0o700)
    (site / "empty/new").touch()

    planned = warren("cp", "--dry-run", "site", "web:/srv")
    untouched = tree(container)
    warren("cp", "site", "web:/srv")

    assert planned.out.splitlines()[1:] == [
        "replaced    /srv/site/a b: c",
        "created     /srv/site/empty/new",
        "attributes  /srv/site/run",
    ]
    assert (untouched, tree(container / "srv/site")) == (before, tree(site))


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["nothing", "web:/srv"], "/here/nothing: No such file or directory"),
        (["web:/nothing", "."], "cannot read /nothing: No such file or directory"),
        (["site", "web:/no/parent"], "cannot write /no/parent: No such file or directory"),
        (["site/run", "web:/new/"], "directory /new/ does not exist"),
        (["site", "web:/etc/passwd"], "cannot replace the file /etc/passwd with a directory"),
        (["--chown", "nobody", "site", "web:/srv"], "user nobody not found in /etc/passwd"),
        (["site", "db:/srv"], "task db not found"),
        (["site", "volume:data/"], "volume data not found"),
        (["site", "./a:b"], "the source or the destination must be TASK:PATH or volume:NAME/PATH"),
        (["web:/a", "web:/b"], "the source or the destination must be local"),
    ],
)
def test_an_error_names_its_cause(
    warren: Run, container: Path, arguments: list[str], message: str
) -> None:
    ran = warren("cp", *arguments)

    assert ran.code == 1
    assert message in ran.err


def test_links_in_a_container_are_resolved_inside_it(
    warren: Run, container: Path, tmp_path: Path
) -> None:
    (container / "absolute").symlink_to("/srv")
    (container / "relative").symlink_to("../../../srv")

    warren("cp", "site/run", "web:/absolute/a")
    warren("cp", "site/run", "web:/../relative/b")
    warren("cp", "web:/absolute", "link")
    warren("cp", "-L", "web:/absolute", "target")

    assert Path("link").readlink() == Path("/srv")
    assert sorted(tree(Path("target"))) == sorted(tree(container / "srv")) == ["a", "b"]


@pytest.mark.parametrize("members", [[("../etc/new", "")], [("up", "../etc"), ("up/new", "")]])
def test_an_archive_cannot_write_outside_the_destination(
    warren: Run, container: Path, monkeypatch: pytest.MonkeyPatch, members: list[tuple[str, str]]
) -> None:
    pipe(monkeypatch, an_archive(*members))

    assert warren("cp", "-", "web:/srv").code == 1
    assert not (container / "etc/new").exists()


def test_a_local_link_below_the_destination_is_not_followed(warren: Run, container: Path) -> None:
    (container / "srv/sub").mkdir()
    (container / "srv/sub/file").touch()
    Path("back").mkdir()
    Path("back/sub").symlink_to("../site/empty")

    ran = warren("cp", "web:/srv/.", "back")

    assert "cannot replace the symbolic link" in ran.err
    assert tree(Path("site/empty")) == {}


@pytest.mark.parametrize("size", [2560, 4000])
def test_a_truncated_archive_fails_and_leaves_no_partial_file(
    warren: Run, container: Path, monkeypatch: pytest.MonkeyPatch, size: int
) -> None:
    pipe(monkeypatch, an_archive(("first", ""), ("second", ""))[:size])

    ran = warren("cp", "-", "web:/srv")

    assert "the input is not a complete tar archive" in ran.err
    assert list(tree(container / "srv")) == ["first"]


def test_an_unused_volume_goes_to_a_node_that_suits_its_service(
    warren: Run, manager: InMemoryManager, site: Path
) -> None:
    warren("volume", "create", "data", "--uid", "70")
    mount, on_m2 = MountSpec(source="data", target="/d"), Placement(constraints=("node.name==m2",))
    manager.put(replace(a_spec("db"), replicas=0, mounts=(mount,), placement=on_m2))

    empty = warren("cp", "volume:data", "back")
    warren("cp", "site/.", "volume:data")
    warren("cp", "volume:data", "back")
    elsewhere = warren("cp", "--node", "m1", "site", "volume:data/")

    assert empty.err == "warren: volume data is empty: it has not been used yet\n"
    assert tree(manager.volume_directory("data")) == tree(Path("back")) == tree(site)
    assert owners(manager.volume_directory("data")) == {(70, 0)}
    assert elsewhere.err == "warren: volume data is on m2, not on m1\n"


@pytest.mark.usefixtures("site")
def test_a_dry_run_into_an_unused_volume_lists_the_files_and_pins_nothing(warren, manager):
    warren("volume", "create", "data")

    unused = warren("cp", "--dry-run", "site", "volume:data")
    node = manager.state.volumes["data"].node_id
    Path("empty").mkdir()
    warren("cp", "empty/.", "volume:data")

    assert (unused, node) == (warren("cp", "--dry-run", "site", "volume:data"), "")


@pytest.mark.parametrize("words", [["cp", "site", "web:/srv"], ["exec", "-nu", "app", "web", "id"]])
def test_older_workers_and_managers_reject_the_copy(
    warren: Run, manager: InMemoryManager, container: Path, words: list[str]
) -> None:
    manager.downgrade_workers()
    of_worker = warren(*words)
    manager.faults.unimplemented = {"Copy", "ExecStreamAsUser"}
    of_manager = warren(*words)

    assert "node m1 runs an older release of Warren, which cannot" in of_worker.err
    assert "the manager runs an older release" in of_manager.err
    assert (of_worker.code, of_manager.code, manager.hosts.commands.started) == (1, 1, [])
