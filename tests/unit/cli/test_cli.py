"""Tests the CLI's stdout, stderr and exit codes."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import yaml
from warren.api import warren_pb2
from warren.cli.main import main
from warren.client import contexts
from warren.client.contexts import Context
from warren.model.events import Event, EventKind
from warren.model.services import (
    Affinity,
    Bytes,
    ExecCheck,
    HealthCheck,
    HttpCheck,
    Port,
    PortMode,
    RegistryAuth,
    ResourceReservations,
    Resources,
    Secret,
    ServiceMode,
    ServiceSpec,
    TcpCheck,
)
from warren.model.tasks import Health

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run, escaped

WEB = ServiceSpec(
    name="web", image="web:1", replicas=2, ports=(Port(name="http", target=8080, published=80),)
)


def test_services_are_listed_with_the_reason_they_are_not_running(
    warren: Run, manager: InMemoryManager
) -> None:
    too_much = Resources(reservations=ResourceReservations(memory=Bytes(2**40)))
    manager.put(WEB)
    manager.put(ServiceSpec(name="big", image="big:1", resources=too_much))

    ran = warren("service", "ls")

    assert ran == CliResult(
        0,
        "NAME  REVISION  TASKS  IMAGE  PORTS         STATUS\n"
        f"big   1         0/1    big:1  -             {manager.reason('big')}\n"
        "web   1         2/2    web:1  80->8080/tcp  running\n",
        "",
    )


def test_tasks_are_listed_with_their_last_line(warren: Run, manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="bad", image="fails"))

    ran = warren("service", "ps", "bad")

    assert ran.out == (
        "NAME   ID           NODE  REVISION  DESIRED  STATE          HEALTH  MESSAGE\n"
        "bad.1  bad-1-00001  m1    1         running  restarting 1s  -       "
        "exit code 1; last log line: KeyError: DATABASE_URL\\x1b[2J\n"
    )


def test_an_unhealthy_task_is_listed_with_its_check_output(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    said = "GET /healthz on 10.88.1.1:8080: 503"
    manager.change_task("web.1", health=Health.UNHEALTHY, health_output=said)

    listed = warren("service", "ps", "web").out.splitlines()[1]
    shown = json.loads(warren("service", "inspect", "web", "-o", "json").out)

    assert listed.endswith(f"  unhealthy  {said}")
    assert (shown["tasks"][0]["health"], shown["tasks"][0]["health_output"]) == ("unhealthy", said)
    assert shown["status"]["running"] == 0


def test_a_health_check_is_given_by_options(warren: Run, manager: InMemoryManager) -> None:
    options = ["--health-http", "/healthz", "--health-interval", "2s", "--health-header", "A=b"]
    more = ["--drain-delay", "1s", "--affinity", "source", "--allow-from", "shop"]

    http = warren("service", "create", "web", "web:1", "-p", "8080", *options, *more)
    tcp = warren("service", "create", "db", "db:1", "--health-tcp", "--health-port", "5432")
    command = warren("service", "create", "job", "job:1", "--health-command", "sh -c 'exit 0'")
    both = warren("service", "create", "no", "no:1", "--health-tcp", "--health-http", "/")

    assert (http.code, tcp.code, command.code) == (0, 0, 0)
    specs = {name: service.spec for name, service in manager.state.services.items()}
    assert specs["web"].health == HealthCheck(
        http=HttpCheck(path="/healthz", headers={"A": "b"}), interval=timedelta(seconds=2)
    )
    assert (specs["web"].drain_delay, specs["web"].affinity) == (
        timedelta(seconds=1),
        Affinity.SOURCE,
    )
    assert specs["web"].allow_from == ("shop",)
    assert specs["db"].health == HealthCheck(tcp=TcpCheck(port=5432))
    assert specs["job"].health == HealthCheck(exec=ExecCheck(command=("sh", "-c", "exit 0")))
    assert (
        both.err == "warren: no.health: accepts only one of http, tcp, exec, but has http and tcp\n"
    )


def test_options_set_the_runtime_environment_of_a_process(
    warren: Run, manager: InMemoryManager
) -> None:
    options = ["--user", "app:staff", "--working-dir", "/srv", "--shm-size", "256MiB"]

    created = warren("service", "create", "web", "web:1", *options)

    spec = manager.state.services["web"].spec
    assert created.code == 0
    assert (spec.user, spec.working_dir, spec.shm_size) == ("app:staff", "/srv", 2**28)


def test_events_are_one_line_each(warren: Run, manager: InMemoryManager) -> None:
    at = datetime(2026, 1, 1, 12, tzinfo=UTC)
    unhealthy = Event(
        index=7,
        at=at,
        kind=EventKind.TASK_UNHEALTHY,
        message="web.1 on m1 is unhealthy: TCP connection to 10.88.1.2:80: refused (3 times)",
        service="web",
        task="web.1",
        node="m1",
    )
    down = Event(index=8, at=at, kind=EventKind.NODE_DOWN, message="m1 is down", node="m1")
    manager.record_events(unhealthy, down)

    told = warren("events", "--since", "36500d")
    data = warren("events", "--service", "web", "-o", "json")

    assert told.out == (
        "2026-01-01T12:00:00.000Z  web.1 on m1 is unhealthy: TCP connection to 10.88.1.2:80: "
        "refused (3 times)\n"
        "2026-01-01T12:00:00.000Z  m1 is down\n"
    )
    assert json.loads(data.out) == {
        "at": "2026-01-01T12:00:00.000Z",
        "kind": "task_unhealthy",
        "message": unhealthy.message,
        "service": "web",
        "task": "web.1",
        "node": "m1",
    }


def test_nodes_are_listed(warren: Run) -> None:
    assert warren("node", "ls").out == (
        "NAME  ROLES                    STATE     AVAILABILITY  TASKS  CPUS  MEMORY     ADDRESS"
        "    MESSAGE\n"
        "m1    manager,worker (leader)  ready 1s  active        0      0/4   0 B/4 GiB  192.0.2.1"
        "  -\n"
        "m2    manager,worker           ready 1s  active        0      0/4   0 B/4 GiB  192.0.2.2"
        "  -\n"
        "m3    manager,worker           ready 1s  active        0      0/4   0 B/4 GiB  192.0.2.3"
        "  -\n"
    )


def test_the_output_option_may_precede_or_follow_the_command(warren: Run) -> None:
    before = warren("-o", "json", "node", "ls")
    after = warren("node", "ls", "-o", "json")

    assert before == after
    assert [node["name"] for node in json.loads(before.out)] == ["m1", "m2", "m3"]


def test_a_service_is_created_and_waited_for(warren: Run, manager: InMemoryManager) -> None:
    ran = warren(
        "service", "create", "web", "web:1", "-p", "80:8080", "-e", "A=1", "--replicas", "2",
        "--limit-memory", "64MiB", "--publish-host", "53/udp", "-l", "team=shop",
    )  # fmt: skip

    assert ran.out == "web: created, revision 1, 2 of 2 tasks running\n"
    assert ran.err == "web: 2 of 2 tasks running\n"
    spec = manager.state.services["web"].spec
    assert spec.ports[0] == Port(target=8080, published=80)
    assert spec.ports[1].mode is PortMode.HOST
    assert (spec.env, spec.labels, spec.resources.limits.memory) == (
        {"A": "1"},
        {"team": "shop"},
        64 * 2**20,
    )


def test_a_failing_service_is_reported_with_its_last_log_line(
    warren: Run, manager: InMemoryManager
) -> None:
    ran = warren("service", "create", "bad", "fails")

    assert (ran.code, ran.out) == (1, "")
    assert ran.err.splitlines()[-1] == f"warren: bad: {escaped(manager.reason('bad'))}"
    assert "KeyError: DATABASE_URL" in ran.err


def test_a_service_that_exists_is_not_created(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)

    ran = warren("service", "create", "web", "web:2")

    assert ran == CliResult(
        1, "", "warren: service web already exists; use warren service update to change it\n"
    )


def test_scaling_changes_replicas_and_nothing_else(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)

    ran = warren("service", "scale", "web=3", "--detach")

    assert (ran.code, ran.out) == (0, "web: changed, revision 1, 3 of 3 tasks running\n")
    assert manager.state.services["web"].spec.image == "web:1"


def test_nothing_is_scaled_if_one_service_is_unknown(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)

    ran = warren("service", "scale", "web=3", "api=2")

    assert ran == CliResult(1, "", "warren: service api not found\n")
    assert manager.state.services["web"].spec.replicas == 2


def test_a_global_service_has_a_task_on_each_node(warren: Run, manager: InMemoryManager) -> None:
    created = warren("service", "create", "web", "web:1", "--mode", "global")

    assert (created.code, manager.state.services["web"].spec.mode) == (0, ServiceMode.GLOBAL)
    listed = [line.split()[0] for line in warren("service", "ps", "web").out.splitlines()]
    assert listed == ["NAME", "web.m1", "web.m2", "web.m3"]
    assert "web   1         3/3    web:1" in warren("service", "ls").out
    inspected = yaml.safe_load(warren("service", "inspect", "web").out)
    assert (inspected["mode"], "replicas" in inspected) == ("global", False)
    planned = warren("service", "update", "web", "--image", "web:2", "--dry-run")
    assert "node m2  replace (start first)" in planned.out


def test_a_global_service_is_not_scaled(warren: Run, manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", mode=ServiceMode.GLOBAL))

    assert warren("service", "scale", "web=2") == CliResult(
        1,
        "",
        "warren: web.replicas: is only valid in replicated mode: a global service runs one task "
        "on each node\n",
    )


def test_services_are_removed(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)

    assert warren("service", "rm", "web") == CliResult(0, "web\n", "")
    assert warren("service", "rm", "web") == CliResult(1, "", "warren: service web not found\n")


def test_a_password_is_never_printed(warren: Run, manager: InMemoryManager) -> None:
    auth = RegistryAuth(username="deploy", password=Secret("hunter2"))
    manager.put(ServiceSpec(name="web", image="web:1", registry_auth=auth))

    ran = warren("service", "inspect", "web")

    assert yaml.safe_load(ran.out)["registry_auth"] == {
        "username": "deploy",
        "password": "(hidden)",
    }
    assert "hunter2" not in ran.out


def test_lines_of_several_tasks_begin_with_the_task(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)
    manager.hosts.log_lines = [
        warren_pb2.LogLine(task_id="web.1", line=b"one"),
        warren_pb2.LogLine(task_id="web.2", line=b"two", stderr=True),
    ]

    assert warren("service", "logs", "web") == CliResult(0, "web.1 | one\n", "web.2 | two\n")


def test_lines_of_one_task_have_no_prefix(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)
    manager.hosts.log_lines = [warren_pb2.LogLine(task_id="web.1", line=b"one")]
    manager.hosts.log_lines[0].time.FromJsonString("2026-06-01T12:00:00.5Z")

    ran = warren("service", "logs", "web.1", "--timestamps", "--tail", "1")

    assert ran.out == "2026-06-01T12:00:00.500Z one\n"


def test_a_pipe_gets_what_the_program_wrote(
    endpoint: str,
    monkeypatch: pytest.MonkeyPatch,
    manager: InMemoryManager,
    capsysbinary: pytest.CaptureFixture[bytes],
) -> None:
    manager.put(WEB)
    manager.hosts.log_lines = [warren_pb2.LogLine(task_id="web.1", line=b"K\xf6ln \x1b[2J")]
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)

    main(("service", "logs", "web.1"))

    assert capsysbinary.readouterr().out == b"K\xf6ln \x1b[2J\n"


def test_lines_are_objects_in_json_output(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)
    manager.hosts.log_lines = [warren_pb2.LogLine(task_id="web.1", line=b"one", stderr=True)]
    manager.hosts.log_lines[0].time.FromJsonString("2026-06-01T12:00:00.5Z")

    ran = warren("service", "logs", "web", "-o", "json")

    assert json.loads(ran.out) == {
        "at": "2026-06-01T12:00:00.500Z",
        "task": "web.1",
        "id": "web-1-00001",
        "revision": 1,
        "stream": "stderr",
        "line": "one",
    }


def test_a_file_is_applied_and_found_unchanged(warren: Run, tmp_path: Path) -> None:
    file = tmp_path / "web.yml"
    file.write_text("service: {name: web, image: 'web:1', replicas: 2}\n")

    first = warren("apply", "-f", str(file))
    second = warren("apply", "-f", str(file))

    assert first.out == "web: created, revision 1, 2 of 2 tasks running\n"
    assert second.out == "web: unchanged, revision 1, 2 of 2 tasks running\n"


def test_several_files_are_applied_as_one(warren: Run, tmp_path: Path) -> None:
    for name in ("web", "api"):
        (tmp_path / name).write_text(f"service: {{name: {name}, image: 'web:1'}}\n")

    ran = warren("apply", "-f", str(tmp_path / "web"), "-f", str(tmp_path / "api"))

    assert ran.out == (
        "web: created, revision 1, 1 of 1 tasks running\n"
        "api: created, revision 1, 1 of 1 tasks running\n"
    )


def test_a_dry_run_shows_changes_and_plan(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.put(WEB)
    file = tmp_path / "web.yml"
    file.write_text("{name: web, image: 'web:2', labels: {team: shop}}\n")

    ran = warren("apply", "-f", str(file), "--dry-run")
    data = warren("apply", "-f", str(file), "--dry-run", "-o", "json")

    (told,) = json.loads(data.out)
    title = ["service web: revision 1 -> 2 (rolling)"]
    changes = ["  image        web:1 -> web:2", "  labels.team  (hidden) (added)"]
    plan = [f"  {line}" for line in told["plan"]]
    assert ran == CliResult(0, "\n".join([*title, *changes, *plan, ""]), "")
    assert [move["slot"] for step in told["rollout_plan"]["steps"] for move in step["moves"]] == [
        1,
        2,
    ]
    assert "slot 1  replace on m" in plan[0]
    assert manager.state.services["web"].spec == WEB


def test_nothing_of_a_file_is_applied_if_one_service_is_wrong(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "shop.yml"
    file.write_text(
        "services:\n- {name: web, image: 'web:1'}\n- {name: api, image: a, ports: [{targt: 1}]}\n"
    )

    ran = warren("apply", "-f", str(file))

    assert ran == CliResult(
        1, "", "warren: api.ports[0].targt: unknown key (did you mean target?)\n"
    )
    assert manager.calls == []


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("servce: {}", "servce: unknown key (did you mean service?)"),
        ("", "FILE: contains no manifest"),
        ("a: [", "FILE:1: is not valid YAML: expected the node content"),
        ("{name: web, image: 'web:{{ version }}'}", "web.image: 'web:{{ version }}' is a template"),
    ],
)
def test_an_invalid_manifest_is_rejected(
    warren: Run, tmp_path: Path, text: str, sentence: str
) -> None:
    file = tmp_path / "web.yml"
    file.write_text(text)

    ran = warren("apply", "-f", str(file))

    assert ran.code == 1
    assert ran.err.replace(str(file), "FILE").startswith(f"warren: {sentence}")


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        (["service", "scale", "web=-1"], "web.replicas: '-1' is not a valid number of replicas"),
        (
            ["service", "scale", "web"],
            "service: expected SERVICE=REPLICAS, such as web=3, got 'web'",
        ),
        (["service", "create", "My_Web", "a"], "service.name: 'My_Web' is not a DNS label"),
        (["service", "create", "web"], "specify NAME and IMAGE, or --file"),
        (
            ["service", "create", "web", "a", "-p", "x"],
            "--publish: expected [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL], got 'x'",
        ),
        (
            ["service", "create", "web", "a", "--limit-memory", "1GiB", "--reserve-memory", "2GiB"],
            "web.resources.limits.memory: 1GiB is less than the reservation of 2GiB",
        ),
        (["service", "exec", "web"], "command: is required"),
        (["node", "inspect", "nope"], "node nope not found"),
        (["--context", "nope", "node", "ls"], "context nope not found"),
    ],
)
def test_an_invalid_value_gives_a_one_line_error(
    warren: Run, words: list[str], sentence: str
) -> None:
    ran = warren(*words)

    assert (ran.code, ran.out) == (1, "")
    assert ran.err.startswith(f"warren: {sentence}")
    assert ran.err.count("\n") == 1


def test_a_usage_error_has_its_own_exit_code(warren: Run) -> None:
    assert warren("service", "dance").code == 2


def test_create_accepts_options_between_positional_arguments(
    warren: Run, manager: InMemoryManager
) -> None:
    options = ("--replicas", "2", "-e", "A=1")

    ran = warren(
        "service", "create", "-d", "job", "tool:1", *options, "run", "--", "sh", "-c", "--", "x"
    )

    spec = manager.state.services["job"].spec
    assert ran.code == 0, ran.err
    assert (spec.image, spec.args) == ("tool:1", ("run", "sh", "-c", "--", "x"))
    assert (spec.replicas, spec.env) == (2, {"A": "1"})


def test_an_option_meant_for_the_process_gives_a_hint(warren: Run) -> None:
    ran = warren("service", "create", "web", "nginx:1", "nginx", "-g", "daemon off;")

    assert ran.code == 2
    assert ran.err == (
        "warren service create: unknown option -g; put -- before the arguments for the process\n"
        "see warren service create --help\n"
    )


def test_a_node_is_changed_label_by_label(warren: Run, manager: InMemoryManager) -> None:
    warren("node", "update", "m1", "--label-add", "zone=north", "--label-add", "disk=ssd")

    ran = warren("node", "update", "m1", "--label-rm", "disk", "--availability", "drain")

    assert ran.out == "m1: changed\n"
    spec = manager.state.nodes["m1"].spec
    assert (spec.labels, spec.availability.value) == ({"zone": "north"}, "drain")


def test_join_tokens_are_created_listed_and_revoked(warren: Run) -> None:
    made = warren("cluster", "join-token", "create", "--role", "worker")
    token_id, role, *_ = warren("cluster", "join-token", "ls").out.splitlines()[1].split()

    assert (made.out[:11], made.out.count("\n"), role) == ("warren-1-w-", 1, "worker")
    assert warren("cluster", "join-token", "rm", token_id).out == f"{token_id}\n"
    assert warren("cluster", "join-token", "rm", token_id).code == 1


def test_cluster_info_shows_a_summary(warren: Run) -> None:
    out = warren("cluster", "info").out

    assert out.startswith("Cluster:         demo (c1)\nLeader:          m1\n")


def test_contexts_are_listed_and_chosen(warren: Run) -> None:
    for name in ("demo", "lab"):
        context = Context(
            cluster=name, endpoints=("a:1", "b:1"), ca_cert="c", client_cert="c", client_key="k"
        )
        contexts.save(name, context)

    assert warren("context", "use", "lab").out == "lab\n"
    assert warren("context", "ls").out == (
        "CURRENT  NAME  CLUSTER  ENDPOINTS\n-        demo  demo     a:1,b:1\n"
        "*        lab   lab      a:1,b:1\n"
    )


def test_an_issued_context_is_added_and_removed(warren: Run, tmp_path: Path) -> None:
    issued = Context(
        cluster="demo", endpoints=("a:1",), ca_cert="c", client_cert="c", client_key="k"
    )
    file = tmp_path / "issued.yml"
    file.write_text(contexts.to_text(issued))

    added = warren("context", "add", "lab", str(file), "--use")
    again = warren("context", "add", "lab", str(file))
    kept = (contexts.current(), contexts.load("lab"))
    removed = warren("context", "rm", "lab")

    assert (added, kept) == (CliResult(0, "lab\n", ""), ("lab", issued))
    exists = "warren: context lab already exists; remove it first with warren context rm lab\n"
    assert again == CliResult(1, "", exists)
    assert (removed, contexts.names()) == (CliResult(0, "lab\n", ""), ())
    assert warren("context", "rm", "lab") == CliResult(1, "", "warren: context lab not found\n")


@pytest.mark.parametrize(
    ("words", "candidates"),
    [
        (
            [""],
            [
                "init",
                "upgrade",
                "backup",
                "restore",
                "playbook",
                "examples",
                "service",
                "stack",
                "job",
                "rollout",
                "secret",
                "config",
                "volume",
                "image",
                "route",
                "import",
                "admission-policy",
                "custom-resource-definition",
                "crd",
                "custom-resource",
                "certificate",
                "identity",
                "task",
                "node",
                "ranking",
                "mesh",
                "peering",
                "cluster",
                "store",
                "context",
                "login",
                "logout",
                "access",
                "token",
                "ui",
                "problems",
                "plan",
                "notification",
                "events",
                "audit",
                "security",
                "ls",
                "ps",
                "restart",
                "top",
                "usage",
                "logs",
                "exec",
                "cp",
                "port-forward",
                "apply",
                "compose",
                "swarm",
                "support-bundle",
                "debug",
                "completion",
            ],
        ),
        (["clu"], ["cluster"]),
        (["cluster", "join-token", ""], ["create", "ls", "rm"]),
        (["service", "ps", ""], ["web"]),
        (["job", "run", ""], []),
        (["node", "inspect", "m"], ["m1", "m2", "m3"]),
        (["node", "update", "m1", "--availability", ""], ["active", "pause", "drain"]),
        (["-o", "json", "serv"], ["service"]),
        (["service", "exec", "--no"], ["--no-tty", "--no-TTY", "--no-stdin"]),
        (["service", "logs", "web", "--ti"], ["--timeout", "--timestamps"]),
        (["completion", ""], ["bash", "fish", "zsh"]),
    ],
)
def test_words_are_completed(
    warren: Run, manager: InMemoryManager, words: list[str], candidates: list[str]
) -> None:
    manager.put(WEB)

    assert warren("__complete", *words).out.split() == candidates


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_scripts_serve_both_names(warren: Run, shell: str) -> None:
    out = warren("completion", shell).out

    assert "warren __complete" in out
    assert "wrn" in out
