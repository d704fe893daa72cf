"""Tests `warren apply` with complete declarations."""

import json
from pathlib import Path

import pytest
from warren.manager.context import cluster_of
from warren.model.certificates import AcmeSettings
from warren.model.rollouts import Strategy, UpdatePolicy
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

FILE = """
services: {web: {image: "web:1", secrets: [{name: db}]}}
secrets: {db: {value: hunter2}}
volumes: {data: {}}
"""


@pytest.mark.parametrize("output", ["table", "json"])
def test_a_plan_shows_values_unless_it_is_redacted(
    warren: Run, tmp_path: Path, output: str
) -> None:
    file = tmp_path / "shop.yml"
    file.write_text(
        """
        services:
          web: {image: "web:1", env: {A: hunter1}, args: [hunter2], ports: [{target: 80}]}
        routes: {shop: {host: a.example, service: web, port: 80, request_headers: {A: hunter3}}}
        secrets: {db: {value: a, labels: {a: hunter4}}}
        configs: {proxy: {content: a}}
        volumes: {data: {labels: {a: hunter5}}}
        nodes: {m1: {labels: {a: hunter6}}}
        cluster: {task_history: 3}
        """
    )
    words = ("apply", "-f", str(file), "--dry-run", "--show-values", "-o", output)

    plain, redacted = warren(*words), warren(*words, "--redact")

    assert (plain.out.count("hunter"), redacted.out.count("hunter")) == (6, 0), plain
    assert "web:1" in redacted.out


def test_a_directory_is_applied_and_pruned(
    warren: Run, manager: InMemoryManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("WARREN_ORIGIN", "pipeline 7")
    file = tmp_path / "shop.yml"
    file.write_text(FILE)
    words = ("apply", "-f", str(tmp_path), "--owner", "shop", "--prune")

    created = warren(*words)
    file.write_text("volumes: {data: {labels: {a: b}}}")
    planned = warren(*words, "--dry-run")
    data = json.loads(warren(*words, "--dry-run", "-o", "json").out)
    pruned = warren(*words)

    assert created.out.splitlines() == [
        "web: created, revision 1, 1 of 1 tasks running",
        "secret db: created",
        "volume data: created",
    ]
    at = data[0]["last_change"]["changed_at"]
    assert planned.out.splitlines() == [
        "volume data: will be changed",
        f"  last changed {at} by root, pipeline 7",
        "  labels.a  (hidden) (added)",
        "service web: would be removed",
        "secret db: would be removed",
    ]
    assert [each.get("removed") for each in data] == [None, "service web", "secret db"]
    assert pruned.out == "volume data: changed\nservice web: removed\nsecret db: removed\n"
    assert (manager.state.services, manager.state.secrets) == ({}, {})


def test_a_duplicate_service_is_rejected(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "web.yml"
    file.write_text("service: {name: web, image: 'web:1'}")

    ran = warren("apply", "-f", str(file), "-f", str(file))

    assert ran == CliResult(1, "", "warren: web.name: is declared more than once\n")
    assert manager.calls == []


def test_an_empty_declaration_prunes_nothing_unless_allowed(warren: Run, tmp_path: Path) -> None:
    file = tmp_path / "web.yml"
    file.write_text("service: {name: web, image: 'web:1'}")
    words = ("apply", "--owner", "shop", "--prune", "-f")
    warren(*words, str(file))
    file.write_text("services: []")

    refused = warren(*words, str(file))
    told = warren(*words, str(file), "--allow-empty")

    assert refused == CliResult(1, "", f"warren: {file}: contains no manifest\n")
    assert told.out == "service web: removed\n"


def test_acme_is_turned_on_in_an_existing_cluster(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.put(a_spec("web"))
    file = tmp_path / "acme.yml"
    file.write_text("cluster: {acme: {email: ops@shop.example}}\n")

    dry = warren("apply", "-f", str(file), "--dry-run")
    after_dry_run = cluster_of(manager.state).spec.acme
    real = warren("apply", "-f", str(file))

    assert (dry.code, dry.err, after_dry_run) == (0, "", AcmeSettings())
    assert (real.code, real.err) == (0, "")
    assert cluster_of(manager.state).spec.acme == AcmeSettings(email="ops@shop.example")


def test_deleted_keys_are_reported_until_they_are_pruned(warren, manager, tmp_path):
    file = tmp_path / "shop.yml"
    words = ("apply", "-f", str(file), "--owner", "shop")
    file.write_text("services: {web: {image: web:1, ports: [{target: 80, published: 8081}]}}")
    warren(*words)
    file.write_text("services: {web: {image: web:1}}")

    planned, applied = warren(*words, "--dry-run"), warren(*words)
    (data,) = json.loads(warren(*words, "--dry-run", "-o", "json").out)
    pruned = warren(*words, "--prune-keys")

    line = "service web: no longer declared but still set: ports; use --prune-keys"
    assert (line in planned.out, line in applied.err, line in pruned.err) == (True, True, False)
    assert data["undeclared_keys"] == ["ports"]
    assert manager.state.services["web"].spec.ports == ()


def test_older_managers_store_an_override_with_the_rest_of_update(warren, manager, tmp_path):
    manager.put(a_spec(update=UpdatePolicy(keep_revisions=3)))
    manager._log.known_version = 5
    file = tmp_path / "web.yml"
    file.write_text("services: {web: {image: web:9, update_override: {strategy: blue_green}}}")

    ran = warren("apply", "-f", str(file), "--detach")
    refused = warren("apply", "-f", str(file), "--owner", "shop", "--prune-keys")

    stored = manager.state.services["web"].spec.update
    assert stored == UpdatePolicy(strategy=Strategy.BLUE_GREEN, keep_revisions=3)
    assert "applies to later rollouts too" in ran.err
    assert (refused.code, "prune_keys: not all managers" in refused.err) == (1, True)


def test_an_apply_that_is_slower_than_the_first_attempt_reports_what_it_created(
    warren, tmp_path, monkeypatch
):
    monkeypatch.setattr("warren.client.calls.attempts.FIRST_ATTEMPT_TIMEOUT", 0.01)
    file = tmp_path / "many.yml"
    file.write_text(json.dumps({"configs": {f"k{n}": {"content": "x"} for n in range(300)}}))

    ran = warren("apply", "-f", str(file))

    assert ran.out.splitlines() == [f"config k{n}: created" for n in range(300)]
