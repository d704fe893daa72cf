"""Who answers which method of the API: a handler for each.

How a method is treated is in `api/methods.py`.
"""

from collections.abc import Callable
from typing import Any

from google.protobuf import message_factory
from google.protobuf.message import Message

from warren.api import methods, warren_pb2
from warren.manager.api.accesses import AccessesApi
from warren.manager.api.audit import AuditApi
from warren.manager.api.autolock import AutolockApi, UnlockMember, unlock_nobody
from warren.manager.api.backup import BackupApi
from warren.manager.api.ca import CaApi
from warren.manager.api.certificates import CertificatesApi
from warren.manager.api.cluster import ClusterApi
from warren.manager.api.command_streams import CommandStreams
from warren.manager.api.configs import ConfigsApi
from warren.manager.api.declarations import DeclarationParts, DeclarationsApi
from warren.manager.api.events import EventsApi
from warren.manager.api.images import ImagesApi
from warren.manager.api.jobs import JobsApi
from warren.manager.api.leases import LeasesApi
from warren.manager.api.members import AskMember, MembersApi, ask_nobody
from warren.manager.api.membership import MembershipApi
from warren.manager.api.mesh import MeshApi
from warren.manager.api.nodes import NodesApi
from warren.manager.api.rebalancing import RebalancingApi
from warren.manager.api.rollouts import RolloutsApi
from warren.manager.api.route_certificates import RouteCertificatesApi
from warren.manager.api.routes import RoutesApi
from warren.manager.api.secret_keys import SecretKeysApi
from warren.manager.api.secrets import SecretsApi
from warren.manager.api.services import ServicesApi
from warren.manager.api.tasks import TasksApi
from warren.manager.api.tokens import TokensApi
from warren.manager.api.usages import UsagesApi
from warren.manager.api.volumes import VolumesApi
from warren.manager.cluster import ManagerContext
from warren.manager.event_log import EventLog
from warren.manager.gateway.gateway import Gateway
from warren.manager.image_examiner import ImageExaminer
from warren.manager.prefetcher import Prefetcher
from warren.manager.rpc import RpcRoute
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.following import Following
from warren.manager.workers.sessions import Sessions


def all_routes(
    context: ManagerContext,
    sessions: Sessions,
    ask_member: AskMember = ask_nobody,
    event_log: EventLog | None = None,
    unlock_member: UnlockMember = unlock_nobody,
    following: Following | None = None,
    streams: CommandStreams | None = None,
    prefetcher: Prefetcher | None = None,
    gateway: Gateway | None = None,
) -> dict[str, RpcRoute]:
    """By full method name."""
    services = ServicesApi(context, following, ImageExaminer(sessions, context.now))
    nodes = NodesApi(context, sessions)
    cluster, tokens = ClusterApi(context, ask_member, sessions.ca_followed), TokensApi(context)
    tasks = TasksApi(context, sessions)
    streams = streams or CommandStreams(context, sessions)
    certificates, membership = CertificatesApi(context), MembershipApi(context)
    accesses, leases = AccessesApi(context), LeasesApi(context)
    rollouts, jobs = RolloutsApi(context, prefetcher), JobsApi(context)
    secrets, configs = SecretsApi(context), ConfigsApi(context)
    secret_keys = SecretKeysApi(context)
    autolock = AutolockApi(context, ask_member, unlock_member)
    members, mesh = MembersApi(context), MeshApi(context, sessions)
    routes, route_certificates = RoutesApi(context, sessions), RouteCertificatesApi(context)
    volumes, images = VolumesApi(context, sessions), ImagesApi(context, sessions)
    declarations = DeclarationsApi(
        context,
        DeclarationParts(
            secrets=secrets,
            configs=configs,
            volumes=volumes,
            nodes=nodes,
            cluster=cluster,
            services=services,
            routes=routes,
        ),
    )
    events = EventsApi(context, event_log or EventLog(context))
    return {
        **_routes(
            "Control",
            {
                "ApplyService": services.apply_service,
                "GetService": services.get_service,
                "ListServices": services.list_services,
                "DeleteService": services.delete_service,
                "WatchService": services.watch_service,
                "GetRollout": rollouts.get_rollout,
                "ListRollouts": rollouts.list_rollouts,
                "WatchRollout": rollouts.watch_rollout,
                "GetHistory": rollouts.get_history,
                "PromoteRollout": rollouts.promote_rollout,
                "PauseRollout": rollouts.pause_rollout,
                "ResumeRollout": rollouts.resume_rollout,
                "AbortRollout": rollouts.abort_rollout,
                "RollBackService": rollouts.roll_back_service,
                "RunJob": jobs.run_job,
                "CancelRun": jobs.cancel_run,
                "GetRun": jobs.get_run,
                "ListRuns": jobs.list_runs,
                "WatchRun": jobs.watch_run,
                "ApplySecret": secrets.apply_secret,
                "GetSecret": secrets.get_secret,
                "ListSecrets": secrets.list_secrets,
                "DeleteSecret": secrets.delete_secret,
                "GetSecretKeys": secret_keys.get_secret_keys,
                "RotateSecretKeys": secret_keys.rotate_secret_keys,
                "GetAutolock": autolock.get_autolock,
                "ApplyAutolock": autolock.apply_autolock,
                "Unlock": autolock.unlock,
                "ApplyConfig": configs.apply_config,
                "GetConfig": configs.get_config,
                "ListConfigs": configs.list_configs,
                "DeleteConfig": configs.delete_config,
                "ApplyVolume": volumes.apply_volume,
                "GetVolume": volumes.get_volume,
                "ListVolumes": volumes.list_volumes,
                "DeleteVolume": volumes.delete_volume,
                "ReleaseVolume": volumes.release_volume,
                "ApplyRoute": routes.apply_route,
                "GetRoute": routes.get_route,
                "ListRoutes": routes.list_routes,
                "DeleteRoute": routes.delete_route,
                "ApplyNode": nodes.apply_node,
                "GetNode": nodes.get_node,
                "ListNodes": nodes.list_nodes,
                "DeleteNode": nodes.delete_node,
                "ListImages": images.list_images,
                "PruneImages": images.prune_images,
                "MeasureUsage": UsagesApi(context, sessions).measure_usage,
                "MeasureMesh": mesh.measure_mesh,
                "RotateKeys": mesh.rotate_keys,
                "RotateCa": CaApi(context, sessions).rotate_ca,
                "GetCluster": cluster.get_cluster,
                "ApplyCluster": cluster.apply_cluster,
                "ApplyDeclaration": declarations.apply_declaration,
                "CreateJoinToken": tokens.create_join_token,
                "ListJoinTokens": tokens.list_join_tokens,
                "DeleteJoinToken": tokens.delete_join_token,
                "IssueOperatorCertificate": accesses.issue_operator_certificate,
                "RenewAccess": accesses.renew_access,
                "ListAccesses": accesses.list_accesses,
                "RevokeAccess": accesses.revoke_access,
                "CreateToken": accesses.create_token,
                "CreateSignIn": (gateway or Gateway(context)).create_sign_in,
                "TakeLease": leases.take_lease,
                "RenewLease": leases.renew_lease,
                "ReleaseLease": leases.release_lease,
                "ListLeases": leases.list_leases,
                "ListCertificates": route_certificates.list_certificates,
                "OrderCertificates": route_certificates.order_certificates,
                "Rebalance": RebalancingApi(context).rebalance,
                "Logs": tasks.logs,
                "Exec": tasks.exec,
                "ExecStream": streams.exec_stream,
                "ExecAsUser": streams.exec_as_user,
                "ExecStreamAsUser": streams.exec_stream,
                "Copy": streams.exec_stream,
                "StopTask": tasks.stop_task,
                "Events": events.events,
                "ReadAudit": AuditApi(context).read_audit,
                "Backup": BackupApi(context).backup,
            },
        ),
        **_routes(
            "Managers",
            {
                "AddMember": membership.add_member,
                "RenewCertificate": certificates.renew_certificate,
                "GetImageNeeds": images.get_image_needs,
                "ReportImagePruning": images.report_image_pruning,
                "GetLeader": membership.get_leader,
                "GetMember": members.get_member,
                "UnlockMember": autolock.unlock_member,
            },
        ),
        **_routes("Membership", {"Join": membership.join, "GetJoinKey": membership.get_join_key}),
    }


def session_routes(dispatcher: Dispatcher, streams: CommandStreams) -> dict[str, RpcRoute]:
    """Those that nodes keep open, by full method name."""
    return _routes("Dispatcher", {"Session": dispatcher.serve, "ExecStream": streams.serve})


def _routes(service: str, handlers: dict[str, Any]) -> dict[str, RpcRoute]:
    """Request types and kinds are the schema's: a handler for no method of it fails here."""
    descriptor = warren_pb2.DESCRIPTOR.services_by_name[service]
    routes = {}
    for name, handler in handlers.items():
        schema = descriptor.methods_by_name[name]
        kind = "stream" if schema.server_streaming else "unary"
        if schema.client_streaming:
            kind = "session" if service == "Dispatcher" else "duplex"
        message = message_factory.GetMessageClass(schema.input_type)
        method = methods.BY_NAME[service, name]
        routes[method.path] = RpcRoute(
            request=message,
            method=method,
            stale=_stale(message) if kind == "unary" else None,
            **{kind: handler},
        )
    return routes


def _stale(message: type[Message]) -> Callable[[bytes], bool] | None:
    """Reads the field `stale` of requests that have one."""
    if "stale" not in message.DESCRIPTOR.fields_by_name:
        return None
    return lambda data: bool(getattr(message.FromString(data), "stale"))  # noqa: B009 - generated
