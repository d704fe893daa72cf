"""Provides an in-memory `TaskFiles` for tests. It passes the contract tests."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from warren.drivers.files.protocols import PlacedFile
from warren.drivers.host.protocols import Mount
from warren.model import identities
from warren.model.identities import KeyAccess, StoredIdentity, TaskIdentity
from warren.model.secrets import SECRETS_ROOT, FileKey, FileKind, TaskFile


class FakeTaskFiles:
    """Simulates the secret and config files in a host's memory and on its disk."""

    def __init__(self) -> None:
        self.files: dict[FileKey, TaskFile] = {}
        self.placed: dict[str, tuple[PlacedFile, ...]] = {}
        self.identities: dict[str, StoredIdentity] = {}

    def reboot(self) -> None:
        """Discards everything that a real host would hold only in memory."""
        self.placed.clear()
        self.identities.clear()
        for key in [key for key in self.files if key.kind is FileKind.SECRET]:
            del self.files[key]

    def kept(self) -> tuple[TaskFile, ...]:
        return tuple(self.files.values())

    def keep(self, file: TaskFile) -> None:
        self.files[file.key] = file

    def drop(self, key: FileKey) -> None:
        self.files.pop(key, None)

    def place(
        self, task_id: str, files: Sequence[PlacedFile], container: str = ""
    ) -> tuple[Mount, ...]:
        if not files:
            self.remove(task_id)
            return ()
        key = f"{task_id}/{container}" if container else task_id
        self.placed[key] = tuple(files)
        root = Path("/fake") / key
        secrets = [file for file in files if file.path.startswith(f"{SECRETS_ROOT}/")]
        whole = [Mount(source=root / "secrets", target=SECRETS_ROOT)] if secrets else []
        others = (file for file in files if file not in secrets)
        single = (
            Mount(source=root / "configs" / str(place), target=file.path)
            for place, file in enumerate(others)
        )
        return (*whole, *single)

    def kept_identities(self) -> Mapping[str, StoredIdentity]:
        return dict(self.identities)

    def keep_identity(self, task_id: str, stored: StoredIdentity) -> None:
        self.identities[task_id] = stored

    def place_identity(
        self, task_id: str, container: str, identity: TaskIdentity, access: KeyAccess | None
    ) -> Mount:
        return Mount(
            source=Path("/fake") / task_id / container / "identity",
            target=identities.DIRECTORY,
            private_key="key.pem" if access is None else "",
        )

    def remove(self, task_id: str) -> None:
        self.identities.pop(task_id, None)
        for key in [key for key in self.placed if key.partition("/")[0] == task_id]:
            del self.placed[key]

    def task_ids(self) -> frozenset[str]:
        return frozenset(key.partition("/")[0] for key in (*self.placed, *self.identities))
