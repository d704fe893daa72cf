"""Tests the driver for restic, with the program that hosts get and restic's own server."""

import os
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.restic import process, volumes
from warren.drivers.restic.repository import Repository, RepositoryLocked
from warren.model.backup_targets import BackupTarget
from warren.model.errors import DriverError, WarrenError

from tests.contract.support import self_signed
from tests.harness import backup_storage
from tests.harness.commands import run

QUOTA = 4_000_000
OTHER_HOST = ("unshare", "--uts", "sh", "-c", 'hostname other; exec "$@"', "sh")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Yields a directory and a target, whose repository `base` has one snapshot of `base`."""
    directory = tmp_path_factory.mktemp("restic")
    backup_storage.restic(directory)
    self_signed.write(directory, "127.0.0.1")
    tls = ("--tls", f"--tls-cert={directory}/certificate.pem", f"--tls-key={directory}/key.pem")
    with backup_storage.rest(directory, "--no-auth", f"--max-size={QUOTA}", *tls) as port:
        target = BackupTarget(
            repository=f"rest:https://127.0.0.1:{port}",
            password=backup_storage.PASSWORD,
            ca_certificate=(directory / "certificate.pem").read_text(),
        )
        (directory / "base").mkdir()
        (directory / "base/file").write_bytes(os.urandom(50_000))
        base = Repository(directory / "bin/restic", target, "base")
        yield directory, target, base.store(directory / "base", "first", may_create=True)


class Storage:
    """A copy of the repository `base`."""

    def __init__(self, server, name):
        self._directory, self._target, self.snapshot = server
        self._name, self.files = name, self._directory / "data" / name
        shutil.copytree(self._directory / "data/base", self.files)

    def open(self, **changes):
        target = replace(self._target, **changes)
        return Repository(self._directory / "bin/restic", target, self._name)

    def listing(self):
        return sorted(self.files.rglob("*"))


@pytest.fixture
def storage(server, tmp_path):
    return Storage(server, tmp_path.name)


@pytest.fixture
def volume(tmp_path):
    (tmp_path / "volume").mkdir()
    (tmp_path / "volume/old").write_text("old")
    return tmp_path / "volume"


def names(directory):
    return [each.name for each in directory.iterdir()]


def failure(action, *arguments, **options):
    with pytest.raises(WarrenError) as raised:
        action(*arguments, **options)
    assert "\n" not in str(raised.value)
    return str(raised.value)


async def test_a_process_stores_and_restores_the_directory_with_its_owner(storage, volume):
    os.chown(volume, 999, 998)
    volume.chmod(0o2750)
    volumes.inside(volume, "r1", "part").mkdir()
    part, new = volume.with_name("part"), volume.with_name("new")

    (stored,) = await process.call(storage.open().store, volume, "own", exclude=volumes.WORK)
    await process.call(volumes.fetch, storage.open(), stored, part, new)

    found = new.stat()
    assert (found.st_uid, found.st_gid, found.st_mode & 0o7777) == (999, 998, 0o2750)
    assert (names(new), part.exists()) == (["old"], False)


def test_retention_spares_other_series(storage, volume):
    repository = storage.open()
    _, second = (repository.store(volume, "own") for _ in range(2))

    repository.expire("own", {"last": 1})

    assert [each.id for each in repository.snapshots()] == [storage.snapshot.id, second.id]


def test_a_wrong_password_changes_nothing(storage, volume):
    before, repository = storage.listing(), storage.open(password="another-password")

    message = failure(repository.store, volume, "own", may_create=True)

    assert message == f"the password of repository {repository.location} is wrong"
    assert storage.listing() == before


def test_an_emptied_repository_is_not_created_again(storage, volume):
    shutil.rmtree(storage.files)

    assert "earlier backups were stored there" in failure(storage.open().store, volume, "own")
    assert storage.listing() == []


def test_an_unknown_ca_is_named(storage, monkeypatch):
    monkeypatch.setattr("warren.drivers.restic.repository._OPEN_SECONDS", 0)

    assert "unknown authority" in failure(storage.open(ca_certificate="").snapshots)


def test_a_full_server_is_reported_while_restic_retries(server, storage, volume):
    def give_up(_percent, error):
        if error:
            raise DriverError(error)

    (volume / "big").write_bytes(os.urandom(QUOTA))
    repository = Repository(
        server[0] / "bin/restic", server[1], storage.files.name, progress=give_up
    )

    assert "Insufficient Storage" in failure(repository.store, volume, "own")
    assert len(names(storage.files / "snapshots")) == 1


def wrapped(server, storage, volume, backup):
    """Returns the repository with a shell command in the place of `restic backup`."""
    program = volume.with_name("restic")
    start = f'#!/bin/sh\nset -- {server[0]}/bin/restic "$@"\n'
    program.write_text(f'{start}case "$*" in *" backup "*) {backup};; *) exec "$@";; esac\n')
    program.chmod(0o755)
    return Repository(program, server[1], storage.files.name)


UNREADABLE = 'chmod 0 volume/old; setpriv --bounding-set=-dac_override,-dac_read_search "$@"'
REPLACED = '"$@"; mv volume gone; mkdir volume'
FAULTS = pytest.mark.parametrize(
    ("fault", "cause"),
    [(UNREADABLE, "volume/old"), (REPLACED, "was replaced during the backup")],
    ids=["unreadable", "replaced"],
)


@FAULTS
def test_a_faulty_backup_is_deleted_again(server, storage, volume, fault, cause):
    assert cause in failure(wrapped(server, storage, volume, fault).store, volume, "own")
    assert len(names(storage.files / "snapshots")) == 1


async def test_an_interrupted_backup_is_not_listed_and_the_next_deletes_it(server, storage, volume):
    killed = wrapped(server, storage, volume, f"{UNREADABLE}; kill -9 $PPID")
    repository = storage.open()
    with pytest.raises(DriverError, match="ended without a result"):
        await process.call(killed.store, volume, "first")
    assert len(names(storage.files / "snapshots")) == 2
    assert repository.snapshots() == (storage.snapshot,)

    repository.expire("first", {"last": 1})
    stored = repository.store(volume, "first")

    assert repository.snapshots() == (storage.snapshot, stored)
    assert len(names(storage.files / "snapshots")) == 2


def test_a_backup_fails_if_its_snapshot_is_deleted_meanwhile(server, storage, volume):
    delete = f"find {storage.files}/snapshots -type f ! -name {storage.snapshot.id} -delete"
    repository = wrapped(server, storage, volume, f'"$@"; {delete}')

    assert "was not saved" in failure(repository.store, volume, "first")


def test_an_unchanged_file_is_not_read_again(server, storage, volume):
    output = volume.with_name("output")
    repository = wrapped(server, storage, volume, f'"$@" | tee {output}')

    first, second = (repository.store(volume, "own", tags=("a", "b")) for _ in range(2))

    assert '"files_unmodified":1' in output.read_text()
    assert (first.series, first.tags, first.size, second.size) == ("own", ("a", "b"), 3, 3)
    assert first.added > 0


def test_a_server_that_refuses_deletions_takes_backups(server, tmp_path, volume):
    with backup_storage.rest(tmp_path, "--no-auth", "--append-only") as port:
        target = replace(server[1], repository=f"rest:http://127.0.0.1:{port}", ca_certificate="")
        repository = Repository(server[0] / "bin/restic", target)

        stored = repository.store(volume, "own", may_create=True)

        assert repository.snapshots() == (stored,)


def test_a_corrupt_pack_fails_the_restore_and_is_named(storage, tmp_path):
    pack = max((storage.files / "data").glob("*/*"), key=lambda each: each.stat().st_size)
    pack.write_bytes(bytes(1000) + pack.read_bytes()[1000:])
    part, new = tmp_path / "part", tmp_path / "new"

    message = failure(volumes.fetch, storage.open(), storage.snapshot, part, new)

    assert pack.name[:8] in message
    assert names(tmp_path) == []


def leave_lock(server, storage, *prefix):
    directory, target, _ = server
    variables = (f"RESTIC_PASSWORD={target.password}", f"RESTIC_REPOSITORY={storage.files}")
    killed = ("backup", "--no-cache", "--stdin-from-command", "--", "sh", "-c", "kill -9 $PPID")
    run(
        "sh",
        "-c",
        '"$@" || true',
        "sh",
        *prefix,
        "env",
        *variables,
        directory / "bin/restic",
        *killed,
    )
    assert names(storage.files / "locks")


def test_the_lock_of_a_killed_run_does_not_block_retention(server, storage):
    leave_lock(server, storage)

    storage.open().expire("first", {"last": 1})

    assert names(storage.files / "locks") == []


async def test_the_lock_of_another_host_stays_and_is_reported_as_such(server, storage):
    leave_lock(server, storage, *OTHER_HOST)

    with pytest.raises(RepositoryLocked, match=" on other "):
        await process.call(storage.open().check)

    assert names(storage.files / "locks")


@FAULTS
def test_a_faulty_snapshot_that_a_lock_keeps_is_not_listed(server, storage, volume, fault, cause):
    leave_lock(server, storage, *OTHER_HOST)

    message = failure(wrapped(server, storage, volume, fault).store, volume, "first")

    assert storage.open().snapshots() == (storage.snapshot,)
    assert cause in message


def test_the_shared_lock_of_another_host_does_not_block_a_backup(server, storage, volume):
    leave_lock(server, storage, *OTHER_HOST)

    stored = storage.open().store(volume, "first")

    assert storage.open().snapshots() == (storage.snapshot, stored)


@pytest.mark.parametrize("renames", range(6))
def test_an_interrupted_replacement_is_completed(volume, monkeypatch, renames):
    (volume / "both").write_text("old")
    new = volumes.inside(volume, "r1", "new")
    new.mkdir(mode=0o750)
    for name in ("both", "new"):
        (new / name).write_text("new")
    rename, left = Path.rename, iter(range(renames))

    def interrupted(path, target):
        next(left)
        return rename(path, target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "rename", interrupted)
        patch.setattr(volumes, "discard", lambda _: next(iter(())))
        with pytest.raises(StopIteration):
            volumes.replace(volume, "r1")
    volumes.replace(volume, "r1")

    assert {each.name: each.read_text() for each in volume.iterdir()} == {
        "both": "new",
        "new": "new",
    }
    assert volume.stat().st_mode & 0o777 == 0o750


def test_nothing_is_replaced_without_the_restored_data(volume):
    assert failure(volumes.replace, volume, "r1") == "the restored data is gone from the volume"
    assert names(volume) == ["old"]
