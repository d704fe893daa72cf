"""Tests the exposure diff in the plans of commands, and `--fail-on exposure`."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

GATE = ("--fail-on", "exposure")
REFUSED = "warren: the change is refused because it adds exposure: "
OFFICE = "192.0.2.0/24"
PLAIN = {"image": "a:1", "drain_delay": "0s", "update": {"monitor": "0s"}}
SITE = {"host": "a.example", "tls": "off"}
WEB = {**PLAIN, "ports": [{"target": 80}], "allow_from": ["db"], "routes": [SITE]}
ADMIN = {**SITE, "path": "/admin", "service": "web", "allow": [OFFICE]}
DB = {**PLAIN, "ports": [{"target": 5432, "published": 5432}], "allow_from": [OFFICE]}
LOSES = "a.example/admin of web loses its allow list"


def write(directory: Path, file: str = "all.yml", **sections: Any) -> str:
    (directory / file).write_text(yaml.safe_dump(sections))
    return str(directory / file)


def exposure(text: str) -> list[str]:
    lines = text.splitlines()
    return [line.removeprefix("exposure: ") for line in lines if line.startswith("exposure: ")]


@pytest.fixture(autouse=True)
def deployed(warren: Run, tmp_path: Path) -> None:
    secrets = {"key": {"value": "hunter2"}}
    reads = {**DB, "secrets": [{"name": "key"}]}
    for db in (reads, {**DB, "secrets": []}):
        sections = {"services": {"web": WEB, "db": db}, "routes": {"admin": ADMIN}}
        file = write(tmp_path, **sections, secrets=secrets)
        assert warren("apply", "-f", file, "--owner", "shop").code == 0


@pytest.mark.parametrize(
    ("words", "line"),
    [
        (("route", "rm", "admin"), LOSES),
        (
            ("route", "update", "admin", "--allow", "0.0.0.0/0"),
            "/admin of web becomes reachable from any IPv4 address",
        ),
        (("service", "update", "db", "--allow-from", "web"), "db becomes reachable from web"),
        (("service", "create", "c", "a:1", "--user", "0"), "c now runs as root"),
        (("rollout", "rollback", "db"), "db can now read secret key"),
        (("node", "update", "m1", "--edge"), "every route becomes reachable on node m1"),
        (("secret", "share", "key", "--export-to", "west"), "west can now read secret key"),
        (("import", "create", "web", "--from", "west"), "web in the peered cluster west"),
        (("cluster", "update", "--trusted-proxies", OFFICE), "that allow lists of routes check"),
    ],
)
def test_a_command_shows_its_exposure_and_the_gate_refuses_it(
    warren: Run, manager: InMemoryManager, words: tuple[str, ...], line: str
) -> None:
    audit = manager.state.audit

    plan, gated = warren(*words, "--dry-run"), warren(*words, "--dry-run", *GATE)
    data = json.loads(warren(*words, "--dry-run", "-o", "json", *GATE).out)
    real = warren(*words, *GATE)

    (shown,) = exposure(plan.out)
    assert shown.endswith(line)
    assert (plan.code, gated.code, gated.out) == (0, 1, plan.out)
    assert gated.err == f"{plan.err}{REFUSED}{shown}\n"
    assert (data[0] if isinstance(data, list) else data)["exposure"] == [shown]
    assert (real.code, real.out, real.err) == (1, "", f"{REFUSED}{shown}\n")
    assert manager.state.audit == audit
    assert warren(*words).code == 0


@pytest.mark.parametrize("words", [("service", "rm", "staff"), ("stack", "rm", "staff")])
def test_a_removal_that_leaves_a_path_to_another_service_is_refused(
    warren: Run, manager: InMemoryManager, tmp_path: Path, words: tuple[str, ...]
) -> None:
    staff = {**WEB, "routes": [{**SITE, "path": "/staff", "allow": [OFFICE]}]}
    file = write(tmp_path, services={"staff": staff})
    assert warren("apply", "-f", file, "--owner", "staff").code == 0

    plan, real = warren(*words, "--dry-run", "-o", "json"), warren(*words, *GATE)

    line = "a.example/staff of web becomes reachable from any address"
    assert json.loads(plan.out)[0]["exposure"] == [line]
    assert (real.code, real.err) == (1, f"{REFUSED}{line}\n")
    assert not manager.state.services["staff"].removing


def test_a_change_that_opens_nothing_passes_the_gate(warren: Run, manager: InMemoryManager) -> None:
    words = ("service", "update", "db", "--image", "a:2", *GATE)

    plan, real = warren(*words, "--dry-run", "-o", "json"), warren(*words)

    assert (plan.code, "exposure" in json.loads(plan.out)[0], real.code) == (0, False, 0)
    assert manager.state.services["db"].spec.image == "a:2"


def test_a_declaration_is_judged_as_a_whole(warren: Run, tmp_path: Path) -> None:
    moved = {**WEB, "routes": [SITE, {**SITE, "path": "/admin", "allow": [OFFICE]}]}
    prune = ("--owner", "shop", "--prune", *GATE)
    files = [
        write(tmp_path, f"{number}.yml", services={"web": web, "db": DB})
        for number, web in enumerate((WEB, moved))
    ]

    pruned, kept = (warren("apply", "-f", file, *prune) for file in files)

    assert (pruned.code, pruned.err, kept.code) == (1, f"{REFUSED}{LOSES}\n", 0)


def test_several_removals_are_refused_before_the_first_one(
    warren: Run, manager: InMemoryManager
) -> None:
    assert warren("route", "create", "other", "--host", "b.example", "--service", "web").code == 0

    refused = warren("route", "rm", "other", "admin", *GATE)

    assert (refused.code, sorted(manager.state.routes)) == (1, ["admin", "other"])


def test_compose_is_refused_before_its_first_wave(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    services = {
        "first": {"image": "a:1"},
        "last": {"image": "a:1", "depends_on": ["first"], "ports": ["8080:8080"]},
    }
    up = ("compose", "-f", write(tmp_path, "compose.yaml", name="app", services=services), "up")

    plan, real = warren(*up, "--dry-run", *GATE), warren(*up, *GATE)

    assert "port 8080 of app-last becomes reachable from any IPv4 address" in exposure(plan.out)
    assert (plan.code, real.code, sorted(manager.state.services)) == (1, 1, ["db", "web"])


@pytest.mark.parametrize("more", [(), ("--dry-run",)])
def test_the_gate_refuses_when_the_managers_are_too_old_to_judge(
    warren: Run, manager: InMemoryManager, more: tuple[str, ...]
) -> None:
    manager.downgrade_managers(6)

    refused = warren("service", "update", "db", "--image", "a:2", *GATE, *more)

    message = "warren: fail_on: not all managers have been upgraded yet; run upgrade.yml\n"
    assert (refused.code, refused.err) == (1, message)
