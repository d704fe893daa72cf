"""Tests how the issuer handles orders and certificates when the CA or the managers change."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest
from warren.core.certificates import actions, requirements
from warren.manager.leader.issuer import CertificateIssuer
from warren.manager.workers.liveness import NodeLiveness
from warren.model.certificates import LETS_ENCRYPT, Certificate, CertificateState
from warren.model.errors import DriverError
from warren.model.routes import Route
from warren.state.commands import PutCertificate, SetNodeStatus

from tests.unit.manager.leader.test_issuer import ACME, SHOP, Cluster, a_cluster
from tests.unit.manager.manager_kit import ABSENT_EDGE, M1

PRIVATE = replace(ACME, directory="https://ca.example/directory")
PREVIOUS_RELEASE = 5


@pytest.fixture
async def it(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Cluster]:
    async with a_cluster(Route(host="shop.example")) as cluster:
        monkeypatch.setattr(requirements, "routes_of", lambda _: cluster.routes)
        yield cluster


@asynccontextmanager
async def leading(it: Cluster) -> AsyncIterator[None]:
    running = asyncio.create_task(it.leader().run())
    try:
        yield
    finally:
        running.cancel()


async def wait_until(it: Cluster, holds: Callable[[Certificate], object]) -> None:
    async with asyncio.timeout(20):
        while SHOP not in it.kit.state.certificates or not holds(it.kit.state.certificates[SHOP]):
            await it.kit.wait_newer_state(it.kit.state.index)


async def place_order(it: Cluster) -> None:
    await it.look()
    await it.leader().step(SHOP)


async def test_a_certificate_of_the_previous_release_is_kept_until_the_directory_changes(
    it: Cluster,
) -> None:
    known, it.kit.log.known_version = it.kit.log.known_version, PREVIOUS_RELEASE
    await it.settle()
    it.kit.log.known_version = known

    async with leading(it):
        await wait_until(it, lambda found: found.directory == LETS_ENCRYPT)
    await it.settle()
    assert len(it.authority.orders) == 1

    await it.configure(PRIVATE)
    await it.settle()

    found = it.kit.state.certificates[SHOP]
    assert (found.number, found.directory) == (2, PRIVATE.directory)
    assert it.authority.replaced == ["", ""]


async def test_a_change_of_the_directory_counts_while_older_managers_are_members(
    it: Cluster,
) -> None:
    it.kit.log.known_version = PREVIOUS_RELEASE

    async with leading(it):
        await wait_until(it, lambda found: found.number == 1)
        await it.configure(PRIVATE)
        await wait_until(it, lambda found: found.number == 2)

    assert (len(it.authority.orders), await it.look()) == (2, ())


@pytest.mark.parametrize(("version", "minutes"), [(PREVIOUS_RELEASE, 1), (1000, 180)])
async def test_retry_after_is_honored_by_the_next_leader_if_all_managers_can_store_it(
    it: Cluster, version: int, minutes: int
) -> None:
    it.kit.log.known_version = version
    it.authority.unavailable, it.authority.retry_after = True, timedelta(hours=3)
    await it.settle()

    it.kit.clock.advance(timedelta(minutes=minutes, seconds=-1))
    assert await it.look() == ()
    it.kit.clock.advance(timedelta(seconds=1))
    assert await it.look() == (SHOP,)


@pytest.mark.parametrize(("outage", "orders"), [(timedelta(days=1), 1), (timedelta(days=7), 2)])
async def test_an_order_is_kept_through_an_outage_for_less_than_a_week(
    it: Cluster, outage: timedelta, orders: int
) -> None:
    await place_order(it)
    it.authority.unavailable = True
    await it.settle()
    it.kit.clock.advance(outage)
    await it.settle()

    it.authority.unavailable = False
    it.kit.clock.advance(timedelta(minutes=10))
    await it.settle()

    assert (len(it.authority.orders), it.kit.state.certificates[SHOP].number) == (orders, 1)


async def test_certificate_renew_abandons_an_order_that_is_stuck(it: Cluster) -> None:
    await place_order(it)
    it.authority.unavailable = True
    await it.settle()
    it.authority.unavailable = False

    (renewed,) = actions.renew(it.kit.state, [SHOP], timedelta(), it.kit.clock.now())
    await it.kit.context.store.commit(PutCertificate(certificate=renewed))
    await it.settle()

    assert (len(it.authority.orders), it.kit.state.certificates[SHOP].number) == (2, 1)


async def test_a_failure_under_the_previous_settings_does_not_delay_the_new_ones(
    it: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail_after_a_change(*_: object) -> str:
        await it.configure(PRIVATE)
        raise DriverError("the CA rejected the request: no reason")

    monkeypatch.setattr(it.authority, "order", fail_after_a_change)

    await place_order(it)

    assert await it.look() == (SHOP,)


async def test_edge_nodes_answer_for_the_account_that_has_an_open_order(it: Cluster) -> None:
    await place_order(it)
    ordered = it.kit.state.certificates[SHOP]
    later = ordered.since + timedelta(seconds=1)
    failed = Certificate(
        secret="other", state=CertificateState.FAILED, since=later, thumbprint="previous"
    )

    state = replace(it.kit.state, certificates={SHOP: ordered, "other": failed})

    assert requirements.thumbprint(state) == ordered.thumbprint


async def test_a_renewal_waits_until_edge_nodes_know_the_account(
    it: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    await it.settle()
    it.authority.begin = it.kit.clock.advance(timedelta(days=60))
    await place_order(it)
    ordered, leader, wait = it.kit.state.certificates[SHOP], it.leader(), AsyncMock()
    monkeypatch.setattr(leader, "_wait_edges", wait)

    await leader.step(SHOP)

    wait.assert_awaited_once_with(ordered.version)


async def test_the_ca_validates_only_after_a_slow_edge_node_has_reloaded(
    it: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    await it.kit.context.store.commit(SetNodeStatus(node_id=ABSENT_EDGE.id, status=M1.status))
    await place_order(it)
    liveness, loop = NodeLiveness(), asyncio.get_running_loop()
    waiting, wait_newer, time = asyncio.Event(), liveness.progress.wait_newer, loop.time
    monkeypatch.setattr(
        type(liveness.progress), "wait_newer", lambda _, count: waiting.set() or wait_newer(count)
    )
    leader = CertificateIssuer(it.kit.context, liveness, lambda *_: it.authority)
    step = asyncio.create_task(leader.step(SHOP))
    await waiting.wait()
    monkeypatch.undo()

    monkeypatch.setattr(loop, "time", lambda: time() + 32)  # The setting adds 5 s.
    await asyncio.wait([step], timeout=0.1)
    issued_early = len(it.authority.issued)
    liveness.set_applied_index(ABSENT_EDGE.id, it.kit.state.index)
    await step

    assert (issued_early, len(it.authority.issued)) == (0, 1)
