"""Runs one manager at each of three sites, with 80 ms round trips and 1 % loss in each direction.

The cluster is installed over those links, with the default timeouts. The tests share it.
"""

import itertools
import random
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from threading import Event

import pytest
from warren.model.errors import Unavailable
from warren.model.secrets import VALUE_BYTES_MAX
from warren.model.views import MemberView
from warren.store.raft.compaction import TAIL_ENTRIES

from tests.harness.commands import run
from tests.harness.fleet import wan
from tests.harness.load.running import Stream, answers, load
from tests.harness.waiting import wait_until
from tests.hosts.support import three_sites as sites
from tests.hosts.support import web_load
from tests.hosts.support.three_sites import CLUSTER, LINK

WRITERS = 48


@pytest.fixture(scope="module", autouse=True)
def cluster() -> Iterator[None]:
    with CLUSTER.installed():
        sites.prioritize()
        yield


@pytest.fixture(autouse=True)
def whole(cluster: None) -> None:
    sites.wait_whole()


def test_the_links_delay_and_lose_packets() -> None:
    shortest = LINK.round_trip_ms * (1 - wan.JITTER) - 2  # wirefilter counts whole milliseconds.

    for pings in sites.pings(1000).values():
        assert (
            shortest <= min(pings.round_trips_ms) < LINK.round_trip_ms < max(pings.round_trips_ms)
        )
        assert 0 < pings.lost_percent < 5


def test_a_write_at_one_site_is_read_at_the_others() -> None:
    for writer, reader in itertools.permutations(CLUSTER.hosts, 2):
        name = f"from-{writer}-to-{reader}"
        with sites.client_at(writer) as client:
            sites.write(client, name)

        with sites.client_at(reader) as client:
            assert client.get_config(name).spec.name == name


def test_every_manager_answers_the_leader_in_time() -> None:
    with sites.client_at(*CLUSTER.hosts) as client:
        views = [client.get_cluster(members=True) for _ in range(20)]

    answered = [each.member.answered for view in views for each in view.managers]
    assert answered.count(False) <= 1  # A lost SYN can still cost more than the timeout.


def test_the_largest_writes_cause_no_election() -> None:
    before = sites.term()

    for site in CLUSTER.hosts:
        write_large(site, f"large-{site}")

    assert sites.term() == before


def test_a_rollout_fails_no_request_between_the_sites() -> None:
    run("tests/harness/images/web/build.sh", CLUSTER.registry, "1", "2")
    first = replace(web_load.SPEC, image=f"{CLUSTER.registry}/web:1", replicas=3, routes=())
    urls = tuple(f"http://{CLUSTER.address(site)}:{web_load.PUBLISHED}/" for site in CLUSTER.hosts)
    streams = [Stream(urls=urls, rate=30, mode=mode) for mode in ("new", "keep")]
    with sites.client_at(*CLUSTER.hosts) as client:
        web_load.deploy(client, first)

        with load(streams) as report:
            web_load.deploy(client, replace(first, image=f"{CLUSTER.registry}/web:2"))

    assert report.failures == [], report
    assert answers(report, of="version").keys() == {"1", "2"}


def test_no_acknowledged_write_is_lost_with_the_site_of_the_leader() -> None:
    leader = sites.leader()

    with writing(*sites.others(leader)) as acknowledged:
        wait_for_more(acknowledged)
        with sites.power_cut(leader):
            wait_for_more(acknowledged)
        sites.wait_whole()

    for site in CLUSTER.hosts:
        wait_until(lambda site=site: stored_at(site).keys() >= set(acknowledged), seconds=60)


def test_a_manager_that_missed_many_writes_catches_up_from_a_snapshot() -> None:
    leader = sites.leader()
    away = sites.others(leader)[0]
    with sites.power_cut(away):
        for number in range(4):
            write_large(leader, f"missed-{number}")
        # The others discard the entries that the manager would need instead of a snapshot.
        needed = member_at(leader).last_index + TAIL_ENTRIES
        with writing(*[leader] * WRITERS, name="many"):
            wait_until(
                lambda: all(member_at(site).snapshot_index > needed for site in sites.others(away)),
                seconds=900,
            )

    wait_until(lambda: stored_at(away) == stored_at(leader), seconds=300)
    wait_until(lambda: member_at(away).snapshot_bytes > 4 * VALUE_BYTES_MAX, seconds=60)


def write_large(site: str, name: str) -> None:
    with sites.client_at(site) as client:
        sites.write(client, name, random.randbytes(VALUE_BYTES_MAX))


@contextmanager
def writing(*at: str, name: str = "") -> Iterator[list[str]]:
    """Runs a writer at each given site, and collects the names of the acknowledged configs.

    Every write creates a config, unless `name` is given: then each writer keeps changing its own.
    """
    acknowledged: list[str] = []
    is_over = Event()

    def write(writer: int, site: str) -> None:
        with sites.client_at(site) as client:
            while not is_over.is_set():
                value = uuid.uuid4().hex
                config = f"{name}-{writer}" if name else f"new-{value}"
                sites.write(client, config, value.encode())
                acknowledged.append(config)

    with ThreadPoolExecutor(len(at)) as pool:
        writers = [pool.submit(write, writer, site) for writer, site in enumerate(at)]
        try:
            yield acknowledged
        finally:
            is_over.set()
    for each in writers:
        each.result()


def wait_for_more(acknowledged: list[str]) -> None:
    enough = len(acknowledged) + 20
    wait_until(lambda: len(acknowledged) >= enough, seconds=60)


def stored_at(site: str) -> dict[str, int]:
    """Returns the version of each config in the manager's own state, or none while it starts."""
    with suppress(Unavailable), sites.client_at(site) as client:
        return {view.spec.name: view.version for view in client.list_configs(stale=True)}
    return {}


def member_at(site: str) -> MemberView:
    """Returns the manager's log statistics, which are empty if it has not responded in time."""
    with sites.client_at(site) as client:
        managers = client.get_cluster(members=True).managers
    return next(view.member for view in managers if view.node.spec.name == site and view.member)
