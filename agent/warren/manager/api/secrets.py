"""Applies, gets, lists and deletes secrets. Values are encrypted on arrival and never returned.

A value that equals the latest version creates no new version. A new version starts the rollouts of
the services that follow the secret, in the same command.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.plans import secrets
from warren.core.specs import route_secrets, shared_files
from warren.core.specs.merging import SpecEdit
from warren.manager import receivers
from warren.manager.api import versioned_files
from warren.manager.api.kind_api import KindApi
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import cluster_of, ensure_secret_keys
from warren.model import kinds
from warren.model.errors import FailedPrecondition
from warren.model.secrets import FileKind, SecretSpec, SecretVersion, VersionedSecret
from warren.model.views import SecretApplied
from warren.state import references
from warren.state.apply.secrets import in_use_message
from warren.state.cluster import ClusterState
from warren.state.commands import PutSecret
from warren.store import encryption


class SecretsApi(KindApi):
    """Handles the secret RPCs."""

    kind = kinds.SECRET
    get_secret = KindApi.get
    list_secrets = KindApi.list_all
    delete_secret = KindApi.delete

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
            intent = versioned_files.intent(
                state, edit, command, lambda _, fields: SecretApplied(**fields)
            )
            urls = {after.name: value} if value and command.value is not None else {}
            verify = partial(receivers.check_urls, self._context, state.notifications, urls)
            return replace(intent, verify=verify)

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

    def plan_removal(self, state: ClusterState, name: str) -> tuple[str, ...]:
        if users := references.policy_users(state).get((FileKind.SECRET, name)):
            raise FailedPrecondition(in_use_message(FileKind.SECRET, name, users))
        return super().plan_removal(state, name)

    def viewer(self, state: ClusterState) -> Callable[[str], object]:
        uses = references.uses(state)
        return lambda name: secrets.secret_view(state, name, uses)
