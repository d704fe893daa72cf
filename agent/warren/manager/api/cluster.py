"""Handles GetCluster and ApplyCluster."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

import warren
from warren.api import convert, warren_pb2
from warren.core.backups import settings as backup_settings
from warren.core.cluster import ca_rotation, capacity, identity_rotation, task_networks
from warren.core.cluster.failure_detector import Silence
from warren.core.federation import credentials, link_settings
from warren.core.images import views as image_views
from warren.core.specs import (
    merging,
    notification_specs,
    route_specs,
    service_mesh_specs,
    stack_specs,
)
from warren.core.specs.merging import SpecEdit
from warren.core.stacks import quotas
from warren.core.views import object_views
from warren.manager import admission, receivers
from warren.manager.api import identities
from warren.manager.api.members import QueryMember, members_of, query_unavailable
from warren.manager.api.notifications import FindProblems, find_nothing
from warren.manager.api.stores import store_view
from warren.manager.api.writes import (
    Decide,
    WriteIntent,
    WriteOptions,
    edit_fields,
    execute_write,
)
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.time_slices import TimeSlicer
from warren.model import manifest, port_spans
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.notifications import NotificationSettings, ReceiverStatus, ReceiverView
from warren.model.services import Protocol
from warren.state.cluster import ClusterState
from warren.state.commands import PutClusterSpec

MUTABLE_FIELDS = (
    "heartbeat_interval",
    "node_down_after",
    "task_history",
    "mesh_mtu",
    "dns_domain",
    "dns_forwarders",
    "drain_timeout",
    "default_access",
    "acme",
    "trusted_proxies",
    "ingress",
    "notifications",
    "gateway_port",
    "extra_task_networks",
    "identity_lifetime",
    "link_network",
    "border_port",
    "protect_nodes",
    "identity_providers",
    "state_backup",
    "stacks",
    "survive_loss_of",
)
"""The fields of `ClusterSpec` that can change, including everything nested in them. The others are
part of every node's files and network, so they are fixed when the cluster is created.
"""
MESH_MTU_MIN, MESH_MTU_MAX = 1280, 9000
HEARTBEAT_MIN = timedelta(milliseconds=100)


class ClusterApi:
    """Handles the cluster RPCs."""

    def __init__(
        self,
        context: ManagerContext,
        query_member: QueryMember = query_unavailable,
        ca_followed: Callable[[], ca_rotation.AckedSteps] = dict,
        silence: Callable[[], Silence] = Silence,
        identity_reports: Callable[[], identity_rotation.Reports] = dict,
        find_problems: FindProblems = find_nothing,
    ) -> None:
        self._context = context
        self._silence = silence
        self._find_problems = find_problems
        self._identity_reports = identity_reports
        self._ca_followed = ca_followed
        self._query_member = query_member

    async def get_cluster(
        self, request: warren_pb2.GetClusterRequest, caller: ApiCaller
    ) -> warren_pb2.ClusterView:
        state = await self._context.read(stale=request.stale)
        cluster_of(state)
        view = object_views.cluster_view(
            state,
            leader_id=self._context.leader_id(),
            reachable=self._context.reachable(),
            term=self._context.store.status.term,
            warren=warren.__version__,
        )
        networks = capacity.of_cluster(state)
        view = replace(
            view,
            networks=networks,
            network_warnings=(*capacity.warnings(networks), *task_networks.warnings(state)),
            image_warnings=image_views.warnings(state),
            receivers=tuple(
                ReceiverView(secret=name, open_alerts=len(status.alerts), error=status.error)
                for name in state.notifications.secrets
                for status in (state.receivers.get(name, ReceiverStatus()),)
            ),
            ca_rotation=ca_rotation.view(state, self._ca_followed()),
            ca_peerings_left=credentials.outdated_peers(state),
            commands_version=self._context.store.commands_version,
            store=await store_view(self._context),
            state_backup=backup_settings.of_state(state, self._context.now()),
            restored_at=cluster_of(state).restored_at,
            quotas=quotas.usages(state, view.spec.stacks),
        )
        if self._context.is_leader() and (silence := self._silence()).count:
            view = replace(view, nodes_silent=silence.count, silence=silence.summary)
        if self._context.is_leader():  # Only the leader has the nodes' reports.
            ca = identities.ca_view(state, self._identity_reports(), self._context.now())
            view = replace(view, identity_warnings=ca.warnings)
        if request.members:
            found = await members_of(self._context, self._query_member)
            managers = (replace(each, member=found.get(each.node.id)) for each in view.managers)
            view = replace(view, managers=tuple(managers))
        response: warren_pb2.ClusterView = convert.to_message(view)
        return response

    async def apply_cluster(
        self, request: warren_pb2.ApplyClusterRequest, caller: ApiCaller
    ) -> warren_pb2.ApplyClusterResponse:
        options = WriteOptions.of(request, caller)
        return await execute_write(self._context, options, self.decider(request))

    def decider(
        self, request: warren_pb2.ApplyClusterRequest
    ) -> Decide[warren_pb2.ApplyClusterResponse]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, ClusterSpec)

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.ApplyClusterResponse]:
            cluster = cluster_of(state)
            options.require_version(cluster.version, f"cluster {cluster.spec.name}")
            after = merging.merge(cluster.spec, given, request.fields, path="cluster")
            manifest.check(after, request.fields, ("cluster",))
            _check(cluster.spec, after)
            _check_gateway_port(state, after)
            task_networks.check_change(state, cluster.spec, after)
            link_settings.check_cluster(state, cluster.spec, after)
            route_specs.check_settings(after.ingress)
            backup_settings.check_cluster(after)
            service_mesh_specs.check_reopening(state, after)
            edit = SpecEdit(before=cluster.spec, after=after, version=cluster.version)
            expected = request.expected_version or cluster.version
            put = PutClusterSpec(spec=after, expected_version=expected)
            of_stacks = _check_stacks(state, after) if after.stacks != cluster.spec.stacks else []
            warnings: list[str] = []

            async def verify() -> None:
                warnings[:] = await _verify_identity_providers(state, after)
                if after.notifications != state.notifications:
                    warnings.extend(await self._verify_notifications(state, after.notifications))

            return WriteIntent(
                command=put if edit.needed else None,
                version=edit.version,
                respond=lambda changed, _: warren_pb2.ApplyClusterResponse(
                    **edit_fields(edit, changed=changed), warnings=(*of_stacks, *warnings)
                ),
                verify=verify,
                summary="cluster settings changed",
            )

        return decide

    async def _verify_notifications(
        self, state: ClusterState, after: NotificationSettings
    ) -> list[str]:
        """Checks the URLs of new receivers, and returns the problems that new channels will get."""
        from warren.core.notifications import messages

        notification_specs.check(after)
        before = state.notifications
        swapped = {before.heartbeat_secret} ^ {after.heartbeat_secret}
        new = [name for name in after.secrets if name not in before.secrets or name in swapped]
        urls = {name: receivers.url_of(self._context, state, name) for name in new}
        await receivers.check_urls(self._context, after, urls)
        channels = [each for each in after.channels if each.secret in new]
        problems = await self._find_problems() if channels else ()
        return [
            f"channel {channel.secret} will be sent {messages.line(problem)}"
            for channel in channels
            for problem in problems
            if not problem.expected and messages.accepts(state, channel, problem)
        ]


async def _verify_identity_providers(state: ClusterState, after: ClusterSpec) -> list[str]:
    """Checks the providers, and returns the warnings about the credentials that are revoked."""
    if not (after.identity_providers or cluster_of(state).spec.identity_providers):
        return []
    await admission.load()
    from warren.core.logins import providers

    providers.check(after)
    slicer = TimeSlicer()
    for provider, rule, path in providers.rules_of(after):
        providers.check_rule(provider, rule, after.stacks, path)
        await slicer.checkpoint()
    return providers.revocations(state, after)


def _check_stacks(state: ClusterState, after: ClusterSpec) -> list[str]:
    """Validates the stacks, and returns the warnings about exceeded quotas and lost access."""
    stack_specs.check_settings(after.stacks, (each.spec for each in state.services.values()))
    gone = cluster_of(state).spec.stacks.keys() - after.stacks.keys()
    lost = {
        f"the credential of {access.name} stops working, because it is limited to the stack {name}"
        for access in state.accesses.values()
        for name in gone.intersection(access.stacks)
    }
    return [*quotas.warnings(quotas.usages(state, after.stacks)), *sorted(lost)]


def _check_gateway_port(state: ClusterState, after: ClusterSpec) -> None:
    port, path = after.gateway_port, "cluster.gateway_port"
    if port and port in (after.api_port, after.join_port, after.raft_port):
        raise InvalidInput(f"{port} is already the cluster's API, join or Raft port", path=path)
    for name, service in sorted(state.services.items()):
        spans = port_spans.of_service(service.spec).values()
        if any(span.covers(port, Protocol.TCP) for span in spans):
            raise FailedPrecondition(f"{path}: {port} is published by service {name}")


def _check(before: ClusterSpec, after: ClusterSpec) -> None:
    for name in merging.changed_fields(before, after):
        if name not in MUTABLE_FIELDS:
            message = (
                f"cannot be changed from {getattr(before, name)} to {getattr(after, name)}: "
                "it is fixed when the cluster is created"
            )
            if name == "task_network":
                message += "; to make room for more nodes, add a network to extra_task_networks"
            raise InvalidInput(message, path=f"cluster.{name}")
    if after.heartbeat_interval < HEARTBEAT_MIN:
        raise InvalidInput("must be at least 100ms", path="cluster.heartbeat_interval")
    if after.node_down_after < 2 * after.heartbeat_interval:
        message = "must be at least twice the heartbeat_interval"
        raise InvalidInput(message, path="cluster.node_down_after")
    if (after.acme.dns_zones or after.acme.wildcards) and not after.acme.dns_hook:
        message = (
            "is required for dns_zones and wildcards; give a zone in warren_acme_dns a provider"
        )
        raise InvalidInput(message, path="cluster.acme.dns_hook")
    if after.mesh_mtu and not MESH_MTU_MIN <= after.mesh_mtu <= MESH_MTU_MAX:
        message = f"must be 0 or between {MESH_MTU_MIN} and {MESH_MTU_MAX}, not {after.mesh_mtu}"
        raise InvalidInput(message, path="cluster.mesh_mtu")
