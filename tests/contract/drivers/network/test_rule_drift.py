"""Tests that each table's driver restores what other programs remove, and else runs no nft."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import pytest
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.firewall.guard import NftablesGuard
from warren.drivers.firewall.protection import NftablesNodeFirewall
from warren.drivers.host import ruleset
from warren.model.callers import Callers

from tests.contract.drivers.network.test_guard import INSIDE, SUBNET
from tests.contract.drivers.network.test_protection import RULES
from tests.contract.drivers.network.test_scoped_ports import RANGE, with_ports
from tests.contract.support.balancer_network import FIRST, a_service, apply
from tests.contract.support.namespaces import run

pytestmark = pytest.mark.usefixtures("no_rules")
Sync = Callable[[], Awaitable[object]]


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    name: str
    sync: Sync
    calls: Path
    """The file that gets a line for each run of nft."""

    def listing(self) -> list[str]:
        return sorted(run(f"nft --stateless list table {self.name}").splitlines())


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
    balancer, service = Nftables(command, layout=kind), a_service(FIRST)
    return "ip warren", lambda: apply(balancer, service)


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
