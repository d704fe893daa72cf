"""Defines secrets and configs: versioned data that tasks receive as files.

Both have the same lifecycle. A secret's value is encrypted wherever the cluster stores it (see
`store/encryption.py`), and users cannot read it back. A config's value is unencrypted. Users write
the specs. Versions are numbered from 1 and are immutable.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model.constraints import (
    DNS_LABEL,
    ONE_LINE,
    ONE_OR_MORE,
    VARIABLE,
    OrNothing,
    Pattern,
    Range,
)
from warren.model.provenance import Provenance
from warren.model.records import dataclass

VALUE_BYTES_MAX = 500 * 1024
KEEP_VERSIONS = 5
SECRETS_ROOT = "/run/secrets"
CONFIGS_ROOT = "/run/configs"
VARIABLE_LABEL = "warren.compose/variable"
"""The label of a secret that holds a value from an `env_file`. It names the variable."""
_MODE = Pattern(r"0[0-7]{3}", 'a file mode in quotes, such as "0400"')
_ID_MAX = 2**31 - 1

PeerNames = Annotated[tuple[Annotated[str, DNS_LABEL], ...], ONE_OR_MORE]


class FileKind(Enum):
    """Distinguishes secrets from configs."""

    SECRET = "secret"
    CONFIG = "config"


# ------------------------------------------------------------------ References in services


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretReference:
    """A secret that is mounted as a file in a service's tasks. It stays in memory and ends with the
    task.
    """

    name: Annotated[str, DNS_LABEL]
    target: Annotated[str, ONE_LINE] = ""
    """The path in the container. A relative path is under /run/secrets; the default is the name."""
    uid: Annotated[int, Range(0, _ID_MAX)] = 0
    gid: Annotated[int, Range(0, _ID_MAX)] = 0
    mode: Annotated[str, _MODE] = "0400"
    version: Annotated[int, Range(0, _ID_MAX)] = 0
    """The version of the secret, or 0 for the latest."""
    follow: bool = True
    """True if a new version starts a rollout. Otherwise it takes effect with the next service
    change.
    """
    pinned: Annotated[int, Range(0, _ID_MAX)] = 0
    """The version that this revision uses.

    The leader sets it when the spec or a new version of the secret is stored. User input is
    ignored.
    """
    env: Annotated[str, OrNothing(VARIABLE)] = ""
    """The environment variable that receives the value. There is then no file without `target`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigReference:
    """A config that is mounted as a file in a service's tasks. See `SecretReference` for the
    fields.
    """

    name: Annotated[str, DNS_LABEL]
    target: Annotated[str, ONE_LINE] = ""
    """The path in the container. A relative path is under /run/configs; the default is the name."""
    uid: Annotated[int, Range(0, _ID_MAX)] = 0
    gid: Annotated[int, Range(0, _ID_MAX)] = 0
    mode: Annotated[str, _MODE] = "0444"
    template: bool = False
    """True if placeholders such as `{{ node.name }}` are expanded for each task."""
    version: Annotated[int, Range(0, _ID_MAX)] = 0
    follow: bool = True
    pinned: Annotated[int, Range(0, _ID_MAX)] = 0


Reference = SecretReference | ConfigReference


# ------------------------------------------------------------------ Stored objects


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretSpec:
    """The user-declared settings of a secret, excluding its value."""

    name: Annotated[str, DNS_LABEL]
    labels: Mapping[str, str] = field(default_factory=dict)
    keep_versions: Annotated[int, Range(1, 100)] = KEEP_VERSIONS
    """The number of recent versions to retain, in addition to any that a service may still need."""
    export_to: PeerNames = ()
    """The peered clusters that may import the secret."""
    from_: Annotated[str, OrNothing(DNS_LABEL)] = ""
    """The peered cluster that writes the secret's versions, or empty if users do."""
    delay: timedelta = timedelta()
    """The time that a new version from that cluster waits before it is stored."""
    backup_target: bool = False
    """True if the value is a `BackupTarget`, which only backups can use. It is immutable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigSpec:
    """The user-declared settings of a config, excluding its contents."""

    name: Annotated[str, DNS_LABEL]
    labels: Mapping[str, str] = field(default_factory=dict)
    keep_versions: Annotated[int, Range(1, 100)] = KEEP_VERSIONS
    export_to: PeerNames = ()
    """The peered clusters that may import the config."""
    from_: Annotated[str, OrNothing(DNS_LABEL)] = ""
    """The peered cluster that writes the config's versions, or empty if users do."""
    delay: timedelta = timedelta()
    """The time that a new version from that cluster waits before it is stored."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FileImport:
    """The progress of a secret or config that is imported from a peer. Written by the leader."""

    revision: str = ""
    """The peer's revision whose value is the latest version."""
    pending: str = ""
    """The peer's current revision, while it has not been stored."""
    seen_at: datetime | None = None
    """The time at which `pending` was first seen, and from which `delay` counts."""
    outdated_since: datetime | None = None
    """The time since which any revision has been pending."""
    problem: str = ""
    """The reason why the last attempt to store `pending` failed."""


class FileImportState(Enum):
    """Summarizes an imported secret or config."""

    CURRENT = "current"
    PENDING = "pending"
    """The peer has a new version, which waits for `delay` or is being transferred."""
    FAILING = "failing"
    """The peer has a new version that cannot be transferred or stored."""
    UNAVAILABLE = "unavailable"
    """The peer does not export it, or the peering is missing or paused."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FileImportView:
    """The status of an imported secret or config, as users see it."""

    state: FileImportState
    message: str
    due_at: datetime | None = None
    """The time at which the delay of the pending version ends."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WrappedKey:
    """A key, encrypted with a key-encryption key."""

    kek: str
    """The ID of the key-encryption key."""
    nonce: bytes
    data: bytes = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretVersion:
    """A single version of a secret, encrypted with its own data key."""

    number: int
    created_at: datetime
    size: int
    digest: bytes = field(repr=False)
    """A keyed hash of the name and value, for detecting equal values without decrypting them."""
    key: WrappedKey
    nonce: bytes
    data: bytes = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class VersionedSecret:
    """A secret as it is stored. Users write `spec`, and `apply` writes everything else."""

    spec: SecretSpec
    version: int
    """The log index of the last change, which `expected_version` is compared with."""
    created_at: datetime
    updated_at: datetime
    versions: tuple[SecretVersion, ...]
    """The versions, sorted by number. Only an imported secret has none, until the first arrives."""
    provenance: Provenance | None = None
    imported: FileImport | None = None

    @property
    def newest(self) -> SecretVersion:
        """The latest version, which is used unless another one is specified."""
        return self.versions[-1]

    @property
    def newest_number(self) -> int:
        """The number of the latest version, or 0 if there is none yet."""
        return self.versions[-1].number if self.versions else 0


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigVersion:
    """A single version of a config."""

    number: int
    created_at: datetime
    data: bytes = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class VersionedConfig:
    """A config as it is stored."""

    spec: ConfigSpec
    version: int
    created_at: datetime
    updated_at: datetime
    versions: tuple[ConfigVersion, ...]
    provenance: Provenance | None = None
    imported: FileImport | None = None

    @property
    def newest(self) -> ConfigVersion:
        """The latest version, which is used unless another one is specified."""
        return self.versions[-1]

    @property
    def newest_number(self) -> int:
        """The number of the latest version, or 0 if there is none yet."""
        return self.versions[-1].number if self.versions else 0


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyEncryptionKey:
    """A key that wraps data keys. It is random and not derived from anything."""

    id: str
    key: bytes = field(default=b"", repr=False)
    """The plaintext key, or empty if autolock is on."""
    created_at: datetime
    locked: WrappedKey | None = None
    """The encrypted key, if autolock is on. Its `kek` is the ID of the lock."""

    def is_under(self, lock: "KeyLock | None") -> bool:
        """Returns True if the key is encrypted with this lock or, for None, is not locked."""
        if lock is None:
            return self.locked is None
        return not self.key and self.locked is not None and self.locked.kek == lock.id


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyLock:
    """The autolock record, which protects the key-encryption keys.

    It holds a random unlock key, encrypted with a key that scrypt derives from an operator's
    passphrase. The passphrase is never stored on disk, so the plaintext unlock key is not either.
    """

    id: str
    created_at: datetime
    salt: bytes
    scrypt_log_n: int
    scrypt_r: int
    scrypt_p: int
    nonce: bytes
    data: bytes = field(repr=False)
    """The encrypted unlock key."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretKeys:
    """The keys that encrypt the cluster's secrets. They are created with the first secret."""

    keys: tuple[KeyEncryptionKey, ...]
    """The key-encryption keys. The last wraps new data keys; older ones remain only while in
    use.
    """
    hash_key: WrappedKey
    """The key for the secrets' keyed hashes. It is never rotated, so that they stay comparable."""
    lock: KeyLock | None = None
    """The lock on all `keys`, or None if autolock is off."""


# ------------------------------------------------------------------ Files sent to nodes


@dataclass(frozen=True, slots=True, kw_only=True)
class FileKey:
    """Identifies one version of a secret or config."""

    kind: FileKind
    name: str
    number: int

    def __str__(self) -> str:
        return f"{self.kind.value} {self.name} version {self.number}"


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskFile:
    """A version of a secret or config, as sent to a node whose tasks use it."""

    key: FileKey
    data: bytes = field(repr=False)
    error: str = ""
    """The reason why `data` is missing: the manager could not decrypt it."""
    for_pulls: bool = False
    """True if this version of the secret is currently used for image pulls."""
