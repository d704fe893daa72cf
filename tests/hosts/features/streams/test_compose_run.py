"""Runs one-off commands beside a running Compose application."""

import os
import pty
import signal
import subprocess
import termios
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from warren.client.client import Client

from tests.harness import shared
from tests.harness.waiting import wait_until

PROJECT = f"""
name: oneoff
x-image: &image
  image: {shared.REGISTRY}/hello:1
  stop_grace_period: 1s
services:
  db:
    <<: *image
  web:
    <<: *image
    entrypoint: [/bin/busybox]
    command: [sleep, "3600"]
    environment: {{MODE: prod}}
    secrets: [key]
    volumes: [uploads:/uploads]
    depends_on: [db]
  tool:
    <<: *image
    entrypoint: [/bin/busybox]
    profiles: [tools]
    read_only: true
  stranger:
    <<: *image
    entrypoint: [/bin/busybox]
    profiles: [tools]
    networks: [other]
networks: {{other: }}
volumes: {{uploads: }}
secrets: {{key: {{file: key.txt}}}}
"""
CALL_DB = "busybox timeout 20 busybox wget -q -O - http://db:8080"


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    path = tmp_path_factory.mktemp("oneoff") / "compose.yaml"
    path.write_text(PROJECT)
    path.with_name("key.txt").write_text("one")
    yield path
    shared.warren("compose", "-f", path, "down", "--volumes")


def compose(file: Path, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return shared.warren("compose", "-f", file, *words, stdin=stdin)


@contextmanager
def started(file: Path, script: str, **streams: Any) -> Iterator["subprocess.Popen[bytes]"]:
    command = ("warren", "compose", "-f", str(file), "run", "--rm", "web", "sh", "-c", script)
    streams = streams or {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, env=shared.CLUSTER.environment(), **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def leftovers(client: Client) -> list[str]:
    services = (view.service.spec.name for view in client.list_services(summary=True))
    secrets = (view.spec.name for view in client.list_secrets())
    return [
        name for name in (*services, *secrets) if name.startswith("oneoff-") and "-run-" in name
    ]


def test_it_runs_before_the_first_up_and_beside_the_service(client: Client, file: Path) -> None:
    script = f"busybox cat > /uploads/dump; echo $MODE $(busybox cat /run/secrets/key); {CALL_DB}"

    first = compose(file, "run", "--rm", "-T", "web", "sh", "-c", f"{script}; exit 3", stdin="rows")

    assert first.returncode == 3, first.stderr
    assert first.stdout.startswith("prod one\nhello from oneoff-db.1")
    assert compose(file, "up").returncode == 0
    before = client.get_service("oneoff-web").tasks
    assert shared.CLUSTER.in_task("oneoff-web", "busybox cat /uploads/dump") == "rows"
    file.with_name("key.txt").write_text("two")

    second = compose(file, "run", "-e", "MODE=test", "web", "sh", "-c", script, stdin="more")

    file.with_name("key.txt").write_text("one")
    assert second.stdout.startswith("test two\nhello from oneoff-db.1"), second.stderr
    assert shared.CLUSTER.in_task("oneoff-web", "busybox cat /uploads/dump") == "more"
    assert client.get_service("oneoff-web").tasks == before
    assert leftovers(client) == []


def test_a_service_of_a_profile_reaches_only_the_peers_of_its_networks(file: Path) -> None:
    assert compose(file, "up").returncode == 0
    script = f"echo $(busybox id -u) $PWD; {CALL_DB}"

    tool = compose(file, "run", "-u", "4321", "-w", "/bin", "tool", "sh", "-c", script)
    stranger = compose(file, "run", "stranger", "sh", "-c", script)

    assert tool.stdout.startswith("4321 /bin\nhello from oneoff-db.1"), tool.stderr
    assert (stranger.returncode != 0, stranger.stdout) == (True, "0 /\n"), stranger.stderr


def test_an_interactive_command_has_a_terminal(file: Path) -> None:
    ours, theirs = pty.openpty()
    streams = {"stdin": theirs, "stdout": theirs, "stderr": theirs}

    with started(file, "[ -t 0 ] && [ -t 1 ] && read code && exit $code", **streams) as process:
        wait_until(lambda: process.poll() is not None or not _echoes(ours), seconds=120)
        os.write(ours, b"5\r")

        assert process.wait(timeout=120) == 5
    for descriptor in (ours, theirs):
        os.close(descriptor)


def _echoes(terminal: int) -> bool:
    """Returns False once the client has put its terminal into raw mode."""
    return bool(termios.tcgetattr(terminal)[3] & termios.ECHO)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_it_outlasts_an_up_and_leaves_nothing_behind(
    client: Client, file: Path, number: signal.Signals
) -> None:
    with started(file, "echo ready; read line; echo $line; exec busybox sleep 600") as process:
        assert process.stdout.readline() == b"ready\n"
        file.write_text(PROJECT.replace("MODE: prod", f"MODE: {number.name}"))
        assert compose(file, "up").returncode == 0
        os.write(process.stdin.fileno(), b"alive\n")
        assert process.stdout.readline() == b"alive\n"

        process.send_signal(number)

        assert process.wait(timeout=120) == (130 if number is signal.SIGINT else -number)
    wait_until(lambda: not leftovers(client), seconds=180)


def test_a_detached_command_has_logs(client: Client, file: Path) -> None:
    name = compose(file, "run", "-d", "--no-deps", "web", "echo", "done").stdout.strip()

    wait_until(lambda: not client.get_run(name).run.live, seconds=120)

    assert "done" in shared.warren("logs", name).stdout.split()
    assert shared.warren("service", "rm", name).returncode == 0
