"""Tests the `--security-*` options and their `inspect` output against an in-memory manager."""

import yaml
from warren.model.security import Capabilities, Device, Security

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run


def test_options_set_the_security_settings_of_a_service(
    warren: Run, manager: InMemoryManager
) -> None:
    created = warren(
        *("service", "create", "web", "web:1", "--detach", "--init", "--security-hardened"),
        *("--security-capabilities-add", "CHOWN", "--security-ulimits", "nofile=1024:4096"),
        *("--security-devices", "path=/dev/kvm", "--extra-hosts", "nas=192.0.2.9"),
    )
    spec = manager.state.services["web"].spec
    changed = warren("service", "update", "web", "--detach", "--security-no-new-privileges")
    inspected = yaml.safe_load(warren("service", "inspect", "web").out)

    assert (created.code, changed.code) == (0, 0), created.err + changed.err
    assert (spec.init, spec.extra_hosts) == (True, {"nas": "192.0.2.9"})
    assert spec.security == Security(
        hardened=True,
        capabilities=Capabilities(add=("CHOWN",)),
        ulimits={"nofile": "1024:4096"},
        devices=(Device(path="/dev/kvm"),),
    )
    assert inspected["security"]["devices"][0]["path"] == "/dev/kvm"
    assert inspected["hardening"] == {
        "read_only": True,
        "capabilities": {"add": ["NET_BIND_SERVICE", "CHOWN"], "drop": ["ALL"]},
        "pids": 2048,
        "tmpfs": ["/run", "/tmp"],
    }


def test_an_unknown_capability_is_rejected_in_one_line(warren: Run) -> None:
    refused = warren("service", "create", "web", "web:1", "--security-capabilities-add", "SYS_ADMN")

    reason = "'SYS_ADMN' is not a capability (did you mean SYS_ADMIN?)"
    assert refused == CliResult(1, "", f"warren: web.security.capabilities.add[0]: {reason}\n")
