"""Tests warren_security_check. tests/hosts/workloads runs audit.yml on hosts."""

import json
from pathlib import Path
from typing import Any

from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

HOSTS: dict[str, Any] = {
    "m1": {"security": {"node": "m1", "clock": False}},
    "m2": {"unreachable": True, "msg": "no route\nto host"},
    "m3": {},
}


def test_new_findings_fail_until_the_baseline_has_them(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.put(a_spec("db", env={"DB_PASSWORD": "hunter2"}))
    path = tmp_path / "baseline.yml"
    write = {"write_baseline": str(path)}

    failed = call(task("warren_security_check", {})).result
    planned = call(task("warren_security_check", write, check=True)).result
    assert not path.exists()
    written, again, passed = call(
        task("warren_security_check", write),
        task("warren_security_check", write),
        task("warren_security_check", {"baseline": str(path), "fail_on": "low"}),
    ).results

    assert failed["msg"].startswith("Security check failed (fail on high); new findings: 1 high")
    assert [each["changed"] for each in (planned, written, again)] == [True, True, False]
    assert planned["diff"]["after"] == path.read_text()
    assert passed["report"]["result"] == "passed"


def test_a_host_without_facts_is_never_passed(call: Call, tmp_path: Path) -> None:
    path = tmp_path / "report.json"

    result = call(task("warren_security_check", {"hosts": HOSTS, "reports": [str(path)]})).result

    report = json.loads(path.read_text())
    assert (result["failed"], report["result"]) == (True, "incomplete")
    assert [(each["check"], each["object"]) for each in report["findings"]] == [
        ("HOST-06", "host m1"),
        ("RUN-10", "cluster"),
    ]
    assert [(each["object"], each["reason"], each["error"]) for each in report["not_run"][:2]] == [
        ("host m2", "the host is unreachable: no route to host", True),
        ("host m3", "the host was not in the play", False),
    ]
    assert report["checks"][0]["status"] == "error"


def test_hosts_are_checked_without_a_cluster(call: Call, tmp_path: Path) -> None:
    options = {"hosts": HOSTS, "fail_on": "never", "endpoints": [f"unix://{tmp_path}/none.sock"]}

    report = call(task("warren_security_check", options)).result["report"]

    statuses = {each["id"]: each["status"] for each in report["checks"]}
    assert (statuses["HOST-06"], statuses["SVC-01"]) == ("failed", "error")
    assert "passed" not in statuses.values()


def test_a_host_of_another_cluster_is_an_error(call: Call) -> None:
    hosts = {"m1": {"security": {"cluster_id": "other"}}}

    report = call(task("warren_security_check", {"hosts": hosts})).result["report"]

    reason = "the host is in another cluster than demo; check the context"
    assert report["not_run"][0]["reason"] == reason
