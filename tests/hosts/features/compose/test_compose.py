"""Tests the smallest application in examples/compose. `make applications` tests the others."""

from pathlib import Path

from warren.client.client import Client

from tests.hosts.support.compose_applications import Application, fetch_text

SLOW_AND_CHECKED_BY_NAME = """
name: ownname
services:
  web:
    image: ${REGISTRY}/hello:1
    entrypoint: [/bin/busybox, sh, -c, "busybox sleep 3; exec busybox sh /bin/hello.sh"]
    init: true
    stop_grace_period: 1s
    healthcheck:
      test: [CMD, /bin/busybox, wget, -q, -O, /dev/null, "http://web:8080/healthz"]
      interval: 1s
      retries: 1
"""


def test_an_application_is_deployed_from_its_compose_file_and_removed(
    client: Client, addresses: dict[str, str]
) -> None:
    greeting = Application(name="greeting", client=client)

    greeting.run("up")

    try:
        assert fetch_text(f"http://{addresses['w1']}:18080").startswith(
            "hello from greeting-back.1"
        )
        before = greeting.revisions()
        greeting.run("up")
        assert greeting.revisions() == before
    finally:
        greeting.run("down", "--volumes")
    assert greeting.left() == []


def test_a_slow_task_that_is_checked_by_its_own_name_becomes_healthy(
    client: Client, tmp_path: Path
) -> None:
    file = tmp_path / "compose.yaml"
    file.write_text(SLOW_AND_CHECKED_BY_NAME)
    compose = Application(name="greeting", client=client).run

    try:
        compose("-f", str(file), "up", "--wait-timeout", "1m")

        (task,) = client.get_service("ownname-web").tasks
        assert (task.ready, task.status.failures) == (True, 0)
    finally:
        compose("-f", str(file), "down")
