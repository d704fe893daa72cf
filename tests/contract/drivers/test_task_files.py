"""Tests the `TaskFiles` contract, and behavior specific to a real host."""

import shutil
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from warren.drivers.files.protocols import PlacedFile, TaskFiles
from warren.drivers.files.task_files import HostTaskFiles
from warren.drivers.host.protocols import Mount
from warren.model.errors import DriverError
from warren.model.identities import DIRECTORY
from warren.model.secrets import FileKey, FileKind, TaskFile
from warren.testing.fake_task_files import FakeTaskFiles

from tests.contract.support.identities import a_stored_identity

SECRET = TaskFile(key=FileKey(kind=FileKind.SECRET, name="db", number=2), data=b"marker-51")
CONFIG = TaskFile(key=FileKey(kind=FileKind.CONFIG, name="nginx", number=1), data=b"\0\xff")


@pytest.fixture
def memory() -> Iterator[Path]:
    """Provides a directory on tmpfs."""
    directory = Path(tempfile.mkdtemp(dir="/dev/shm", prefix="warren-"))
    yield directory
    shutil.rmtree(directory)


@pytest.fixture(params=["host", "fake"])
def open_files(
    request: pytest.FixtureRequest, memory: Path, tmp_path: Path
) -> Callable[[], TaskFiles]:
    """Provides a function that opens one host's task files, as each new worker process does."""
    fake = FakeTaskFiles()
    if request.param == "fake":
        return lambda: fake
    return lambda: HostTaskFiles(memory / "run", tmp_path / "state")


def test_the_next_worker_has_what_was_kept(open_files: Callable[[], TaskFiles]) -> None:
    assert open_files().kept() == ()
    for file in (SECRET, CONFIG):
        open_files().keep(file)

    assert set(open_files().kept()) == {SECRET, CONFIG}

    for _ in range(2):
        open_files().drop(SECRET.key)
    assert open_files().kept() == (CONFIG,)


def test_placed_files_are_mounted_until_they_are_removed(
    open_files: Callable[[], TaskFiles],
) -> None:
    files = open_files()
    placed = (
        PlacedFile(path="/run/secrets/db", data=b"one"),
        PlacedFile(path="/etc/nginx.conf", data=b"two"),
        PlacedFile(path="/run/secrets/tls/key", data=b"three"),
        PlacedFile(path="/run/configs/x", data=b"four"),
    )

    mounts = files.place("web-1-a", placed)

    targets = [mount.target for mount in mounts]
    assert targets == ["/run/secrets", "/etc/nginx.conf", "/run/configs/x"]
    assert files.place("web-1-a", placed) == mounts
    assert open_files().task_ids() == {"web-1-a"}
    for _ in range(2):
        files.remove("web-1-a")
    assert files.task_ids() == frozenset()
    assert files.place("web-2-a", ()) == ()


def test_files_match_their_spec_and_are_private(memory: Path, tmp_path: Path) -> None:
    files = HostTaskFiles(memory, tmp_path)
    placed = (
        PlacedFile(path="/run/secrets/tls/key", data=b"one", uid=70, gid=71, mode=0o440),
        PlacedFile(path="/etc/nginx.conf", data=b"two", mode=0o444),
    )

    mounts = files.place("web-1-a", placed)

    root = memory / "tasks/web-1-a"
    assert mounts == (
        Mount(source=root / "secrets", target="/run/secrets"),
        Mount(source=root / "configs/0", target="/etc/nginx.conf"),
    )
    key = root / "secrets/tls/key"
    status = key.stat()
    assert (status.st_uid, status.st_gid, status.st_mode & 0o7777) == (70, 71, 0o440)
    assert (key.read_bytes(), (root / "configs/0").read_bytes()) == (b"one", b"two")
    assert (memory / "tasks").stat().st_mode & 0o7777 == 0o700
    assert (root / "secrets/tls").stat().st_mode & 0o7777 == 0o755


def test_a_container_that_has_the_files_keeps_them_when_they_are_placed_again(
    memory: Path, tmp_path: Path
) -> None:
    files = HostTaskFiles(memory, tmp_path)
    placed = (PlacedFile(path="/run/secrets/db", data=b"one"),)
    directory = files.place("web-1-a", placed)[0].source
    before = directory.stat().st_ino

    files.place("web-1-a", placed)

    assert directory.stat().st_ino == before
    assert [path.name for path in directory.iterdir()] == ["db"]


def test_a_secret_goes_to_no_disk(memory: Path, tmp_path: Path) -> None:
    files = HostTaskFiles(memory, tmp_path)

    files.keep(SECRET)
    files.place("web-1-a", (PlacedFile(path="/run/secrets/db", data=SECRET.data),))

    assert list(tmp_path.rglob("*")) == []
    kept = memory / "files/db.2"
    assert kept.stat().st_mode & 0o7777 == 0o400


def test_a_directory_that_is_on_a_disk_is_refused(memory: Path) -> None:
    files = HostTaskFiles(Path("/proc/warren"), memory)

    with pytest.raises(DriverError, match=r"^/proc/warren is on proc \(/proc\), but secrets must"):
        files.keep(SECRET)
    with pytest.raises(DriverError, match="secrets must be stored only in memory"):
        files.place("web-1-a", (PlacedFile(path="/run/secrets/db", data=b"one"),))


def test_an_identity_outlasts_the_worker_and_ends_with_the_tasks_files(
    open_files: Callable[[], TaskFiles],
) -> None:
    open_files().keep_identity("web-1-a", a_stored_identity(1))
    open_files().keep_identity("web-1-a", a_stored_identity(2))
    mount = open_files().place_identity("web-1-a", "", a_stored_identity(2).identity, None)

    assert (mount.target, mount.read_only, mount.private_key) == (DIRECTORY, True, "key.pem")
    assert open_files().kept_identities() == {"web-1-a": a_stored_identity(2)}
    assert open_files().task_ids() == {"web-1-a"}
    open_files().remove("web-1-a")
    assert open_files().kept_identities() == {}


def test_a_renewal_replaces_the_files_of_all_containers_and_keeps_one_older_set(
    memory: Path, tmp_path: Path
) -> None:
    files, first = HostTaskFiles(memory, tmp_path), a_stored_identity(1).identity
    mounts = [files.place_identity("web-1-a", name, first, None) for name in ("", "main")]

    for number in (2, 3, 4):
        files.keep_identity("web-1-a", a_stored_identity(number))

    for directory in (each.source for each in mounts):
        texts = [(directory / name).read_text() for name in ("cert.pem", "key.pem", "ca.pem")]
        sets = (each for each in directory.iterdir() if not each.is_symlink())
        assert texts == ["cert4", "key4", "ca4"]
        assert {(each / "cert.pem").read_text() for each in sets} == {"cert3", "cert4"}


def test_a_corrupt_identity_is_ignored(memory: Path, tmp_path: Path) -> None:
    files = HostTaskFiles(memory, tmp_path)
    files.keep_identity("web-1-a", a_stored_identity())

    (memory / "tasks/web-1-a/identity/state.json").write_text("[]")

    assert files.kept_identities() == {}


def test_a_key_is_never_written_to_disk(memory: Path) -> None:
    with pytest.raises(DriverError, match="only in memory"):
        HostTaskFiles(Path("/proc/warren"), memory).keep_identity("web-1-a", a_stored_identity())
