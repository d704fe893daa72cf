"""Runs audit.yml, with its isolation tests, on hosts whose settings the tests weaken and fix."""

import json
import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.client.client import Client, connect
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest

from tests.harness.commands import changed_hosts
from tests.harness.shared import FLEET, HOSTS, REGISTRY, on_host

Playbook = Callable[..., subprocess.CompletedProcess[str]]
Audit = Callable[..., tuple[int, Any]]
TIMEOUT = timedelta(minutes=2)
SERVICES = {"audited-db": ("w1", ["audited-db"]), "audited-other": ("w2", [])}
SSHD_FILE = "/etc/ssh/sshd_config.d/00-hardening.conf"
FIREWALL = """nft -f - <<END
table inet audited {
  chain input {
    type filter hook input priority 0; policy drop;
    ip saddr != 10.88.0.0/14 accept
    ct state established,related accept
    th dport 53 accept
  }
}
END"""
NO_POLICY = "nft insert rule ip warren_guard forward accept comment audited"
RESTORE_POLICY = (
    "nft delete rule ip warren_guard forward handle "
    "$(nft -a list chain ip warren_guard forward | awk '/audited/ {print $NF}')"
)


@pytest.fixture(scope="module", autouse=True)
def services() -> Iterator[None]:
    with connect(context=FLEET) as client:
        for name, (node, allow_from) in SERVICES.items():
            apply(client, name, node, allow_from)
        for name in SERVICES:
            wait_service(client, name, timeout=TIMEOUT)
        yield
        for name in SERVICES:
            client.delete_service(name)
        for name in SERVICES:
            wait_service_gone(client, name, timeout=TIMEOUT)


def apply(client: Client, name: str, node: str, allow_from: list[str]) -> None:
    service = {
        "name": name,
        "image": f"{REGISTRY}/hello:1",
        "ports": [{"target": 8080}],
        "health": {"tcp": {"port": 8080}, "interval": "1s", "timeout": "1s"},
        "allow_from": allow_from,
        "placement": {"constraints": [f"node.name == {node}"]},
    }
    client.apply_service(*manifest.parse_service(service))


@pytest.fixture
def audit(playbook: Playbook, tmp_path: Path) -> Audit:
    """Returns a function that runs the playbook, and returns its exit code and its report."""

    def run(*options: str) -> tuple[int, Any]:
        path = tmp_path / "report.json"
        path.unlink(missing_ok=True)
        done = playbook("audit.yml", "-e", f"audit_report={path}", *options)
        assert path.exists(), done.stdout + done.stderr
        return done.returncode, json.loads(path.read_text())

    return run


@contextmanager
def changed(host: str, change: str, undo: str) -> Iterator[None]:
    on_host(host, change)
    try:
        yield
    finally:
        on_host(host, undo)


def fixes(report: Any, *objects: str) -> dict[str, str]:
    """Returns the fix of each new finding of the objects, by check and item."""
    return {
        f"{each['check']} {each['item']}".strip(): each["fix"]
        for each in report["findings"]
        if each["object"] in objects and not each["accepted"]
    }


def not_run(report: Any, subject: str) -> list[str]:
    return [each["reason"] for each in report["not_run"] if each["object"] == subject]


def test_new_weaknesses_are_found_and_fixes_clear_findings(audit: Audit, tmp_path: Path) -> None:
    baseline = tmp_path / "baseline.yml"
    options = ("-e", "audit_isolation=yes", "-e", f"audit_baseline={baseline}")
    _, first = audit("-e", "audit_isolation=yes", "-e", f"audit_write_baseline={baseline}")
    key, socket = "/var/lib/warren/mesh.key", "/run/containerd/containerd.sock"

    with (
        changed("w1", NO_POLICY, RESTORE_POLICY),
        changed("w1", f"chmod o+r {key} {socket}", f"chmod 600 {key}; chmod 660 {socket}"),
        changed("w1", f"echo PermitRootLogin yes > {SSHD_FILE}", f"rm {SSHD_FILE}"),
    ):
        code, weak = audit(*options)
        found = fixes(weak, "host w1", "service audited-db")
        commands = [re.findall("`(.*?)`", fix)[0] for fix in found.values() if "chmod" in fix]
        on_host("w1", " && ".join((*commands, f"echo PasswordAuthentication no > {SSHD_FILE}")))
        with changed("w1", FIREWALL, "nft delete table inet audited"):
            _, after = audit(*options)

    assert [each for each in first["findings"] if each["severity"] == "high"] == []
    assert (first["result"], not_run(first, "service audited-db")) == ("passed", [])
    assert [each for each in first["findings"] if each["check"] in ("ISO-03", "RUN-10")] == []
    assert not_run(first, "node w1") == []
    assert code != 0
    assert set(found) == {
        *("HOST-01 PermitRootLogin", f"HOST-09 {key}", f"RUN-01 {socket}"),
        *("ISO-02 task", "ISO-02 vip"),
    }
    assert fixes(after, "host w1") == {}
    assert [" ".join(each.values()).strip() for each in after["fixed"]] == [
        "HOST-02 host w1 PasswordAuthentication",
        "HOST-03 host w1",
    ]


def test_an_unreachable_host_is_an_error_and_stops_nothing_else(
    audit: Audit, tmp_path: Path
) -> None:
    inventory = tmp_path / "closed.yml"
    proxy = {"ansible_ssh_args": "-o ControlPath=none -o ProxyCommand=false"}
    inventory.write_text(json.dumps({"warren_managers": {"hosts": {"m1": proxy}}}))

    code, report = audit("-i", str(inventory), "--limit", "!w2")

    assert (code != 0, report["result"]) == (True, "incomplete")
    assert not_run(report, "host m1")[0].startswith("the host is unreachable: ")
    assert not_run(report, "host w2") == ["the host was not in the play"]
    assert "HOST-03" in fixes(report, "host w1")


def test_check_mode_prints_the_report_and_changes_no_file(
    playbook: Playbook, tmp_path: Path
) -> None:
    path = tmp_path / "report.html"
    on_host("w2", "touch /run/audited")

    done = playbook("audit.yml", "--check", "--diff", "-e", f"audit_report={path}")

    newer = "find /etc /var/cache /var/lib/apt /var/log/apt /opt -type f -newer /run/audited"
    assert on_host("w2", f"{newer}; rm /run/audited") == ""
    assert (done.returncode, path.exists()) == (0, False)
    assert "HOST-03" in done.stdout
    assert changed_hosts(done.stdout) == dict.fromkeys(("localhost", *HOSTS), 0)
