"""Decides which tasks get a certificate from the identity CA, and for which DNS names.

A certificate covers the names at which clients find the task (`core/traffic/dns.py`), both fully
qualified and as clients write them for the search path. It also has the wildcard name by which
proxies verify their callees.
"""

from collections.abc import Iterator

from warren.model import identities, placeholders, stacks
from warren.model.tasks import Task
from warren.state.cluster import ClusterState

_NAME_CHARACTERS_MAX = 253


def needs_identity(task: Task) -> bool:
    """Returns whether the task is entitled to a certificate. A stopping task still is."""
    return task.template.has_identity and not task.status.state.terminal


def refusal(state: ClusterState, node_id: str, task_id: str) -> str:
    """Returns the reason why the node gets no certificate for the task, or "" if it gets one."""
    task = state.tasks.get(task_id)
    if task is None or task.node_id != node_id:
        return "the task is not assigned to this node"
    if task.status.state.terminal:
        return "the task has ended"
    return "" if task.template.has_identity else "the task has neither an identity nor a proxy"


def dns_names(state: ClusterState, task: Task) -> tuple[str, ...]:
    """Returns the DNS names in the task's certificate."""
    assert state.cluster is not None
    cluster_id, domain = state.cluster.id, state.cluster.spec.dns_domain
    scopes = [(task.service, domain)]
    if stack := task.template.stack:
        service = state.services.get(task.service)
        aliases = service.spec.aliases if service is not None else ()
        names = stacks.names_of(stack, task.service, aliases)
        scopes += [(name, stacks.domain_of(stack, domain)) for name in names]
    short, qualified = [], []
    for name, scope in scopes:
        short += (own := list(_names_below(name, task)))
        qualified += [f"{each}.{scope}" for each in own]
    if host_name := _published_host_name(state, task):
        below_service = f"{host_name}.tasks.{task.service}"
        short += [host_name, below_service]
        qualified.append(f"{below_service}.{domain}")
    # Aliases and host names may contain dots, so they could spell another service's full name.
    reserved = (f".{domain}", identities.proxy_domain(cluster_id, ""))
    found = (
        *(name for name in short if not name.endswith(reserved)),
        *qualified,
        f"*.{identities.proxy_domain(cluster_id, task.service)}",
    )
    return tuple(name for name in dict.fromkeys(found) if len(name) <= _NAME_CHARACTERS_MAX)


def _names_below(name: str, task: Task) -> Iterator[str]:
    yield name
    yield f"tasks.{name}"
    yield f"{task.slot}.tasks.{name}"
    if task.template.stateful:
        yield f"peers.{name}"


def _published_host_name(state: ClusterState, task: Task) -> str:
    """Returns the host name if it is in DNS. A number there is the name of a slot."""
    if not task.template.stateful:
        return ""
    name = placeholders.host_name(task, state.nodes[task.node_id].spec.name)
    return "" if name.isdecimal() else name
