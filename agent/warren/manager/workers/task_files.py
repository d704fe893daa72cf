"""Sends each worker the secrets and configs that its tasks refer to, and no others.

An ingress node also receives the secrets of routes. A registry secret is sent in its latest
version, and again whenever it changes, without touching any task.

Secrets are decrypted in the leader's memory, only for the connection that they are sent on. A
secret that cannot be decrypted is sent with the error, which becomes the reason why its task does
not start. A locked manager sends only the names of secrets, and sends the values once it is
unlocked.
"""

import logging
from collections.abc import Mapping
from dataclasses import dataclass, replace
from types import MappingProxyType

from warren.api import convert, warren_pb2
from warren.core.assignments.assignment import Assignments
from warren.model import registries
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.secrets import (
    ConfigVersion,
    FileKey,
    FileKind,
    SecretKeys,
    SecretVersion,
    TaskFile,
    VersionedSecret,
)
from warren.model.services import RegistryAuth, TaskTemplate
from warren.model.tasks import Task
from warren.state import backups, references
from warren.state.cluster import ClusterState
from warren.store.encryption import SecretCipher
from warren.store.locking import Keyring

logger = logging.getLogger(__name__)

NO_SECRETS: Mapping[str, bytes] = MappingProxyType({})
BATCH_BYTES = 256 * 2**10
"""The size up to which files share a message, because each message can cost a round trip."""
_LOCKED = "locked"
"""The placeholder identity of a secret while the manager is locked."""


class SecretDecryptor:
    """Decrypts the secrets in the state. All sessions share one instance."""

    def __init__(self, keyring: Keyring) -> None:
        self._keyring = keyring
        self._keys: SecretKeys | None = None
        self._sealer: SecretCipher | None = None

    def is_locked(self, state: ClusterState) -> bool:
        """Returns whether this manager must be unlocked before it can decrypt secrets."""
        return self._keyring.is_locked(state.secret_keys)

    def newest(self, state: ClusterState, name: str) -> bytes:
        """Returns the secret's latest value. Raises FailedPrecondition if decryption fails."""
        secret = state.secrets[name]
        if not secret.versions:
            raise FailedPrecondition(f"secret {name} has not arrived from {secret.spec.from_} yet")
        return self._open(state, name, secret.newest)

    def backup_target(self, state: ClusterState, name: str) -> bytes:
        """Returns the latest value of a backup target, which no other method returns."""
        if not backups.is_target(state, name):
            raise FailedPrecondition(f"backup target {name} not found")
        return self.sealer(state).open(name, state.secrets[name].newest)

    def _open(self, state: ClusterState, name: str, version: SecretVersion) -> bytes:
        if backups.is_target(state, name):
            raise FailedPrecondition(f"secret {name} is a backup target")
        return self.sealer(state).open(name, version)

    def value(self, state: ClusterState, key: FileKey) -> bytes | None:
        """Returns a secret version, or None if it does not exist or cannot be decrypted now."""
        version = references.version(state, key)
        if not isinstance(version, SecretVersion):
            return None
        try:
            return self._open(state, key.name, version)
        except WarrenError:
            return None

    def credentials(
        self, state: ClusterState, template: TaskTemplate, pending: Mapping[str, bytes] = NO_SECRETS
    ) -> RegistryAuth | None:
        """Returns the registry credentials for the image, with `pending` overriding stored secrets.

        Raises FailedPrecondition if the secret cannot be decrypted.
        """
        name = template.registry_secret
        if name not in pending and name not in state.secrets:
            return template.registry_auth
        value = pending[name] if name in pending else self.newest(state, name)
        answer = registries.credentials(value, template.image)
        return answer if isinstance(answer, RegistryAuth) else None

    def file(self, state: ClusterState, key: FileKey) -> TaskFile:
        """Returns the plaintext of a secret or config version, or a file that carries the error."""
        version = references.version(state, key)
        try:
            if isinstance(version, ConfigVersion):
                return TaskFile(key=key, data=version.data)
            if isinstance(version, SecretVersion):
                return TaskFile(key=key, data=self._open(state, key.name, version))
            raise FailedPrecondition(f"{key} not found")
        except WarrenError as error:
            logger.error("%s", error)
            return TaskFile(key=key, data=b"", error=str(error))

    def sealer(self, state: ClusterState) -> SecretCipher:
        """Returns the cipher. Raises FailedPrecondition if the keys are missing or locked."""
        if state.cluster is None or state.secret_keys is None:
            raise FailedPrecondition("the cluster has no secret encryption key")
        if self._sealer is None or self._keys is not state.secret_keys:
            opened = self._keyring.require_opened(state.cluster.id, state.secret_keys)
            self._sealer = SecretCipher(state.cluster.id, opened)
            self._keys = state.secret_keys
        return self._sealer


@dataclass(frozen=True, slots=True)
class _SentFile:
    identity: object
    """Identifies the value. It changes when a secret is recreated, but not when it is
    re-encrypted.
    """
    for_pulls: bool


class SentFiles:
    """Tracks the secrets and configs that have been sent on one session."""

    def __init__(self, decryptor: SecretDecryptor, node_id: str) -> None:
        self._decryptor = decryptor
        self._node_id = node_id
        self._tasks: Mapping[str, Task] | None = None
        self._secrets: Mapping[str, VersionedSecret] = {}
        self._served: Mapping[str, int] = {}
        """The versions of the secrets that an ingress node needs for its routes."""
        self._was_locked = False
        self._sent: dict[FileKey, _SentFile] = {}
        self.pull_secrets: frozenset[str] = frozenset()
        """The names of the registry secrets, which are sent again whenever they change."""

    def updates(self, newest: Assignments) -> tuple[warren_pb2.ManagerMessage, ...]:
        """Returns the messages that must be sent before the tasks of this state."""
        state = newest.state
        tasks = newest.tasks.tasks_on.get(self._node_id, {})
        is_locked = self._decryptor.is_locked(state)
        same_pull_secrets = state.secrets is self._secrets or not self.pull_secrets
        node = state.nodes.get(self._node_id)
        served = newest.edge.secrets if node is not None and node.spec.edge else {}
        is_unchanged = tasks is self._tasks and served == self._served and same_pull_secrets
        if is_unchanged and is_locked == self._was_locked:
            return ()
        self._served = served
        self._tasks, self._secrets, self._was_locked = tasks, state.secrets, is_locked
        templates = [t.template for t in tasks.values() if not t.status.state.terminal]
        keys = frozenset[FileKey]().union(*map(references.keys_of, templates))
        pulls = {key for template in templates for key in references.pull_keys(state, template)}
        keys |= pulls
        keys |= {
            FileKey(kind=FileKind.SECRET, name=name, number=number)
            for name, number in served.items()
        }
        needed = {key: self._describe(state, key, for_pulls=key in pulls) for key in keys}
        new = [key for key, sent in needed.items() if self._sent.get(key) != sent]
        self._sent = needed
        self.pull_secrets = frozenset(key.name for key in needed if key in pulls)
        messages: list[warren_pb2.ManagerMessage] = []
        size = BATCH_BYTES
        for key in sorted(new, key=lambda key: (key.kind.value, key.name, key.number)):
            message = self._message(state, key, for_pulls=needed[key].for_pulls)
            size += message.ByteSize()
            if size <= BATCH_BYTES:
                messages[-1].MergeFrom(message)
            else:
                messages.append(message)
                size = message.ByteSize()
        return tuple(messages)

    def _message(
        self, state: ClusterState, key: FileKey, *, for_pulls: bool
    ) -> warren_pb2.ManagerMessage:
        if self._is_locked(key):
            sent = warren_pb2.TaskFiles(locked=[convert.to_message(key)])
            return warren_pb2.ManagerMessage(files=sent)
        file = replace(self._decryptor.file(state, key), for_pulls=for_pulls)
        message = convert.to_message(file)
        return warren_pb2.ManagerMessage(files=warren_pb2.TaskFiles(files=[message]))

    def _describe(self, state: ClusterState, key: FileKey, *, for_pulls: bool) -> _SentFile:
        if self._is_locked(key):
            return _SentFile(identity=_LOCKED, for_pulls=for_pulls)
        version = references.version(state, key)
        identity = version.digest if isinstance(version, SecretVersion) else version
        return _SentFile(identity=identity, for_pulls=for_pulls)

    def _is_locked(self, key: FileKey) -> bool:
        return self._was_locked and key.kind is FileKind.SECRET
