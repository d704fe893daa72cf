"""Tests which pairs the service graph lists, and what it says about them."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest
from warren.core.traffic import service_graph
from warren.model.proxies import MtlsMode, ProxySettings
from warren.model.proxy_stats import CallCounts
from warren.model.service_graph import NodeCalls, PairCalls
from warren.model.services import Port, Protocol
from warren.model.tasks import TaskState
from warren.state.cluster import ClusterState
from warren.testing.builders import a_service, a_spec, a_state, a_task

PROXY = ProxySettings()
STRICT = {"mtls": MtlsMode.STRICT}
UDP = {"ports": (Port(target=80, protocol=Protocol.UDP),)}
CALLS = PairCalls(caller="web", callee="api", port=80, proxies=1, recent=CallCounts())
USED = replace(CALLS, total=CallCounts(calls=1))


def a_pair(web: str, api: str, **callee: Any) -> ClusterState:
    """Builds `web` and `api` with a task for each character: `p` has a proxy, and `-` has none.

    The last character also applies to the spec.
    """
    callee = {"ports": (Port(target=80),), "allow_from": ("web", "later", "10.0.0.0/8"), **callee}
    proxies = {"p": PROXY, "-": None}
    return a_state(
        services=[
            a_service("web", revision=2, proxy=proxies[web[-1]]),
            a_service("api", revision=2, proxy=proxies[api[-1]], **callee),
        ],
        tasks=[
            a_task(slot, "w1", service=name, spec=a_spec(name, proxy=proxies[kind]))
            for name, kinds in (("web", web), ("api", api))
            for slot, kind in enumerate(kinds, 1)
        ],
    )


@pytest.mark.parametrize(
    ("state", "calls", "security", "message"),
    [
        (a_pair("p", "p"), [CALLS], "mtls", ""),
        (a_pair("p", "-p"), [CALLS], "partial", ""),
        (a_pair("-p", "p"), [CALLS], "partial", "measured at 1 of 2 tasks of web"),
        (a_pair("p", "p"), [replace(CALLS, plaintext_endpoints=1)], "plaintext", ""),
        (
            a_pair("p", "p"),
            [replace(CALLS, recent=None)],
            "mtls",
            "the counters have just restarted",
        ),
        (a_pair("p", "p"), [], "mtls", "not measured: no proxy of web reported it"),
        (a_pair("-", "p"), [], "plaintext", "not measured: web has no proxy"),
        (a_pair("-", "-"), [], "plaintext", "not measured: neither has a proxy"),
        (a_pair("p", "p", ports=()), [], "plaintext", "not measured: api declares no ports"),
        (a_pair("-", "p", **STRICT), [], "blocked", "not measured: web has no proxy"),
        (
            a_pair("p", "p", **UDP),
            [CALLS],
            "plaintext",
            "not measured: UDP does not pass through proxies",
        ),
        (
            a_pair("p", "p", **UDP, **STRICT),
            [],
            "blocked",
            "not measured: UDP does not pass through proxies",
        ),
    ],
)
def test_a_pair_shows_what_its_running_tasks_do(
    state: ClusterState, calls: Sequence[PairCalls], security: str, message: str
) -> None:
    (pair,) = service_graph.pairs(state, (), [NodeCalls(pairs=tuple(calls))])

    assert (pair.security.value, pair.message) == (security, message)
    assert (pair.stats is None) == message.startswith("not measured")


def test_calls_to_itself_and_within_a_range_are_listed_once_they_happen() -> None:
    state = a_pair("p", "p", ports=(Port(target=80, target_end=82),))
    calls = (
        replace(USED, port=81),
        replace(CALLS, port=82),
        replace(USED, caller="api"),
        replace(USED, callee="removed"),
    )

    def listed(*services: str) -> list[tuple[str, int]]:
        found = service_graph.pairs(state, services, [NodeCalls(pairs=calls)])
        return [(pair.caller, pair.port) for pair in found]

    assert listed() == listed("api") == [("api", 80), ("web", 80), ("web", 81)]
    assert listed("web") == [("web", 80), ("web", 81)]


def test_only_proxies_that_ran_throughout_the_window_are_missed() -> None:
    before = a_pair("p" * 9, "p")
    stopped = a_task(1, "w1", state=TaskState.STOPPED)
    after = a_state(tasks=list({**before.tasks, stopped.id: stopped}.values()))
    asked = service_graph.proxied_tasks(before, ())
    measured = {"w1": NodeCalls(task_ids=("api-1-r1", "web-2-r1"), refused={"api": 2})}

    assert list(service_graph.problems(after, asked, measured)) == [
        "web.3, web.4, web.5, web.6, web.7 and 2 more: the proxy did not respond",
        "api: refused 2 calls without a valid certificate of a service in allow_from",
    ]
    assert list(service_graph.problems(after, asked, {})) == []
