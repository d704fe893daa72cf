"""Tests the service that deploy-service.yml deployed."""

import subprocess
import uuid
from collections.abc import Callable, Iterator
from datetime import timedelta

import pytest
from testinfra.host import Host
from warren.client.client import Client
from warren.client.waits import wait_service_gone
from warren.model.services import ResourceLimits, Resources, RestartPolicy, ServiceSpec
from warren.model.tasks import TaskState

from tests.harness.commands import changed_hosts
from tests.harness.shared import REGISTRY
from tests.harness.waiting import wait_until
from tests.harness.web import get

IMAGE = f"{REGISTRY}/hello:1"
Playbook = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture
def scratch(client: Client) -> Iterator[str]:
    """Yields a unique service name, and removes the service afterwards."""
    name = f"scratch-{uuid.uuid4().hex[:6]}"
    yield name
    if any(view.service.spec.name == name for view in client.list_services()):
        client.delete_service(name)
        wait_service_gone(client, name, timeout=timedelta(seconds=60))


def test_three_tasks_run_on_three_nodes(client: Client) -> None:
    wait_until(lambda: client.get_service("hello").status.converged, seconds=30)

    view = client.get_service("hello")
    assert [task.status.state for task in view.tasks[:3]] == [TaskState.RUNNING] * 3
    assert len(set(view.node_names[:3])) == 3


def test_every_host_answers_on_the_published_port(addresses: dict[str, str]) -> None:
    for address in addresses.values():
        assert get(address).startswith("hello from hello")


def test_a_host_answers_itself_too(host: Host, addresses: dict[str, str]) -> None:
    address = addresses[host.check_output("hostname")]

    body = host.check_output(
        "python3 -c 'import urllib.request as u;"
        f'print(u.urlopen("http://{address}:8080/", timeout=5).read().decode())\''
    )

    assert body.startswith("hello from hello")


def test_requests_reach_all_tasks_from_one_host(addresses: dict[str, str]) -> None:
    answers = {get(addresses["w1"]) for _ in range(60)}

    assert len(answers) == 3


@pytest.mark.parametrize(
    ("files", "value"),
    [
        (("memory/memory.limit_in_bytes", "memory.max"), "67108864"),
        (("cpu/cpu.cfs_quota_us", "cpu.max"), "50000"),
    ],
)
def test_limits_reach_the_container(client: Client, files: tuple[str, ...], value: str) -> None:
    """The first file is for cgroup v1, and the second for cgroup v2."""
    paths = " ".join(f"/sys/fs/cgroup/{file}" for file in files)
    command = ("busybox", "sh", "-c", f"busybox cat {paths} 2> /dev/null; true")

    done = client.execute("hello.1", command, timeout=timedelta(seconds=10))

    assert done.stdout.decode().split()[:1] == [value]


def test_a_command_receives_stdin_and_eof(client: Client) -> None:
    running = client.run("hello.1", ["busybox", "cat"], has_input=True)
    running.write(b"INSERT")
    running.end_input()

    output = b"".join(part.data for part in running)

    assert (output, running.exit_code) == (b"INSERT", 0)


def test_the_process_limit_reaches_the_container(client: Client) -> None:
    """With cgroup v1 the limit is on a parent cgroup, so the test exceeds it instead of reading
    it.
    """
    many = "for i in 1 2 3 4; do for j in 1 2 3 4 5 6 7 8 9; do busybox sleep 5 & done; done; wait"

    done = client.execute("hello.1", ("busybox", "sh", "-c", many), timeout=timedelta(seconds=20))

    assert "can't fork" in done.stderr.decode()


def test_a_second_deployment_changes_nothing(playbook: Playbook) -> None:
    variables = ("-e", "@examples/hello/service.yml", "-e", f"registry={REGISTRY}")

    first = playbook("deploy-service.yml", *variables)
    again = playbook("deploy-service.yml", *variables)

    assert (first.returncode, again.returncode) == (0, 0), again.stdout
    assert changed_hosts(again.stdout) == {"localhost": 0}


def test_check_mode_reports_the_change_without_applying_it(
    playbook: Playbook, client: Client
) -> None:
    before = client.get_service("hello").service
    variables = ("-e", "@examples/hello/service.yml", "-e", f"registry={REGISTRY}")

    run = playbook("deploy-service.yml", *variables, "-e", "version=2", "--check", "--diff")

    assert run.returncode == 0, run.stdout
    assert changed_hosts(run.stdout) == {"localhost": 1}
    assert "hello:2" in run.stdout
    assert client.get_service("hello").service == before


def test_a_process_that_exits_is_restarted_in_place(client: Client) -> None:
    task = client.get_service("hello").tasks[0]

    client.execute(task.id, ["busybox", "kill", "-9", "1"], timeout=timedelta(seconds=5))
    client.execute(task.id, ["busybox", "killall", "busybox"], timeout=timedelta(seconds=5))

    def restarted() -> bool:
        now = client.get_service("hello").tasks[0]
        return now.status.state is TaskState.RUNNING and now.status.since > task.status.since

    wait_until(restarted, seconds=15)
    assert client.get_service("hello").tasks[0].node_id == task.node_id


def test_a_service_that_cannot_run_fails_with_its_own_last_log_line(
    playbook: Playbook, scratch: str
) -> None:
    command = "[busybox, sh, -c, 'echo KeyError: DATABASE_URL; exit 3']"
    service = f"{{service: {{name: {scratch}, image: '{IMAGE}', command: {command}}}}}"

    run = playbook("deploy-service.yml", "-e", service)

    assert run.returncode != 0
    assert "exit code 3" in run.stdout
    assert "KeyError: DATABASE_URL" in run.stdout


def test_restarts_stop_after_max_attempts(client: Client, scratch: str) -> None:
    policy = RestartPolicy(delay=timedelta(milliseconds=100), max_attempts=2)
    spec = ServiceSpec(name=scratch, image=IMAGE, command=("busybox", "false"), restart=policy)

    client.apply_service(spec, ("name", "image", "command", "restart"))

    wait_until(lambda: client.get_service(scratch).tasks, seconds=20)
    wait_until(
        lambda: client.get_service(scratch).tasks[0].status.state is TaskState.FAILED, seconds=20
    )
    status = client.get_service(scratch).tasks[0].status
    assert (status.exit_code, status.failures) == (1, 3)


def test_a_task_over_its_memory_limit_reports_out_of_memory(client: Client, scratch: str) -> None:
    limits = Resources(limits=ResourceLimits(memory=8 * 2**20))  # type: ignore[arg-type]
    eat = ("busybox", "sh", "-c", "x=1; while true; do x=$x$x; done")
    spec = ServiceSpec(name=scratch, image=IMAGE, command=eat, resources=limits)

    client.apply_service(spec, ("name", "image", "command", "resources"))

    views = []

    def is_reported() -> bool:
        views.append(client.get_service(scratch))
        return "out of memory (limit 8MiB)" in views[-1].status.reason

    # The runtime may report the exit before the OOM kill. The next attempt then has the reason.
    wait_until(is_reported, seconds=30)
    assert views[-1].tasks[0].status.exit_code == 137
