"""Handles the autolock RPCs: GetAutolock, ApplyAutolock, Unlock and UnlockMember.

The client decrypts the unlock key with the passphrase on its own machine. The leader forwards the
key to the other managers, and each holds it in memory. Managers share the key only on a client's
request, so a restarted manager stays locked until someone supplies the passphrase.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.core.cluster import autolock
from warren.manager.api import writes
from warren.manager.api.members import QueryMember, members_of, query_unavailable
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of, ensure_secret_keys
from warren.model.assignments import ManagerAddress
from warren.model.errors import Conflict, FailedPrecondition, Unavailable, WarrenError
from warren.model.secrets import KeyLock, SecretKeys
from warren.state.cluster import ClusterState
from warren.state.commands import LockSecretKeys
from warren.store import encryption, locking
from warren.store.locking import OpenLock

logger = logging.getLogger(__name__)

UnlockMember = Callable[[ManagerAddress, warren_pb2.UnlockRequest], Awaitable[None]]

CATCH_UP_TIMEOUT = timedelta(seconds=2)
"""The time a manager waits for the log to deliver the lock whose key it has received."""


async def unlock_noop(manager: ManagerAddress, request: warren_pb2.UnlockRequest) -> None:
    """Does nothing. This is the default for a manager without connections to the others."""


class AutolockApi:
    """Handles the autolock RPCs."""

    def __init__(
        self,
        context: ManagerContext,
        query_member: QueryMember = query_unavailable,
        unlock_member: UnlockMember = unlock_noop,
    ) -> None:
        self._context = context
        self._query_member = query_member
        self._unlock_other = unlock_member

    async def get_autolock(
        self, request: warren_pb2.GetAutolockRequest, caller: ApiCaller
    ) -> warren_pb2.AutolockView:
        return await self._view(await self._context.read(stale=request.stale))

    async def apply_autolock(
        self, request: warren_pb2.ApplyAutolockRequest, caller: ApiCaller
    ) -> warren_pb2.AutolockView:
        """Sets, replaces or removes the lock. The call is idempotent; a locked leader rejects
        it.
        """
        lock = convert.from_message(request.lock, KeyLock) if request.HasField("lock") else None
        await ensure_secret_keys(self._context)
        state = await self._context.store.barrier()
        keys = _keys_of(state)
        stored = keys.lock.id if keys.lock is not None else ""
        if stored != (lock.id if lock is not None else ""):
            if stored != request.expected:
                raise Conflict("autolock was changed concurrently; check its status and try again")
            await self._change(state, keys, lock, request.key, caller)
        if lock is not None:
            self._unlock_locally(request.key)
            await self._broadcast(warren_pb2.UnlockRequest(lock_id=lock.id, key=request.key))
        return await self._view(self._context.store.state)

    async def unlock(
        self, request: warren_pb2.UnlockRequest, caller: ApiCaller
    ) -> warren_pb2.AutolockView:
        state = await self._context.store.barrier()
        keys = _keys_of(state)
        if keys.lock is None:
            raise FailedPrecondition("autolock is off: no manager is locked")
        if keys.lock.id != request.lock_id:
            raise Conflict("the passphrase was changed concurrently; try again")
        self._unlock_locally(request.key)
        await self._broadcast(request)
        return await self._view(state)

    async def unlock_member(
        self, request: warren_pb2.UnlockRequest, caller: ApiCaller
    ) -> warren_pb2.UnlockResponse:
        """Unlocks only this manager, after waiting for the lock to appear in its state."""
        store = self._context.store
        try:
            async with asyncio.timeout(CATCH_UP_TIMEOUT.total_seconds()):
                while not _has_lock(store.state, request.lock_id):
                    await store.changes.wait_newer(store.changes.count)
        except TimeoutError:
            raise Unavailable("this manager has not replicated the lock yet") from None
        self._unlock_locally(request.key)
        return warren_pb2.UnlockResponse()

    async def _change(
        self,
        state: ClusterState,
        keys: SecretKeys,
        lock: KeyLock | None,
        key: bytes,
        caller: ApiCaller,
    ) -> None:
        cluster_id, ring = cluster_of(state).id, self._context.keyring
        opened = ring.require_opened(cluster_id, keys)
        command = LockSecretKeys(keys=opened.keys, expected=keys.lock.id if keys.lock else "")
        if lock is not None:
            kek = encryption.new_kek(lock.id, self._context.now())
            sealed = locking.lock_keys(cluster_id, opened, OpenLock(lock=lock, key=key), kek)
            command = LockSecretKeys(lock=lock, keys=sealed.keys, expected=command.expected)
            ring.expect(lock.id, key)
        await writes.commit(self._context, caller, command)
        is_new = "" if keys.lock is None else ", with a new passphrase"
        setting = "off" if lock is None else f"on{is_new}"
        logger.info("autolock turned %s by %s", setting, caller.name)

    def _unlock_locally(self, key: bytes) -> None:
        state = self._context.store.state
        self._context.keyring.unlock(cluster_of(state).id, _keys_of(state), key)
        self._context.store.wake()

    async def _broadcast(self, request: warren_pb2.UnlockRequest) -> None:
        """Sends the key to all other managers concurrently. Failures show in the autolock view."""
        own = self._context.membership.node_id
        others = [each for each in self._context.managers() if each.node_id != own]
        await asyncio.gather(*(self._send_unlock(manager, request) for manager in others))

    async def _send_unlock(
        self, manager: ManagerAddress, request: warren_pb2.UnlockRequest
    ) -> None:
        try:
            async with asyncio.timeout(2 * CATCH_UP_TIMEOUT.total_seconds()):
                await self._unlock_other(manager, request)
        except (WarrenError, TimeoutError) as error:
            logger.warning("could not unlock %s: %s", manager.name, str(error) or "timed out")

    async def _view(self, state: ClusterState) -> warren_pb2.AutolockView:
        members = await members_of(self._context, self._query_member)
        view: warren_pb2.AutolockView = convert.to_message(autolock.view(state, members))
        return view


def _keys_of(state: ClusterState) -> SecretKeys:
    if state.secret_keys is None:
        raise FailedPrecondition("autolock is off: no manager is locked")
    return state.secret_keys


def _has_lock(state: ClusterState, lock_id: str) -> bool:
    keys = state.secret_keys
    return keys is not None and keys.lock is not None and keys.lock.id == lock_id
