"""Tests that connections are distributed by node weight, even while the weights change."""

import re
import time
from collections.abc import Callable, Iterator, Mapping
from itertools import cycle

import pytest
from warren.client.client import Client
from warren.model.nodes import NodeSpec
from warren.model.views import ServiceView

from tests.bench.figures import offer
from tests.harness.load.running import Stream, answers, finish, load
from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support.rule_monitor import rules_watched
from tests.hosts.support.web_load import SSH_CONFIG, WEB, Scale, all_nodes, image, scale, web

Fleet = Callable[..., str]
WEIGHTS = {"m1": 300, "m2": 250, "m3": 200, "w1": 150, "w2": 100}
CONNECTIONS, PER_SECOND = 20_000, 500
ROUNDS = 3
"""The number of rounds. One round can be almost 1% off by chance, but the mean of three is not."""
CHANGES, DURATION = 300, 24.0
"""8,000 connections take 19 s, once their generator has started."""
SHARE = re.compile(r"([\d.]+) \. tcp \. 8080 \. (\d+)-(\d+) : ([\d.]+) \. 8080")


@pytest.fixture
def weights(client: Client) -> Iterator[Callable[[Mapping[str, int]], None]]:
    """Yields a function that sets node weights, and restores the defaults afterwards."""
    yield lambda wanted: set_weights(client, wanted)
    set_weights(client, dict.fromkeys(WEIGHTS, 100))


def test_twenty_thousand_connections_are_shared_by_weight(
    web: ServiceView,
    scale: Scale,
    client: Client,
    fleet: Fleet,
    weights: Callable[[Mapping[str, int]], None],
) -> None:
    view = scale(len(WEIGHTS))
    weights(WEIGHTS)
    expected = {t.name: WEIGHTS[name] / 1000 for t, name in tasks(view)}
    addresses = {t.status.address: expected[t.name] for t, _ in tasks(view)}
    wait_until(lambda: shares(fleet, web.service.vip) == addresses, seconds=10)

    counted = [count(web.service.vip) for _ in range(ROUNDS)]

    for each in counted:
        print(f"\n  {CONNECTIONS} connections, {worst(each, expected):.2%} from the weights")
    means = {name: sum(each[name] for each in counted) / ROUNDS for name in expected}
    offer("deviation from weights", 100 * worst(means, expected))
    assert sum(expected.values()) == 1
    assert worst(means, expected) < 0.01, counted


def test_no_connection_of_8000_fails_during_300_weight_changes(
    web: ServiceView, client: Client, weights: Callable[[Mapping[str, int]], None]
) -> None:
    streams = (Stream(urls=(url(web.service.vip),), rate=420, where="w1"),)
    connections = 0

    while connections < 8000:  # A slow machine needs more than one round.
        with rules_watched(["w1"], SSH_CONFIG) as changes, load(streams, FLEET) as report:
            begin = time.monotonic()
            for number, name in zip(range(CHANGES), cycle(WEIGHTS), strict=False):
                # The changes are spread over the time in which connections are made.
                time.sleep(max(0, begin + number * DURATION / CHANGES - time.monotonic()))
                weights({name: 50 + number})

        print(f"\n  {report}; {len(changes['w1'])} changes of elements on w1")
        assert report.failures == [], report
        assert report.sent > 0
        assert len(changes["w1"]) > CHANGES
        connections += report.sent


def tasks(view: ServiceView):  # type: ignore[no-untyped-def]
    """Returns the running tasks, each with the name of its node."""
    return [
        (task, name) for task, name in zip(view.tasks, view.node_names, strict=True) if task.wanted
    ]


def set_weights(client: Client, wanted: Mapping[str, int]) -> None:
    for name, weight in wanted.items():
        client.apply_node(name, NodeSpec(name=name, weight=weight), ("weight",))


def shares(fleet: Fleet, vip: str) -> dict[str, float]:
    """Returns each task address's share of traffic, from the nftables rules on w1."""
    printed = fleet("ssh", "w1", "nft list table ip warren")
    found = (match for match in SHARE.finditer(printed) if match[1] == vip)
    return {match[4]: (int(match[3]) - int(match[2]) + 1) / 10_000 for match in found}


def count(vip: str) -> dict[str, float]:
    """Returns each task's measured share of new connections."""
    seconds = CONNECTIONS / PER_SECOND
    stream = Stream(urls=(url(vip),), rate=PER_SECOND, where="w1", seconds=seconds)
    report = finish((stream,), FLEET)
    assert report.failures == [], report
    return {task: number / report.sent for task, number in answers(report, of="task").items()}


def worst(counted: Mapping[str, float], expected: Mapping[str, float]) -> float:
    return max(abs(counted.get(name, 0) - share) for name, share in expected.items())


def url(vip: str) -> str:
    return f"http://{vip}:8080/"
