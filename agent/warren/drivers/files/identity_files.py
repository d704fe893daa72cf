"""Writes the identity of a task to the task's directory in memory. `task_files.py` calls it.

    state.json                        what the next agent needs; no container sees it
    main/, sidecar.<name>/            mounted at /run/warren/identity, as each has its own user
        cert.pem, key.pem, ca.pem     links to ..data/cert.pem and so on
        ..data                        a link to the current version
        ..<hash>/                     a version of the three files

Replacing `..data` changes all three files at once. Kubernetes uses the same layout for secrets, so
programs that watch such files notice the change. The functions raise OSError.
"""

import errno
import hashlib
import json
import logging
import os
import shutil
import struct
from collections.abc import Collection
from datetime import datetime
from pathlib import Path

from warren.drivers.host import fallbacks
from warren.files import write_atomic
from warren.model.identities import KeyAccess, StoredIdentity, TaskIdentity

log = logging.getLogger(__name__)

KEY = "key.pem"
_STATE = "state.json"
_CURRENT = "..data"
_ACL = "system.posix_acl_access"
_ACL_VERSION = 2
_OWNER, _USER, _GROUP, _MASK, _OTHERS = 0x01, 0x02, 0x04, 0x10, 0x20
_READ, _READ_WRITE, _NO_ID = 4, 6, 2**32 - 1


def read(directory: Path) -> StoredIdentity | None:
    """Returns the stored identity, or None if it is unreadable, so that it is issued again."""
    try:
        state = json.loads((directory / _STATE).read_text())
        return StoredIdentity(
            identity=TaskIdentity(
                certificate=state["certificate"],
                key=state["key"],
                trusted_cas=state["trusted_cas"],
                expires_at=datetime.fromisoformat(state["expires_at"]),
            ),
            public_key=state["public_key"],
            signer=state["signer"],
            aliases=tuple(state["aliases"]),
            issued_at=datetime.fromisoformat(state["issued_at"]),
            received_at=datetime.fromisoformat(state["received_at"]),
            needs_signal=state["needs_signal"],
        )
    except (OSError, ValueError, KeyError, TypeError) as error:
        log.warning("cannot read the identity in %s, requesting a new one: %s", directory, error)
        return None


def write(directory: Path, stored: StoredIdentity) -> None:
    """Replaces the files of all containers, and then the state, which must never be ahead."""
    identity = stored.identity
    directory.mkdir(parents=True, exist_ok=True)
    for mounted in (each for each in directory.iterdir() if each.is_dir()):
        _publish(mounted, identity)
    state = {
        "certificate": identity.certificate,
        "key": identity.key,
        "trusted_cas": identity.trusted_cas,
        "expires_at": identity.expires_at.isoformat(),
        "public_key": stored.public_key,
        "signer": stored.signer,
        "aliases": stored.aliases,
        "issued_at": stored.issued_at.isoformat(),
        "received_at": stored.received_at.isoformat(),
        "needs_signal": stored.needs_signal,
    }
    write_atomic(directory / _STATE, json.dumps(state).encode(), mode=0o600, durable=False)


def place(directory: Path, container: str, identity: TaskIdentity) -> Path:
    """Writes the files of one container, and returns the directory to mount."""
    mounted = directory / (f"sidecar.{container}" if container else "main")
    mounted.mkdir(parents=True, exist_ok=True)
    mounted.chmod(0o755)
    _publish(mounted, identity)
    return mounted


def set_access(key: Path, access: KeyAccess) -> None:
    """Sets the owner and mode of a key. Later versions inherit them."""
    os.chown(key, access.uid, access.gid)
    key.chmod(access.mode)


def add_readers(key: Path, uids: Collection[int]) -> None:
    """Lets these users read a key through an access control list.

    The mode then reads 0640, which PostgreSQL accepts for a key that root owns.
    """
    entries = (
        (_OWNER, _READ_WRITE, _NO_ID),
        *((_USER, _READ, uid) for uid in sorted(uids)),
        (_GROUP, 0, _NO_ID),
        (_MASK, _READ, _NO_ID),
        (_OTHERS, 0, _NO_ID),
    )
    packed = b"".join(struct.pack("<HHI", *entry) for entry in entries)
    try:
        os.setxattr(key, _ACL, struct.pack("<I", _ACL_VERSION) + packed)
    except OSError as error:
        # In a user namespace, an unmapped user causes EINVAL.
        if error.errno not in (errno.ENOTSUP, errno.EINVAL):
            raise
        fallbacks.report(
            "only root can read a task's key, unless identity.uid is set", os.strerror(error.errno)
        )


def _publish(mounted: Path, identity: TaskIdentity) -> None:
    """Makes the identity the current version. It can be repeated after an interruption."""
    files = {"cert.pem": identity.certificate, KEY: identity.key, "ca.pem": identity.trusted_cas}
    digest = hashlib.sha256((identity.certificate + identity.trusted_cas).encode()).hexdigest()
    version, current = mounted / f"..{digest[:16]}", mounted / _CURRENT
    previous = mounted / current.readlink() if current.is_symlink() else None
    if version != previous:
        _remove_versions(mounted, keep=previous)
        version.mkdir()
        version.chmod(0o755)
        for name, text in files.items():
            mode = 0o600 if name == KEY else 0o644
            write_atomic(version / name, text.encode(), mode=mode, durable=False)
        if previous is not None and (previous / KEY).exists():
            _copy_access(previous / KEY, version / KEY)
        link = mounted / "..new"
        link.symlink_to(version.name)
        link.replace(current)
    for name in files:
        if not (mounted / name).is_symlink():
            (mounted / name).symlink_to(f"{_CURRENT}/{name}")


def _remove_versions(mounted: Path, *, keep: Path | None) -> None:
    """Removes old and unfinished versions. A process may still be reading the one to keep."""
    (mounted / "..new").unlink(missing_ok=True)
    for path in mounted.iterdir():
        if path != keep and not path.is_symlink():
            shutil.rmtree(path)


def _copy_access(source: Path, target: Path) -> None:
    status = source.stat()
    set_access(target, KeyAccess(uid=status.st_uid, gid=status.st_gid, mode=status.st_mode & 0o777))
    if _ACL in os.listxattr(source):
        os.setxattr(target, _ACL, os.getxattr(source, _ACL))
