"""Stores the short credential of a sign-in, apart from its public context.

A person has one for each context. A job has one for each cluster, which all its processes share. It
is encrypted with a secret of that job, so another job on the same runner cannot use the file.
"""

import fcntl
import hashlib
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field
from datetime import datetime
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from warren.client import contexts
from warren.model.errors import InvalidInput

_NONCE_BYTES = 12
_JOB_KEPT_SECONDS = 7 * 86_400
"""The age at which a job's file is deleted. Nothing tells the client that a job has ended."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Credential:
    """A certificate that cannot be renewed, and its key. Both are PEM."""

    provider: str
    name: str
    role: str
    stacks: tuple[str, ...]
    access: str
    issued_at: datetime
    not_after: datetime
    certificate: str
    key: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class CredentialFile:
    """The file of one credential, which is encrypted if it has a `secret`."""

    path: Path
    secret: bytes = field(default=b"", repr=False)

    @staticmethod
    def of_job(ca_cert: str, job_secret: str) -> "CredentialFile":
        """Returns the job's file for the cluster with this CA."""
        digest = hashlib.sha512(os.fsencode(ca_cert + job_secret)).digest()
        return CredentialFile(contexts.directory() / "jobs" / digest[:16].hex(), digest[32:])

    def read(self) -> Credential | None:
        """Returns the credential, or None if the file is missing or damaged."""
        try:
            data = self.path.read_bytes()
            if self.secret:
                data = AESGCM(self.secret).decrypt(data[:_NONCE_BYTES], data[_NONCE_BYTES:], None)
            values = json.loads(data)
            times = {key: datetime.fromisoformat(values[key]) for key in ("issued_at", "not_after")}
            return Credential(**{**values, **times, "stacks": tuple(values["stacks"])})
        except (OSError, InvalidTag, ValueError, KeyError, TypeError):
            return None

    def write(self, credential: Credential) -> None:
        """Replaces the credential. The caller holds the lock."""
        data = json.dumps(asdict(credential), default=str).encode()
        if self.secret:
            nonce = os.urandom(_NONCE_BYTES)
            data = nonce + AESGCM(self.secret).encrypt(nonce, data, None)
            self._remove_old_jobs()
        self.path.write_bytes(data)

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Creates the file with mode 0600, and keeps other processes from using it meanwhile."""
        try:
            contexts.directory().mkdir(parents=True, exist_ok=True, mode=0o700)
            self.path.parent.mkdir(exist_ok=True, mode=0o700)
            with os.fdopen(os.open(self.path, os.O_RDWR | os.O_CREAT, 0o600)) as file:
                fcntl.flock(file, fcntl.LOCK_EX)
                yield
        except OSError as error:
            message = f"cannot be written: {error.strerror}; set WARREN_CONFIG_DIR"
            raise InvalidInput(message, path=str(self.path)) from None

    def _remove_old_jobs(self) -> None:
        for path in self.path.parent.iterdir():
            with suppress(OSError):  # Another job may remove it first.
                if path != self.path and path.stat().st_mtime < time.time() - _JOB_KEPT_SECONDS:
                    path.unlink()
