"""Applies, gets, lists and deletes configs, which are like secrets but are not encrypted."""

from collections.abc import Callable

from warren.api import convert, warren_pb2
from warren.core.plans import secrets
from warren.core.specs import shared_files
from warren.core.specs.merging import SpecEdit
from warren.manager import time_slices
from warren.manager.api import versioned_files
from warren.manager.api.kind_api import KindApi
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions
from warren.manager.authorization import ApiCaller
from warren.model import kinds
from warren.model.errors import FailedPrecondition
from warren.model.secrets import ConfigSpec, ConfigVersion, FileKind, VersionedConfig
from warren.model.views import ConfigApplied
from warren.state import references
from warren.state.apply.secrets import in_use_message
from warren.state.cluster import ClusterState
from warren.state.commands import PutConfig


class ConfigsApi(KindApi):
    """Handles the config RPCs."""

    kind = kinds.CONFIG
    apply_config = KindApi.apply
    get_config = KindApi.get
    delete_config = KindApi.delete

    def decider(self, request: warren_pb2.ApplyConfigRequest) -> Decide[ConfigApplied]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, ConfigSpec)
        value = request.value if request.HasField("value") else None
        secrets.check_value(FileKind.CONFIG, given.name, value, is_new=False)

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[ConfigApplied]:
            stored = state.configs.get(given.name)
            version = options.require_stored(stored, f"config {given.name}")
            before = stored.spec if stored is not None else None
            after = secrets.merge_config(before, given, request.fields)
            after = shared_files.settle(after, request.fields, has_value=value is not None)
            versioned_files.check_value(state, FileKind.CONFIG, after, value)
            edit = SpecEdit(before=before, after=after, version=version)
            command = PutConfig(
                value=self._version(stored, value),
                **versioned_files.put_fields(self._context, edit, options),
            )
            return versioned_files.intent(
                state,
                edit,
                command,
                lambda after, fields: ConfigApplied(
                    **fields,
                    data_before=_data(state, given.name),
                    data_after=_data(after, given.name),
                ),
            )

        return decide

    def _version(self, stored: VersionedConfig | None, value: bytes | None) -> ConfigVersion | None:
        """Returns a new version for the value, or None if the value is unchanged."""
        return None if value is None else secrets.next_config(stored, value, self._context.now())

    async def list_configs(
        self, request: warren_pb2.ListConfigsRequest, caller: ApiCaller
    ) -> warren_pb2.ListConfigsResponse:
        state = await self._context.read(stale=request.stale)
        uses = references.uses(state)
        views = (secrets.config_view(state, name, uses) for name in sorted(state.configs))
        found = map(secrets.without_contents, views)
        messages = await time_slices.map_sliced(convert.to_message, found)
        return warren_pb2.ListConfigsResponse(configs=messages)

    def plan_removal(self, state: ClusterState, name: str) -> tuple[str, ...]:
        if policies := references.policy_users(state).get((FileKind.CONFIG, name)):
            raise FailedPrecondition(in_use_message(FileKind.CONFIG, name, policies))
        return super().plan_removal(state, name)

    def viewer(self, state: ClusterState) -> Callable[[str], object]:
        uses = references.uses(state)
        return lambda name: secrets.config_view(state, name, uses)


def _data(state: ClusterState, name: str) -> bytes:
    """Returns the contents of the config's latest version."""
    stored = state.configs.get(name)
    return stored.newest.data if stored is not None and stored.versions else b""
