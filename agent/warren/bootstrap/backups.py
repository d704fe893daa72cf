"""Creates, verifies and prunes cluster backup files on the local machine.

The CLI and the Ansible modules on the control node use this. A manager sends the state over mutual
TLS, and it is encrypted here in memory. The plaintext never reaches a disk, and the passphrase
never leaves this process.
"""

import os
import secrets
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import BinaryIO

from warren import files
from warren.client import Client
from warren.model.errors import InvalidInput, NotFound
from warren.model.services import Secret
from warren.model.views import BackupHead
from warren.state.cluster import ClusterState
from warren.store import archives, backup, encryption, passphrases
from warren.store.backup import BackupArchive

PASSPHRASE_VARIABLE = "WARREN_BACKUP_PASSPHRASE"
SUFFIX = ".backup"
_STREAM_TIMEOUT = 900.0


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckedBackup:
    """A backup that has passed the integrity check."""

    head: BackupHead
    path: Path
    size_bytes: int
    sha256: str
    opened: bool = False
    """True if the correct passphrase was given and the backup was decrypted."""
    locked: bool = False
    """True if its secrets are protected by autolock and could not be decrypted here."""
    damaged: tuple[str, ...] = ()
    """The errors for secrets that cannot be decrypted. Everything else can be restored."""


def passphrase_from(file: str = "") -> Secret:
    """Reads the passphrase from `file`, or from the environment if no file is given.

    Raises InvalidInput if there is none.
    """
    if file:
        try:
            text = Path(file).read_text().rstrip("\r\n")
        except OSError as error:
            raise InvalidInput(f"cannot read the file: {error.strerror}", path=file) from error
    else:
        text = os.environ.get(PASSPHRASE_VARIABLE, "")
        if not text:
            message = f"is required: specify a passphrase file, or set {PASSPHRASE_VARIABLE}"
            raise InvalidInput(message, path="backup passphrase")
    archives.check_passphrase(Secret(text))
    return Secret(text)


def save(client: Client, path: Path, passphrase: Secret) -> CheckedBackup:
    """Takes a backup and writes it atomically to a file that only its owner can read."""
    archives.check_passphrase(passphrase)
    require_directory(path.parent)
    client.get_cluster()  # This detects an unreachable cluster within the client's own timeout.
    head, pieces = client.backup(timeout=_STREAM_TIMEOUT)
    random_bytes = secrets.token_bytes(archives.CHANCE_BYTES)
    write(path, backup.write(head, pieces, passphrase, chance=random_bytes))
    return check(path)


def check(path: Path, passphrase: Secret | None = None) -> CheckedBackup:
    """Verifies a backup's integrity and, given the passphrase, its contents.

    Raises InvalidInput if the backup is invalid.
    """
    return _read(path, passphrase)[0]


def read(path: Path, passphrase: Secret) -> tuple[CheckedBackup, ClusterState]:
    """Verifies a backup and returns its description and the state in it."""
    return _read(path, passphrase)


def _read(path: Path, passphrase: Secret | None) -> tuple[CheckedBackup, ClusterState]:
    """Verifies and reads a backup. Without a passphrase, the returned state is empty."""
    with open_file(path) as file:
        archive = BackupArchive(file, str(path))
        sha256 = archive.check()
        state = archive.state(passphrase) if passphrase is not None else ClusterState()
        checked = CheckedBackup(
            head=archive.head,
            path=path,
            size_bytes=path.stat().st_size,
            sha256=sha256,
            opened=passphrase is not None,
            locked=state.secret_keys is not None and state.secret_keys.lock is not None,
            damaged=encryption.find_corrupt_secrets(state),
        )
    return checked, state


def rewrap(path: Path, passphrase: Secret, copy: Path) -> Secret:
    """Writes a copy that is encrypted with a new passphrase, and returns that passphrase.

    The copy is meant for a single transfer. Its passphrase is random, so an expensive key
    derivation would add nothing.
    """
    one_time_passphrase = Secret(secrets.token_urlsafe(32))
    with open_file(path) as file:
        archive = BackupArchive(file, str(path))
        archive.check()
        pieces = archive.pieces(passphrase)
        random_bytes = secrets.token_bytes(archives.CHANCE_BYTES)
        parts = backup.write(
            archive.head,
            pieces,
            one_time_passphrase,
            chance=random_bytes,
            cost=passphrases.LOW_COST,
        )
        write(copy, parts)
    return one_time_passphrase


def describe(found: CheckedBackup) -> dict[str, object]:
    """Returns the backup's metadata as plain data."""
    head = found.head
    return {
        "file": str(found.path),
        "cluster": head.cluster,
        "cluster_id": head.cluster_id,
        "created_at": head.created_at.isoformat().replace("+00:00", "Z"),
        "index": head.index,
        "nodes": head.nodes,
        "services": head.services,
        "warren": head.warren,
        "size_bytes": found.size_bytes,
        "sha256": found.sha256,
    }


def name_for(cluster: str, now: datetime) -> str:
    """Returns the file name for a backup, such as `demo-20260601T120000Z.backup`."""
    return f"{cluster}-{now:%Y%m%dT%H%M%SZ}{SUFFIX}"


def prunable(directory: Path, cluster_id: str, keep: int) -> tuple[Path, ...]:
    """Returns all but the newest `keep` backups of a cluster in a directory, oldest first."""

    def made_at(file: BinaryIO, name: str) -> datetime | None:
        head = BackupArchive(file, name).head
        return head.created_at if head.cluster_id == cluster_id else None

    return outdated(directory, SUFFIX, made_at, keep)


def outdated(
    directory: Path, suffix: str, made_at: Callable[[BinaryIO, str], datetime | None], keep: int
) -> tuple[Path, ...]:
    """Returns all but the newest `keep` matching backups in a directory, oldest first.

    Backups are ordered by the time in their headers, not by name. `made_at` returns that time, or
    None for a backup that does not match. Files that are not backups are ignored.
    """
    found = []
    for path in directory.glob(f"*{suffix}"):
        try:
            with path.open("rb") as file:
                made = made_at(file, str(path))
        except (OSError, InvalidInput):
            continue
        if made is not None:
            found.append((made, path))
    found.sort()
    return tuple(path for _, path in found[: max(0, len(found) - keep)])


def open_file(path: Path) -> BinaryIO:
    """Opens a file for reading. Raises NotFound or InvalidInput if that fails."""
    try:
        return path.open("rb")
    except FileNotFoundError:
        raise NotFound(f"file {path} not found") from None
    except OSError as error:
        raise InvalidInput(f"cannot read the file: {error.strerror}", path=str(path)) from error


def require_directory(directory: Path) -> None:
    """Raises NotFound if the directory does not exist."""
    if not directory.is_dir():
        raise NotFound(f"directory {directory} not found")


def write(path: Path, parts: Iterator[bytes]) -> None:
    """Writes a file durably. If producing or writing a part fails, no file is left behind."""
    try:
        files.write_atomic(path, parts)
    except OSError as error:
        raise InvalidInput(f"cannot write the file: {error.strerror}", path=str(path)) from error


# These names were released and remain as aliases.
Checked = CheckedBackup
described = describe
superfluous = prunable
opened = open_file
