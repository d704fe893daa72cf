"""Plans the isolation tests, and turns their outcomes into findings.

A test opens one TCP connection from the network namespace of an existing task, so it needs no image
and creates nothing. Every address comes from the cluster's own records, and must be in one of the
cluster's networks. The host checks that again (`plugins/module_utils/host/task_probes.py`).
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network

from warren.core.security.checks import Finding, NotRun, Result
from warren.core.security.facts import ClusterFacts, Probe
from warren.model.clusters import ClusterSpec, DefaultAccess
from warren.model.nodes import Node, NodeRole, NodeState
from warren.model.proxies import MtlsMode
from warren.model.services import NetworkMode, Protocol, ServiceSpec
from warren.model.tasks import Task

SERVICES_MAX = 50
NODES_MAX = 20
_SSH_PORT, _METRICS_PORT = 22, 7446


@dataclass(frozen=True, slots=True, kw_only=True)
class Subject:
    """A service or node that should be closed, with its tests or the reason why it has none."""

    check: str
    object: str
    probes: tuple[Probe, ...] = ()
    reason: str = ""


def plan(facts: ClusterFacts) -> tuple[Subject, ...]:
    """Returns the tests for each restricted service and each node."""
    if facts.cluster is None:
        return ()
    cluster = facts.cluster.spec
    nodes = {node.id: node for node in facts.nodes if node.status.state is NodeState.READY}
    tasks = [
        task
        for task in sorted(facts.tasks, key=lambda task: (task.service, task.slot))
        if task.ready and task.wanted and task.node_id in nodes
        if task.template.network_mode is NetworkMode.CLUSTER
        if _is_in(task.status.address, cluster.task_networks)
    ]
    return (*_services(facts, cluster, nodes, tasks), *_nodes(facts, cluster, tasks))


def evaluate(facts: ClusterFacts, outcomes: Iterable[Probe]) -> Iterator[Result]:
    """Yields a finding for each connection that succeeded, and the tests that have no result."""
    tested = set()
    for probe in outcomes:
        tested.add((probe.check, probe.object))
        if probe.reached is None:
            reason, is_error = probe.error or probe.skipped, not probe.skipped
            yield NotRun(checks=(probe.check,), object=probe.object, reason=reason, error=is_error)
        elif probe.reached:
            yield _finding(probe)
    for subject in plan(facts):
        if (subject.check, subject.object) not in tested:
            reason = subject.reason or "the host of the connecting task was not audited"
            yield NotRun(checks=(subject.check,), object=subject.object, reason=reason)


def _finding(probe: Probe) -> Finding:
    if probe.check == "ISO-02":
        message = f"{probe.task} connected to {probe.address}:{probe.port}"
        fix = (
            "Remove the program or rule that changes the nftables table `ip warren_guard` on the "
            "service's nodes, and look for errors in `journalctl -u warren-worker`."
        )
    else:
        message = f"a task connected to port {probe.port} ({probe.item})"
        fix = (
            "Set `warren_cluster_protect_nodes: true`, remove the node's `warren_protect_node` and "
            "`warren_allow_node_ports`, and run site.yml."
        )
    return Finding(probe.check, probe.object, message, fix, probe.item)


def _services(
    facts: ClusterFacts, cluster: ClusterSpec, nodes: Mapping[str, Node], tasks: Sequence[Task]
) -> Iterator[Subject]:
    first = {task.service: task for task in reversed(tasks)}
    count = 0
    for spec in facts.services:
        is_closed = bool(spec.allow_from) or cluster.default_access is DefaultAccess.CLOSED
        target, name = first.get(spec.name), f"service {spec.name}"
        is_closed = is_closed and "0.0.0.0/0" not in spec.allow_from
        if not (is_closed or _is_strict(spec, target)) or not spec.ports:
            continue
        port = next((each.target for each in spec.ports if each.protocol is Protocol.TCP), 0)
        if count == SERVICES_MAX:
            reason = f"only {SERVICES_MAX} services are tested"
        elif target is None or not port:
            reason = "it has no ready task with a TCP port on the cluster network"
        else:
            count += 1
            outsider = _outsider(spec, target, first.values())
            reason = "no task runs that it should refuse"
            # During a rollout, the virtual IP also leads to tasks that are not strict yet.
            is_uniform = (
                len({t.template.proxy is None for t in tasks if t.service == spec.name}) == 1
            )
            is_vip_closed = is_uniform or spec.mtls is not MtlsMode.STRICT
            vip = facts.vips.get(spec.name, "") if is_vip_closed else ""
            probes = tuple(
                _probe(("ISO-02", name, item), source, nodes[source.node_id], address, port)
                for item, source, address in (
                    ("task", outsider, target.status.address),
                    ("vip", outsider, vip),
                    ("plaintext", _proxied_caller(spec, target, first), target.status.address),
                )
                if source is not None
                if _is_in(address, (*cluster.task_networks, cluster.vip_network))
            )
            if probes:
                yield Subject(check="ISO-02", object=name, probes=probes)
                continue
        yield Subject(check="ISO-02", object=name, reason=reason)


def _outsider(spec: ServiceSpec, target: Task, tasks: Iterable[Task]) -> Task | None:
    """Returns a task that the service does not allow, from another node if there is one."""
    networks = [] if _is_strict(spec, target) else [e for e in spec.allow_from if "." in e]
    refused = (
        task
        for task in tasks
        if task.service not in (spec.name, *spec.allow_from)
        if not _is_in(task.status.address, networks)
    )
    return min(refused, key=lambda task: task.node_id == target.node_id, default=None)


def _proxied_caller(spec: ServiceSpec, target: Task, tasks: Mapping[str, Task]) -> Task | None:
    """Returns an allowed task that may reach a strict task only through the proxies."""
    if not _is_strict(spec, target):
        return None
    callers = (tasks.get(name) for name in spec.allow_from if name != spec.name)
    return next((task for task in callers if task and task.template.proxy is not None), None)


def _is_strict(spec: ServiceSpec, target: Task | None) -> bool:
    is_proxied = target is not None and target.template.proxy is not None
    return is_proxied and spec.mtls is MtlsMode.STRICT


def _nodes(facts: ClusterFacts, cluster: ClusterSpec, tasks: Sequence[Task]) -> Iterator[Subject]:
    first = {task.node_id: task for task in reversed(tasks)}
    count = 0
    for node in sorted(facts.nodes, key=lambda node: NodeRole.MANAGER not in node.spec.roles):
        name, source = f"node {node.spec.name}", first.get(node.id)
        if source is None or not _is_in(node.mesh.address, (cluster.mesh_network,)):
            yield Subject(check="ISO-03", object=name, reason="it has no task to connect from")
        elif count == NODES_MAX:
            yield Subject(check="ISO-03", object=name, reason=f"only {NODES_MAX} nodes are tested")
        else:
            count += 1
            ports = {"ssh": _SSH_PORT, "metrics": _METRICS_PORT}
            if NodeRole.MANAGER in node.spec.roles:
                ports["raft"] = cluster.raft_port
            probes = tuple(
                _probe(("ISO-03", name, item), source, node, node.mesh.address, port)
                for item, port in ports.items()
            )
            yield Subject(check="ISO-03", object=name, probes=probes)


def _probe(key: tuple[str, str, str], source: Task, node: Node, address: str, port: int) -> Probe:
    return Probe(
        check=key[0],
        object=key[1],
        item=key[2],
        node_id=node.id,
        task_id=source.id,
        task=source.name,
        source=source.status.address,
        control=str(IPv4Network(node.mesh.subnet)[1]),
        address=address,
        port=port,
    )


def _is_in(address: str, networks: Iterable[str]) -> bool:
    try:
        return any(IPv4Address(address) in IPv4Network(each) for each in networks)
    except ValueError:
        return False
