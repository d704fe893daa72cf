"""Tests the loop of a border node with a fake driver, in virtual time."""

import asyncio
import subprocess
import sys
from dataclasses import replace
from datetime import timedelta

from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.errors import DriverError
from warren.model.links import BorderLink, BorderReport, BorderTable, LinkReport, PeeringRole
from warren.model.services import Port, Protocol
from warren.testing.fake_border import FakeBorder
from warren.testing.federation_builders import a_remote_border
from warren.worker.network import border
from warren.worker.network.border_role import BorderDrivers, BorderRole

from tests.unit.worker.virtual_time import in_virtual_time
from tests.unit.worker.worker_kit import an_assignment, running

BLOCK = "10.94.0.0/24"
LINK = BorderLink(peering="west", role=PeeringRole.DIALER, block=BLOCK, remote=a_remote_border())
ROUND_TRIP = timedelta(milliseconds=20)


class Agent:
    """The border role of one worker process, on a host that may have had another before."""

    def __init__(self, host: FakeBorder | None = None) -> None:
        self.host = host or FakeBorder()
        self.host.round_trips[BLOCK] = ROUND_TRIP
        self.reports: list[BorderReport] = []
        self.problems: list[str] = []
        drivers = BorderDrivers(create=lambda: self.host, has_key=bool(self.host.key))
        self.role = BorderRole(drivers, self.reports.append, self.problems.append)

    async def assign(self, assignment: Assignment, *, stale: bool = False) -> None:
        self.role.assign(assignment, stale=stale)
        await asyncio.sleep(0.5)

    async def state_after(self, seconds: float) -> tuple[list[bool], bool]:
        """Returns the reported state of the links, and whether any accepts connections."""
        await asyncio.sleep(seconds)
        return [each.up for each in self.reports[-1].links], bool(await self.host.open_blocks())


def with_links(*links: BorderLink) -> Assignment:
    return replace(an_assignment(), border=BorderTable(links=links))


@in_virtual_time
async def test_a_node_gets_a_key_only_as_a_border_node() -> None:
    agent = Agent()
    async with running(agent.role.run()):
        await agent.assign(an_assignment())
        before = agent.host.key, list(agent.reports)
        await agent.assign(with_links())

    assert before == ("", [])
    assert agent.reports == [BorderReport(public_key=agent.host.key)]


@in_virtual_time
async def test_a_new_link_opens_at_its_first_answer() -> None:
    agent = Agent()
    async with running(agent.role.run()):
        await agent.assign(with_links(LINK))

    assert [each.open_blocks for each in agent.host.configs] == [set(), {BLOCK}]
    assert [each.links for each in agent.reports] == [
        (),
        (LinkReport(block=BLOCK, up=True, round_trip=ROUND_TRIP),),
    ]


@in_virtual_time
async def test_a_failed_link_closes_and_is_reported_as_up_only_once_it_is_stable() -> None:
    agent = Agent()
    async with running(agent.role.run()):
        await agent.assign(with_links(replace(LINK, other_link_up=True)))
        agent.host.round_trips.clear()

        assert await agent.state_after(2) == ([True], True)
        assert await agent.state_after(1) == ([False], False)
        assert agent.host.reconnected == [BLOCK]
        agent.host.round_trips[BLOCK] = ROUND_TRIP
        assert await agent.state_after(9) == ([False], True)
        assert await agent.state_after(1) == ([True], True)


@in_virtual_time
async def test_round_trips_are_reported_at_most_every_ten_seconds() -> None:
    agent = Agent()
    async with running(agent.role.run()):
        await agent.assign(with_links(LINK))
        agent.reports.clear()
        for second in range(35):
            agent.host.round_trips[BLOCK] = timedelta(milliseconds=second)
            await asyncio.sleep(1)

    assert len(agent.reports) == 3


@in_virtual_time
async def test_a_restarted_agent_keeps_an_open_link_open() -> None:
    first = Agent()
    async with running(first.role.run()):
        await first.assign(with_links(LINK))
    first.host.configs.clear()

    second = Agent(first.host)
    async with running(second.role.run()):
        await second.assign(with_links(LINK), stale=True)

    assert {each.open_blocks for each in second.host.configs} == {frozenset({BLOCK})}
    assert [[link.up for link in each.links] for each in second.reports] == [[True]]


@in_virtual_time
async def test_a_link_with_a_new_remote_key_is_a_new_link() -> None:
    agent = Agent()
    async with running(agent.role.run()):
        await agent.assign(with_links(LINK))
        agent.host.round_trips.clear()

        await agent.assign(with_links(replace(LINK, remote=a_remote_border("b2"))))

        assert await agent.state_after(0) == ([], False)


@in_virtual_time
async def test_flushed_rules_are_restored_at_once() -> None:
    agent = Agent()
    async with running(agent.role.run()):
        await agent.assign(with_links(LINK))

        agent.host.flush_rules()

        assert await agent.state_after(0.1) == ([True], True)


@in_virtual_time
async def test_a_host_that_cannot_configure_its_links_says_why_and_reports_them_down() -> None:
    agent = Agent()
    agent.host.failures.extend([DriverError("no nft")] * 20)
    async with running(agent.role.run()):
        await agent.assign(with_links(LINK))

        assert await agent.state_after(3) == ([False], False)
    assert set(agent.problems) == {"no nft"}


@in_virtual_time
async def test_only_an_assignment_from_the_leader_removes_what_an_earlier_agent_left() -> None:
    first = Agent()
    async with running(first.role.run()):
        await first.assign(with_links(LINK))

    second = Agent(first.host)
    async with running(second.role.run()):
        await second.assign(an_assignment(), stale=True)
        kept = await second.host.open_blocks()
        await second.assign(an_assignment())
        await asyncio.sleep(10)

    assert (kept, await second.host.open_blocks()) == ({BLOCK}, set())
    assert (second.host.key, set(second.reports)) == ("", {BorderReport()})


def test_the_firewall_gets_the_ports_of_exported_services() -> None:
    web = ServiceTraffic(
        name="web",
        ports=(Port(target=80, published=1), Port(target=80, published=2), Port(target=90)),
        scoped_ports=(Port(target=90, target_end=99),),
    )
    services = {"web": web, "db": web, "any": ServiceTraffic(name="any", open_ports=True)}
    assignment = with_links(replace(LINK, exports={"web": 2, "any": 3, "gone": 4}))

    config = border.config_of(replace(assignment, services=services))

    assert config is not None
    assert config.ports == {
        "web": (
            ExportedPort(protocol=Protocol.TCP, first=80, last=80),
            ExportedPort(protocol=Protocol.TCP, first=90, last=99),
        ),
        "any": tuple(ExportedPort(protocol=each, first=1, last=65535) for each in Protocol),
    }


def test_other_nodes_do_not_import_the_code_for_links() -> None:
    program = (
        "import sys, warren.worker.main; "
        "print({'warren.drivers.border', 'warren.worker.network.border'} & set(sys.modules))"
    )

    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "set()\n"
