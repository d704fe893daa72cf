"""Tests that each table's driver restores what other programs remove, and else runs no nft."""

import json
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import pytest
from warren.drivers.balancer import nftables_text
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.balancer.nftables_ranges import LARGE
from warren.drivers.firewall.guard import NftablesGuard
from warren.drivers.firewall.protection import NftablesNodeFirewall
from warren.drivers.host import ruleset
from warren.model.callers import Callers

from tests.contract.drivers.network.test_guard import INSIDE, SUBNET
from tests.contract.drivers.network.test_protection import RULES
from tests.contract.drivers.network.test_scoped_ports import RANGE, with_ports
from tests.contract.support.balancer_network import FIRST, VIP, a_service, apply
from tests.contract.support.namespaces import run

pytestmark = pytest.mark.usefixtures("no_rules")
Sync = Callable[[], Awaitable[object]]
LARGE_SERVICE = a_service(
    *(f"10.88.9.{n + 2}" for n in range(LARGE)), name="large", vip=VIP + "0", published=81
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    name: str
    sync: Sync
    calls: Path
    """The file that gets a line for each run of nft."""

    def listing(self) -> list[str]:
        return sorted(run(f"nft --stateless list table {self.name}").splitlines())

    def removals(self) -> list[dict]:
        """Returns commands that each delete one element of a set, or flush a frontend's chain."""
        found = []
        for item in json.loads(run(f"nft -j list table {self.name}"))["nftables"]:
            ((kind, each),) = item.items()
            names = {key: each.get(key) for key in ("family", "table", "name")}
            if "elem" in each:
                key = each["elem"][0][0] if kind == "map" else each["elem"][0]
                found.append({"delete": {"element": names | {"elem": [key]}}})
            elif kind == "chain" and each["name"].startswith("to_"):
                found.append({"flush": {"chain": names}})
        return found


def _driver(kind: str, command: Sequence[str]) -> tuple[str, Sync]:
    match kind:
        case "guard":
            guard = NftablesGuard(command)
            return "ip warren_guard", lambda: guard.apply(INSIDE, Callers(guarded=SUBNET))
        case "protection":
            firewall = NftablesNodeFirewall(command)
            return "inet warren_protection", lambda: firewall.apply(RULES)
        case "port ranges":
            balancer, service = Nftables(command, layout="ranges"), with_ports(RANGE)
            return "ip warren_ports", lambda: apply(balancer, service)
    balancer = Nftables(command, layout=kind)
    return "ip warren", lambda: apply(balancer, a_service(FIRST), LARGE_SERVICE)


@pytest.fixture(params=["guard", "protection", "port ranges", "ranges", "chains", "linear"])
async def table(request: pytest.FixtureRequest, no_rules: None, tmp_path: Path) -> Table:
    """Provides a table that its driver has loaded and then checked."""
    calls = tmp_path / "calls"
    name, sync = _driver(request.param, ("sh", "-c", f'echo "$1" >>{calls}; exec nft "$@"', "nft"))
    await sync()
    await sync()
    calls.write_text("")
    return Table(name=name, sync=sync, calls=calls)


async def test_an_unchanged_ruleset_is_checked_without_nft(table: Table) -> None:
    await table.sync()

    assert table.calls.read_text() == ""


async def test_a_change_of_another_table_causes_one_check_and_no_reload(table: Table) -> None:
    run("nft add table ip other")

    await table.sync()
    first = table.calls.read_text()
    await table.sync()

    assert set(first.split()) == {"list"}
    assert table.calls.read_text() == first


@pytest.mark.parametrize(
    "drift", ["flush ruleset", "delete table {}", "flush table {}", "flush chain {} {}"]
)
async def test_removed_rules_are_restored_by_the_next_call(table: Table, drift: str) -> None:
    before = table.listing()
    chain = "forward" if table.name != "ip warren_ports" else "published"
    run(f"nft {drift.format(table.name, chain)}")

    await table.sync()

    assert table.listing() == before


async def test_any_removed_element_or_frontend_is_restored_by_the_next_call(
    table: Table, tmp_path: Path
) -> None:
    before, removals, missed = table.listing(), table.removals(), []

    for removal in removals:
        (tmp_path / "removal").write_text(json.dumps({"nftables": [removal]}))
        run(f"nft -j -f {tmp_path}/removal")
        await table.sync()
        if table.listing() != before:
            missed.append(removal)

    assert len(removals) > 1
    assert missed == []


async def test_an_update_does_not_hide_a_removed_element() -> None:
    guard, callers = NftablesGuard(), Callers(guarded=SUBNET, open=frozenset({FIRST}))
    await guard.apply(INSIDE, Callers(guarded=SUBNET))
    await guard.apply(INSIDE, Callers(guarded=SUBNET))
    run("nft flush set ip warren_guard guarded")

    await guard.apply(INSIDE, callers)
    await guard.apply(INSIDE, callers)

    assert SUBNET in run("nft list set ip warren_guard guarded")


async def test_contents_are_counted_only_after_a_transaction_of_another_program() -> None:
    rules, rendered = ruleset.Ruleset(("nft",)), []

    async def renderings() -> int:
        assert await rules.has_contents("ip own", lambda: rendered.append(1) or "")
        return len(rendered)

    at_first = await renderings()
    await ruleset.Ruleset(("nft",)).commit("add table ip own\n")
    after_own = await renderings()
    run("nft add table ip other")

    assert (at_first, after_own, await renderings(), await renderings()) == (1, 1, 2, 2)


async def test_a_large_table_is_counted_less_often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ruleset, "COUNTED_PER_SECOND", 1)
    rules = ruleset.Ruleset(("nft",))
    script = nftables_text.add("ports", map(str, range(5000)), table="ip own")
    await rules.commit("add table ip own\nadd set ip own ports { type inet_service; }\n" + script)
    assert await rules.has_contents("ip own", lambda: script)

    run("nft flush set ip own ports")

    assert await rules.has_contents("ip own", lambda: script)
    assert not await ruleset.Ruleset(("nft",)).has_contents("ip own", lambda: script)


async def test_a_change_restores_a_flushed_firewall() -> None:
    guard = NftablesGuard()
    await guard.apply(INSIDE, Callers())
    run("nft flush chain ip warren_guard to_task")

    await guard.apply(INSIDE, Callers(guarded=SUBNET))

    assert "drop" in run("nft list chain ip warren_guard to_task")


async def test_results_expire(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(ruleset, "VALID_SECONDS", 0)
    rules = ruleset.Ruleset(("sh", "-c", f"echo >>{tmp_path}/calls; wc -l <{tmp_path}/calls"))

    assert [(await rules.query())[1] for _ in range(2)] == ["1\n", "2\n"]
