"""Tests the lines of the exposure diff, for pairs of states that are built from manifests."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.plans.exposure import diff
from warren.core.plans.exposure.network import Exposure
from warren.core.stacks.scopes import StackScope
from warren.model import manifest
from warren.model.clusters import DefaultAccess
from warren.model.imports import Import
from warren.model.ingress_settings import IngressSettings
from warren.model.links import PeeringRole
from warren.model.nodes import NodeRole
from warren.model.peerings import Peering, PeeringSpec
from warren.model.stack_settings import StackSettings
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_config, a_node, a_secret, a_service, a_state

Manifest = dict[str, Any]
PORTS = [{"target": 80}]
OFFICE, HOME = "192.0.2.0/24", "198.51.100.0/24"
AUTH = {"service": "auth", "port": 80, "headers": ["X-User"]}
CLOSED = {"default_access": DefaultAccess.CLOSED}


def state(
    routes: dict[str, Manifest] | None = None,
    imports: dict[str, Manifest] | None = None,
    more: dict[str, Any] | None = None,
    **services: Manifest,
) -> ClusterState:
    """Builds a state. An underscore in a service's name stands for a hyphen."""
    stored = []
    for key, given in services.items():
        name, keys = key.replace("_", "-"), {k: v for k, v in given.items() if k != "removing"}
        spec, _ = manifest.parse_service({"name": name, "image": "a:1", **keys})
        stored.append(replace(a_service(name, removing="removing" in given), spec=spec))
    named = [manifest.parse_route({"name": n, **each})[0] for n, each in (routes or {}).items()]
    specs = [manifest.parse_import({"name": n, **each})[0] for n, each in (imports or {}).items()]
    imported = {e.name: Import(spec=e, created_at=NOON, updated_at=NOON) for e in specs}
    return replace(a_state(services=stored, routes=named, **more or {}), imports=imported)


def lines(before: ClusterState, after: ClusterState, scope: StackScope | None = None) -> list[str]:
    return list(diff.lines(diff.between(before, after), scope))


def port(*allow_from: str, **keys: Any) -> Manifest:
    return {"ports": [{"target": 5432, "published": 5432, **keys}], "allow_from": list(allow_from)}


def routed(*routes: Manifest, **more: Any) -> Manifest:
    every = [{"host": "a.example", **each} for each in routes]
    return {"ports": PORTS, "allow_from": ["db"], "routes": every, **more}


def secure(**security: Any) -> Manifest:
    return {"security": security}


def bind(source: str, **more: Any) -> Manifest:
    return {"mounts": [{"type": "bind", "source": source, "target": "/a", **more}]}


def volume(**more: Any) -> Manifest:
    return {"mounts": [{"source": "data", "target": "/a", **more}]}


STRICT = {"ports": PORTS, "proxy": True, "mtls": "strict", "allow_from": ["web"]}
LOG = {"name": "log", "image": "log:1"}
REACHABLE = "db becomes reachable from"
WIDER: list[tuple[Manifest, Manifest, str]] = [
    ({"allow_from": ["web"]}, {"allow_from": ["web", "cron"]}, f"{REACHABLE} cron"),
    ({"allow_from": ["web"]}, {}, f"{REACHABLE} all services"),
    ({"allow_from": ["web"]}, {"allow_from": ["10.0.0.0/8"]}, f"{REACHABLE} all services"),
    (
        {"allow_from": ["10.88.1.0/24"]},
        {"allow_from": ["10.88.0.0/23"]},
        f"{REACHABLE} tasks in 10.88.0.0/23",
    ),
    ({}, {"ports": PORTS}, f"{REACHABLE} all services"),
    ({"ports": [{"target": 5432}]}, port(), f"port 5432 of {REACHABLE} any address"),
    (port(OFFICE), port(OFFICE, HOME), f"port 5432 of {REACHABLE} {HOME}"),
    (port("192.0.2.0/25"), port(OFFICE), f"port 5432 of {REACHABLE} {OFFICE}"),
    (port("0.0.0.0/0"), port(), f"port 5432 of {REACHABLE} any IPv6 address"),
    (port(mode="host"), port(), f"port 5432 of {REACHABLE} any address"),
    (port(address="192.0.2.1"), port(), f"port 5432 of {REACHABLE} any address"),
    (
        port(address="127.0.0.1"),
        port(address="192.0.2.1"),
        f"port 192.0.2.1:5432 of {REACHABLE} any IPv4 address",
    ),
    (port(), port(target_end=5434), f"port 5432-5434 of {REACHABLE} any address"),
    (STRICT, {**STRICT, "mtls": "permissive"}, "db no longer requires mutual TLS"),
    ({}, {"export_to": ["west"]}, f"{REACHABLE} the peered cluster west"),
    (
        {"ports": PORTS, "export_to": ["west"]},
        {"ports": PORTS, "export_to": ["west"], "open_ports": True},
        "more ports of db become reachable from the peered cluster west",
    ),
    (routed(), routed({}), f"a.example/ of {REACHABLE} any address"),
    (
        routed(),
        routed({"allow": [OFFICE], "users_secret": "staff", "forward_auth": AUTH}),
        f"a.example/ of {REACHABLE} {OFFICE}, behind basic auth and forward auth",
    ),
    (routed(), routed({"tls": "passthrough"}), f"a.example/ of {REACHABLE} any address"),
    (routed({"allow": [OFFICE]}), routed({}), "a.example/ of db loses its allow list"),
    (
        routed({"allow": [OFFICE]}),
        routed({"allow": [OFFICE, "2001:db8::/32"]}),
        f"a.example/ of {REACHABLE} 2001:db8::/32",
    ),
    (routed({"users_secret": "staff"}), routed({}), "a.example/ of db loses basic auth"),
    (routed({"client_ca_secret": "ca"}), routed({}), "a.example/ of db loses mutual TLS"),
    (routed({"forward_auth": AUTH}), routed({}), "a.example/ of db loses forward auth"),
    (
        routed({"forward_auth": AUTH}),
        routed({"forward_auth": {**AUTH, "headers": []}}),
        "a.example/ of db may admit other clients, because its forward auth changes",
    ),
    (
        routed({"users_secret": "staff"}),
        routed({"users_secret": "staff", "allow_preflight": True}),
        "a.example/ of db admits CORS preflight requests without authentication",
    ),
    (routed({}), routed({"tls": "off"}), "a.example/ of db loses TLS"),
    (
        routed({}),
        routed({"tls_export_to": ["west"]}),
        "the peered cluster west can now read the TLS key of a.example",
    ),
    (
        routed({}, {"path": "/admin", "allow": [OFFICE]}),
        routed({}),
        "a.example/admin of db loses its allow list",
    ),
    (
        routed({}, {"path": "/admin", "allow": [OFFICE]}),
        routed({}, {"path": "/admin", "allow": [OFFICE], "path_match": "exact"}),
        "a.example/admin of db loses its allow list",
    ),
    (
        routed({}, {"path": "/admin", "allow": [OFFICE]}),
        routed({}, {"path": "/admin", "allow": [OFFICE], "subpaths_only": True}),
        "a.example/admin of db loses its allow list",
    ),
    (
        routed({"host": "*.example"}, {"users_secret": "staff"}),
        routed({"host": "*.example"}),
        "a.example/ of db loses basic auth",
    ),
    (
        routed({"allow": [OFFICE]}),
        routed({"allow": [OFFICE]}, {"path": "/api"}),
        "a.example/api of db loses its allow list",
    ),
    ({}, {"secrets": [{"name": "key"}]}, "db can now read secret key"),
    ({}, {"secrets": [{"name": "key", "env": "KEY"}]}, "db can now read secret key"),
    ({}, {"configs": [{"name": "app", "target": "/a"}]}, "db can now read config app"),
    (
        {"sidecars": [LOG]},
        {"sidecars": [{**LOG, "secrets": [{"name": "key"}]}]},
        "sidecar log of db can now read secret key",
    ),
    ({}, volume(read_only=True), "db can now read volume data"),
    (volume(read_only=True), volume(), "db can now read and write volume data"),
    (volume(file="a"), volume(), "db can now read and write volume data"),
    (bind("/srv/a"), bind("/srv"), "db can now read and write the node's /srv"),
    (bind("/srv"), bind("/"), "db can now read and write the node's /"),
    ({"user": "1000"}, {"user": "0:1"}, "db now runs as root"),
    ({}, {"user": "root"}, "db now runs as root"),
    ({"user": "1000"}, {}, "db no longer sets a user"),
    ({}, {"host_pid": True}, "db now shares the processes of its node"),
    ({}, {"host_ipc": True}, "db now shares the IPC namespace of its node"),
    ({}, {"network_mode": "host"}, "db now uses the host network"),
    ({}, {"oom_score_adj": -1}, "db gets a negative oom_score_adj"),
    (secure(capabilities={"add": ["BPF"]}), secure(privileged=True), "db becomes privileged"),
    (secure(devices=[{"path": "/dev/kvm"}]), secure(privileged=True), "db becomes privileged"),
    ({}, secure(capabilities={"add": ["cap_bpf"]}), "db gains the capability BPF"),
    (
        secure(capabilities={"drop": ["KILL", "CHOWN"]}),
        {},
        "db gains the capabilities CHOWN and KILL",
    ),
    (
        secure(hardened=True),
        secure(hardened=True, read_only=False),
        "db loses its read-only root file system",
    ),
    ({}, secure(no_new_privileges=False), "db now runs without no_new_privileges"),
    (secure(seccomp="own"), secure(seccomp="unconfined"), "db is no longer confined by seccomp"),
    ({}, secure(apparmor="own"), "db now uses the AppArmor profile own"),
    ({}, secure(groups=[44]), "db joins the group 44"),
    ({}, secure(sysctls={"kernel.msgmax": "1"}), "db can now set the sysctl kernel.msgmax"),
    (
        secure(devices=[{"path": "/dev/dri/card0", "read_only": True}]),
        secure(devices=[{"path": "/dev/dri"}]),
        "db can now use the device /dev/dri",
    ),
    (
        {},
        {"resources": {"reservations": {"gpus": 1}}},
        "db can now use devices of the kind nvidia.com/gpu",
    ),
]
"""A service before and after, and the line. The opposite change is a narrowing."""


@pytest.mark.parametrize(("old", "new", "line"), WIDER, ids=[each[2] for each in WIDER])
def test_a_wider_service_has_a_line_and_a_narrower_one_has_none(
    old: Manifest, new: Manifest, line: str
) -> None:
    before, after = state(db=old), state(db=new)

    assert (lines(before, after), lines(after, before)) == ([line], [])
    assert lines(after, state(db=new)) == []


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (port(OFFICE), port("192.0.2.128/25", "192.0.2.0/25")),
        (port("192.0.2.7"), port("192.0.2.7/32")),
        (port(), port("0.0.0.0/0", "::/0")),
        (port("2001:db8::/32"), port("2001:0DB8:0::/32")),
        ({"ports": PORTS}, {"ports": [{"target": 80, "published": 80, "address": "127.0.0.1"}]}),
        ({"allow_from": ["web"]}, {"allow_from": ["web", "db", OFFICE]}),
        (routed({}, {"path": "/a"}), routed({"path": "/a"}, {})),
        (routed({}), routed({}, {"path": "/a"})),
        (routed({}), routed({"allow": ["0.0.0.0/0", "::/0"], "maintenance": True})),
        ({"user": "root"}, {"user": "00"}),
        (secure(capabilities={"add": ["CHOWN"]}, seccomp="default"), {"env": {"A": "b"}}),
    ],
)
def test_another_spelling_of_the_same_access_has_no_lines(one: Manifest, other: Manifest) -> None:
    assert lines(state(db=one), state(db=other)) == lines(state(db=other), state(db=one)) == []


@pytest.mark.parametrize(
    ("old", "new", "line"),
    [
        (port(), port(protocol="udp"), f"port 5432/udp of {REACHABLE} any address"),
        (port(), port(target=22), "port 5432 of db (target 22) becomes reachable from any address"),
        (
            routed({"path": "/api"}),
            routed({"path": "/api", "strip_path": True}),
            f"a.example/api of {REACHABLE} any address",
        ),
        (
            routed({}),
            routed({}, ports=[{"target": 9090}, *PORTS]),
            f"a.example/ of {REACHABLE} any address",
        ),
        (
            routed({"allow": [OFFICE]}),
            routed({"users_secret": "staff"}),
            "a.example/ of db loses its allow list",
        ),
    ],
)
def test_other_access_has_a_line_although_some_is_taken_away(
    old: Manifest, new: Manifest, line: str
) -> None:
    assert lines(state(db=old), state(db=new)) == [line]


def test_a_new_service_has_lines_only_for_what_it_asks_for() -> None:
    assert lines(state(), state(cron={}, db=secure(hardened=True))) == []
    assert lines(state(), state(db={"ports": PORTS})) == [f"{REACHABLE} all services"]
    assert lines(state(more=CLOSED), state(more=CLOSED, db={"ports": PORTS})) == []


def test_a_new_service_gets_what_existing_rules_and_routes_give_to_its_name() -> None:
    routes = {
        "www": {"host": "www.example", "service": "web"},
        "sql": {"host": "b.example", "service": "db", "forward_auth": {**AUTH, "service": "web"}},
    }
    imports = {"pay": {"from": "west", "allow_from": ["web"]}}
    db = routed({"forward_auth": {**AUTH, "service": "web"}}, allow_from=["web"])
    before = state(routes, imports, db=db)
    web = state(web={"ports": PORTS, "allow_from": ["web"]}).services

    assert lines(before, replace(before, services={**before.services, **web})) == [
        f"a.example/ of {REACHABLE} any address, behind forward auth",
        f"b.example/ of {REACHABLE} any address, behind forward auth",
        "www.example/ of web becomes reachable from any address",
        f"{REACHABLE} web",
        "pay becomes reachable from web",
    ]


@pytest.mark.parametrize("after", [{"ports": PORTS, "removing": True}, {"ports": []}])
def test_a_route_that_loses_its_service_or_port_leaves_its_path_to_another(after: Manifest) -> None:
    admin = {"admin": {"host": "a.example", "path": "/admin", "service": "admin"}}

    found = lines(
        state(admin, admin={"ports": PORTS}, db=routed({})),
        state(admin, admin=after, db=routed({})),
    )

    assert found == [f"a.example/admin of {REACHABLE} any address"]


def test_a_redirect_exposes_nothing_until_it_is_removed() -> None:
    redirect = {"old": {"host": "a.example", "path": "/old", "redirect": "https://b.example"}}
    plain, redirecting = state(db=routed({})), state(redirect, db=routed({}))

    assert lines(plain, redirecting) == []
    assert lines(redirecting, plain) == [f"a.example/old of {REACHABLE} any address"]


def test_a_host_without_routes_falls_to_the_passthrough_route_for_all_hosts() -> None:
    every = routed({"host": "*", "tls": "passthrough"})

    found = lines(state(db=every, web=routed({})), state(db=every, web=routed()))

    assert found == [f"a.example/ of {REACHABLE} any address"]


def test_a_new_value_of_a_secret_has_a_line_only_if_it_guards_a_route() -> None:
    db = routed({"users_secret": "staff"}, secrets=[{"name": "key"}])
    before = state(db=db, more={"secrets": [a_secret("staff"), a_secret("key")]})

    def with_new_value(name: str) -> list[str]:
        secrets = {**before.secrets, name: a_secret(name, numbers=(1, 2))}
        return lines(before, replace(before, secrets=secrets))

    assert with_new_value("key") == []
    assert with_new_value("staff") == [
        "a.example/ of db may admit other clients, because its basic auth changes"
    ]


def test_a_proxy_that_is_removed_or_added_changes_the_calls() -> None:
    permissive = {**STRICT, "mtls": "permissive"}

    assert lines(state(db=permissive, web={"proxy": True}), state(db=permissive, web={})) == [
        "calls from web to db lose mutual TLS"
    ]
    assert lines(state(db=STRICT, web={}), state(db=STRICT, web={"proxy": True})) == [
        f"{REACHABLE} web"
    ]


def test_an_import_has_lines_for_its_callers_and_its_peers() -> None:
    imports, local = {"db": {"from": "west"}}, {"ports": PORTS, "allow_from": ["web"]}
    both = state(imports=imports, db=local)

    assert lines(state(db=local), both) == [
        "calls to db can now reach db in the peered cluster west"
    ]
    assert lines(both, state(imports=imports, db={**local, "removing": True})) == [
        f"{REACHABLE} all services"
    ]


def test_a_new_or_resumed_peering_gets_what_is_already_exported_to_it() -> None:
    files = {
        "secrets": [a_secret("key", export_to=("west",)), a_secret("own")],
        "configs": [a_config("app", export_to=("west", "east"))],
    }
    alone = state(db=routed({"tls_export_to": ["west"]}, export_to=["west"]), more=files)

    def peered(*, paused: bool) -> ClusterState:
        spec = PeeringSpec(name="west", paused=paused)
        west = Peering(spec=spec, role=PeeringRole.DIALER, created_at=NOON)
        return replace(alone, peerings={"west": west})

    expected = [
        "the peered cluster west can now read the TLS key of a.example",
        f"{REACHABLE} the peered cluster west",
        "the peered cluster west can now read secret key",
        "the peered cluster west can now read config app",
    ]
    assert lines(alone, peered(paused=False)) == expected
    assert lines(peered(paused=True), peered(paused=False)) == expected
    assert lines(peered(paused=False), peered(paused=True)) == []


def test_cluster_settings_have_lines() -> None:
    closed = a_state(default_access=DefaultAccess.CLOSED, protect_nodes=True)
    ingress = IngressSettings(proxy_protocol_from=(HOME,))
    opened = a_state(gateway_port=7442, trusted_proxies=(OFFICE,), ingress=ingress)

    assert lines(opened, closed) == []
    assert lines(closed, opened) == [
        "every service without allow_from becomes reachable from all services",
        "tasks can now reach link-local addresses and the private ports of nodes",
        "port 7442 of the managers becomes reachable, with the REST API",
        f"{OFFICE} can now set the client address that allow lists of routes check",
        f"{HOME} can now set the client address that allow lists of routes check",
    ]


def test_the_roles_of_a_node_have_lines() -> None:
    node = a_node()
    spec = replace(node.spec, edge=True, border=True, roles=tuple(NodeRole))
    before, after = a_state(nodes=[node]), a_state(nodes=[replace(node, spec=spec)])

    assert lines(after, before) == []
    assert lines(before, after) == [
        "every route becomes reachable on node w1",
        "node w1 becomes reachable from peered clusters",
        "node w1 becomes a manager, and can now read every secret",
    ]


def test_a_limited_credential_learns_only_that_something_else_opens() -> None:
    scope = StackScope(user="ci", stacks=("shop",), configured={"shop": StackSettings()})
    pay = routed({"host": "*", "path": "/pay-secret", "users_secret": "pay-staff"})
    pay["allow_from"] = ["shop-web"]

    found = lines(
        state(pay_db=pay), state(pay_db=pay, shop_web=routed({}, allow_from=["a"])), scope
    )

    assert found == [
        "a.example/ of shop-web becomes reachable from any address",
        "access to an object outside your stacks becomes wider",
        "shop-web becomes reachable from a",
    ]


def test_the_lines_are_bounded_in_number_and_length() -> None:
    found = diff.lines(Exposure(f"{number:03}" * 101) for number in range(205))

    assert found == (*(f"{f'{n:03}' * 99}..." for n in range(200)), "and 5 more")
