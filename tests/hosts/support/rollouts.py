"""Starts rollouts of the web service under load, and kills the leader midway."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import cache
from statistics import mean

import pytest
from warren.client import rollouts
from warren.client.client import Client
from warren.model.rollouts import UpdatePolicy
from warren.model.views import RolloutView, ServiceApplied

from tests.harness.commands import run
from tests.harness.load.running import Stream, answers, finish
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.web_load import PUBLISHED, SPEC, WEB

Fleet = Callable[..., str]
VERSIONS = ("1", "2", "crashes", "never-healthy", "turns-bad")
ROLLOUT_TIMEOUT = timedelta(minutes=3)
PER_SECOND = 200
"""The request rate for measuring traffic shares, in addition to the load of 500 a second."""
PIECE_SECONDS = 20.0
FEW, MANY = 1_000, 20_000
"""The numbers of connections needed to see which versions respond, and to measure their shares."""


@pytest.fixture(scope="session", autouse=True)
def versions() -> None:
    build()


@cache
def build() -> None:
    """Builds the images. It is cached, because every module that imports the fixture has its own
    copy.
    """
    run("tests/harness/images/web/build.sh", REGISTRY, *VERSIONS)


def begin(client: Client, version: str, policy: UpdatePolicy) -> ServiceApplied:
    """Starts a rollout to another version."""
    spec = replace(SPEC, image=f"{REGISTRY}/web:{version}", update=policy)
    applied = client.apply_service(spec, ("image", "update"))
    assert applied.rollout, "the change began a rollout"
    return applied


def finished(client: Client, applied: ServiceApplied, middle: "MidwayAction") -> RolloutView:
    """Waits until the rollout is decided or awaits promotion, and runs `middle` meanwhile."""
    view = rollouts.wait_rollout(
        client, WEB, applied.rollout, timeout=ROLLOUT_TIMEOUT, on_progress=middle.look
    )
    assert middle.happened, "it was over before anything could happen in its middle"
    return view


@dataclass
class MidwayAction:
    """An action that runs once, when the first new task is ready and the rollout is still
    undecided.
    """

    happens: Callable[[], None] | None = None
    happened: bool = field(init=False)

    def __post_init__(self) -> None:
        self.happened = self.happens is None

    def look(self, view: RolloutView) -> None:
        if not self.happened and view.ready_new and not view.rollout.decided:
            assert self.happens is not None
            self.happened = True
            self.happens()


def leader_killed(client: Client, fleet: Fleet) -> MidwayAction:
    """Returns an action that kills the leader. systemd then restarts it."""

    def kill() -> None:
        leader = client.get_cluster().leader
        fleet("ssh", leader, "systemctl kill -s KILL warren-manager")

    return MidwayAction(kill)


def managers_are_back(client: Client) -> None:
    wait_until(lambda: all(each.reachable for each in client.get_cluster().managers), seconds=30)


def shares(
    addresses: Mapping[str, str], *, connections: int = FEW, where: str = ""
) -> dict[str, float]:
    """Returns each version's percentage of new connections to the published port of all hosts.

    `where` is the host that connects. The default is this machine.
    """
    urls = tuple(f"http://{address}:{PUBLISHED}/" for address in addresses.values())
    return shares_of(urls, connections=connections, where=where)


def canary_share(addresses: Mapping[str, str], *, weight: int) -> float:
    """Returns version 2's percentage of new connections, precisely enough for a limit of 1%.

    In one round, a share of 50% has a standard deviation of 0.35%, so it is off by 1% once in 200
    runs. If the first round is off by more than 0.7%, the result is the mean of three rounds.
    """
    rounds = [shares(addresses, connections=MANY)["2"]]
    if abs(rounds[0] - weight) > 0.7:
        rounds += [shares(addresses, connections=MANY)["2"] for _ in range(2)]
    print(f"\n  shares at weight {weight}: " + ", ".join(f"{each:.2f} %" for each in rounds))
    return mean(rounds)


def shares_of(urls: Sequence[str], *, connections: int = FEW, where: str = "") -> dict[str, float]:
    """Returns each version's percentage of new connections to the URLs.

    A slow machine sends fewer requests a second, so this repeats until it has enough.
    """
    counts: Counter[str] = Counter()
    while counts.total() < connections:
        seconds = min(PIECE_SECONDS, (connections - counts.total()) / PER_SECOND + 0.5)
        stream = Stream(urls=tuple(urls), rate=PER_SECOND, seconds=seconds, where=where)
        report = finish([stream], FLEET)
        assert report.failures == [], report
        assert report.sent, "no request was sent"
        counts += answers(report, of="version")
    return {version: 100 * count / counts.total() for version, count in counts.items()}
