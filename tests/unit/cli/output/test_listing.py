"""Tests the `--filter`, `--quiet` and `--watch` options of list commands."""

import json

import pytest
from warren.cli.output import listing
from warren.model.errors import Unavailable
from warren.model.events import Event, EventKind
from warren.model.jobs import JobPolicy
from warren.model.services import ServiceMode, ServiceSpec
from warren.testing.builders import NOON

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

DATA = {
    "name": "web",
    "labels": {"zone": "a", "example.org/team": "shop"},
    "roles": ["manager", "worker"],
    "status": {"running": 2},
    "leader": True,
    "message": None,
}


@pytest.fixture(autouse=True)
def two_services(manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=2, labels={"team": "shop"}))
    manager.put(ServiceSpec(name="db", image="db:1"))


@pytest.mark.parametrize(
    ("field", "pattern", "found"),
    [
        ("name", "web", True),
        ("name", "w*", True),
        ("name", "we", False),
        ("label", "zone", True),
        ("label", "zone=a", True),
        ("label", "zone=b", False),
        ("labels.example.org/team", "shop", True),
        ("labels.none", "a", False),
        ("role", "manager", True),
        ("role", "edge", False),
        ("status.running", "2", True),
        ("leader", "true", True),
        ("message", "", True),
    ],
)
def test_a_filter_names_a_field_and_its_value(field: str, pattern: str, found: bool) -> None:
    assert listing.matches(DATA, [(field, pattern)]) is found


def test_only_matching_objects_are_listed(warren: Run) -> None:
    table = warren("service", "ls", "--filter", "label=team=shop")
    data = warren("ls", "--filter", "status.running=1", "-o", "json")

    assert table.out == (
        "NAME  REVISION  TASKS  IMAGE  PORTS  STATUS\n"
        "web   1         2/2    web:1  -      running\n"
    )
    assert [each["name"] for each in json.loads(data.out)] == ["db"]


def test_several_filters_must_all_match(warren: Run) -> None:
    ran = warren("ps", "--filter", "node=m1", "--filter", "name=web.*", "--filter", "name=db.*")

    assert ran.out.count("\n") == 1


def test_an_unknown_field_is_rejected_with_the_valid_fields(warren: Run) -> None:
    ran = warren("node", "ls", "--filter", "zone=a")

    assert ran.code == 1
    assert ran.err.startswith("warren: --filter: unknown field zone; valid fields: name, ")


def test_a_filter_excludes_objects_without_the_field(warren: Run, manager: InMemoryManager) -> None:
    """A global service has no replica count."""
    manager.put(ServiceSpec(name="all", image="all:1", mode=ServiceMode.GLOBAL))

    assert warren("ls", "-q", "--filter", "replicas=2") == CliResult(0, "web\n", "")


@pytest.mark.parametrize(
    "words",
    [
        ("route", "ls"),
        ("certificate", "ls"),
        ("job", "list"),
        ("rollout", "ls"),
        ("cluster", "lease", "show"),
        ("cluster", "join-token", "ls"),
        ("access", "ls"),
        ("context", "ls"),
        ("config", "ls"),
        ("secret", "ls"),
        ("volume", "ls"),
    ],
)
def test_every_list_takes_the_same_options(warren: Run, words: tuple[str, ...]) -> None:
    assert warren(*words, "--quiet", "--filter", "name=none") == CliResult(0, "", "")


def test_runs_are_printed_as_arguments_for_other_commands(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="backup", image="backup:1", mode=ServiceMode.JOB, job=JobPolicy()))
    warren("job", "run", "backup")
    warren("job", "run", "backup")

    assert warren("job", "list", "backup", "-q") == CliResult(0, "backup 2\nbackup 1\n", "")


def test_events_are_filtered_as_they_come(warren: Run, manager: InMemoryManager) -> None:
    for node in ("w1", "w2"):
        event = Event(
            index=manager.state.index, at=NOON, kind=EventKind.NODE_DOWN, message=node, node=node
        )
        manager.record_events(event)

    kept, refused = warren("events", "--filter", "node=w2"), warren("events", "--filter", "x=1")

    assert kept == CliResult(0, "2026-06-01T12:00:00.000Z  w2\n", "")
    assert refused.err == (
        "warren: --filter: unknown field x; valid fields: at, kind, message, service, task, node\n"
    )


def test_quiet_prints_arguments_for_other_commands(warren: Run) -> None:
    assert warren("ls", "-q") == CliResult(0, "db\nweb\n", "")
    assert warren("ps", "-q", "web") == CliResult(0, "web-1-00001\nweb-2-00002\n", "")
    assert warren("node", "ls", "-q") == CliResult(0, "m1\nm2\nm3\n", "")


def test_tasks_of_all_services_are_listed_without_a_name(warren: Run) -> None:
    names = [line.split()[0] for line in warren("ps").out.splitlines()]

    assert names == ["NAME", "db.1", "web.1", "web.2"]


def test_watching_prints_what_has_changed_until_it_is_interrupted(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    looks = iter([lambda: None, lambda: manager.put(ServiceSpec(name="api", image="api:1"))])

    def sleep(_: float) -> None:
        look = next(looks, None)
        if look is None:
            raise KeyboardInterrupt
        look()

    monkeypatch.setattr(listing.time, "sleep", sleep)

    assert warren("ls", "-q", "--watch") == CliResult(130, "db\nweb\napi\ndb\nweb\n", "")


def test_watching_continues_while_no_manager_responds(
    warren: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def away(_: object) -> None:
        raise Unavailable("no manager answers")

    def sleep(_: float) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(listing.common, "client", away)
    monkeypatch.setattr(listing.time, "sleep", sleep)

    assert warren("ls", "--watch") == CliResult(130, "warren: no manager answers\n", "")
