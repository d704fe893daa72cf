"""Implements `TaskFiles`: stores secrets and configs as files on this host.

    <run_dir>/files/<name>.<number>              secrets that the host's tasks may need (tmpfs)
    <state_dir>/worker/configs/<name>.<number>   configs, on disk
    <run_dir>/tasks/<task id>/secrets/…          mounted as one directory at /run/secrets
    <run_dir>/tasks/<task id>/configs/<index>    mounted individually: configs and other secrets
    <run_dir>/tasks/<task id>/identity/…         see `identity_files.py`

Secrets are kept only in memory, so a disk-backed directory is rejected. Only root can traverse
`tasks/`, so a task sees only what is mounted for it.
"""

import os
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

from warren.drivers.files import identity_files
from warren.drivers.files.protocols import PlacedFile
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.protocols import Mount
from warren.model import identities
from warren.model.errors import DriverError
from warren.model.identities import KeyAccess, StoredIdentity, TaskIdentity
from warren.model.secrets import SECRETS_ROOT, FileKey, FileKind, TaskFile

_IN_MEMORY = ("tmpfs", "ramfs")
_MOUNTS = Path("/proc/self/mounts")


class HostTaskFiles:
    """Manages the secret and config files of one worker."""

    def __init__(self, run_dir: Path, state_dir: Path) -> None:
        self._store_dirs = {
            FileKind.SECRET: run_dir / "files",
            FileKind.CONFIG: state_dir / "worker" / "configs",
        }
        self._tasks = run_dir / "tasks"
        self._run_dir = run_dir

    def kept(self) -> tuple[TaskFile, ...]:
        found = []
        for kind, directory in self._store_dirs.items():
            for path in sorted(directory.glob("[!.]*")):
                name, _, number = path.name.rpartition(".")
                if name and number.isdecimal():
                    key = FileKey(kind=kind, name=name, number=int(number))
                    found.append(TaskFile(key=key, data=path.read_bytes()))
        return tuple(found)

    def keep(self, file: TaskFile) -> None:
        directory = self._store_dirs[file.key.kind]
        if file.key.kind is FileKind.SECRET:
            self._require_memory()
        with as_driver_error(f"store {file.key}"):
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            _write(directory / _name(file.key), PlacedFile(path="", data=file.data))

    def drop(self, key: FileKey) -> None:
        with as_driver_error(f"delete {key}"):
            (self._store_dirs[key.kind] / _name(key)).unlink(missing_ok=True)

    def place(
        self, task_id: str, files: Sequence[PlacedFile], container: str = ""
    ) -> tuple[Mount, ...]:
        if not files:
            self.remove(task_id)
            return ()
        self._require_memory()
        with as_driver_error(f"write the files of {task_id}"):
            self._tasks.mkdir(mode=0o700, parents=True, exist_ok=True)
            directory = self._tasks / task_id
            own = directory / "sidecars" / container if container else directory
            return self._write_task_files(own, files)

    def kept_identities(self) -> Mapping[str, StoredIdentity]:
        directories = self._tasks.glob("*/identity")
        found = {each.parent.name: identity_files.read(each) for each in directories}
        return {task_id: stored for task_id, stored in found.items() if stored is not None}

    def keep_identity(self, task_id: str, stored: StoredIdentity) -> None:
        with as_driver_error(f"write the identity of {task_id}"):
            identity_files.write(self._identity_directory(task_id), stored)

    def place_identity(
        self, task_id: str, container: str, identity: TaskIdentity, access: KeyAccess | None
    ) -> Mount:
        with as_driver_error(f"write the identity of {task_id}"):
            source = identity_files.place(self._identity_directory(task_id), container, identity)
            if access is not None:
                identity_files.set_access(source / identity_files.KEY, access)
        private_key = identity_files.KEY if access is None else ""
        return Mount(source=source, target=identities.DIRECTORY, private_key=private_key)

    def remove(self, task_id: str) -> None:
        with as_driver_error(f"remove the files of {task_id}"):
            if (self._tasks / task_id).exists():
                shutil.rmtree(self._tasks / task_id)

    def task_ids(self) -> frozenset[str]:
        return frozenset(path.name for path in self._tasks.glob("*"))

    def _identity_directory(self, task_id: str) -> Path:
        self._require_memory()
        self._tasks.mkdir(mode=0o700, parents=True, exist_ok=True)
        return self._tasks / task_id / "identity"

    @staticmethod
    def _write_task_files(directory: Path, files: Sequence[PlacedFile]) -> tuple[Mount, ...]:
        mounts = []
        _create_directory(directory / "configs")
        secrets = [file for file in files if file.path.startswith(f"{SECRETS_ROOT}/")]
        if secrets:
            _create_directory(directory / "secrets")
            mounts.append(Mount(source=directory / "secrets", target=SECRETS_ROOT))
        for file in secrets:
            path = directory / "secrets" / file.path.removeprefix(f"{SECRETS_ROOT}/")
            for parent in reversed(path.relative_to(directory).parents[:-2]):
                _create_directory(directory / parent)
            _write(path, file)
        for place, file in enumerate(file for file in files if file not in secrets):
            path = directory / "configs" / str(place)
            _write(path, file)
            mounts.append(Mount(source=path, target=file.path))
        return tuple(mounts)

    def _require_memory(self) -> None:
        """Raises DriverError unless the directory is on an in-memory file system.

        This is checked every time: mounts can change, and a write to disk cannot be undone.
        """
        place, kind = _file_system(self._run_dir)
        if kind not in _IN_MEMORY:
            message = (
                f"{self._run_dir} is on {kind} ({place}), but secrets must be stored only in memory"
            )
            raise DriverError(f"{message}: mount a tmpfs there")


def _file_system(path: Path) -> tuple[str, str]:
    """Returns the mount point and file system type for a path, which need not exist."""
    resolved = str(path.resolve())
    best, kind = "", "nothing"
    for line in _MOUNTS.read_text().splitlines():
        _, point, found, *_ = line.split(" ")
        inside = f"{resolved}/".startswith(f"{point.rstrip('/')}/")
        if inside and len(point) >= len(best):
            best, kind = point, found
    return best, kind


def _create_directory(directory: Path) -> None:
    """Creates a directory for any user in the container. Host users cannot reach it."""
    directory.mkdir(parents=True, exist_ok=True)
    directory.chmod(0o755)


def _write(path: Path, file: PlacedFile) -> None:
    """Writes the file atomically, and never exposes it with a wider mode than requested."""
    temporary = path.with_name(f".{path.name}.warren-new")
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
    with os.fdopen(descriptor, "wb") as opened:
        opened.write(file.data)
        opened.flush()
        owner = os.fstat(descriptor)
        if (owner.st_uid, owner.st_gid) != (file.uid, file.gid):
            os.fchown(descriptor, file.uid, file.gid)
        os.fchmod(descriptor, file.mode)
    temporary.replace(path)


def _name(key: FileKey) -> str:
    return f"{key.name}.{key.number}"
