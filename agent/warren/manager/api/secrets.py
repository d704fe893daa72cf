"""Applies, gets, lists and deletes secrets. Values are encrypted on arrival and never returned.

A value that equals the latest version creates no new version. A new version starts the rollouts of
the services that follow the secret, in the same command.
"""

from warren.api import convert, warren_pb2
from warren.core.plans import secrets
from warren.core.specs import route_secrets, shared_files
from warren.core.specs.merging import SpecEdit
from warren.manager import time_slices
from warren.manager.api import versioned_files
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of, ensure_secret_keys
from warren.model.secrets import FileKind, SecretSpec, SecretVersion, VersionedSecret
from warren.model.views import SecretApplied
from warren.state import references
from warren.state.cluster import ClusterState
from warren.state.commands import PutSecret
from warren.store import encryption


class SecretsApi:
    """Handles the secret RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def apply_secret(
        self, request: warren_pb2.ApplySecretRequest, caller: ApiCaller
    ) -> warren_pb2.SecretApplied:
        options, decide = WriteOptions.of(request, caller), self.decider(request)
        if not request.dry_run:
            await ensure_secret_keys(self._context)
        applied = await execute_write(self._context, options, decide)
        message: warren_pb2.SecretApplied = convert.to_message(applied)
        return message

    def decider(self, request: warren_pb2.ApplySecretRequest) -> Decide[SecretApplied]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, SecretSpec)
        value = request.value if request.HasField("value") else None
        secrets.check_value(FileKind.SECRET, given.name, value, is_new=False)

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[SecretApplied]:
            stored = state.secrets.get(given.name)
            version = options.require_stored(stored, f"secret {given.name}")
            before = stored.spec if stored is not None else None
            after = secrets.merge_secret(before, given, request.fields)
            after = shared_files.settle(after, request.fields, has_value=value is not None)
            route_secrets.check_sharing(state, before, after)
            versioned_files.check_value(state, FileKind.SECRET, after, value)
            edit = SpecEdit(before=before, after=after, version=version)
            command = PutSecret(
                value=self._encrypted_version(state, stored, after.name, value),
                **versioned_files.put_fields(self._context, edit, options),
            )
            return versioned_files.intent(
                state, edit, command, lambda _, fields: SecretApplied(**fields)
            )

        return decide

    def _encrypted_version(
        self, state: ClusterState, stored: VersionedSecret | None, name: str, value: bytes | None
    ) -> SecretVersion | None:
        """Returns a new encrypted version for the value, or None if the value is unchanged."""
        if value is None:
            return None
        cluster, now = cluster_of(state), self._context.now()
        # The keys are missing only in a dry run of the first secret.
        keys = state.secret_keys or encryption.new_keys(cluster.id, now)
        opened = self._context.keyring.require_opened(cluster.id, keys)
        newest = stored.newest if stored is not None and stored.versions else None
        return encryption.SecretCipher(cluster.id, opened).successor(newest, name, value, now)

    async def get_secret(
        self, request: warren_pb2.GetSecretRequest, caller: ApiCaller
    ) -> warren_pb2.SecretView:
        state = await self._context.read(stale=request.stale)
        view: warren_pb2.SecretView = convert.to_message(
            secrets.secret_view(state, request.name, references.uses(state))
        )
        return view

    async def list_secrets(
        self, request: warren_pb2.ListSecretsRequest, caller: ApiCaller
    ) -> warren_pb2.ListSecretsResponse:
        state = await self._context.read(stale=request.stale)
        uses = references.uses(state)
        found = (secrets.secret_view(state, name, uses) for name in sorted(state.secrets))
        messages = await time_slices.map_sliced(convert.to_message, found)
        return warren_pb2.ListSecretsResponse(secrets=messages)

    async def delete_secret(
        self, request: warren_pb2.DeleteSecretRequest, caller: ApiCaller
    ) -> warren_pb2.DeleteSecretResponse:
        changed = await versioned_files.delete(self._context, FileKind.SECRET, request, caller)
        return warren_pb2.DeleteSecretResponse(changed=changed)
