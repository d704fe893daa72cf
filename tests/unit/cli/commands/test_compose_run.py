"""Tests `warren compose run` with the real manager, and simulated workers."""

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.api import warren_pb2
from warren.client import issuing
from warren.client.client import connect
from warren.core.assignments import assignment
from warren.drivers.runtime.protocols import ExecOutput
from warren.manager.leader import one_off_remover
from warren.model import manifest
from warren.model.accesses import AccessRole
from warren.model.errors import FailedPrecondition, InvalidInput, PermissionDenied
from warren.model.security import Allowances
from warren.model.services import ServiceSpec
from warren.state.cluster import ClusterState
from warren.testing import invariants

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

PROJECT = """
name: shop
services:
  db:
    image: stays-db:1
    volumes: [rows:/rows]
  web:
    image: stays-web:1
    entrypoint: [entry]
    command: [serve]
    ports: ["8080:80"]
    environment: {MODE: prod}
    env_file: web.env
    secrets: [key]
    volumes: [uploads:/uploads]
    depends_on: [db]
    restart: always
    healthcheck: {test: "true"}
  restore:
    image: stays-tools:1
    profiles: [tools]
    volumes: [rows:/rows]
  cache:
    image: stays-cache:1
    networks: [other]
    x-warren: {allow_from: [shop-db]}
networks: {other: }
volumes: {rows: , uploads: }
secrets: {key: {file: key.txt}}
"""
COMMAND = (sys.executable, "-m", "warren.cli.main", "compose", "run")


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("compose.yaml").write_text(PROJECT)
    Path("key.txt").write_text("one")
    Path("web.env").write_text("PASSWORD=hunter2\n")


@pytest.fixture
def quick_removal(monkeypatch: pytest.MonkeyPatch) -> None:
    """Must come before the manager among a test's fixtures."""
    monkeypatch.setattr(one_off_remover, "INTERVAL_SECONDS", 0.25)


def succeed(warren: Run, *words: str) -> CliResult:
    ran = warren("compose", *words)
    assert ran.code == 0, ran.err
    return ran


def start(warren: Run, manager: InMemoryManager, *words: str) -> ServiceSpec:
    """Starts a detached run, and returns its job."""
    name = succeed(warren, "run", "-d", *words).out.strip()
    return manager.state.services[name].spec


def objects(state: ClusterState) -> tuple[object, ...]:
    """Returns what a finished run must leave as it was."""
    return dict(state.services), dict(state.tasks), dict(state.secrets), set(state.volumes)


@contextmanager
def attached(manager: InMemoryManager, *words: str) -> Iterator["subprocess.Popen[bytes]"]:
    """Provides a client whose command runs until it gets a signal."""
    manager.hosts.commands.ends_on = "signal"
    pipe = subprocess.PIPE
    with subprocess.Popen((*COMMAND, *words), stdin=pipe, stdout=pipe) as process:
        try:
            assert process.stdout.readline() == b"ready\n"
            yield process
        finally:
            process.kill()


def test_it_relays_the_streams_and_leaves_the_running_application_as_it_was(
    warren: Run, manager: InMemoryManager
) -> None:
    succeed(warren, "up")
    before = objects(manager.state)
    Path("key.txt").write_text("two")
    Path("compose.yaml").write_text(PROJECT.replace(":1", ":2"))
    manager.hosts.commands.output = ExecOutput(stdout=b"out ", stderr=b"err", exit_code=7)

    ran = subprocess.run((*COMMAND, "-T", "web", "psql", "-q"), input=b"dump", capture_output=True)

    assert (ran.returncode, ran.stdout, ran.stderr.splitlines()[-1]) == (7, b"out dump", b"err")
    assert objects(manager.state) == before


def test_the_job_has_the_definition_in_the_file_and_gets_no_traffic(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    succeed(warren, "up")
    Path("compose.yaml").write_text(PROJECT.replace("web:1", "web:2"))
    monkeypatch.setenv("LOCAL", "here")
    options = ("-e", "PASSWORD=a=b", "-e", "LOCAL", "-e", "UNSET", "-u", "7", "-w", "/tmp")

    job = start(warren, manager, "--name", "Fix_1", *options, "web", "migrate", "--rm", "-d")

    assert (job.name, job.image.partition("@")[0]) == ("shop-fix-1", "stays-web:2")
    assert (job.command, job.args) == (("entry",), ("migrate", "--rm", "-d"))
    assert job.env == {"MODE": "prod", "PASSWORD": "a=b", "LOCAL": "here"}
    assert (job.user, job.working_dir) == ("7", "/tmp")
    assert [(e.name, Path(e.target).name) for e in job.secrets] == [("shop-fix-1-key", "key")]
    assert (job.ports, job.routes, job.aliases, job.open_ports) == ((), (), (), False)
    assert job.hostname_aliases == ()
    assert "exists: use another --name" in warren("compose", "run", "--name=fix-1", "web", "x").err


@pytest.mark.parametrize(
    ("words", "command", "args"),
    [
        (("web",), ("entry",), ("serve",)),
        (("web", "--", "sh"), ("entry",), ("sh",)),
        (("--entrypoint", "sh -c", "web", "a b"), ("sh", "-c"), ("a b",)),
        (("--entrypoint", "sh", "web"), ("sh",), ()),
        (("--entrypoint", "", "web", "ls", "/"), ("ls", "/"), ()),
    ],
)
def test_the_command_and_entrypoint_combine_as_in_docker(
    warren: Run, manager: InMemoryManager, words: tuple[str, ...], command: object, args: object
) -> None:
    job = start(warren, manager, *words)

    assert (job.command, job.args) == (command, args)


@pytest.mark.parametrize(
    ("options", "services", "volumes"),
    [((), {"shop-db"}, {"shop-rows", "shop-uploads"}), (("--no-deps",), set(), {"shop-uploads"})],
)
def test_a_project_that_was_never_deployed_gets_only_what_the_command_needs(
    warren: Run, manager: InMemoryManager, options: tuple[str, ...], services: set, volumes: set
) -> None:
    succeed(warren, "run", *options, "web", "migrate")

    state = manager.state
    assert (set(state.services), set(state.volumes), set(state.secrets)) == (
        services,
        volumes,
        set(),
    )
    succeed(warren, "up")
    succeed(warren, "down", "--volumes")
    assert (dict(manager.state.services), dict(manager.state.volumes)) == ({}, {})


def test_it_writes_beside_the_service_on_its_node_and_does_not_delay_its_update(
    warren: Run, manager: InMemoryManager
) -> None:
    succeed(warren, "up")

    with attached(manager, "--name", "shell", "web", "sh") as process:
        Path("compose.yaml").write_text(PROJECT.replace("web:1", "web:2"))
        succeed(warren, "up")

        state = manager.state
        tasks = [t for name in ("shop-web", "shop-shell") for t in state.tasks_of(name) if t.ready]
        assert [task.node_id for task in tasks] == [state.volumes["shop-uploads"].node_id] * 2
        assert not list(invariants.check(state))
        process.send_signal(signal.SIGINT)
        assert process.wait(60) == 0
    assert "shop-shell" not in manager.state.services


def test_a_stopped_dependency_is_started_and_a_stopped_service_is_not(
    warren: Run, manager: InMemoryManager
) -> None:
    succeed(warren, "up")
    succeed(warren, "stop")

    succeed(warren, "run", "web")

    assert {task.service for task in manager.state.tasks.values() if task.ready} == {"shop-db"}


@pytest.mark.parametrize(
    "keys",
    [
        "expose: [80], x-warren: {proxy: true}",
        "network_mode: host",
        "deploy: {mode: global}",
        "deploy: {replicas: 3}, volumes: ['data:/data']",
        "x-warren: {job: {schedule: '0 3 * * *'}}",
        "x-warren: {stateful: true, mounts: [{source: own, target: /own, per_slot: true}]}",
        "x-warren: {placement: {apart_from: [shop-db]}}, configs: [page]",
        "volumes: ['./site:/site:ro']",
    ],
)
def test_any_kind_of_service_has_a_one_off(
    warren: Run, manager: InMemoryManager, keys: str
) -> None:
    nodes = {
        k: replace(v, description=replace(v.description, allows=Allowances(host_network=True)))
        for k, v in manager.state.nodes.items()
    }
    manager.state = replace(manager.state, nodes=nodes)
    Path("site").mkdir()
    Path("site/page").write_text("welcome")
    Path("compose.yaml").write_text(
        "name: shop\nvolumes: {data: }\nconfigs: {page: {content: hello}}\nservices:\n"
        "  db: {image: 'db:1'}\n  setup: {image: 'ends:1'}\n"
        f"  web: {{image: 'web:1', {keys},\n"
        "    depends_on: {setup: {condition: service_completed_successfully}}}\n"
    )
    succeed(warren, "up")
    before = objects(manager.state)

    succeed(warren, "run", "--wait-timeout", "20s", "web", "true")

    assert objects(manager.state) == before


def test_a_volume_that_may_be_written_on_another_node_is_read_only(
    warren: Run, manager: InMemoryManager
) -> None:
    nfs = "{driver_opts: {type: nfs, o: addr=192.0.2.7, device: ':/uploads'}}"
    Path("compose.yaml").write_text(PROJECT.replace("uploads: }", f"uploads: {nfs}}}"))

    ran = succeed(warren, "run", "-d", "--name", "x", "web", "true")

    assert "volume shop-uploads is neither local nor shared, so it is read-only" in ran.err
    job = manager.state.services["shop-x"].spec
    writable = replace(job, name="shop-y", mounts=(replace(job.mounts[0], read_only=False),))
    with connect() as client, pytest.raises(FailedPrecondition, match="may be on another node"):
        client.apply_service(writable, ("name", "image", "job", "stack", "one_off", "mounts"))


def test_a_sidecar_names_its_alternative_and_is_left_out(warren: Run) -> None:
    sidecar = (
        "  agent: {image: 'agent:1', network_mode: 'service:web', restart: always}\n  restore:"
    )
    Path("compose.yaml").write_text(PROJECT.replace("  restore:", sidecar))

    assert "use warren compose exec agent" in warren("compose", "run", "agent").err
    assert "runs without the sidecar agent" in succeed(warren, "run", "web").err


def test_a_backup_does_not_stop_the_service_to_wait_for_it(
    warren: Run, manager: InMemoryManager
) -> None:
    succeed(warren, "up")
    job = start(warren, manager, "web", "sh")

    with connect() as client, pytest.raises(FailedPrecondition, match=f"service rm {job.name}"):
        client.hold_volume("shop-uploads")


def test_a_second_copy_of_a_running_service_does_not_get_its_data(warren: Run) -> None:
    succeed(warren, "up")

    assert warren("compose", "run", "db") == CliResult(
        1,
        "",
        "warren: db is running, and a second copy could corrupt volume shop-rows: add a command, "
        "or run warren compose stop db first\n",
    )


def test_it_may_call_what_its_service_may_call(warren: Run, manager: InMemoryManager) -> None:
    def callers() -> dict[str, set[str]]:
        found = manager.assignment_of("m1").services
        assert found == assignment.build(manager.state).services
        return {name: set(found[f"shop-{name}"].allow_from) for name in ("db", "cache")}

    succeed(warren, "up")
    before = callers()

    web, restore = start(warren, manager, "web", "x"), start(warren, manager, "restore")

    assert callers() == {**before, "db": {"shop-web", web.name, restore.name}}
    assert warren("service", "rm", web.name, restore.name).code == 0
    assert callers() == before


def test_a_closed_cluster_keeps_a_published_port_open(
    warren: Run, manager: InMemoryManager
) -> None:
    succeed(warren, "up")
    manager.put(replace(manager.state.services["shop-web"].spec, allow_from=()))

    start(warren, manager, "web", "x")

    assert manager.assignment_of("m1").services["shop-web"].allow_from == ()


@pytest.mark.parametrize("image", ["stays", "hangs"])
def test_the_leader_removes_what_a_dead_client_leaves(
    quick_removal: None, warren: Run, manager: InMemoryManager, image: str
) -> None:
    succeed(warren, "up")
    kept = start(warren, manager, "web", "x").name
    before = objects(manager.state)
    Path("compose.yaml").write_text(PROJECT.replace("stays-web", f"{image}-web"))
    manager.hosts.commands.ends_on = "signal"

    with subprocess.Popen((*COMMAND, "--name", "dead", "web", "sh"), stdin=subprocess.PIPE) as dead:
        manager.wait_until(lambda state: any(t.node_id for t in state.tasks_of("shop-dead")))
        dead.kill()

    manager.wait_until(lambda state: objects(state) == before)
    assert kept in manager.state.services


def test_a_detached_run_is_kept_unless_it_has_rm(
    quick_removal: None, warren: Run, manager: InMemoryManager
) -> None:
    Path("compose.yaml").write_text(PROJECT.replace("stays-web", "web"))
    kept = start(warren, manager, "web")

    removed = start(warren, manager, "--rm", "web")

    manager.wait_until(lambda state: not any(n.startswith(removed.name) for n in state.secrets))
    assert set(manager.state.services) == {"shop-db", kept.name}
    succeed(warren, "down")
    manager.wait_until(lambda state: not state.services and not state.secrets)


def test_a_container_that_does_not_start_says_why(warren: Run, manager: InMemoryManager) -> None:
    Path("compose.yaml").write_text(PROJECT.replace("stays-tools", "hangs"))

    ran = warren("compose", "run", "--wait-timeout", "1s", "--name", "x", "restore")

    assert ran.code == 1
    assert "warren: shop-x has not started after 1s: " in ran.err
    assert ran.err.endswith("pulling the image\n")
    assert not manager.state.services


def test_a_refused_job_starts_nothing(warren: Run, manager: InMemoryManager) -> None:
    rule = {"require": "!('rm' in object.args)", "message": "must not remove files"}
    policy = {"admission_policies": {"careful": {"kinds": ["service"], **rule}}}
    Path("policy.yml").write_text(str(policy))
    assert warren("apply", "-f", "policy.yml").code == 0

    ran = warren("compose", "run", "web", "rm")

    assert (ran.code, "must not remove files" in ran.err) == (1, True)
    assert objects(manager.state) == ({}, {}, {}, set())


def test_older_managers_are_refused_before_anything_changes(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.downgrade_managers(6)

    ran = warren("compose", "run", "web", "x")

    assert (ran.code, "upgrade" in ran.err) == (1, True)
    assert objects(manager.state) == ({}, {}, {}, set())


def test_a_deployer_runs_its_own_command_and_attaches_to_nothing_else(
    warren: Run, manager: InMemoryManager, config_dir: Path
) -> None:
    succeed(warren, "up")
    with connect() as root:
        issued = issuing.issue(root, "ci", role=AccessRole.DEPLOYER, valid=timedelta(days=1))
    issuing.write(
        config_dir / "contexts/ci.yml", replace(issued, endpoints=(manager.listen_tls(),))
    )
    assert succeed(warren, "run", "--context", "ci", "web", "migrate").out == "hello\n"

    with attached(manager, "--name", "shell", "web", "sh"), connect(context="ci") as deployer:
        with pytest.raises(PermissionDenied, match="only root, who started shop-shell"):
            deployer.attach("shop-shell")
        with pytest.raises(FailedPrecondition, match="is not a one-off job"):
            deployer.attach("shop-web")
        with connect() as root:
            start = warren_pb2.ExecStart(task="shop-shell", command=["other"], port=80)
            root.open_stream("Attach", start).close()

    assert manager.hosts.commands.started == [(), (), ()]


@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ({"job": None}, "is only valid for a job"),
        ({"name": "blog-run"}, "a name that starts with the stack's"),
        ({"name": "blog-run", "stack": "blog"}, "service shop-web is not in stack blog"),
        ({"name": "shop-web", "job": None}, "one_off: cannot be changed"),
        (
            {
                "name": "blog-run",
                "stack": "blog",
                "one_off": {"service": "blog-web"},
                "mounts": [{"source": "shop-rows", "target": "/rows"}],
            },
            "service shop-db",
        ),
    ],
)
def test_a_one_off_stays_within_its_stack(warren: Run, keys: dict, reason: str) -> None:
    succeed(warren, "up")
    job = {"name": "shop-x", "image": "x:1", "stack": "shop", "job": {"backoff_limit": 0}}
    job |= {"one_off": {"service": "shop-web"}, **keys}

    with connect() as client, pytest.raises((InvalidInput, FailedPrecondition), match=reason):
        client.apply_service(*manifest.parse_service(job))
