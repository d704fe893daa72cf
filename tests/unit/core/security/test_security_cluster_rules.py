"""Tests the checks of managers, credentials and nodes, and the guide's table of all checks."""

import re
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.security import checks, cluster_rules
from warren.core.security.checks import Finding, NotRun
from warren.core.security.facts import ClusterFacts
from warren.model.clusters import ClusterSpec
from warren.model.nodes import NodeDescription, NodeRole
from warren.model.protection import ProtectionMode, ProtectionPolicy
from warren.model.security import Allowances
from warren.model.stores import EtcdEndpointView, EtcdView, StoreEngine, StoreView
from warren.model.views import ClusterView, JoinTokenView, NodeView
from warren.testing.builders import NOON, a_node, a_portable_runtime, an_access

from tests.harness.documented import DOCS

DAY = timedelta(days=1)
MANAGERS = tuple(NodeView(node=a_node(f"m{n}"), reachable=True) for n in (1, 2, 3))
CLUSTER = ClusterView(
    id="c",
    spec=ClusterSpec(protect_nodes=True),
    version=1,
    created_at=NOON,
    leader="m1",
    managers=MANAGERS,
)
PUBLIC = replace(
    MANAGERS[2], node=replace(MANAGERS[2].node, description=NodeDescription(address="192.0.0.9"))
)
"""A manager with an address that is reserved, but counts as global."""
GATEWAY = ClusterSpec(gateway_port=8443)


def cluster(**values: Any) -> dict[str, Any]:
    return {"cluster": replace(CLUSTER, **values)}


def node(**values: Any) -> dict[str, Any]:
    return {"nodes": (a_node(**values),)}


def protection(**values: Any) -> dict[str, Any]:
    description = replace(a_node().description, protection=ProtectionPolicy(**values))
    return {"nodes": (replace(a_node(), description=description),)}


def access(valid: int, left: int, **values: Any) -> dict[str, Any]:
    issued = an_access(expires_at=NOON + left * DAY)
    return {"accesses": (replace(issued, valid=valid * DAY, **values),)}


def token(days: float) -> dict[str, Any]:
    view = JoinTokenView(
        id="ab", role=NodeRole.WORKER, created_at=NOON, expires_at=NOON + days * DAY
    )
    return {"join_tokens": (view,)}


def etcd(url: str) -> StoreView:
    members = EtcdView(prefix="/w", endpoints=(EtcdEndpointView(endpoint=url),))
    return StoreView(engine=StoreEngine.ETCD, etcd=members)


@pytest.mark.parametrize(
    ("expected", "unsafe", "safe"),
    [
        ("RUN-06", node(allows=Allowances(privileged=True, host_network=True)), node()),
        ("RUN-07", node(bind_paths=("/var",)), node(bind_paths=("/srv", "/var/log"))),
        ("RUN-08", node(allows=Allowances(host_network=True)), node()),
        ("RUN-08", node(allows=Allowances(apparmor_profiles=("unconfined",))), node()),
        (
            "RUN-08",
            node(allows=Allowances(capabilities=("ALL",))),
            node(allows=Allowances(capabilities=("NET_ADMIN",))),
        ),
        (
            "RUN-09",
            node(host_runtime=a_portable_runtime(NOON - 61 * DAY)),
            node(host_runtime=a_portable_runtime()),
        ),
        (
            "RUN-10",
            cluster(spec=ClusterSpec()) | node(),
            cluster(spec=ClusterSpec()) | protection(mode=ProtectionMode.ALWAYS),
        ),
        ("RUN-10", protection(mode=ProtectionMode.NEVER, open_ports=(22,)), node()),
        ("RUN-10", protection(open_ports=(7446,)), node()),
        ("RUN-10", protection(open_networks=("fe80::/10",)), node()),
        ("RUN-10", node(features=()), node()),
        (
            "MGR-01",
            cluster(managers=MANAGERS[:2]),
            cluster(managers=MANAGERS[:2], store=etcd("https://e:2379")),
        ),
        ("MGR-02", cluster(managers=(*MANAGERS, NodeView(node=a_node("m4")))), {}),
        ("MGR-02", cluster(leader=""), {}),
        ("MGR-03", {"secrets": 1}, {"secrets": 1, **cluster(autolock=True)}),
        ("MGR-04", token(2), token(0.5)),
        ("MGR-05", access(3650, 3000), access(90, 90)),
        ("MGR-05", access(3650, 3000), access(3650, 3000, revoked=True)),
        ("MGR-06", access(30, 6), access(7, 1)),
        ("MGR-06", access(30, 6), access(30, -1)),
        ("MGR-07", cluster(spec=GATEWAY, managers=(*MANAGERS[:2], PUBLIC)), cluster(spec=GATEWAY)),
        ("MGR-08", cluster(store=etcd("http://e:2379")), cluster(store=etcd("https://e:2379"))),
        ("MGR-09", {"audit_trail": ("line 3 is missing",)}, {}),
    ],
)
def test_a_check_tells_the_unsafe_setting_from_the_safe_one(
    expected: str, unsafe: dict[str, Any], safe: dict[str, Any]
) -> None:
    before, after = (
        list(cluster_rules.evaluate(ClusterFacts(now=NOON, **{"cluster": CLUSTER, **values})))
        for values in (unsafe, safe)
    )

    assert [each.check for each in before if isinstance(each, Finding)] == [expected]
    assert after == []


def test_a_source_that_failed_leaves_its_checks_not_run() -> None:
    facts = ClusterFacts(now=NOON, cluster=CLUSTER, errors={"accesses": "denied"})

    assert list(cluster_rules.evaluate(facts)) == [
        NotRun(checks=("MGR-05", "MGR-06"), reason="denied", error=True)
    ]


def test_every_check_has_a_known_source() -> None:
    sources = (*checks.CLUSTER_SOURCES, *checks.HOST_SOURCES, *checks.ISOLATION_SOURCES)

    assert {check.needs for check in checks.CHECKS.values()} == set(sources)


def test_the_guide_lists_every_check() -> None:
    text = (DOCS / "security/security-check.md").read_text().partition("## Checks")[2]
    over_ssh = checks.needing(*checks.HOST_SOURCES, "task_probes")

    assert re.findall(r"^\| ([A-Z]+-\d+) \| (.*?) \| (.*?) \| (.*?) \|$", text, re.MULTILINE) == [
        (check.id, check.severity.value, check.title, "yes" if check.id in over_ssh else "no")
        for check in checks.CHECKS.values()
    ]
