"""Tests large folders and files, jobs and Docker's watchers in a Compose file."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.client.client import Client

from tests.harness import documented
from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY
from tests.hosts.support.compose_projects import Compose
from tests.hosts.support.tasks import run_in_task

IMAGE = f"{REGISTRY}/hello:1"
QUICK = {"image": IMAGE, "stop_grace_period": "1s", "x-warren": {"update": {"monitor": "1s"}}}
SOCKET = "/var/run/docker.sock:/var/run/docker.sock:ro"


@pytest.fixture
def compose(tmp_path: Path) -> Iterator[Compose]:
    project = Compose(name="asis", directory=tmp_path)
    yield project
    project.run("down", "--volumes")


def test_large_content_is_deployed_and_rolled_back_and_written_data_is_kept(
    client: Client, compose: Compose
) -> None:
    (compose.directory / "site").mkdir()
    for number in range(60):
        (compose.directory / f"site/{number}").write_text("one")
    for name in ("geo.mmdb", "app.db"):
        (compose.directory / name).write_text("x" * 600_000 + "one")
    mounts = ["./site:/site:ro", "./geo.mmdb:/etc/geo:ro", "./app.db:/app.db"]
    compose.write({"services": {"web": {**QUICK, "volumes": mounts}}})
    read = "for f in /site/59 /etc/geo /app.db; do busybox tail -c 3 $f; echo; done"

    compose.run("up")
    run_in_task(
        client, "asis-web", "for f in /site/59 /etc/geo /app.db; do echo -n own >> $f; done"
    )
    assert run_in_task(client, "asis-web", read).split() == ["one", "one", "own"]
    assert "asis-web: unchanged" in compose.run("up")

    (compose.directory / "site/59").write_text("two")
    for name in ("geo.mmdb", "app.db"):
        (compose.directory / name).write_text("x" * 600_000 + "two")
    compose.run("up")
    assert run_in_task(client, "asis-web", read).split() == ["two", "two", "own"]

    run("warren", "rollout", "rollback", "--context", FLEET, "asis-web")
    assert run_in_task(client, "asis-web", read).split() == ["one", "one", "own"]


def test_jobs_run_and_a_watcher_is_left_out(client: Client, compose: Compose) -> None:
    blocks = map(yaml.safe_load, documented.blocks_in("deploy/compose.md"))
    file: dict[str, Any] = next(each for each in blocks if "jobs" in each)
    shell = {"image": IMAGE, "entrypoint": ["/bin/busybox", "sh", "-c"]}
    file["jobs"]["clean"] |= {**shell, "command": ["echo cleaned >> /data/log"]}
    file["jobs"]["clean"]["volumes_from"] = ["seed"]
    seeded = {"seed": {"condition": "service_completed_successfully"}}
    file["services"] = {
        "seed": {
            **shell,
            "command": ["echo seeded >> /data/log"],
            "volumes": ["/data"],
            "deploy": {"mode": "replicated-job", "restart_policy": {"condition": "any"}},
        },
        "updates": {"image": f"{REGISTRY}/watchtower", "volumes": [SOCKET]},
        "web": {**QUICK, "volumes_from": ["seed:ro"], "depends_on": seeded, "volumes": [SOCKET]},
    }
    compose.write(file)

    playbook = ("ansible-playbook", "-i", "localhost,", "deploy-service.yml")
    variables = f"compose={compose.file} without_docker_socket=yes warren_context={FLEET}"
    run(*playbook, "-e", variables)
    run("warren", "job", "run", "--context", FLEET, "asis-clean")

    assert run_in_task(client, "asis-web", "busybox cat /data/log").split() == ["seeded", "cleaned"]
    assert "updates: is left out" in compose.run("up", "--without-docker-socket")


def test_a_user_without_a_name_and_a_double_slash_work_as_in_docker(
    client: Client, compose: Compose
) -> None:
    mounts = ["./seafile://shared"]
    compose.write({"services": {"web": {**QUICK, "user": ":100", "volumes": mounts}}})

    compose.run("up")

    script = "busybox id -u; busybox id -g; busybox ls -d /shared"
    found = run_in_task(client, "asis-web", script).split()
    assert found == ["0", "100", "/shared"]
    assert "asis-web: unchanged" in compose.run("up")
