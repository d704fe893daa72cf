"""Limits the requests and responses of planners, and of credentials that are limited to stacks.

The router applies these rules to every call. A method without a row in `RULES` is not available to
a limited credential. A rule covers what a request names, because even a write that changes nothing
returns the stored object. `core/stacks/writes.py` then checks the command that a write commits.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from warren.api import request_versions, warren_pb2
from warren.api.methods import BY_NAME, DEPLOYER, PLANNER, Method
from warren.core.admission import permissions
from warren.core.stacks import writes
from warren.core.stacks.scopes import StackScope
from warren.model import containers, kinds
from warren.model.errors import PermissionDenied
from warren.model.provenance import ObjectKey, ObjectKind
from warren.state import images, provenances
from warren.state.cluster import ClusterState

_SCHEMA = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods_by_name
_WRITABLE = (kinds.SERVICE, kinds.ROUTE, kinds.SECRET, kinds.CONFIG, kinds.VOLUME)

Visible = Callable[[StackScope, Any], bool]


@dataclass(frozen=True, slots=True)
class Rule:
    """How one method is limited to stacks. An empty rule allows every request."""

    names: Mapping[str, str] = field(default_factory=dict)
    """The noun of each field of the request, by path, that must name an object of the stacks.

    Without `keeps` or `check`, one of them must be given, because none may mean all.
    """
    keeps: Mapping[str, Visible] = field(default_factory=dict)
    """Selects the items of each list in the response, by path. The path "" is the message."""
    check: Callable[[StackScope, ClusterState, Any], None] | None = None
    """Raises PermissionDenied for whatever else the request must not do."""
    trim: Callable[[StackScope, Any], None] | None = None
    """Removes whatever else the response must not show."""


def check_plan(method: Method, request: Any, user: str) -> None:
    """Raises PermissionDenied unless a planner's request is a read or a dry run."""
    if PLANNER not in method.callers:
        method, request = _unwrapped(method, request)
        if not (getattr(request, "dry_run", False) or getattr(request, "try_policies", False)):
            raise PermissionDenied(
                f"{user} is a planner, and can call {method.name} only with --dry-run or --check"
            )


def has_dry_run(method: Method) -> bool:
    """Returns whether the method is one of a deployer's that a request can ask to dry-run."""
    if DEPLOYER not in method.callers or method.name not in _SCHEMA:
        return False
    fields = _SCHEMA[method.name].input_type.fields_by_name
    return "dry_run" in fields or method.name == "ConditionalWrite"


def require_available(method: Method, scope: StackScope) -> None:
    """Raises PermissionDenied if no request to the method can be limited to stacks."""
    if method.callers and method.name not in RULES:
        raise scope.denial(f"call {method.name}, which concerns the whole cluster")


def check_request(method: Method, request: Any, scope: StackScope, state: ClusterState) -> None:
    """Raises PermissionDenied if the request names anything outside the stacks."""
    if not method.callers:
        return
    require_available(method, scope)
    rule, is_named = RULES[method.name], False
    for path, noun in rule.names.items():
        for name in filter(None, _values(request, path)):
            scope.require(_verb(method), *_resolved(state, noun, name))
            # A request also selects the services that have this name as their owner.
            for member in provenances.services_of_stack(state, name) if noun == "stack" else ():
                scope.require(_verb(method), "service", member.spec.name)
            is_named = True
    if rule.names and not (is_named or rule.keeps or rule.check):
        raise scope.denial(f"call {method.name} for the whole cluster")
    if rule.check is not None:
        rule.check(scope, state, request)
    inner, write = _unwrapped(method, request)
    if inner is not method:
        check_request(inner, write, scope, state)


def filter_response(method: Method, response: Any, scope: StackScope) -> bool:
    """Removes what is outside the stacks from the response. Returns False if all of it is."""
    rule = RULES.get(method.name, _OPEN)
    for path, is_visible in rule.keeps.items():
        if not path:
            return is_visible(scope, response)
        parents, _, name = path.rpartition(".")
        for parent in _values(response, parents):
            items = getattr(parent, name)
            kept = [each for each in items if is_visible(scope, each)]
            del items[:]
            items.extend(kept)
    if rule.trim is not None:
        rule.trim(scope, response)
    return True


def _unwrapped(method: Method, request: Any) -> tuple[Method, Any]:
    """Returns the write that a conditional write carries, or the call itself."""
    if method.name != "ConditionalWrite" or not request.method.startswith(("Apply", "Delete")):
        return method, request
    if request.method not in _SCHEMA:
        return method, request
    return BY_NAME[method.service, request.method], request_versions.unwrapped(request)


def _values(message: Any, path: str) -> Iterator[Any]:
    """Yields the values at a path, which may lead through lists."""
    if not path:
        yield message
        return
    name, _, rest = path.partition(".")
    value = getattr(message, name)
    for each in value if message.DESCRIPTOR.fields_by_name[name].is_repeated else (value,):
        yield from _values(each, rest)


def _resolved(state: ClusterState, noun: str, name: str) -> tuple[str, str]:
    """Returns the service of a task, which has an ID or a name such as `web.3/sidecar`."""
    if noun != "task":
        return noun, name
    name = containers.split(name)[0]
    is_id = name in state.tasks and name not in state.services
    return "service", state.tasks[name].service if is_id else name.partition(".")[0]


def _verb(method: Method) -> str:
    if method.enters_tasks:
        return "enter"
    return "remove" if method.name.startswith("Delete") else "change" if method.changes else "read"


def _owned(path: str, noun: str = "") -> Visible:
    """Selects the items that have the name of one of the stacks' objects at this path."""
    return lambda scope, item: any(scope.owns_object(noun, each) for each in _values(item, path))


def _names_only(*_: object) -> None:
    """Accepts a request that names nothing, because it then shows only nodes or its own stacks."""


def _check_declaration(scope: StackScope, _: ClusterState, request: Any) -> None:
    allowed = {each.section for each in _WRITABLE} | {"lease", "spare"}
    for section, _value in request.ListFields():
        if section.message_type is not None and section.name not in allowed:
            raise scope.denial(f"declare {section.name}")


def _check_exec(scope: StackScope, state: ClusterState, request: Any) -> None:
    service = _resolved(state, "task", request.task)[1]
    scope.require("enter", "service", service)
    writes.check_entry(state, service, scope)
    key = ObjectKey(kind=ObjectKind.SERVICE, name=service)
    permissions.require_unprotected(state, key, scope.user)
    if request.user and any("service" in e.spec.kinds for e in state.admission_policies.values()):
        raise scope.denial("choose the user of a command, which admission policies may restrict")


def _check_stream(scope: StackScope, state: ClusterState, request: Any) -> None:
    """Checks the first message. Several methods share a handler, which goes by this message."""
    start = request.start
    if start.copy.volume:
        key = ObjectKey(kind=ObjectKind.VOLUME, name=start.copy.volume)
        permissions.require_unprotected(state, key, scope.user)
    if start.task or not (start.copy.volume or start.HasField("upload")):
        _check_exec(scope, state, start)


def _check_snapshots(scope: StackScope, _: ClusterState, request: Any) -> None:
    grants = writes.grants_for(scope, request.name, "volume")
    for action in (
        *grants.own("volume", request.source),
        *grants.usable("backup_target", request.target),
    ):
        raise scope.denial(action)


def _check_lookup(scope: StackScope, state: ClusterState, request: Any) -> None:
    grants = writes.grants_for(scope, request.stack, "project")
    pushed = request.image if images.find(state, request.image) is not None else ""
    for action in (
        *grants.usable("secret", request.registry_secret),
        *grants.usable("image", pushed),
    ):
        raise scope.denial(action)


def _trim_cluster(scope: StackScope, view: Any) -> None:
    """Keeps what a client needs to deploy: the plain settings, the managers and its own stacks."""
    for message, kept in ((view, _CLUSTER_KEPT), (view.spec, _SETTINGS_KEPT)):
        for each, _ in message.ListFields():
            if (each.message_type is not None or each.is_repeated) and each.name not in kept:
                message.ClearField(each.name)
    for name in [each for each in view.spec.stacks if each not in scope.stacks]:
        del view.spec.stacks[name]


def _node_lists(prefix: str = "") -> dict[str, Visible]:
    return {f"{prefix}{path}": _owned("service") for path in ("departures", "node.held_ports")}


def _rules_of(kind: kinds.Kind) -> Iterator[tuple[str, Rule]]:
    name = "id" if kind is kinds.ROUTE else f"{kind.spec_in_view}.name"
    yield kind.named("Get"), Rule({"name": kind.name})
    yield kind.named("List"), Rule(keeps={kind.section: _owned(name, kind.name)})
    if kind in _WRITABLE:
        yield kind.named("Apply"), Rule({"spec.name": kind.name})
        yield kind.named("Delete"), Rule({"name": kind.name})


def _same(rule: Rule, methods: str) -> dict[str, Rule]:
    return dict.fromkeys(methods.split(), rule)


_CLUSTER_KEPT = frozenset(("spec", "created_at", "managers", "quotas", "restored_at", "store"))
_SETTINGS_KEPT = frozenset(
    "stacks ingress extra_task_networks heartbeat_interval node_down_after drain_timeout "  # noqa: SIM905
    "identity_lifetime".split()
)
_OPEN = Rule()

RULES: Mapping[str, Rule] = {
    **dict(each for kind in (*_WRITABLE, kinds.IMPORT) for each in _rules_of(kind)),
    **_same(_OPEN, "RenewAccess CreateSignIn GetLeader GetMember"),
    **_same(
        Rule({"service": "service"}),
        "GetRollout WatchRollout GetHistory PromoteRollout PauseRollout ResumeRollout AbortRollout "
        "RollBackService SetStopTimeout RunJob CancelRun GetRun WatchRun",
    ),
    **_same(
        Rule({"service": "service", "stack": "stack"}), "RestartService StopService StartService"
    ),
    **_same(
        Rule({"name": "volume"}),
        "ReleaseVolume ResumeVolume MoveVolume CancelVolumeMove RunBackup CancelBackup",
    ),
    **_same(Rule(check=_check_snapshots), "RestoreVolume ListSnapshots"),
    **_same(Rule(check=_check_exec), "Exec ExecAsUser"),
    **_same(
        Rule({"start.copy.volume": "volume"}, check=_check_stream),
        "ExecStream ExecStreamAsUser Copy FillVolume UploadBlob PortForward Attach",
    ),
    **_same(Rule({"name": "image"}), "PushImage DeletePushedImage"),
    **_same(Rule({"claim.name": "lease"}), "RenewLease ReleaseLease"),
    "TakeLease": Rule({"lease.name": "lease"}),
    "ListLeases": Rule(keeps={"leases": _owned("lease.name")}),
    "WatchService": Rule({"name": "service"}),
    "HoldVolume": Rule({"name": "volume", "group": "stack"}),
    "StopTask": Rule({"task": "task"}),
    "Logs": Rule({"service": "service", "task": "task", "stack": "stack"}),
    "ListRollouts": Rule({"service": "service"}, {"rollouts": _owned("service")}),
    "ListRuns": Rule({"service": "service"}, {"runs": _owned("service")}),
    "Events": Rule({"service": "service"}, {"": _owned("service")}),
    "ListIdentities": Rule({"service": "service"}, {"identities": _owned("service")}),
    "GetIdentityCa": Rule(trim=lambda _, view: view.ClearField("warnings")),
    "MeasureUsage": Rule(
        {"services": "service"},
        {"tasks": _owned("service")},
        trim=lambda _, usage: usage.ClearField("requests"),
    ),
    "MeasureTraffic": Rule({"services": "service"}, check=_names_only),
    "GetUsageHistory": Rule(
        {noun: noun for noun in ("stack", "service", "task", "route")}, check=_names_only
    ),
    "ListCertificates": Rule(
        keeps={
            "certificates": lambda scope, each: (
                scope.owns(each.secret) or _owned("routes", "route")(scope, each)
            )
        }
    ),
    "ListProblems": Rule(
        keeps={"problems": lambda scope, each: scope.owns_problem(each.kind, each.name)}
    ),
    "ResolveImage": Rule(check=_check_lookup),
    "GetPushedImage": Rule(keeps={"": _owned("image.names", "image")}),
    "ListPushedImages": Rule(keeps={"images": _owned("image.names", "image")}),
    "PrunePushedImages": Rule({"repositories": "image"}),
    "GetNode": Rule(keeps=_node_lists()),
    "ListNodes": Rule(keeps=_node_lists("nodes.")),
    "GetCluster": Rule(
        keeps={"quotas": _owned("stack"), **_node_lists("managers.")}, trim=_trim_cluster
    ),
    "ApplyDeclaration": Rule(
        {
            "owner": "owner",
            "lease.name": "lease",
            **{f"{kind.section}.spec.name": kind.name for kind in _WRITABLE},
        },
        check=_check_declaration,
    ),
    "ConditionalWrite": Rule({"owner": "owner"}, check=_names_only),
}
"""The rule of each method that a limited credential may call, if its role allows that too."""
