"""Tests `warren import`, `--export-to` and imports in `warren apply` with an in-memory manager."""

import json
import re
from pathlib import Path

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

NO_PEERING = "import billing: peering west not found\n"


def test_an_import_is_created_listed_changed_and_removed(
    warren: Run, manager: InMemoryManager
) -> None:
    created = warren("import", "create", "billing", "--from", "west")
    vip = manager.state.imports["billing"].vip
    again = warren("import", "create", "billing", "--from", "west")
    planned = warren("import", "update", "billing", "--service", "pay", "--dry-run")
    changed = warren("import", "update", "billing", "--service", "pay")
    listed = warren("import", "ls")
    inspected = warren("import", "inspect", "billing", "-o", "json")
    planned_removal = warren("import", "rm", "billing", "--dry-run")
    removed = warren("import", "rm", "billing")
    twice = warren("import", "rm", "billing")

    assert created == CliResult(0, f"billing: created, {vip}, served by nobody\n", NO_PEERING)
    assert again == CliResult(
        1, "", "warren: import billing already exists; use warren import update to change it\n"
    )
    assert planned.out.splitlines() == [
        "import billing: will be changed",
        "  service  pay",
        "  billing: peering west not found",
        "exposure: calls to billing can now reach pay in the peered cluster west",
    ]
    assert changed.out == f"billing: changed, {vip}, served by nobody\n"
    assert [re.split("  +", line) for line in listed.out.splitlines()] == [
        ["NAME", "FROM", "SERVICE", "VIP", "SERVED BY", "PROBLEM"],
        ["billing", "west", "pay", vip, "nobody", "peering west not found"],
    ]
    assert json.loads(inspected.out)["from"] == ["west"]
    assert planned_removal.out.splitlines() == [
        "billing: would be removed",
        f"  billing: the name no longer resolves, and {vip} is released",
    ]
    assert removed == CliResult(0, "billing: removed\n", "")
    assert twice.err == "warren: import billing not found\n"


def test_wait_fails_with_the_reason_and_keeps_the_import(
    warren: Run, manager: InMemoryManager
) -> None:
    result = warren("import", "create", "web", "--from", "west", "--wait", "--wait-timeout", "0s")

    assert result.err == "warren: no peer serves import web after 0s: peering west not found\n"
    assert "web" in manager.state.imports


def test_an_empty_allow_from_clears_the_list(warren: Run, manager: InMemoryManager) -> None:
    warren("import", "create", "billing", "--from", "west", "--allow-from", "shop")

    warren("import", "update", "billing", "--allow-from", "")

    assert manager.state.imports["billing"].spec.allow_from == ()


def test_peerings_may_be_separated_by_commas(warren: Run, manager: InMemoryManager) -> None:
    warren("import", "create", "billing", "--from", "west, south", "--from", "north")
    warren("service", "create", "web", "web:1", "-d", "-p", "80", "--export-to", "east,south")

    assert manager.state.imports["billing"].spec.from_ == ("west", "south", "north")
    assert manager.state.services["web"].spec.export_to == ("east", "south")


def test_export_to_changes_in_place(warren: Run, manager: InMemoryManager) -> None:
    created = warren("service", "create", "web", "web:1", "-d", "-p", "80", "--export-to", "east")
    warren("service", "update", "web", "-d", "--export-to", "south")
    added = manager.state.services["web"]
    warren("service", "update", "web", "-d", "--no-export-to")

    assert created.err == (
        "web: export_to lists peering east, which does not exist, so it has no effect\n"
    )
    assert (added.spec.export_to, added.revision) == (("south",), 1)
    assert manager.state.services["web"].spec.export_to == ()


def test_service_inspect_mentions_the_import(warren: Run) -> None:
    warren("import", "create", "web", "--from", "west")
    only_imported = warren("service", "inspect", "web")
    warren("service", "create", "web", "web:1", "-d", "-p", "80")
    shared = warren("service", "inspect", "web", "-o", "json")

    assert "service web not found; it is only an import (see warren import ls)" in only_imported.err
    assert json.loads(shared.out)["fails_over_to"] == ["west"]


def test_apply_declares_resets_and_prunes_imports(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "east.yml"
    apply = ("apply", "-f", str(file), "--owner", "shop")
    file.write_text("imports: {billing: {from: west, service: pay}, old: {from: [west]}}")
    created = warren(*apply)
    vip = manager.state.imports["old"].vip

    file.write_text("imports: {billing: {from: west}}")
    planned = warren(*apply, "--prune", "--dry-run")
    warren(*apply, "--prune", "--prune-keys")

    assert created.out == "import billing: created\nimport old: created\n"
    assert planned.out.splitlines() == [
        "import billing: no changes",
        "  billing: peering west not found",
        "import billing: no longer declared but still set: service; use --prune-keys to reset "
        "them, or --forget-keys to keep them",
        "import old: would be removed",
        f"  old: the name no longer resolves, and {vip} is released",
    ]
    assert [(name, each.spec.service) for name, each in manager.state.imports.items()] == [
        ("billing", "")
    ]
