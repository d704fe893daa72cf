"""Runs the commands of docs/extend/custom-resources.md, and watches a kind across a change of
leader.
"""

import json
import re
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest
from warren.model import declarations
from warren.model.errors import DeadlineExceeded, NotFound, Unavailable
from warren.reports import custom_resource_reports

from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.shared import on_host
from tests.harness.waiting import wait_until

PAGE = (ROOT / "docs/extend/custom-resources.md").read_text()
KIND = "database"


def block(language: str) -> str:
    return re.search(rf"^```{language}\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)[1]


@pytest.fixture
def declaration(client, tmp_path):
    """Yields the documented declaration as a file, and removes its kind afterwards."""
    path = tmp_path / "databases.yml"
    path.write_text(block("yaml"))
    yield path
    with suppress(NotFound):
        owner = declarations.Ownership(owner="resources-test", prune=True, allow_empty=True)
        for each in client.list_custom_resources(KIND):
            client.delete_custom_resource(KIND, each.spec.name, force=True)
        client.apply_declaration(declarations.Declaration(), owner)
        client.delete_custom_resource_definition(KIND)


def test_the_documented_commands_work(client, declaration: Path):
    done = subprocess.run(
        ("bash", "-euo", "pipefail", "-c", block("sh")),
        cwd=declaration.parent,
        capture_output=True,
        text=True,
        check=False,
    )

    print(done.stdout)
    assert (done.returncode, done.stderr) == (0, "")
    assert "custom-resource database/orders: will be created" in done.stdout
    assert re.search(r"^database/orders +pending +\S+ +shop", done.stdout, re.MULTILINE)
    assert "version: '16.10'" in done.stdout
    assert done.stdout.endswith("database/orders: removed\ndatabase: removed\n")
    assert KIND not in [each.spec.name for each in client.list_custom_resource_definitions()]


def test_the_playbooks_plan_apply_and_report_drift(client, declaration, playbook):
    given = ("-e", f"@{declaration}", "-e", "deploy_owner=resources-test")

    planned = playbook("deploy-service.yml", *given, "--check", "--diff")
    defined = [each.spec.name for each in client.list_custom_resource_definitions()]
    applied = playbook("deploy-service.yml", *given)
    again = playbook("deploy-service.yml", *given)
    client.delete_custom_resource(KIND, "orders", force=True)
    drift = playbook("drift.yml", "-e", f"drift_src={declaration}")

    assert "+spec.version: (hidden)" in planned.stdout
    assert KIND not in defined
    assert "custom-resource database/orders: changed" in applied.stdout
    assert "changed=0" in again.stdout
    assert "drift detected in custom-resource database/orders" in drift.stdout


def test_a_watch_and_the_schema_survive_the_loss_of_the_leader(client, declaration):
    run("warren", "apply", "-f", str(declaration))
    large = {"engine": "postgres", "version": "x" * 60_000, "replicas": 2**63 - 1}
    manifests = [{"kind": KIND, "name": f"large-{number}", "spec": large} for number in range(40)]
    client.apply_declaration(declarations.parse({"custom_resources": manifests}, str.encode))
    first = next(client.watch_custom_resources(KIND, timeout=30))
    old = client.get_cluster().leader

    def has_new_leader():
        with suppress(Unavailable, DeadlineExceeded):
            return client.get_cluster().leader not in ("", old)

    on_host(old, "systemctl stop warren-manager")
    try:
        wait_until(has_new_leader, seconds=60)
        client.delete_custom_resource(KIND, "orders", force=True)
        resumed = next(client.watch_custom_resources(KIND, after=first.cursor, timeout=30))
        with pytest.raises(subprocess.CalledProcessError) as refused:
            run("warren", "custom-resource", "apply", "database/empty")
    finally:
        on_host(old, "systemctl start warren-manager")
    wait_until(lambda: all(each.reachable for each in client.get_cluster().managers), seconds=60)

    def restarted_manager_has_them():
        command = "warren custom-resource ls database --stale -o json 2>/dev/null || echo []"
        listed = json.loads(on_host(old, command))
        return listed == list(map(custom_resource_reports.report, resumed.resources))

    assert (first.reset, len(first.resources)) == (True, 41)
    assert (resumed.reset, len(resumed.resources)) == (True, 40)
    assert custom_resource_reports.report(resumed.resources[0])["spec"] == large
    assert refused.value.stderr == "warren: database/empty.spec.engine: is required\n"
    wait_until(restarted_manager_has_them, seconds=30)
