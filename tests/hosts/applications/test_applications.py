"""Deploys, queries, updates and removes five applications from their Compose files."""

import re
import subprocess
from collections.abc import Callable, Iterator

import pytest
from warren.client.client import Client

from tests.harness.commands import run
from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.compose_applications import Application, fetch_json, fetch_text

Applications = Callable[[str], Application]


@pytest.fixture(scope="session")
def images() -> None:
    run("tests/harness/images/applications/build.sh", REGISTRY)


@pytest.fixture
def application(images: None, client: Client) -> Iterator[Applications]:
    """Yields a factory, as in `application("blog")`. Checks afterwards that `down` left nothing."""
    made: list[Application] = []

    def named(name: str) -> Application:
        made.append(Application(name=name, client=client))
        return made[-1]

    yield named
    for each in made:
        each.run("down", "--volumes")
        assert each.left() == []


def changed(before: dict[str, int], after: dict[str, int]) -> set[str]:
    return {name for name in before | after if before.get(name) != after.get(name)}


def test_a_site_of_php_and_mariadb(application: Applications, addresses: dict[str, str]) -> None:
    blog = application("blog")

    blog.run("up")

    greeting = "import socket; print(socket.create_connection(('127.0.0.1', 3306), 10).recv(99))"
    assert "MariaDB" in on_host("w2", f'python3 -c "{greeting}"')
    site = f"http://{addresses['w2']}:18081"
    assert re.fullmatch(r"What we read: reader 1, 96M, \d{4}-\d\d-\d\d\n", fetch_text(site))
    assert fetch_text(f"{site}/style.css") == "body { margin: 2em }\n"

    before = blog.revisions()
    assert "unchanged" in blog.run("up")
    assert blog.revisions() == before
    blog.run("up", TITLE="What they read")
    assert changed(before, blog.revisions()) == {"clock", "php"}
    assert fetch_text(site).startswith("What they read: reader 2")


def test_notes_by_the_playbook(
    application: Applications,
    addresses: dict[str, str],
    playbook: Callable[..., subprocess.CompletedProcess[str]],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("REGISTRY", REGISTRY)
    notes = application("notes")

    done = playbook("deploy-service.yml", "-e", f"compose={notes.file}")

    assert done.returncode == 0, done.stdout
    page = f"http://{addresses['m1']}:18082"
    assert fetch_json(page, "buy milk") == {"id": 1}
    assert fetch_json(page) == {"notes": ["buy milk"], "reads": 1}
    call = "import socket as s; s.create_connection(('{}', {}), timeout=3)"
    assert notes.exit_code("outsider", "python3", "-c", call.format("app", 8000)) == 0
    assert notes.exit_code("outsider", "python3", "-c", call.format("db", 5432)) == 1


def test_votes_by_the_module(application: Applications, addresses: dict[str, str]) -> None:
    vote = application("vote")

    first, again = vote.by_module(), vote.by_module()

    assert (first["changed"], again["changed"]) == (True, False)
    poll, result = f"http://{addresses['m2']}:18083", f"http://{addresses['m3']}:18084"
    tasks = {fetch_text(f"{poll}/{choice}", "") for choice in ("cats", "dogs", "cats") * 10}
    assert len(tasks) == 4
    wait_until(lambda: fetch_json(result) == {"cats": 20, "dogs": 10}, seconds=30)


def test_prometheus_watches_a_cache(application: Applications, addresses: dict[str, str]) -> None:
    monitoring = application("monitoring")

    monitoring.run("up")

    page = f"http://{addresses['w1']}:18085/api/v1/query?query="

    def value(query: str) -> list[str]:
        return [each["value"][1] for each in fetch_json(page + query)["data"]["result"]]

    wait_until(lambda: value('redis_up{keeps="2d"}') == ["1"], seconds=30)
    assert "client" not in monitoring.revisions()
    before = monitoring.revisions()
    monitoring.run("--profile", "load", "up")
    assert changed(before, monitoring.revisions()) == {"client"}
    wait_until(lambda: value('redis_db_keys{db="db0"}') == ["1"], seconds=30)


def test_sensors_publish_through_a_broker(
    application: Applications, addresses: dict[str, str]
) -> None:
    broker = application("broker")

    broker.run("up")

    board = f"http://{addresses['m1']}:18086"
    wait_until(lambda: len(fetch_json(board)) == 2, seconds=30)
    before = broker.revisions()
    broker.run("up", SENSORS="3")
    assert broker.revisions() == before
    wait_until(lambda: len(fetch_json(board)) == 3, seconds=30)
