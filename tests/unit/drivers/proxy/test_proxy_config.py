"""Tests which changes of a proxy need a reload, and the commands for the others."""

import sys
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from warren.drivers.proxy import config, redirects, servers, stored_layout
from warren.model.identities import TaskIdentity
from warren.model.ingress import Server
from warren.model.proxies import INBOUND_PORT, ProxySettings, TrafficPolicy
from warren.model.proxy_plans import DesiredProxy, Listener, ProxyPlan
from warren.model.services import Port

FIRST, SECOND = (Server(address=f"10.88.1.{n}", port=INBOUND_PORT) for n in (1, 2))
API = Listener(
    callee="api", vip="10.92.0.1", port=Port(target=80), local_port=15100, mtls=(FIRST, None)
)
IDENTITY = TaskIdentity(
    certificate="certificate", key="key", trusted_cas="ca", expires_at=datetime.now(UTC)
)
DESIRED = DesiredProxy(cluster_id="c", plan=ProxyPlan(service="web"), identity=IDENTITY)


@pytest.mark.parametrize(
    ("desired", "listener", "reloads"),
    [
        (DESIRED, replace(API, mtls=(None, replace(SECOND, weight=3))), False),
        (replace(DESIRED, identity=replace(IDENTITY, certificate="renewed")), API, False),
        (replace(DESIRED, plan=replace(DESIRED.plan, callers=frozenset("a"))), API, False),
        (replace(DESIRED, identity=replace(IDENTITY, trusted_cas="new")), API, True),
        (replace(DESIRED, plan=replace(DESIRED.plan, ports=(API.port,))), API, True),
        (replace(DESIRED, settings=ProxySettings(threads=2)), API, True),
        (DESIRED, replace(API, mtls=(FIRST, None, None)), True),
        (DESIRED, replace(API, policy=TrafficPolicy(retries=0)), True),
    ],
)
def test_only_the_structure_needs_a_reload(
    desired: DesiredProxy, listener: Listener, reloads: bool
) -> None:
    before, after = config.render(DESIRED, {"api": API}), config.render(desired, {"api": listener})

    assert (before.structure != after.structure) is reloads


def test_proxies_share_a_section_only_while_one_of_them_uses_it() -> None:
    listener = replace(API, callee="replaced")
    references = sys.getrefcount(listener)

    first, second = (config.render(DESIRED, {"api": listener}) for _ in range(2))
    assert first.sections[0] is second.sections[0]

    del first, second
    assert sys.getrefcount(listener) == references


def test_a_new_server_is_enabled_before_the_old_one_is_disabled() -> None:
    commands = servers.commands({"api": API}, {"api": replace(API, mtls=(None, SECOND))})

    assert commands == [
        "set server out.api/mtls2 addr 10.88.1.2",
        "set server out.api/mtls2 weight 100",
        "set server out.api/mtls2 state ready",
        "set server out.api/mtls1 state maint",
    ]


def test_adoption_sets_every_slot_without_interrupting_those_in_use() -> None:
    assert [each.partition("/")[2] for each in servers.commands({}, {"api": API})] == [
        "mtls1 addr 10.88.1.1",
        "mtls1 weight 100",
        "mtls1 state ready",
        "mtls2 state maint",
    ]


def test_calls_are_refused_if_no_listener_port_is_left() -> None:
    layout = {"api": replace(API, local_port=0)}

    rules = redirects.render(DESIRED, layout, finds_sockets=False)
    assert ("tcp dport 80 reject with tcp reset\n" in rules, "socket" in rules) == (True, False)
    assert "out.api" not in config.render(DESIRED, layout).text
    assert servers.commands({}, layout) == []


def test_a_stored_layout_is_read_back_and_a_damaged_one_counts_as_empty() -> None:
    assert stored_layout.decode(stored_layout.encode({"api": API})) == {"api": API}
    assert [stored_layout.decode(text) for text in ("", "[]", '{"api": {}}')] == [{}, {}, {}]
