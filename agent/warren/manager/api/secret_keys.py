"""Gets and rotates the keys that encrypt secrets. `autolock.py` locks and unlocks them."""

import logging

from warren.api import convert, warren_pb2
from warren.core.plans import secrets
from warren.manager.api import writes
from warren.manager.api.writes import WriteOptions
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.state.commands import AddSecretKey
from warren.store import encryption

logger = logging.getLogger(__name__)


class SecretKeysApi:
    """Handles the RPCs for secret encryption keys."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def get_secret_keys(
        self, request: warren_pb2.GetSecretKeysRequest, caller: ApiCaller
    ) -> warren_pb2.SecretKeysView:
        state = await self._context.read(stale=request.stale)
        view: warren_pb2.SecretKeysView = convert.to_message(secrets.keys_view(state))
        return view

    async def rotate_secret_keys(
        self, request: warren_pb2.RotateSecretKeysRequest, caller: ApiCaller
    ) -> warren_pb2.RotateSecretKeysResponse:
        """Adds a new key, with which the leader then re-encrypts all secrets.

        A cluster without secrets has no key to rotate. A rotation in progress just continues.
        """
        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        state, now = await writes.state_for(self._context, options), self._context.now()
        if state.secret_keys is None:
            return warren_pb2.RotateSecretKeysResponse(changed=False)
        newest = state.secret_keys.keys[-1]
        name = caller.mark or self._context.new_id()
        in_progress = len(state.secret_keys.keys) > 1 or newest.id == name
        old = now - newest.created_at >= request.older_than.ToTimedelta()
        if old and not in_progress and not request.dry_run:
            kek = self._context.keyring.sealed(
                cluster_of(state).id, state.secret_keys, encryption.new_kek(name, now)
            )
            await writes.commit(self._context, caller, AddSecretKey(key=kek))
            logger.info("%s requested a new secret encryption key", caller.name)
        view = secrets.keys_view(self._context.store.state)
        return warren_pb2.RotateSecretKeysResponse(
            changed=old or in_progress, view=convert.to_message(view)
        )
