"""Plans the throwaway task of a node check, and explains the results.

The task and its service exist only on the checked node, and never in the replicated state. No
policy, quota or drain therefore prevents a check, and no other node sends traffic to the task.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from ipaddress import IPv4Address, IPv4Network

from warren.model.assignments import Assignment, Endpoint, ServiceTraffic
from warren.model.conditions import ConditionState, NodeCondition
from warren.model.errors import InvalidInput
from warren.model.node_checks import (
    TASK_PORT,
    NodeCheckReport,
    NodeCheckResult,
    NodeCheckStep,
)
from warren.model.nodes import Node, NodeRole
from warren.model.security import Capabilities, Security
from warren.model.services import Port, TaskTemplate
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.model.volumes import MountKind, MountSpec, Volume, VolumeSpec

VOLUME_PATH = "/data"
TMPFS_PATH = "/scratch"
PEERS_MAX = 2
"""The number of nodes that connect to the task. One must succeed, as the other may be broken."""
_NOBODY = 65534
_PORTS = range(65535, 60999, -1)
"""The ports above those that Linux gives to outgoing connections."""
_SECURITY = Security(
    read_only=True,
    capabilities=Capabilities(drop=("ALL",)),
    # A sysctl rules out a sandbox from the reserve, which would not prove that one can be created.
    sysctls={"net.ipv4.ip_unprivileged_port_start": "0"},
)
_FIREWALL = "Look for firewall rules that {} with `nft list ruleset` and `iptables-save`"
_FAILURES = {
    NodeCheckStep.START: (
        "a task cannot start",
        "Run site.yml to restore the container runtime's configuration, and read the logs of "
        "containerd and warren-worker",
    ),
    NodeCheckStep.VOLUME: (
        "a task cannot use a volume",
        "Make sure that the volumes' file system is writable and has free space, and read the log "
        "of warren-worker",
    ),
    NodeCheckStep.DNS: (
        "a task cannot resolve a service's name",
        "Make sure that warren-dns is running. "
        + _FIREWALL.format("keep tasks from port 53 of the node"),
    ),
    NodeCheckStep.VIRTUAL_IP: (
        "a task cannot reach a service",
        _FIREWALL.format("drop or reject forwarded packets"),
    ),
    NodeCheckStep.PUBLISHED_PORT: (
        "the node cannot reach a task through a published port",
        _FIREWALL.format("keep the node from the task network"),
    ),
    NodeCheckStep.OTHER_NODE: (
        "other nodes cannot reach a task",
        "Run `warren mesh status`, and allow the mesh's UDP port between the nodes, also in the "
        "provider's firewall. " + _FIREWALL.format("drop packets from the mesh"),
    ),
    NodeCheckStep.CLEANUP: (
        "a task cannot be removed",
        "Read the logs of containerd and warren-worker",
    ),
}
"""What the failure of each step means, and the remedy."""


def task(check_id: str, command: tuple[str, ...], now: datetime) -> Task:
    """Returns the task, which runs the command in the sandbox's image."""
    template = TaskTemplate(
        image="",
        command=command,
        user=f"{_NOBODY}:{_NOBODY}",
        security=_SECURITY,
        mounts=(MountSpec(type=MountKind.TMPFS, target=TMPFS_PATH),),
    )
    return Task(
        id=check_id,
        service=f"node-check-{check_id}",
        slot=1,
        revision=1,
        template=template,
        created_at=now,
        status=TaskStatus(state=TaskState.ASSIGNED, since=now),
    )


def volume(now: datetime) -> Volume:
    """Returns the task's volume. No ID of a user's volume has such a character."""
    spec = VolumeSpec(name="node-check", uid=_NOBODY, gid=_NOBODY)
    return Volume(spec=spec, id="@worker", version=0, created_at=now, updated_at=now)


def unpublished_ports(assignment: Assignment) -> Iterator[int]:
    """Yields the ports on which the task could be published."""
    services = assignment.services.values()
    ports = (port for each in services for port in (*each.ports, *each.scoped_ports))
    taken = {port.published + offset for port in ports for offset in range(port.count)}
    return (port for port in _PORTS if port not in taken)


def service(assignment: Assignment, own: Task, address: str, port: int) -> ServiceTraffic:
    """Returns the task's service. Its virtual IP is the pool's last, which is never allocated.

    The two smallest pools have no such address, so the service has no virtual IP there.
    """
    pool = IPv4Network(assignment.spec.vip_network)
    return ServiceTraffic(
        name=own.service,
        vip=str(pool.broadcast_address) if pool.prefixlen < 31 else "",
        ports=(Port(target=TASK_PORT, published=port),),
        endpoints=(Endpoint(address=address, task_id=own.id, node_id=own.node_id, slot=1),),
    )


def peers(node: Node, able: Iterable[Node]) -> Sequence[Node]:
    """Returns the nodes that connect to the task. Managers come first, since all reach them."""

    def rank(other: Node) -> tuple[bool, bool, str]:
        name = other.spec.name
        return NodeRole.MANAGER not in other.spec.roles, name < node.spec.name, name

    return sorted((each for each in able if each.id != node.id), key=rank)[:PEERS_MAX]


def endpoints(node: Node, report: NodeCheckReport) -> tuple[str, ...]:
    """Returns what other nodes connect to. A node cannot direct them to another one's address."""
    subnet = IPv4Network(node.mesh.subnet)
    try:
        is_own = IPv4Address(report.address) in subnet
    except ValueError:
        is_own = False
    if not is_own:
        raise InvalidInput(f"the task's address {report.address!r} is not in the subnet {subnet}")
    return f"{report.address}:{TASK_PORT}", f"{node.mesh.address}:{report.port}"


def explain(results: Iterable[NodeCheckResult], conditions: Iterable[NodeCondition]) -> str:
    """Returns each failure with its cause and remedy, or "" if all steps have passed."""
    failed = [each for each in results if each.error]
    if not failed:
        return ""
    sentences = [f"{_FAILURES[each.step][0]}: {each.error.rstrip('.')}" for each in failed]
    sentences += [each.summary for each in conditions if each.state is ConditionState.FAILING]
    return ". ".join(("; ".join(sentences), *(_FAILURES[each.step][1] for each in failed)))
