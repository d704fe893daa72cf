"""Uses the CLI as an operator who sets up a stack, and as the team that is limited to it."""

import json
from pathlib import Path

import pytest
from warren.client import issuing
from warren.client.client import connect
from warren.model.accesses import AccessRole
from warren.model.errors import Unavailable

from tests.harness.stacks import PAY, apply, context_for

PROJECT = """
name: shop
services:
  db: {image: "stays-db:1", volumes: ["rows:/rows", "./seed:/seed"]}
  web:
    image: stays-web:1
    ports: ["8100:80"]
    env_file: web.env
    secrets: [key]
    depends_on: [db]
volumes: {rows: }
secrets: {key: {file: key.txt}}
"""


@pytest.fixture
def succeed(warren):
    def run(*words):
        ran = warren(*words)
        assert ran.code == 0, (words, ran.err)
        return ran

    return run


@pytest.fixture
def teams(succeed, manager, config_dir, tmp_path, monkeypatch):
    """Creates the contexts `team` and `pr`, and the stack pay next to the project."""
    monkeypatch.chdir(tmp_path)
    Path("seed").mkdir()
    files = {"compose.yaml": PROJECT, "key.txt": "one", "web.env": "A=1\n", "seed/a": "1"}
    for name, text in files.items():
        Path(name).write_text(text)
    succeed("stack", "configure", "shop", "--published-ports", "8100-8199")
    succeed("stack", "configure", "pay", "--hosts", "pay.example")
    with connect() as operator:
        apply(operator, **PAY)
        context_for(manager, operator, config_dir, "team", AccessRole.DEPLOYER, "shop")
        context_for(manager, operator, config_dir, "pr", AccessRole.PLANNER, "shop")


def test_a_team_runs_its_compose_project_and_sees_nothing_else(succeed, teams, manager):
    index = manager.state.index
    planned = succeed("compose", "up", "--dry-run", "--context", "pr")
    assert ("shop-web" in planned.out, manager.state.index) == (True, index)

    shown = [
        succeed(*words.split(), "--context", "team").out
        for words in (
            "compose up",
            "compose ps",
            "compose logs",
            "compose restart",
            "compose stop",
            "compose start",
            "stack ls",
            "stack quotas",
            "service ls",
            "secret ls",
            "volume ls",
            "route ls",
            "config ls",
            "import ls",
            "image ls",
            "certificate ls",
            "identity ls",
            "job ls",
            "rollout ls",
            "cluster lease ls",
            "service inspect shop-web",
            "service history shop-web",
            "stack ps shop",
            "usage",
            "node ls",
            "cluster info",
            "problems",
            "events",
        )
    ]
    succeed("compose", "run", "--context", "team", "web", "migrate")
    succeed("compose", "exec", "--context", "team", "web", "true")
    succeed("compose", "down", "--volumes", "--context", "team")

    assert [each for each in shown if "pay" in each] == []
    assert sorted(manager.state.services) == ["pay-job", "pay-x"]
    assert [name for name, each in manager.state.volumes.items() if not each.removing] == ["pay-x"]


@pytest.mark.parametrize("dry_run", [(), ("--dry-run",)])
@pytest.mark.parametrize(
    ("quota", "scale", "needed"),
    [
        (4, "a=2 b=1 c=1", 5),
        (4, "a=1 b=2 c=1", 5),
        (4, "a=0 b=2 c=2", 0),
        (3, "a=0 b=2 c=1", 4),
        (3, "a=0 b=0 c=4", 4),
        (3, "a=0 b=0 c=3", 0),
        (2, "a=0 b=1 c=2", 0),
    ],
)
def test_each_wave_of_a_project_must_fit_the_quota(
    warren, succeed, teams, manager, quota, scale, needed, dry_run
):
    services = {
        "a": {"image": "stays-db:1", "environment": {"A": "1"}},
        "b": {"image": "stays-web:1", "depends_on": ["a"]},
        "c": {"image": "stays-web:1", "depends_on": ["b"], "deploy": {"replicas": 2}},
    }
    Path("compose.yaml").write_text(json.dumps({"name": "shop", "services": services}))
    succeed("compose", "up", "--context", "team")
    succeed("stack", "configure", "shop", "--quota-tasks", str(quota))
    services["a"]["environment"] = {"A": "2"}
    Path("compose.yaml").write_text(json.dumps({"name": "shop", "services": services}))
    before = {name: each.spec for name, each in manager.state.services.items()}

    flags = [f"--scale={each}" for each in scale.split()]
    ran = warren("compose", "up", "--context", "team", *flags, *dry_run)

    after = {name: each.spec for name, each in manager.state.services.items()}
    assert (ran.code, after == before) == (int(needed > 0), bool(needed or dry_run)), ran.err
    assert (f"would need {needed} tasks, but its quota is {quota}" in ran.err) == (needed > 0)


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("volume rm pay-x", "team is limited to the stack shop, and cannot"),
        ("stack rm pay --volumes", "team is limited to the stack shop, and cannot"),
        ("exec pay-x -- env", "cannot enter service pay-x: its name must start with shop-"),
        ("access ls", "cannot call ListAccesses, which concerns the whole cluster"),
        ("stack configure shop --quota-tasks 0", "ApplyCluster requires the role"),
    ],
)
def test_a_denial_names_the_stack(warren, teams, manager, monkeypatch, words, expected):
    monkeypatch.delenv("WARREN_ENDPOINTS")
    monkeypatch.setenv("WARREN_CONTEXT", "team")
    index = manager.state.index

    ran = warren(*words.split())

    assert (ran.code != 0, expected in ran.err, manager.state.index) == (True, True, index), ran.err


def test_settings_change_one_at_a_time(succeed, teams):
    succeed("stack", "configure", "pay", "--quota-tasks", "9", "--shared-secrets", "a,b")
    dry = succeed("stack", "configure", "pay", "--remove", "--dry-run")
    lowered = succeed("stack", "configure", "pay", "--quota-tasks", "1", "--hosts", "")

    pay = json.loads(succeed("cluster", "info", "-o", "json").out)["stacks"]["pay"]
    assert (pay["hosts"], pay["shared"]["secrets"], pay["quota"]["tasks"]) == ([], ["a", "b"], 1)
    assert "stacks.pay.hosts  [pay.example] ->" in dry.out
    assert "(changed)" not in dry.out
    assert "the stack pay has 2 tasks, above its quota of 1 task;" in lowered.err
    assert [line.split()[:3] for line in succeed("stack", "quotas").out.splitlines()] == [
        ["STACK", "TASKS", "CPUS"],
        ["pay", "2/1", "0/-"],
        ["shop", "0/-", "0/-"],
    ]


def test_issuing_lists_the_objects_that_a_credential_reaches(succeed, teams):
    objects = [
        "service pay-job",
        *(f"{kind} pay-x" for kind in ("service", "route", "secret", "config", "volume")),
    ]

    issued = succeed("access", "issue", "ci", "--role", "deployer", "--stack", "pay", "--file", "f")
    token = succeed("token", "create", "page", "--stack", "shop,pay")

    assert issued.err == f"limited to pay: {', '.join(objects)}\n"
    assert token.out.count("\n") == 1
    assert succeed("access", "can", "ci").out.splitlines()[1:] == [f"  {each}" for each in objects]
    assert "viewer (stacks pay, shop)" in succeed("access", "ls").out


@pytest.mark.parametrize("words", ["access issue", "token create"])
def test_no_credential_is_issued_if_its_objects_cannot_be_listed(
    warren, teams, manager, monkeypatch, words
):
    def fail(*_):
        raise Unavailable("the cluster has no leader")

    monkeypatch.setattr(issuing, "objects_in", fail)
    before = set(manager.state.accesses)

    ran = warren(*words.split(), "ci", "--role", "deployer", "--stack", "shop")

    assert ("the cluster has no leader" in ran.err, set(manager.state.accesses)) == (True, before)
