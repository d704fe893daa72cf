"""The leader loop that re-encrypts secrets after a new key-encryption key is added.

Each command covers a few versions, so that other writes can proceed. Progress is derived from the
state alone: whatever an older key wraps is still to do, so a new leader simply continues. A version
that cannot be decrypted is skipped and logged, and its key is retained until the version is
removed. A locked leader waits until it is unlocked.
"""

import asyncio
import logging
from itertools import islice

from warren.core.plans import secrets
from warren.manager.context import ManagerContext
from warren.model.errors import WarrenError
from warren.model.secrets import FileKey, FileKind, SecretKeys
from warren.retrying import RetryBackoff
from warren.state.cluster import ClusterState
from warren.state.commands import ResealedSecret, ResealSecrets
from warren.store.encryption import SecretCipher
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

VERSIONS_MAX = 50
BYTES_MAX = 1 << 20
"""The maximum total size of the values in one command."""


class SecretReencryptor:
    """Re-encrypts secrets until a key rotation is complete."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._skipped: set[FileKey] = set()

    async def run(self) -> None:
        """Runs until canceled."""
        store, retrying = self._context.store, RetryBackoff()
        while True:
            count = store.changes.count
            try:
                done = await self.step()
            except WarrenError as error:
                logger.warning("could not store re-encrypted secrets: %s", error)
                await retrying.wait()
                continue
            retrying.succeeded()
            if not done:
                await store.changes.wait_newer(count)
                await wait_until(lambda: self._skipped or _has_old_keys(store.state), store.changes)

    async def step(self) -> bool:
        """Re-encrypts one batch. Returns False if there is nothing more that can be done."""
        state = self._context.store.state
        keys = state.secret_keys
        if keys is None or not _has_old_keys(state):
            self._skipped.clear()
            return False
        if self._context.keyring.is_locked(keys):
            return False
        chosen = _next_batch(state, self._skipped)
        command = await asyncio.to_thread(self._reencrypt, state, keys, chosen)
        if command.secrets or command.hash_key is not None:
            await self._context.store.propose(command)
            return True
        return bool(chosen)

    def _reencrypt(
        self, state: ClusterState, keys: SecretKeys, chosen: tuple[ResealedSecret, ...]
    ) -> ResealSecrets:
        """Re-encrypts the chosen versions. Runs in a thread: a megabyte takes milliseconds."""
        assert state.cluster is not None
        try:
            opened = self._context.keyring.require_opened(state.cluster.id, keys)
            sealer = SecretCipher(state.cluster.id, opened)
        except WarrenError as error:
            self._skip(chosen, error)
            return ResealSecrets()
        done = []
        for each in chosen:
            try:
                version = sealer.reseal(each.name, each.version)
            except WarrenError as error:
                self._skip((each,), error)
            else:
                done.append(ResealedSecret(name=each.name, version=version))
        is_old = keys.hash_key.kek != keys.keys[-1].id
        return ResealSecrets(
            secrets=tuple(done), hash_key=sealer.rewrapped_hash_key() if is_old else None
        )

    def _skip(self, chosen: tuple[ResealedSecret, ...], error: WarrenError) -> None:
        logger.error("%s", error)
        for each in chosen:
            number = each.version.number
            self._skipped.add(FileKey(kind=FileKind.SECRET, name=each.name, number=number))


def _has_old_keys(state: ClusterState) -> bool:
    return state.secret_keys is not None and len(state.secret_keys.keys) > 1


def _next_batch(state: ClusterState, broken: set[FileKey]) -> tuple[ResealedSecret, ...]:
    """Returns the next batch within the limits. An oversized version forms a batch of its own."""
    chosen: list[ResealedSecret] = []
    size = 0
    for each in islice(secrets.versions_to_rewrap(state, broken), VERSIONS_MAX):
        size += each.version.size
        if chosen and size > BYTES_MAX:
            break
        chosen.append(each)
    return tuple(chosen)
