"""Maps each RPC method to its handler.

A handler is named after its RPC method, in snake case. A method without a handler stops the
manager at startup. `api/methods.py` defines each method's role, routing and retry policy.
"""

from collections.abc import Callable, Iterable
from typing import Any

from google.protobuf import message_factory
from google.protobuf.message import Message

from warren.api import convert, methods, warren_pb2
from warren.core.cluster.failure_detector import Silence
from warren.manager.api import exposure
from warren.manager.api.accesses import AccessesApi
from warren.manager.api.admission_policies import AdmissionPoliciesApi
from warren.manager.api.audit import AuditApi
from warren.manager.api.autolock import AutolockApi, UnlockMember, unlock_noop
from warren.manager.api.backup import BackupApi
from warren.manager.api.backup_runs import BackupRunsApi
from warren.manager.api.ca import CaApi
from warren.manager.api.certificates import CertificatesApi
from warren.manager.api.cluster import ClusterApi
from warren.manager.api.command_streams import StreamRelays
from warren.manager.api.conditional_writes import ConditionalWritesApi
from warren.manager.api.configs import ConfigsApi
from warren.manager.api.custom_resource_definitions import CustomResourceDefinitionsApi
from warren.manager.api.custom_resource_statuses import CustomResourceStatusesApi
from warren.manager.api.custom_resources import CustomResourcesApi
from warren.manager.api.declarations import DeclarationsApi
from warren.manager.api.events import EventsApi
from warren.manager.api.identities import IdentitiesApi
from warren.manager.api.image_tags import ImageTagsApi
from warren.manager.api.images import ImagesApi
from warren.manager.api.imports import ImportsApi
from warren.manager.api.jobs import JobsApi
from warren.manager.api.leases import LeasesApi
from warren.manager.api.members import MembersApi, QueryMember, query_unavailable
from warren.manager.api.membership import MembershipApi
from warren.manager.api.mesh import MeshApi
from warren.manager.api.node_checks import NodeChecksApi
from warren.manager.api.nodes import NodesApi
from warren.manager.api.notifications import FindProblems, NotificationsApi, find_nothing
from warren.manager.api.outage_plans import OutagePlansApi
from warren.manager.api.peerings import PeeringsApi
from warren.manager.api.pushed_images import PushedImagesApi
from warren.manager.api.rankings import RankingsApi
from warren.manager.api.rebalancing import RebalancingApi
from warren.manager.api.restarts import RestartsApi
from warren.manager.api.rollouts import RolloutsApi
from warren.manager.api.route_certificates import RouteCertificatesApi
from warren.manager.api.routes import RoutesApi
from warren.manager.api.secret_keys import SecretKeysApi
from warren.manager.api.secrets import SecretsApi
from warren.manager.api.service_graph import ServiceGraphApi
from warren.manager.api.services import AutoscaleStatusOf, ServicesApi
from warren.manager.api.stops import StopsApi
from warren.manager.api.stores import CallManager, StoresApi, call_unavailable
from warren.manager.api.tasks import TasksApi
from warren.manager.api.tokens import TokensApi
from warren.manager.api.usage_history import UsageHistoryApi
from warren.manager.api.usages import UsagesApi
from warren.manager.api.volume_moves import VolumeMovesApi
from warren.manager.api.volumes import VolumesApi
from warren.manager.context import ManagerContext
from warren.manager.event_log import EventLog
from warren.manager.federation.exchange import CatalogExchange
from warren.manager.gateway.gateway import Gateway
from warren.manager.leader.backup_runner import BackupRunner
from warren.manager.leader.image_keeper import ImageKeeper
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.rpc.router import RpcHandler
from warren.manager.workers.convergence import ConvergenceTracker
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.image_inspector import ImageInspector
from warren.manager.workers.sessions import Sessions
from warren.model.provenance import ObjectKind

SHARED_HANDLERS = {
    "ExecStreamAsUser": "ExecStream",
    "Copy": "ExecStream",
    "FillVolume": "ExecStream",
    "UploadBlob": "ExecStream",
}
"""The RPC methods that are served by the handler of another method."""


def api_handlers(
    context: ManagerContext,
    sessions: Sessions,
    query_member: QueryMember = query_unavailable,
    event_log: EventLog | None = None,
    unlock_member: UnlockMember = unlock_noop,
    convergence: ConvergenceTracker | None = None,
    streams: StreamRelays | None = None,
    prepuller: ImagePrepuller | None = None,
    gateway: Gateway | None = None,
    silence: Callable[[], Silence] = Silence,
    call_manager: CallManager = call_unavailable,
    autoscale_status: AutoscaleStatusOf = lambda _: None,
    image_keeper: ImageKeeper | None = None,
    find_problems: FindProblems = find_nothing,
) -> dict[str, RpcHandler]:
    """Returns the handlers of all services except the streams, keyed by full method name."""
    streams = streams or StreamRelays(context, sessions)
    inspector = ImageInspector(sessions, context.now)
    declared = {
        ObjectKind.SECRET: SecretsApi(context),
        ObjectKind.CONFIG: ConfigsApi(context),
        ObjectKind.VOLUME: VolumesApi(context, sessions),
        ObjectKind.NODE: NodesApi(context, sessions, prepuller),
        ObjectKind.CLUSTER: ClusterApi(
            context,
            query_member,
            sessions.ca_followed,
            silence,
            sessions.identity_reports,
            find_problems,
        ),
        ObjectKind.SERVICE: ServicesApi(
            context, convergence, inspector, autoscale_status, prepuller
        ),
        ObjectKind.IMPORT: ImportsApi(context),
        ObjectKind.ROUTE: RoutesApi(context, sessions),
        ObjectKind.CUSTOM_RESOURCE_DEFINITION: CustomResourceDefinitionsApi(context),
        ObjectKind.CUSTOM_RESOURCE: CustomResourcesApi(context),
        ObjectKind.ADMISSION_POLICY: AdmissionPoliciesApi(context),
    }
    registry: dict[str, RpcHandler] = {}
    apis = (
        *declared.values(),
        AccessesApi(context),
        AuditApi(context),
        AutolockApi(context, query_member, unlock_member),
        BackupApi(context),
        BackupRunsApi(context, BackupRunner(context, sessions)),
        CaApi(context, sessions),
        CertificatesApi(context),
        CustomResourceStatusesApi(context),
        ConditionalWritesApi(context, registry),
        DeclarationsApi(context, declared),
        EventsApi(context, event_log or EventLog(context)),
        IdentitiesApi(context, sessions),
        ImagesApi(context, sessions),
        ImageTagsApi(context, inspector),
        NodeChecksApi(context, sessions),
        NotificationsApi(context, find_problems),
        OutagePlansApi(context),
        JobsApi(context),
        LeasesApi(context),
        MembersApi(context),
        MembershipApi(context),
        MeshApi(context, sessions),
        PeeringsApi(context, sessions),
        PushedImagesApi(context, sessions, image_keeper or ImageKeeper(context, sessions)),
        RankingsApi(context),
        RebalancingApi(context),
        RestartsApi(context),
        StopsApi(context),
        RolloutsApi(context, prepuller),
        RouteCertificatesApi(context),
        SecretKeysApi(context),
        ServiceGraphApi(context, sessions),
        UsageHistoryApi(context, sessions),
        StoresApi(context, call_manager),
        TasksApi(context, sessions),
        TokensApi(context),
        UsagesApi(context, sessions),
        VolumeMovesApi(context, sessions),
        streams,
        gateway or Gateway(context),
    )
    for service in ("Control", "Managers", "Membership"):
        names = warren_pb2.DESCRIPTOR.services_by_name[service].methods_by_name
        registry |= _register(service, {name: find_handler(name, apis) for name in names})
    return registry


def session_handlers(dispatcher: Dispatcher, streams: StreamRelays) -> dict[str, RpcHandler]:
    """Returns the handlers of the streams that nodes keep open, keyed by full method name."""
    return _register("Dispatcher", {"Session": dispatcher.serve, "ExecStream": streams.serve})


def peer_handlers(exchange: CatalogExchange) -> dict[str, RpcHandler]:
    """Returns the handler of the stream that peer clusters keep open, keyed by full method name."""
    return _register("Peers", {"Exchange": exchange.serve})


def find_handler(method: str, apis: Iterable[object]) -> Any:
    """Returns the handler of an RPC method: `get_node` for `GetNode`.

    Raises LookupError unless exactly one of `apis` defines it.
    """
    name = convert.snake_case(SHARED_HANDLERS.get(method, method))
    handlers = [getattr(api, name) for api in apis if hasattr(api, name)]
    if len(handlers) != 1:
        raise LookupError(f"{method} needs exactly one handler named {name}, found {len(handlers)}")
    return handlers[0]


def _register(service: str, handlers: dict[str, Any]) -> dict[str, RpcHandler]:
    """Combines handlers with their methods' request types and streaming kinds from the schema."""
    descriptor = warren_pb2.DESCRIPTOR.services_by_name[service]
    registry = {}
    for name, handler in handlers.items():
        schema = descriptor.methods_by_name[name]
        kind = "stream" if schema.server_streaming else "unary"
        if schema.client_streaming:
            kind = "session" if service in ("Dispatcher", "Peers") else "duplex"
        message = message_factory.GetMessageClass(schema.input_type)
        method = methods.BY_NAME[service, name]
        can_expose = "fail_on" in schema.input_type.fields_by_name
        serve: Any = exposure.reporting(handler) if can_expose else handler
        registry[method.path] = RpcHandler(
            request=message,
            method=method,
            stale=_stale_reader(message) if kind == "unary" else None,
            **{kind: serve},
        )
    return registry


def _stale_reader(message: type[Message]) -> Callable[[bytes], bool] | None:
    """Returns a function that reads a request's `stale` field, or None if there is no such
    field. Anyone can ask for the join key, so that request never reaches the leader.
    """
    if message is warren_pb2.GetJoinKeyRequest:
        return lambda _: True
    if "stale" not in message.DESCRIPTOR.fields_by_name:
        return None
    return lambda data: bool(getattr(message.FromString(data), "stale"))  # noqa: B009 - generated
