"""Tests `warren crd` and `warren custom-resource` on the documented declaration."""

import json
import re
from pathlib import Path

import pytest

from tests.harness import documented
from tests.unit.cli.command import CliResult, Run


@pytest.fixture
def declaration(tmp_path: Path) -> str:
    path = tmp_path / "databases.yml"
    path.write_text(documented.blocks_in("extend/custom-resources.md")[0])
    return str(path)


def cells(result: CliResult) -> list[list[str]]:
    return [re.split("  +", line.strip()) for line in result.out.splitlines()]


def test_objects_are_planned_applied_and_shown(warren: Run, declaration: str) -> None:
    planned = warren("apply", "-f", declaration, "--dry-run", "--show-values")
    redacted = warren("apply", "-f", declaration, "--dry-run")
    applied = warren("apply", "-f", declaration, "--owner", "shop")

    assert planned.out.splitlines()[-4:] == [
        "custom-resource database/orders: will be created",
        '  spec.engine    "postgres"',
        "  spec.replicas  2",
        '  spec.version   "16.10"',
    ]
    assert "16.10" not in redacted.out
    assert applied.out.splitlines() == [
        "custom-resource-definition database: created",
        "custom-resource database/orders: created",
    ]
    assert cells(warren("crd", "ls"))[1] == ["database", "yes", "1", "shop"]
    assert cells(warren("custom-resource", "ls"))[1][:2] == ["database/orders", "pending"]
    assert warren("custom-resource", "ls", "-q").out == "database/orders\n"
    shown = json.loads(warren("custom-resource", "inspect", "database/orders", "-o", "json").out)
    assert shown["spec"] == {"engine": "postgres", "replicas": 2, "version": "16.10"}


def test_a_kind_and_an_object_come_from_their_own_files(warren: Run, tmp_path: Path) -> None:
    (schema := tmp_path / "schema.yml").write_text("properties: {size: {type: number}}")
    (spec := tmp_path / "spec.json").write_text('{"size": 1e3}')

    defined = warren("crd", "apply", "disk", "--schema", str(schema))
    created = warren("custom-resource", "apply", "disk/a", "--spec", str(spec))
    kept = warren("custom-resource", "apply", "disk/a")
    in_use = warren("crd", "rm", "disk")
    removed = warren("custom-resource", "rm", "disk/a")

    assert (defined.out, created.out) == ("disk: created\n", "disk/a: created\n")
    assert (kept.out, removed.out) == ("disk/a: unchanged\n", "disk/a: removed\n")
    assert in_use.err == "warren: kind disk still has objects (a): remove them first\n"
    assert warren("crd", "rm", "disk") == CliResult(0, "disk: removed\n", "")


def test_a_controlled_object_remains_until_it_is_forced(warren: Run, declaration: str) -> None:
    warren("apply", "-f", declaration)

    waited = warren("custom-resource", "rm", "database/orders", "--wait-timeout", "0s")
    listed = warren("custom-resource", "ls", "database")
    forced = warren("custom-resource", "rm", "database/orders", "--force")

    assert waited == CliResult(
        1,
        "database/orders: deletion started; it remains until its controller has finished\n",
        "warren: custom resource database/orders is still being removed after 0s: no controller "
        "has reported on it; force the deletion to remove it without its controller\n",
    )
    assert cells(listed)[1][1] == "removing"
    assert forced == CliResult(0, "database/orders: removed\n", "")


def test_a_wrong_name_is_explained(warren: Run, declaration: str) -> None:
    warren("apply", "-f", declaration)

    assert warren("custom-resource", "ls", "Databases").err == (
        "warren: custom resource definition Databases not found (did you mean database?)\n"
    )
    assert warren("custom-resource", "inspect", "orders").err == (
        "warren: 'orders' is not KIND/NAME, such as database/orders\n"
    )
