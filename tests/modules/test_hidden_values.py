"""Plants a marker in every sensitive field, and looks for it in everything that shows a plan."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.cli.main import main
from warren.model import redaction

from tests.modules.conftest import ROOT, Call, Play, task
from tests.unit.swarm import answers
from tests.unit.swarm.fake_engine import running

MARKER = "hunter2"
Cli = Callable[..., str]


def web(version: int, **more: Any) -> dict[str, Any]:
    value = f"{MARKER}-{version}"
    process = {"env": {"TOKEN": value}, "command": [value], "args": [value]}
    check = {"http": {"path": f"/{value}", "headers": {"A": value}}}
    return {
        "name": "web",
        "image": f"web:{version}",
        **process,
        "labels": {"a": value},
        "ports": [{"target": 80}],
        "health": check,
        "routes": [{"host": "a.example", "request_headers": {"A": value}}],
        "update": {"strategy": "blue_green", "smoke": check, "pin": {"cookies": {"a": value}}},
        "sidecars": [
            {"name": "init", "image": "init:1", "once": True, **process},
            {"name": "log", "image": "log:1", **process},
        ],
        **more,
    }


def declaration(version: int) -> dict[str, Any]:
    labels = {"labels": {"a": f"{MARKER}-{version}"}}
    return {
        "services": [web(version)],
        "routes": {"www": {"host": "b.example", "redirect": "https://a.example", **labels}},
        "secrets": {"key": {"value": "other", **labels}},
        "configs": {"app": {"content": "a", **labels}},
        "volumes": {"data": labels},
        "nodes": {"m1": labels},
    }


def write(directory: Path, version: int) -> tuple[str, str, str]:
    """Writes a declaration, a service and a Compose file, and returns their paths."""
    compose = {"name": "shop", "services": {"db": {"image": "db:1", "env_file": "db.env"}}}
    files = {"all.yml": declaration(version), "web.yml": {"service": web(version)}}
    for name, data in {**files, "compose.yaml": compose}.items():
        (directory / name).write_text(yaml.safe_dump(data))
    (directory / "db.env").write_text(f"TOKEN={MARKER}-{version}\n")
    return str(directory / "all.yml"), str(directory / "web.yml"), str(directory / "compose.yaml")


@pytest.fixture
def cli(
    environment: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Cli:
    """Provides a function that runs a command successfully, and returns all that it printed."""
    for name in ("WARREN_ENDPOINTS", "WARREN_CONFIG_DIR"):
        monkeypatch.setenv(name, environment[name])

    def run(*words: str) -> str:
        code = main(words)
        printed = "".join(capsys.readouterr())
        assert code == 0, printed
        return printed

    return run


def test_the_cli_shows_values_only_on_request(cli: Cli, tmp_path: Path) -> None:
    everything, _, compose = write(tmp_path, 1)
    new, label = f"TOKEN={MARKER}-3", f"a={MARKER}-3"
    plans = [
        ("apply", "-f", everything, "--dry-run"),
        ("compose", "-f", compose, "up", "--dry-run"),
    ]
    printed = {f"new {words}": cli(*words) for words in plans}
    cli("apply", "-f", everything, "-d")
    cli("compose", "-f", compose, "up")
    write(tmp_path, 2)
    plans += [
        ("service", "create", "api", "api:1", "--env", new, "--dry-run"),
        ("service", "update", "web", "--env", new, "--dry-run"),
        ("route", "update", "www", "--label", label, "--dry-run"),
        ("node", "update", "m1", "--label-add", label, "--dry-run"),
    ]
    printed |= {str(words): cli(*words) for words in plans}
    others = [
        ("compose", "-f", compose, "up"),
        ("service", "update", "shop-db", "--env", new),
        ("service", "history", "shop-db"),
        ("rollout", "rollback", "shop-db", "--dry-run"),
        ("service", "create", "migrate", "migrate:1", "--mode", "job", "--env", new),
        ("job", "run", "migrate", "--env", new, "--dry-run"),
        ("job", "run", "migrate", "--env", new),
        ("service", "rm", "web", "--dry-run"),
        ("volume", "create", "other", "--label", label, "--dry-run"),
        ("secret", "create", "other", "--from-literal", MARKER, "--label", label, "--dry-run"),
        ("events",),
    ]
    printed |= {str(words): cli(*words) for words in others}

    assert [command for command, text in printed.items() if MARKER in text] == []
    assert [words for words in plans if MARKER not in cli(*words, "--show-values")] == []
    assert MARKER in cli(*plans[0], "-o", "json")


def test_the_plan_of_a_migration_has_no_values(
    cli: Cli, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    swarm = answers.swarm()
    for each in swarm["services"]:
        values = [f"TOKEN={MARKER}", f"HOST={MARKER}{{{{.Node.Platform.OS}}}}", f"{MARKER}"]
        each["Spec"]["TaskTemplate"]["ContainerSpec"] |= {"Env": values[:2], "Args": values}
    monkeypatch.setenv("DOCKER_HOST", f"unix://{tmp_path}/docker.sock")

    with running(tmp_path / "docker.sock", swarm):
        printed = cli("swarm", "import", str(tmp_path / "out"), "-o", "json")

    assert MARKER not in printed + "".join(p.read_text() for p in tmp_path.glob("out/**/*.md"))


def test_the_diff_of_a_module_shows_values_only_on_request(call: Call, tmp_path: Path) -> None:
    def diffs(version: int, **more: Any) -> list[str]:
        labels = {"labels": {"a": f"{MARKER}-{version}"}}
        compose = write(tmp_path, version)[2]
        options = [
            ("warren_apply", declaration(version)),
            ("warren_compose", {"src": [compose]}),
            ("warren_service", web(version)),
            ("warren_route", {"name": "www", **declaration(version)["routes"]["www"]}),
            ("warren_secret", {"name": "key", "value": "other", **labels}),
            ("warren_config", {"name": "app", "content": "a", **labels}),
            ("warren_volume", {"name": "data", **labels}),
            ("warren_node", {"name": "m1", **labels}),
            *([("warren_service", {"name": "web", "state": "absent"})] if version > 1 else []),
        ]
        results = call(*(task(name, each | more, check=True) for name, each in options)).results
        return [json.dumps([each["diff"], each.get("drift")]) for each in results]

    created = diffs(1)
    call(
        task("warren_apply", declaration(1) | {"wait": False}),
        task("warren_compose", {"src": [str(tmp_path / "compose.yaml")]}),
    )

    assert [text for text in (*created, *diffs(2)) if MARKER in text] == []
    assert [text for text in diffs(2, show_values=True) if MARKER not in text] == []


def test_a_plan_says_which_variables_are_added_changed_and_removed(cli: Cli, call: Call) -> None:
    def service(**env: str) -> dict[str, Any]:
        return {"name": "web", "image": "web:1", "env": env}

    call(task("warren_secret", {"name": "key", "value": "other"}))
    call(
        task("warren_service", service(CHANGED="1", EMPTIED="1", GONE="1", GONE_EMPTY="", SAME=""))
    )
    after = service(CHANGED="2", EMPTIED="", NEW="2", NEW_EMPTY="", SAME="")
    after["secrets"] = [{"name": "key", "env": "KEY"}]

    result = call(task("warren_service", after, check=True)).result
    words = ("--env=CHANGED=2", "--env=NEW=", "--env-rm=GONE", "--dry-run")
    printed = cli("service", "update", "web", *words)

    assert result["diff"]["before"].splitlines() == [
        f"env.{name}: (hidden)" for name in ("CHANGED", "EMPTIED", "GONE", "GONE_EMPTY")
    ]
    assert re.findall(".*env.*", result["diff"]["after"]) == [
        "env.CHANGED: (hidden) (changed)",
        "env.EMPTIED: (hidden) (changed)",
        "env.NEW: (hidden)",
        "env.NEW_EMPTY: (hidden)",
        "secrets[0].env: KEY",
    ]
    assert result["changes"][0] == {"path": "env.CHANGED", "before": "1", "after": "2"}
    assert re.findall(r"env\.(\w+) +\(hidden\) (.*)", printed) == [
        ("CHANGED", "(changed)"),
        ("GONE", "(removed)"),
        ("NEW", "(added)"),
    ]


def test_playbooks_show_values_only_on_request(
    playbook: Play, call: Call, environment: dict[str, str], tmp_path: Path
) -> None:
    environment["ANSIBLE_SHOW_CUSTOM_STATS"] = "true"
    job = {"name": "migrate", "image": "fails:1", "mode": "job", "job": {"backoff_limit": 0}}
    call(task("warren_service", web(1, wait=False)), task("warren_service", job))
    everything, service, _ = write(tmp_path, 2)
    runs = [
        ("deploy-service.yml", "--check", "--diff", "-e", f"@{service}"),
        ("remove-service.yml", "--check", "--diff", "-e", "service_name=web"),
        ("drift.yml", "--diff", "-e", f"drift_src={everything}"),
        # Ansible prints the whole result of a task that fails.
        ("run-job.yml", "-e", f"job_name=migrate run_env=TOKEN={MARKER} run_args={MARKER}"),
    ]

    outputs = [playbook(*words).output for words in runs]
    asked = [playbook(*words, "-e", "warren_show_values=yes").output for words in runs]

    assert [text for text in outputs if MARKER in text or "TOKEN" not in text] == []
    assert [text for text in asked if MARKER not in text] == []
    assert "env.TOKEN" in outputs[2].partition("CUSTOM STATS")[2]


def test_a_failed_task_has_no_values(call: Call) -> None:
    nowhere = {"constraints": ["node.name == none"]}

    failed = call(task("warren_service", web(1, placement=nowhere, wait_timeout=0.5)))

    assert MARKER not in json.dumps(failed.result)
    assert failed.result["service"]["env"] == {"TOKEN": "(hidden)"}


def test_the_dashboard_has_the_same_rule() -> None:
    script = (ROOT / "agent/warren/manager/gateway/dashboard/files/diff.js").read_text()

    assert f"/{redaction.SENSITIVE.pattern}/" in script


def test_the_values_of_an_env_file_do_not_mask_the_result(call: Call, tmp_path: Path) -> None:
    compose = Path(write(tmp_path, 1)[2])
    compose.write_text(f"{compose.read_text()}x-warren: {{env_file_secrets: true}}")
    (tmp_path / "db.env").write_text(f"TOKEN={MARKER}\nDATABASE=shop\nDEBUG=1\n")

    results = call(
        task("warren_compose", {"src": [str(compose)]}, diff=True),
        task("warren_apply", {"compose": [str(compose)]}),
    ).results

    services = [(each["changed"], each["services"][0]["service"]) for each in results]
    assert [(changed, each["name"], each["replicas"]) for changed, each in services] == [
        (True, "shop-db", 1),
        (False, "shop-db", 1),
    ]
    assert MARKER not in json.dumps(results)
