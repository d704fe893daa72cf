"""Plays each scenario with Docker Compose and with Warren, and compares the results.

A difference is either a bug, or a row of the table in the migration guide. To work on one scenario:

    WARREN_KEEP_FLEET=1 pytest tests/hosts/docker_compose -k NAME
"""

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.harness.documented import DOCS
from tests.hosts.docker_compose import engines
from tests.hosts.docker_compose.scenario import Differs, Scenario, Step, play, surprises
from tests.hosts.docker_compose.scenarios import SCENARIOS

GUIDE = DOCS / "start/migrating-from-compose.md"
NOT_COMPARED = {"Several hosts", "Reverse proxies", "Unsupported keys"}
"""The rows that one host and the test images cannot show."""
CONCURRENT_SCENARIOS = 6

Reports = Callable[[Scenario], list[str]]


@pytest.fixture(scope="module")
def reports(request: pytest.FixtureRequest) -> Iterator[Reports]:
    """Plays the selected scenarios concurrently, except those that reboot the hosts."""
    calls = (item.callspec for item in request.session.items if hasattr(item, "callspec"))
    selected = [call.params["scenario"] for call in calls if "scenario" in call.params]
    is_kept = engines.CLUSTER.is_kept()
    with engines.CLUSTER.installed(), ThreadPoolExecutor(CONCURRENT_SCENARIOS) as pool:
        if not is_kept:
            engines.prepare()
        started = {
            each.name: pool.submit(list, play(each)) for each in selected if not each.reboots
        }

        def of(scenario: Scenario) -> list[str]:
            if scenario.name in started:
                return started[scenario.name].result()
            pool.shutdown()
            return list(play(scenario))

        yield of
        pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda each: each.name)
def test_warren_differs_only_as_documented(scenario: Scenario, reports: Reports) -> None:
    if found := reports(scenario):
        pytest.fail("\n\n".join(found), pytrace=False)


def test_the_table_has_exactly_the_expected_differences() -> None:
    table = GUIDE.read_text().split("## Differences from Docker Compose")[1]
    _heading, *rows = re.findall(r"^\| (.+?) \|", table, re.MULTILINE)
    values = (
        value for each in SCENARIOS for step in each.steps for value in step.expected.values()
    )
    expected = {value.row for value in values if isinstance(value, Differs)}

    assert sorted(rows) == sorted([*expected, *NOT_COMPARED])


@pytest.mark.parametrize(
    ("expected", "docker", "warren", "count"),
    [
        (None, None, None, 0),
        (None, "kept", None, 1),
        (None, None, "kept", 1),
        ("kept", "kept", "recreated", 1),
        ("kept", "recreated", "recreated", 1),
        (Differs(row="A", docker="kept", warren=None), "kept", None, 0),
        (Differs(row="A", docker="kept", warren=None), "kept", "kept", 1),
        (Differs(row="A", docker="kept", warren=None), "kept", "recreated", 1),
    ],
)
def test_a_new_or_vanished_difference_is_reported(
    expected: str | Differs | None, docker: str | None, warren: str | None, count: int
) -> None:
    step = Step("true", {"web": expected} if expected else {})
    observations = ({"exit": "0", **({"web": each} if each else {})} for each in (docker, warren))

    assert len(list(surprises(step, *observations))) == count
