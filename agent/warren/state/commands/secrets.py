"""Defines the commands that change secrets, configs and their encryption keys."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.secrets import (
    ConfigSpec,
    ConfigVersion,
    FileImport,
    FileKind,
    KeyEncryptionKey,
    KeyLock,
    SecretKeys,
    SecretSpec,
    SecretVersion,
    WrappedKey,
)
from warren.state.commands.versioning import since


@since(3)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetSecretKeys:
    """Stores the initial secret encryption keys. Proposed by the API before the first secret.

    Fails with AlreadyExists if there are keys.
    """

    keys: SecretKeys


@since(3)
@dataclass(frozen=True, slots=True, kw_only=True)
class AddSecretKey:
    """Adds a key-encryption key, which starts a key rotation. Proposed by the API.

    The new key wraps all new secret versions, and the leader re-encrypts the existing ones. The
    command is rejected while another rotation is in progress.
    """

    key: KeyEncryptionKey


@since(4)
@dataclass(frozen=True, slots=True, kw_only=True)
class LockSecretKeys:
    """Sets, replaces or removes the lock on the key-encryption keys. Proposed by the API.

    Fails with Conflict unless `expected` is the current lock and `keys` starts with the current
    keys, which differ only in how they are encrypted. A new key may follow them, in which case the
    leader re-encrypts the secrets.
    """

    lock: KeyLock | None = None
    keys: tuple[KeyEncryptionKey, ...]
    expected: str = ""
    """The ID of the lock to replace, or empty if there is none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ResealedSecret:
    """A secret version that was re-encrypted without changing its value."""

    name: str
    version: SecretVersion


@since(3)
@dataclass(frozen=True, slots=True, kw_only=True)
class ResealSecrets:
    """Stores re-encrypted secret versions. Proposed by the leader.

    Each version has a new data key, wrapped by the newest key-encryption key. Versions that were
    removed or re-encrypted in the meantime are skipped. Old keys are dropped once nothing uses
    them.
    """

    secrets: tuple[ResealedSecret, ...] = ()
    hash_key: WrappedKey | None = None


@since(3)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutSecret:
    """Creates a secret (if `expected_version` is 0) or updates it. Proposed by the API.

    A new version atomically starts a rollout of every service that follows the secret, so that each
    service rolls out exactly once.
    """

    spec: SecretSpec
    value: SecretVersion | None = None
    """The new version, or None to keep the current value."""
    expected_version: int
    mark: str = ""
    """The unique suffix for the rollout IDs."""
    by: str = ""
    """The user who is recorded as starting the rollouts."""
    now: datetime


@since(3)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveSecret:
    """Removes an unused secret. Proposed by the API. An `expected_version` of 0 matches any."""

    name: str
    expected_version: int = 0


@since(3)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutConfig:
    """Creates or updates a config, in the same way as `PutSecret`."""

    spec: ConfigSpec
    value: ConfigVersion | None = None
    expected_version: int
    mark: str = ""
    by: str = ""
    now: datetime


@since(3)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveConfig:
    """Removes an unused config. Proposed by the API. An `expected_version` of 0 matches any."""

    name: str
    expected_version: int = 0


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetFileImport:
    """Records the progress of an imported secret or config. Proposed by the leader.

    It does not change the object's version, because the user has changed nothing.
    """

    kind: FileKind
    name: str
    expected_version: int
    progress: FileImport
