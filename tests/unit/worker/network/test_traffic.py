"""Tests when traffic rules are applied and which index is reported, with fakes in virtual time."""

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from warren.drivers.balancer.protocols import BalancerConfig
from warren.model.assignments import Assignment, Endpoint, ServiceTraffic
from warren.model.callers import Callers, Ipv6Port
from warren.model.errors import DriverError
from warren.model.links import BorderLink, BorderTable, PeeringRole
from warren.model.nodes import HeldPort
from warren.model.proxies import MtlsMode
from warren.model.reserved_ports import ETCD, ReservedPort
from warren.model.services import Port, Protocol
from warren.model.tasks import Health, TaskState, TaskStatus
from warren.testing.fake_balancer import FakeBalancer
from warren.testing.fake_guard import FakeGuard
from warren.testing.fake_resolver import FakeResolver
from warren.testing.federation_builders import a_remote_border
from warren.worker.network.edge import IngressController
from warren.worker.network.traffic import TrafficController, TrafficDrivers
from warren.worker.tasks.reporter import StatusReporter

from tests.unit.worker.virtual_time import in_virtual_time
from tests.unit.worker.worker_kit import START, a_task, an_assignment, running

TASK = a_task()
READY = TaskStatus(state=TaskState.RUNNING, since=START, address="10.88.1.2", health=Health.HEALTHY)
SICK = replace(READY, health=Health.UNHEALTHY)
ENDPOINT = Endpoint(address="10.88.1.2", task_id=TASK.id, node_id="node-1", slot=1)
WEB = ServiceTraffic(name="web", vip="10.92.0.1", ports=(Port(target=80),), endpoints=(ENDPOINT,))


def assigned(index: int = 7) -> Assignment:
    return replace(an_assignment(TASK, index=index), services={"web": WEB})


class RecordingBalancer(FakeBalancer):
    """Records the endpoints of the service web on each call."""

    def __init__(self) -> None:
        super().__init__()
        self.endpoints: list[int] = []
        self.configs: list[BalancerConfig] = []
        self.vips: set[str] = set()
        self.seconds = 0.0
        """The duration of each call."""

    async def apply(
        self, config: BalancerConfig, services: Mapping[str, ServiceTraffic]
    ) -> tuple[HeldPort, ...]:
        await asyncio.sleep(self.seconds)
        held = await super().apply(config, services)
        self.configs.append(config)
        self.vips = {each.vip for each in services.values()}
        self.endpoints.append(len(services["web"].endpoints))
        return held


class Host:
    """A traffic controller with fake drivers."""

    def __init__(self, edge: IngressController | None = None) -> None:
        self.balancer = RecordingBalancer()
        self.resolver = FakeResolver()
        self.guard = FakeGuard()
        self.carried: list[int] = []
        self.ports: tuple[ReservedPort, ...] = ()
        self.reporter = StatusReporter(changed=lambda: self.traffic.refresh())
        self.traffic = TrafficController(
            TrafficDrivers(balancer=self.balancer, resolver=self.resolver, guard=self.guard),
            node_id="node-1",
            mesh_interface="warren0",
            reporter=self.reporter,
            on_applied=self.carried.append,
            held=lambda _: None,
            host_ports=lambda: self.ports,
            edge=edge,
        )


@asynccontextmanager
async def a_host() -> AsyncIterator[Host]:
    host = Host()
    async with running(host.traffic.run()):
        yield host


@in_virtual_time
async def test_an_assignment_is_applied_and_then_its_index_is_reported() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned())
        await asyncio.sleep(0.001)

        assert host.balancer.configs == [
            BalancerConfig(
                node_id="node-1",
                vip_network="10.92.0.0/16",
                task_network="10.88.0.0/14",
                mesh_interface="warren0",
                mesh_network="10.86.0.0/16",
                gateway="10.88.1.1",
            )
        ]
        assert host.carried == [7]


@in_virtual_time
async def test_a_port_is_withdrawn_without_a_manager_when_etcd_is_installed() -> None:
    web = replace(WEB, ports=(Port(target=80, published=2379), Port(target=80, published=7443)))
    async with a_host() as host:
        host.traffic.assign(replace(assigned(), services={"web": web}))
        await asyncio.sleep(0.001)
        before = [host.balancer.answering(port) for port in (2379, 7443)]

        host.ports = (ReservedPort(port=2379, component=ETCD),)
        host.traffic.refresh()
        await asyncio.sleep(0.001)

        assert (before, host.balancer.answering(2379)) == ([(ENDPOINT,), None], None)


@in_virtual_time
async def test_the_applied_index_of_a_border_node_covers_its_exports() -> None:
    link = BorderLink(
        peering="east",
        role=PeeringRole.ACCEPTOR,
        block="10.94.0.0/24",
        remote=a_remote_border(),
        exports={"web": 2},
    )
    async with a_host() as host:
        host.traffic.assign(assigned(7))
        await asyncio.sleep(0.001)
        host.balancer.seconds = 1

        host.traffic.assign(replace(assigned(8), border=BorderTable(links=(link,))))
        await asyncio.sleep(0.5)
        before = host.carried[-1]
        await asyncio.sleep(1)

        assert (before, host.carried[-1]) == (7, 8)
        assert host.balancer.vips == {"10.92.0.1", "10.94.0.2"}
        assert host.balancer.configs[-1].export_network == "10.94.0.0/15"


@in_virtual_time
async def test_an_assignment_without_traffic_changes_is_reported_as_applied() -> None:
    async with a_host() as host:
        for index in (7, 8, 9):
            host.traffic.assign(assigned(index))
            await asyncio.sleep(0.001)

        assert (len(host.balancer.configs), host.carried) == (1, [7, 8, 9])


@in_virtual_time
async def test_an_assignment_that_changes_service_routing_is_applied() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned(7))
        await asyncio.sleep(0.001)
        host.traffic.assign(replace(assigned(8), tells_draining=True))
        await asyncio.sleep(0.001)

        ends = [config.ends_connections for config in host.balancer.configs]
        assert (ends, host.carried) == ([False, True], [7, 8])


@in_virtual_time
async def test_rules_are_resynced_despite_frequent_assignments_without_changes() -> None:
    async with a_host() as host:
        for index in range(52):
            host.traffic.assign(assigned(index))
            await asyncio.sleep(0.1)

        assert (len(host.balancer.configs), host.carried[-1]) == (2, 51)


@in_virtual_time
async def test_an_index_is_not_reported_until_it_is_applied() -> None:
    async with a_host() as host:
        host.balancer.failures.extend([DriverError("no nft")] * 2)
        host.traffic.assign(assigned())
        await asyncio.sleep(0.5)
        early = list(host.carried)
        await asyncio.sleep(1)

        assert (early, host.carried) == ([], [7])


@in_virtual_time
async def test_an_unhealthy_local_task_is_removed_from_traffic_immediately() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned())
        host.reporter.put(TASK.id, READY)
        await asyncio.sleep(0.001)
        host.reporter.put(TASK.id, SICK)
        await asyncio.sleep(0.001)
        host.reporter.put(TASK.id, READY)
        await asyncio.sleep(0.001)

        assert host.balancer.endpoints == [1, 0, 1]


@in_virtual_time
async def test_rapid_changes_are_coalesced() -> None:
    async with a_host() as host:
        host.balancer.seconds = 0.01
        host.traffic.assign(assigned())
        for index in range(100):
            host.reporter.put(TASK.id, SICK if index % 2 else READY)
            await asyncio.sleep(0.001)
        await asyncio.sleep(0.1)

        # Each 10 ms update is followed by a 20 ms pause. The last change restores the state of the
        # fourth update, so it needs no fifth.
        assert (len(host.balancer.endpoints), host.balancer.endpoints[-1]) == (4, 0)


@in_virtual_time
async def test_after_a_start_rules_are_left_alone_until_tasks_are_known() -> None:
    async with a_host() as host:
        host.reporter.expect([TASK.id])
        host.traffic.assign(assigned())
        await asyncio.sleep(3)
        early = list(host.balancer.endpoints)
        host.reporter.put(TASK.id, SICK)
        await asyncio.sleep(0.001)

        assert (early, host.balancer.endpoints) == ([], [0])


@in_virtual_time
async def test_a_task_is_withdrawn_once_it_is_removed_from_the_rules() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned())
        await asyncio.sleep(0.001)
        host.balancer.failures.append(DriverError("no nft"))
        waiting = asyncio.create_task(host.traffic.wait_withdrawn(TASK))
        host.reporter.put(TASK.id, SICK)
        await asyncio.sleep(0.1)
        early = waiting.done()
        await asyncio.sleep(0.2)

        assert (early, waiting.done(), host.balancer.endpoints) == (False, True, [1, 0])


@in_virtual_time
async def test_after_a_start_nothing_is_withdrawn_until_the_rules_are_known() -> None:
    async with a_host() as host:
        host.reporter.expect([TASK.id])
        host.traffic.assign(replace(assigned(), services={"web": replace(WEB, endpoints=())}))
        waiting = asyncio.create_task(host.traffic.wait_withdrawn(TASK))
        await asyncio.sleep(1)
        early = waiting.done()
        host.reporter.put(TASK.id, SICK)
        await asyncio.sleep(0.001)

        assert (early, waiting.done()) == (False, True)


@in_virtual_time
async def test_failing_rule_updates_delay_a_stop_by_five_seconds() -> None:
    async with a_host() as host:
        host.balancer.failures.extend([DriverError("no nft")] * 20)
        host.traffic.assign(assigned())
        begun = asyncio.get_running_loop().time()
        await host.traffic.wait_withdrawn(TASK)

        assert asyncio.get_running_loop().time() - begun == 5


@in_virtual_time
async def test_an_unresponsive_runtime_delays_changes_by_five_seconds() -> None:
    async with a_host() as host:
        host.reporter.expect([TASK.id])
        host.traffic.assign(assigned())
        await asyncio.sleep(4.9)
        early = list(host.carried)
        await asyncio.sleep(0.2)

        assert (early, host.carried) == ([], [7])


@in_virtual_time
async def test_rules_are_resynced_every_five_seconds() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned())
        await asyncio.sleep(11)

        assert len(host.balancer.configs) == 3


@in_virtual_time
async def test_intermediate_states_of_local_tasks_change_no_rules() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned(7))
        await asyncio.sleep(0.001)
        host.reporter.put(TASK.id, replace(TASK.status, state=TaskState.PREPARING))
        await asyncio.sleep(0.001)
        host.reporter.put(TASK.id, READY)
        await asyncio.sleep(0.001)
        host.balancer.endpoints.clear()
        host.traffic.assign(assigned(8))
        await asyncio.sleep(0.001)

        assert (host.balancer.endpoints, host.carried[-1]) == ([], 8)


@in_virtual_time
async def test_rules_are_resynced_immediately_when_the_mesh_is_recreated() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned())
        await asyncio.sleep(1)
        host.traffic.resync()
        await asyncio.sleep(0.001)

        assert len(host.balancer.configs) == 2


@in_virtual_time
async def test_dns_records_follow_local_task_status() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned())
        await asyncio.sleep(0.001)
        before = host.resolver.ask("tasks.web.warren.internal")
        host.reporter.put(TASK.id, SICK)
        await asyncio.sleep(0.001)

        assert before == ("10.88.1.2",)
        assert host.resolver.ask("tasks.web.warren.internal") == ()
        assert host.resolver.ask("web.warren.internal") == ("10.92.0.1",)


@in_virtual_time
async def test_a_failed_dns_update_is_retried_and_does_not_block_rules() -> None:
    async with a_host() as host:
        host.resolver.failures.append(DriverError("no unbound"))
        host.traffic.assign(assigned())
        await asyncio.sleep(0.001)
        early = list(host.carried), host.resolver.ask("web.warren.internal")
        await asyncio.sleep(1)

        assert early == ([7], None)
        assert host.resolver.ask("web.warren.internal") == ("10.92.0.1",)


@in_virtual_time
async def test_a_task_is_firewalled_before_it_has_an_address_and_then_opened_to_its_callers() -> (
    None
):
    shop = Endpoint(address="10.88.2.2", task_id="shop-1", node_id="node-2", slot=1)
    services = {
        "web": replace(WEB, endpoints=(), allow_from=("shop",)),
        "shop": ServiceTraffic(name="shop", starting=(shop,)),
    }
    async with a_host() as host:
        host.traffic.assign(replace(assigned(), services=services))
        await asyncio.sleep(0.001)
        before = host.guard.callers
        host.reporter.put(TASK.id, READY)
        await asyncio.sleep(0.001)

        callers = {(READY.address, READY.address), (READY.address, shop.address)}
        assert before == Callers(guarded="10.88.1.0/24")
        assert host.guard.callers == replace(before, tasks=frozenset(callers))


@in_virtual_time
async def test_the_firewall_is_resynced_and_its_failure_blocks_nothing() -> None:
    async with a_host() as host:
        host.guard.failures.extend([DriverError("no nft")] * 3)
        host.traffic.assign(assigned())
        await asyncio.sleep(0.001)
        assert (host.carried, host.guard.applied) == ([7], 0)

        await asyncio.sleep(20)

        assert host.guard.applied >= 3


@in_virtual_time
async def test_an_unchanged_service_is_not_applied_again() -> None:
    async with a_host() as host:
        host.traffic.assign(assigned())
        await asyncio.sleep(0.001)
        host.traffic.assign(replace(assigned(8), services={"web": replace(WEB)}))
        await asyncio.sleep(0.001)

        assert (len(host.balancer.configs), host.carried) == (1, [7, 8])


class UnansweredIpv6:
    """Records the ports of each call, and reports that they are not served."""

    def __init__(self) -> None:
        self.calls: list[Sequence[Ipv6Port]] = []

    async def apply(self, ports: Sequence[Ipv6Port]) -> tuple[HeldPort, ...]:
        self.calls.append(ports)
        return tuple(
            HeldPort(service=each.service, port=each.port, protocol=each.protocol, holder="IPv6: x")
            for each in ports
        )


@in_virtual_time
async def test_ipv6_is_applied_while_the_balancer_fails_and_its_problems_stop_nothing() -> None:
    balancer, ipv6 = FakeBalancer(), UnansweredIpv6()
    balancer.failures.append(DriverError("nftables rejected the rules"))
    on_applied: list[int] = []
    held: list[tuple[HeldPort, ...]] = []
    traffic = TrafficController(
        TrafficDrivers(balancer=balancer, ipv6=ipv6),
        node_id="node-1",
        mesh_interface="warren0",
        reporter=StatusReporter(changed=lambda: None),
        on_applied=on_applied.append,
        held=held.append,
    )
    web = replace(WEB, ports=(Port(target=80, published=80),))

    async with running(traffic.run()):
        traffic.assign(replace(assigned(), services={"web": web}))
        await asyncio.sleep(1)

    assert ipv6.calls == [(Ipv6Port(service="web", protocol=Protocol.TCP, port=80),)] * 2
    assert held == [(HeldPort(service="web", port=80, protocol=Protocol.TCP, holder="IPv6: x"),)]
    assert on_applied == [7]


@pytest.mark.parametrize(("subnet", "allowed"), [("10.88.1.0/24", 0), ("10.96.1.0/24", 1)])
@in_virtual_time
async def test_only_its_own_extra_network_changes_the_dns_settings_of_a_node(
    subnet: str, allowed: int
) -> None:
    extra, before = ("10.96.0.0/14", "10.100.0.0/14"), assigned()
    spec, mesh = (
        replace(before.spec, extra_task_networks=extra),
        replace(before.mesh, subnet=subnet),
    )
    async with a_host() as host:
        host.traffic.assign(replace(before, spec=spec, mesh=mesh))
        await asyncio.sleep(0.001)

        assert host.guard.config is not None
        assert host.resolver.config is not None
        assert host.balancer.configs[-1].extra_task_networks == extra
        assert host.guard.config.extra_task_networks == extra
        assert host.resolver.config.allow == ("10.88.0.0/14", "10.86.0.0/16", *extra[:allowed])
        assert host.resolver.config.other_networks == ("10.92.0.0/16",)


@in_virtual_time
async def test_a_strict_task_cannot_start_until_the_firewall_protects_it() -> None:
    async with a_host() as host:
        host.guard.failures.extend([DriverError("nft is broken")] * 1000)
        host.traffic.assign(assigned())
        await asyncio.sleep(0.001)
        await host.traffic.wait_guarded(TASK)
        strict = replace(WEB, mtls=MtlsMode.STRICT)
        host.traffic.assign(replace(assigned(8), services={"web": strict}))
        await asyncio.sleep(0.001)

        with pytest.raises(DriverError, match="firewall rules for mtls: strict"):
            await host.traffic.wait_guarded(TASK)
        host.guard.failures.clear()
        await host.traffic.wait_guarded(TASK)

        assert host.guard.callers.guarded == "10.88.1.0/24"
