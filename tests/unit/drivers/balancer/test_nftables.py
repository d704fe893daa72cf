"""Tests the text of the load balancer's nftables table. tests/contract tests its behavior."""

import pytest
from warren.drivers.balancer import nftables_text
from warren.drivers.balancer.nftables_chains import ChainsLayout
from warren.drivers.balancer.nftables_linear import LinearLayout
from warren.drivers.balancer.nftables_ranges import RangesLayout
from warren.drivers.balancer.nftables_text import Layout
from warren.drivers.balancer.plan import Distribution, Frontend, PlanDiff, Share
from warren.drivers.balancer.protocols import BalancerConfig
from warren.model.services import Protocol

CONFIG = BalancerConfig(
    node_id="n1",
    vip_network="10.92.0.0/16",
    task_network="10.88.0.0/14",
    mesh_interface="warren0",
    gateway="10.88.1.1",
)
WEB = Frontend("10.92.0.1", Protocol.TCP, 80)
DNS = Frontend("", Protocol.UDP, 53)
NOBODY = Distribution(())


def two(first: str, second: str, *, by_source: bool = False) -> Distribution:
    return Distribution((Share(0, 4999, first, 8080), Share(5000, 9999, second, 8080)), by_source)


def single_endpoint(address: str) -> Distribution:
    return Distribution((Share(0, 9999, address, 8080),))


def change(layout: Layout, changes: PlanDiff) -> list[str]:
    text = nftables_text.change(layout, changes, contents="contents_1", marks=("::1", "::2"))
    statements = text.replace("{\n  ", "{ ").replace(",\n  ", ", ").replace("\n}", " }")
    return statements.splitlines()


def test_a_new_service_is_added_to_each_map() -> None:
    changes = PlanDiff(after={WEB: two("10.88.1.2", "10.88.2.2")}, local_after={"10.88.1.2"})

    assert change(RangesLayout(), changes) == [
        "delete element ip warren contents_1 { ::1 }",
        "add element ip warren virtual_1_by_chance { "
        "10.92.0.1 . tcp . 80 . 0-4999 : 10.88.1.2 . 8080, "
        "10.92.0.1 . tcp . 80 . 5000-9999 : 10.88.2.2 . 8080 }",
        "add element ip warren served { 10.92.0.1 . tcp . 80 }",
        "add element ip warren hairpin { 10.88.1.2 . 10.88.1.2 }",
        "add element ip warren contents_1 { ::2 }",
    ]


def test_unchanged_intervals_are_not_rewritten() -> None:
    changes = PlanDiff(
        before={WEB: two("10.88.1.2", "10.88.2.2")}, after={WEB: two("10.88.1.2", "10.88.2.3")}
    )

    assert [line for line in change(RangesLayout(), changes) if "virtual" in line] == [
        "delete element ip warren virtual_1_by_chance { "
        "10.92.0.1 . tcp . 80 . 5000-9999 : 10.88.2.2 . 8080 }",
        "add element ip warren virtual_1_by_chance { "
        "10.92.0.1 . tcp . 80 . 5000-9999 : 10.88.2.3 . 8080 }",
    ]


def test_a_frontend_with_pinned_sources_uses_separate_maps() -> None:
    pinned = single_endpoint("10.88.1.2")._replace(
        pinned=("10.0.0.7/32", "192.0.2.0/24"), pinned_shares=single_endpoint("10.88.1.3").shares
    )

    assert change(
        RangesLayout(), PlanDiff(before={WEB: single_endpoint("10.88.1.2")}, after={WEB: pinned})
    ) == [
        "delete element ip warren contents_1 { ::1 }",
        "delete element ip warren served { 10.92.0.1 . tcp . 80 }",
        "delete element ip warren virtual_1_by_chance { "
        "10.92.0.1 . tcp . 80 . 0-9999 : 10.88.1.2 . 8080 }",
        "add element ip warren pinned_clients_virtual { "
        "10.0.0.7/32 . 10.92.0.1 . tcp . 80, 192.0.2.0/24 . 10.92.0.1 . tcp . 80 }",
        "add element ip warren pinned_virtual_by_chance { "
        "10.92.0.1 . tcp . 80 . 0-9999 : 10.88.1.3 . 8080 }",
        "add element ip warren others_virtual_by_chance { "
        "10.92.0.1 . tcp . 80 . 0-9999 : 10.88.1.2 . 8080 }",
        "add element ip warren served { 10.92.0.1 . tcp . 80 }",
        "add element ip warren contents_1 { ::2 }",
    ]


def test_an_update_is_incremental_while_sources_are_pinned() -> None:
    before = two("10.88.1.2", "10.88.2.2")._replace(
        pinned=("10.0.0.7/32",), pinned_shares=single_endpoint("10.88.1.3").shares
    )
    after = two("10.88.1.2", "10.88.2.3")._replace(
        pinned=("10.0.0.7/32",), pinned_shares=single_endpoint("10.88.1.3").shares
    )

    changed = change(RangesLayout(), PlanDiff(before={WEB: before}, after={WEB: after}))

    assert [line for line in changed if "virtual" in line] == [
        "delete element ip warren others_virtual_by_chance { "
        "10.92.0.1 . tcp . 80 . 5000-9999 : 10.88.2.2 . 8080 }",
        "add element ip warren others_virtual_by_chance { "
        "10.92.0.1 . tcp . 80 . 5000-9999 : 10.88.2.3 . 8080 }",
    ]


def test_other_frontends_are_matched_before_pinned_ones() -> None:
    """The rules for pinned frontends come after the rules for all other frontends."""
    text = nftables_text.rules(CONFIG, RangesLayout()).text

    for chain in (*(f"virtual_{part}" for part in range(16)), "published"):
        kind = chain.partition("_")[0]
        rules = text.split(f"  chain {chain} {{\n")[1].split("  }\n")[0].splitlines()
        assert [rule.rpartition(" ")[2] for rule in rules] == [
            *(["@published_chains"] if chain == "published" else []),
            f"@{chain}_by_chance",
            f"@{chain}_by_source",
            f"trials_{kind}",
        ]


def test_with_chains_the_rule_for_pinned_sources_comes_first() -> None:
    balance = single_endpoint("10.88.1.2")._replace(
        pinned=("10.0.0.7/32", "192.0.2.0/24"), pinned_shares=single_endpoint("10.88.1.3").shares
    )

    rules = [
        line for line in change(ChainsLayout(), PlanDiff(after={WEB: balance})) if "rule" in line
    ]

    assert rules == [
        "add rule ip warren to_10.92.0.1_tcp_80 ip saddr { 10.0.0.7/32, 192.0.2.0/24 } "
        "meta l4proto tcp dnat ip to numgen random mod 10000 map { 0-9999 : 10.88.1.3 . 8080 }",
        "add rule ip warren to_10.92.0.1_tcp_80 "
        "meta l4proto tcp dnat ip to numgen random mod 10000 map { 0-9999 : 10.88.1.2 . 8080 }",
    ]


def test_source_affinity_uses_a_separate_map() -> None:
    both = ("10.88.1.2", "10.88.2.2")
    changes = PlanDiff(before={WEB: two(*both)}, after={WEB: two(*both, by_source=True)})

    maps = [line.split()[:5] for line in change(RangesLayout(), changes) if "virtual" in line]
    assert maps == [
        ["delete", "element", "ip", "warren", "virtual_1_by_chance"],
        ["add", "element", "ip", "warren", "virtual_1_by_source"],
    ]


def test_a_published_port_without_endpoints_is_refused() -> None:
    assert change(RangesLayout(), PlanDiff(after={DNS: NOBODY})) == [
        "delete element ip warren contents_1 { ::1 }",
        "add element ip warren unmatched { udp . 53 : goto refuse }",
        "add element ip warren contents_1 { ::2 }",
    ]


def test_a_published_port_with_endpoints_is_never_refused() -> None:
    balance = Distribution((Share(0, 9999, "10.88.1.2", 53),))

    assert change(RangesLayout(), PlanDiff(before={DNS: NOBODY}, after={DNS: balance})) == [
        "delete element ip warren contents_1 { ::1 }",
        "delete element ip warren unmatched { udp . 53 : goto refuse }",
        "add element ip warren published_by_chance { udp . 53 . 0-9999 : 10.88.1.2 . 53 }",
        "add element ip warren unmatched { udp . 53 : drop }",
        "add element ip warren contents_1 { ::2 }",
    ]


def test_many_elements_are_added_in_batches() -> None:
    text = nftables_text.add("served", (f"10.92.0.1 . tcp . {port}" for port in range(1, 1202)))

    assert text.count("add element ip warren served") == 3
    assert text.count("10.92.0.1") == 1201


def test_with_chains_a_change_rewrites_the_chain_of_the_frontend() -> None:
    changes = PlanDiff(
        before={WEB: two("10.88.1.2", "10.88.2.2")}, after={WEB: two("10.88.1.2", "10.88.2.3")}
    )

    assert [
        line for line in change(ChainsLayout(), changes) if "chain" in line or "rule" in line
    ] == [
        "flush chain ip warren to_10.92.0.1_tcp_80",
        "add rule ip warren to_10.92.0.1_tcp_80 meta l4proto tcp dnat ip to "
        "numgen random mod 2 map { 0 : 10.88.1.2 . 8080, 1 : 10.88.2.3 . 8080 }",
    ]


@pytest.mark.parametrize(("second", "by_source"), [(5001, False), (5000, True)])
def test_with_chains_weights_and_affinity_need_intervals(second: int, *, by_source: bool) -> None:
    shares = (Share(0, second - 1, "10.88.1.2", 80), Share(second, 9999, "10.88.2.2", 80))

    (statement,) = ChainsLayout().statements(shares, by_source=by_source)

    assert statement.endswith(f"0-{second - 1} : 10.88.1.2 . 80, {second}-9999 : 10.88.2.2 . 80 }}")


def test_a_chain_is_deleted_one_change_after_its_frontend() -> None:
    layout, balance = ChainsLayout(), two("10.88.1.2", "10.88.2.2")
    change(layout, PlanDiff(after={WEB: balance}))

    gone = change(layout, PlanDiff(before={WEB: balance}))
    later = change(layout, PlanDiff(after={DNS: NOBODY}))
    last = change(layout, PlanDiff(before={DNS: NOBODY}))

    assert "flush chain ip warren to_10.92.0.1_tcp_80" in gone
    assert not [line for line in gone + last if line.startswith("delete chain")]
    assert "delete chain ip warren to_10.92.0.1_tcp_80" in later


def test_a_frontend_that_comes_back_keeps_its_chain() -> None:
    layout, balance = ChainsLayout(), two("10.88.1.2", "10.88.2.2")
    change(layout, PlanDiff(after={WEB: balance}))
    change(layout, PlanDiff(before={WEB: balance}))

    back = change(layout, PlanDiff(after={WEB: balance}))

    assert "add chain ip warren to_10.92.0.1_tcp_80" in back
    assert not [line for line in back if line.startswith("delete chain")]


@pytest.mark.parametrize(
    ("by_source", "first", "second"),
    [
        # The second rule gets 2,000 of 10,000 connections, and takes 1,999 of them.
        (False, "numgen random mod 10000 <= 7999", "numgen random mod 2000 <= 1998"),
        (True, f"{nftables_text.SOURCE_HASH} <= 7999", f"{nftables_text.SOURCE_HASH} <= 9998"),
    ],
)
def test_the_linear_layout_gives_each_share_exactly_its_size(
    by_source: bool, first: str, second: str
) -> None:
    shares = (
        Share(0, 7999, "10.88.1.2", 8080),
        Share(8000, 9998, "10.88.1.3", 8080),
        Share(9999, 9999, "10.88.1.4", 8080),
    )

    assert list(LinearLayout().statements(shares, by_source=by_source)) == [
        f"{first} dnat to 10.88.1.2:8080",
        f"{second} dnat to 10.88.1.3:8080",
        "dnat to 10.88.1.4:8080",
    ]


@pytest.mark.parametrize("layout", [RangesLayout(), ChainsLayout(), LinearLayout()])
def test_different_settings_produce_different_rules(layout: Layout) -> None:
    rules = nftables_text.rules(CONFIG, layout)
    other = BalancerConfig(
        node_id="n1", vip_network="10.92.0.0/16", task_network="10.96.0.0/14", mesh_interface="w0"
    )

    assert nftables_text.rules(CONFIG, layout) == rules
    assert nftables_text.rules(other, layout).contents != rules.contents
