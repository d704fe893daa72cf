"""Tests sidecars and init containers on real hosts, including the example of
docs/tasks/sidecars.md.
"""

import json
import uuid

import pytest
import yaml
from warren.client.runs import wait_run
from warren.model.jobs import RunState
from warren.model.secrets import SecretSpec

from tests.harness.commands import run
from tests.harness.documented import services_in
from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support.sidecars import (
    STARTS,
    STOPS,
    TIMEOUT,
    a_recording_service,
    deploy,
    shell,
    wait_story,
)
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import remove_service

SERVE = "trap exit TERM; busybox httpd -f -h {} -p {} & wait"


def warren(*arguments: str) -> str:
    return run("warren", "--context", FLEET, *arguments).stdout


@pytest.fixture
def guide(client, tmp_path):
    """Yields the path of the guide's manifest, with test programs."""
    (service,) = services_in("tasks/sidecars.md")
    tunnel, prepare = service["sidecars"]
    tunnel |= shell(SERVE.format("/run/secrets", 5432))
    fetch = "busybox wget -qO /assets/page localhost:5432/gallery-tunnel-key"
    prepare |= shell(f"{fetch} && echo prepared")
    service |= shell(SERVE.format("/srv/assets", 8080)) | {"drain_delay": "0s"}
    path = tmp_path / "gallery.yml"
    path.write_text(yaml.safe_dump({"service": service}))
    client.apply_secret(SecretSpec(name="gallery-tunnel-key"), ("name",), b"through the tunnel")
    yield str(path)
    remove_service(client, "gallery")
    client.delete_secret("gallery-tunnel-key")


def test_the_containers_of_the_guide_share_localhost_and_files_but_no_secrets(client, guide):
    warren("apply", "-f", guide)

    assert run_in_task(client, "gallery", "busybox cat /srv/assets/page") == "through the tunnel"
    assert run_in_task(client, "gallery", "busybox ls /run/secrets || echo none") == "none"
    assert warren("logs", "gallery", "--container", "prepare") == "prepared\n"
    listed = warren(
        "exec", "-n", "--container", "tunnel", "gallery", "--", "busybox", "ls", "/run/secrets"
    )
    assert listed == "gallery-tunnel-key\n"
    again = json.loads(warren("apply", "-f", guide, "--dry-run", "-o", "json"))
    assert [each["changed"] for each in again] == [False]


def test_the_order_holds_at_start_restart_and_rollout(client):
    with a_recording_service(client) as service:
        name = service["name"]
        service["restart"] = {"delay": "100ms"}
        deploy(client, service)
        wait_story(client, name, STARTS)

        run_in_task(client, name, "busybox kill 1")
        wait_story(client, name, ["stop web", "start web"])

        client.execute(f"{name}/tunnel", ("busybox", "kill", "1"), timeout=TIMEOUT)
        wait_story(client, name, ["stop tunnel", "start tunnel"])

        service["sidecars"][0]["env"] = {"VERSION": "2"}
        deploy(client, service)
        wait_story(client, name, STOPS + STARTS)


def test_a_job_completes_and_its_sidecar_answers_from_first_to_last(client):
    name = f"job-{uuid.uuid4().hex[:6]}"
    ask = "busybox wget -qO- localhost:5432/hostname"
    tunnel = shell(SERVE.format("/etc", 5432)) | {"health": {"tcp": {"port": 5432}}}
    script = (
        f"trap '{ask}; exit' TERM; {ask} || exit 1; [ -z \"$WAIT\" ] || busybox sleep 999 & wait"
    )
    job = shell(script) | {"name": name, "job": {"backoff_limit": 0}}
    try:
        deploy(client, job | {"sidecars": [tunnel | {"name": "tunnel"}]}, wait=False)

        client.run_job(name)
        first = wait_run(client, name, 1, timeout=TIMEOUT).run
        assert (first.state, first.exit_code, first.failures) == (RunState.SUCCEEDED, 0, 0)

        def answers():
            return [line.line.decode() for line in client.logs(service=name, run=2)]

        client.run_job(name, env={"WAIT": "yes"})
        wait_until(answers, seconds=30)
        client.cancel_run(name, 2)
        wait_until(lambda: answers() == [f"{name}.2.1"] * 2, seconds=30)
    finally:
        remove_service(client, name)


@pytest.mark.parametrize(
    ("script", "reason"),
    [("exit 1", "exit code 1"), ("trap exit TERM; busybox sleep 999 & wait", "unhealthy: ")],
    ids=["exits", "stays up"],
)
def test_a_job_fails_if_its_sidecar_never_becomes_healthy(client, script, reason):
    name = f"job-{uuid.uuid4().hex[:6]}"
    check = {"tcp": {"port": 5432}, "interval": "1s"}
    tunnel = shell(script) | {"name": "tunnel", "health": check}
    job = shell("true") | {"name": name, "job": {"backoff_limit": 1}, "sidecars": [tunnel]}
    try:
        deploy(client, job, wait=False)

        client.run_job(name)

        wait_until(lambda: not client.get_run(name, 1).run.live, seconds=TIMEOUT.total_seconds())
        ended = client.get_run(name, 1).run
        assert (ended.state, ended.failures) == (RunState.FAILED, 2)
        assert f"/tunnel: {reason}" in ended.reason
    finally:
        remove_service(client, name)


def test_a_service_stays_ready_while_its_optional_sidecars_fail(client):
    name = f"optional-{uuid.uuid4().hex[:6]}"
    check = {"tcp": {"port": 9100}, "interval": "1s"}
    failing = {
        "missing": shell("") | {"command": ["/missing"]},
        "crashing": shell("echo cannot connect; exit 1"),
        "unhealthy": shell("busybox sleep 999") | {"health": check},
    }
    sidecars = [keys | {"name": each, "optional": True} for each, keys in failing.items()]
    service = shell(SERVE.format("/etc", 8080)) | {"name": name, "ports": [{"target": 8080}]}

    def shows_unhealthy_sidecar():
        (task,) = client.get_service(name).tasks
        assert (task.ready, task.status.failures) == (True, 0)
        return "optional sidecar unhealthy: unhealthy: " in task.status.message

    try:
        deploy(client, service | {"sidecars": sidecars, "restart": {"delay": "5s"}})

        wait_until(shows_unhealthy_sidecar, seconds=60)
        assert "optional sidecar missing: " in warren("ps", name)
        assert "optional sidecar crashing: " in warren("service", "inspect", name, "-o", "json")
        assert run_in_task(client, name, "busybox wget -qO- localhost:8080/hostname") == f"{name}.1"
    finally:
        remove_service(client, name)
