"""Runs the checks that need only the API: of managers, credentials, nodes, services and routes."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from ipaddress import ip_address

from warren.core.security import checks, service_rules
from warren.core.security.checks import Finding, NotRun, Result
from warren.core.security.facts import ClusterFacts
from warren.model import capabilities
from warren.model.accesses import Access
from warren.model.features import Feature
from warren.model.nodes import Node
from warren.model.protection import ProtectionMode
from warren.model.security import UNCONFINED
from warren.model.stores import StoreEngine
from warren.model.views import ClusterView

_DAY, _WEEK, _YEAR = timedelta(days=1), timedelta(days=7), timedelta(days=366)


def evaluate(facts: ClusterFacts) -> Iterator[Result]:
    """Yields the findings, and the checks whose facts are missing."""
    if facts.cluster is None:
        every = checks.needing(*checks.CLUSTER_SOURCES)
        yield NotRun(checks=every, reason=facts.errors["cluster"], error=True)
        return
    for source, reason in {**facts.skipped, **facts.errors}.items():
        # This check compares routes with services.
        ids = (*checks.needing(source), *(("RTE-04",) if source == "services" else ()))
        yield NotRun(checks=ids, reason=reason, error=source in facts.errors)
    yield from _quorum(facts.cluster)
    yield from _endpoints(facts.cluster)
    yield from _stored_data(facts, facts.cluster)
    yield from _join_tokens(facts)
    for access in facts.accesses:
        yield from _access(access, facts.now)
    for node in facts.nodes:
        yield from _node(node, facts.now)
    yield from _protection(facts.nodes, in_cluster=facts.cluster.spec.protect_nodes)
    for spec in facts.services:
        yield from service_rules.service_findings(spec, facts.cluster.spec.default_access)
    services = {spec.name: spec for spec in facts.services}
    for route in facts.routes:
        yield from service_rules.route_findings(route, services, facts.now)


def _quorum(cluster: ClusterView) -> Iterator[Finding]:
    on_etcd = cluster.store is not None and cluster.store.engine is StoreEngine.ETCD
    count, needed = len(cluster.managers), 2 if on_etcd else 3
    if count < needed:
        fix = f"Put {needed} hosts in the group `warren_managers`, and run site.yml."
        yield Finding("MGR-01", "cluster", f"has {count} of {needed} managers", fix)
    if not cluster.leader:
        fix = "Start the managers that are down, or run recover.yml if they are lost."
        yield Finding("MGR-02", "cluster", "has no leader", fix)
        return
    for view in cluster.managers:
        if not view.reachable:
            fix = "Run `systemctl start warren-manager` on it, or remove it with remove-node.yml."
            yield Finding(
                "MGR-02", f"node {view.node.spec.name}", "the leader cannot reach it", fix
            )


def _endpoints(cluster: ClusterView) -> Iterator[Finding]:
    port = cluster.spec.gateway_port
    for node in (view.node for view in cluster.managers):
        if port and _is_public(node.description.client_address):
            message = f"serves it at {node.description.client_address}, port {port}"
            fix = (
                "Set `warren_gateway_port: 0` and run site.yml, or restrict the port in a firewall "
                "and accept this finding."
            )
            yield Finding("MGR-07", f"node {node.spec.name}", message, fix)
    etcd = cluster.store.etcd if cluster.store else None
    for url in (each.endpoint for each in etcd.endpoints) if etcd else ():
        if url.startswith("http://"):
            fix = (
                "Use https:// in `warren_etcd_endpoints`, set `warren_etcd_ca_file`, "
                "`warren_etcd_cert_file` and `warren_etcd_key_file`, and run etcd.yml."
            )
            yield Finding("MGR-08", "cluster", f"uses {url}", fix, url)


def _is_public(address: str) -> bool:
    try:
        return ip_address(address).is_global
    except ValueError:
        return False


def _stored_data(facts: ClusterFacts, cluster: ClusterView) -> Iterator[Finding]:
    if facts.secrets and not cluster.autolock:
        fix = "Run `warren cluster autolock on`. A restarted manager must then be unlocked."
        yield Finding("MGR-03", "cluster", "autolock is off", fix)
    if facts.audit_trail:
        fix = (
            "Run `warren audit --check` on each manager, and copy the files in "
            "/var/log/warren/audit from one that has an intact trail."
        )
        yield Finding("MGR-09", "cluster", facts.audit_trail[0], fix)


def _join_tokens(facts: ClusterFacts) -> Iterator[Finding]:
    for token in facts.join_tokens:
        if token.expires_at - facts.now > _DAY:
            message = f"admits a {token.role.value} until {token.expires_at:%Y-%m-%d}"
            fix = f"Run `warren cluster join-token rm {token.id}`."
            yield Finding("MGR-04", f"join token {token.id}", message, fix)


def _access(access: Access, now: datetime) -> Iterator[Finding]:
    """Checks a credential. It is named by user and role, which a replacement has too."""
    left = access.expires_at - now
    if access.revoked or left < timedelta():
        return
    subject, role = f"user {access.name}", access.role.value
    message = f"the {role} credential {access.id} expires on {access.expires_at:%Y-%m-%d}"
    issue = (
        f"warren token create {access.name} --role {role} --ttl 90d"
        if access.token_hash
        else f"warren access issue {access.name} --role {role} --valid 90d --file FILE"
    )
    fix = f"Run `{issue}` if it is still needed, and then `warren access revoke {access.id}`."
    if access.lifetime > _YEAR:
        yield Finding("MGR-05", subject, message, fix, role)
    # A context in use renews itself when a third remains, and short lifetimes are deliberate.
    if left < _WEEK < access.valid / 3 and not access.is_final:
        yield Finding("MGR-06", subject, message, fix, role)


def _node(node: Node, now: datetime) -> Iterator[Finding]:
    subject, host = f"node {node.spec.name}", node.description
    for path in host.bind_paths:
        if service_rules.is_system_path(path, writable=True):
            fix = f"Remove {path} from `warren_bind_paths`, and run site.yml."
            yield Finding("RUN-07", subject, f"allows {path}", fix, path)
    if host.host_runtime.is_outdated(now):
        message = f"its packages are from {host.host_runtime.updated:%Y-%m-%d}"
        fix = (
            "Run bundle.yml and upgrade.yml; see Install security updates in "
            "docs/install/operating-systems.md."
        )
        yield Finding("RUN-09", subject, message, fix)
    if host.allows.privileged:  # This implies the permissions below.
        fix = "Set `warren_allow_privileged: false`, and run site.yml."
        yield Finding("RUN-06", subject, "allows privileged tasks", fix)
        return
    if host.allows.host_network:
        fix = "Set `warren_allow_host_network: false`, and run site.yml."
        yield Finding("RUN-08", subject, "allows the host network", fix, "host_network")
    if UNCONFINED in host.allows.apparmor_profiles:
        fix = "Remove unconfined from `warren_allow_apparmor_profiles`, and run site.yml."
        yield Finding("RUN-08", subject, "allows tasks without AppArmor", fix, UNCONFINED)
    for name in map(capabilities.name, host.allows.capabilities):
        if name in service_rules.DANGEROUS_CAPABILITIES:
            fix = f"Remove {name} from `warren_allow_capabilities`, and run site.yml."
            yield Finding("RUN-08", subject, f"allows the capability {name}", fix, name)


def _protection(nodes: tuple[Node, ...], *, in_cluster: bool) -> Iterator[Finding]:
    modes = {node.description.protection.mode for node in nodes}
    if not in_cluster and ProtectionMode.CLUSTER in modes:
        fix = (
            "Set `warren_cluster_protect_nodes: true`, and run site.yml. If a task needs one of "
            "them, see Node protection in docs/security/model.md first."
        )
        yield Finding("RUN-10", "cluster", "protect_nodes is off", fix)
    for node in nodes:
        subject, policy = f"node {node.spec.name}", node.description.protection
        if policy.mode is ProtectionMode.NEVER:
            fix = "Remove `warren_protect_node`, and run site.yml."
            yield Finding("RUN-10", subject, "has turned its protection off", fix)
        if not policy.is_on(in_cluster=in_cluster):
            continue
        if Feature.NODE_PROTECTION.value not in node.description.features:
            yield Finding("RUN-10", subject, "its agent has no protection", "Run upgrade.yml.")
        for port in policy.open_ports:
            fix = f"Remove {port} from `warren_allow_node_ports`, and run site.yml."
            yield Finding("RUN-10", subject, f"lets tasks reach port {port}", fix, f"{port}/tcp")
        if networks := ", ".join(policy.open_networks):
            fix = "Add them to `warren_protected_networks`, and run site.yml."
            yield Finding("RUN-10", subject, f"lets tasks reach {networks}", fix, "networks")
