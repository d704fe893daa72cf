"""Tests the refusals and warnings of preflight against a fake root directory."""

import json
import os
import re
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible.module_utils.testing import patch_module_args
from ansible_collections.warren.core.plugins.action.warren_preflight import python_problem
from ansible_collections.warren.core.plugins.module_utils.host import (
    dpkg,
    host_files,
    host_hardening,
    host_kernel,
    host_networks,
    host_system,
    programs,
    runtimes,
)
from ansible_collections.warren.core.plugins.modules import warren_preflight

TROUBLESHOOTING = Path(__file__).resolve().parents[3] / "docs/monitor/troubleshooting.md"
HOST = {
    "name": "Rocky Linux 9.5",
    "architecture": "arm64",
    "kernel": "5.10.0-33-arm64",
    "systemd": 247,
    "python": "3.9.2",
    "runtime": {"name": "portable"},
    "nft": True,
    "package_manager": "",
    "address": "192.0.2.1",
    "member": {},
    "memory_mb": 1,
    "disk_free_mb": 1,
}
OPTIONS = {"min_memory_mb": 0, "min_disk_mb": 0}
ALLOW = "allow perm=any all : dir=/opt/warren/\n"
DENY = "deny_audit perm=execute all : all\n"


@pytest.fixture
def root(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Returns an empty root directory. Programs in its usr/bin replace those of this machine."""
    monkeypatch.setattr(runtimes, "search_path", lambda: str(tmp_path / "usr/bin"))
    return tmp_path


def put(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(text.encode("latin-1"))


def install(root: Path, *names: str, script: str = "") -> None:
    for name in names:
        put(root, {f"usr/bin/{name}": f"#!/bin/sh\n{script}\n"})
        (root / "usr/bin" / name).chmod(0o755)


def documented(messages: list[str]) -> str:
    """Returns the only message, which must have an entry in the troubleshooting guide."""
    (message,) = messages
    quotes = re.findall(r"^\| `([^`]+)` \|", TROUBLESHOOTING.read_text(), re.MULTILINE)
    assert any(quote in message for quote in quotes), message
    return message


def test_a_host_without_any_files_or_programs_is_described(root: Path) -> None:
    facts = host_system.describe(root) | host_kernel.describe(root)

    names = ("distribution", "systemd", "package_manager", "nft", "memory_mb", "cgroup")
    assert [facts[name] for name in names] == ["", 0, "", False, 0, ""]


def test_a_host_without_dpkg_has_no_packages(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(root))

    assert dpkg.packages() == []


def test_output_that_is_not_utf_8_is_read(root: Path) -> None:
    install(root, "odd", script=r"printf 'caf\351'")

    assert programs.output(["odd"]) == "caf\ufffd"


def test_an_odd_os_release_is_read(root: Path) -> None:
    text = '# ID=no\nnonsense\nID=\'my\'\r\nVERSION_ID=1\nPRETTY_NAME="Caf\xe9 \\"1\\""\nEMPTY=\n'
    put(root, {"usr/lib/os-release": text})

    assert host_files.os_release(root) == {
        "ID": "my",
        "VERSION_ID": "1",
        "PRETTY_NAME": 'Caf\ufffd "1"',
        "EMPTY": "",
    }


def test_only_top_level_toml_strings_are_read(root: Path) -> None:
    text = "a = ['x']\n  root='/a#b' # c\n\"state\" = \"/\\\"s\"\n#b = 'c'\n[grpc]\nroot = '/no'\n"
    put(root, {"config.toml": text})

    assert host_files.toml_strings(root / "config.toml") == {"root": "/a#b", "state": '/"s'}


@pytest.mark.parametrize(
    ("distribution", "version", "known"),
    [
        ("debian", "12", True),
        ("debian", "13", True),
        ("ubuntu", "22.04", True),
        ("rocky", "10.1", True),
        ("debian", "11", False),
        ("ubuntu", "20.04", False),
        ("rhel", "8.10", False),
        ("", "", False),
    ],
)
def test_only_an_unknown_system_causes_a_warning(distribution: str, version: str, known: bool):
    host = {**HOST, "distribution": distribution, "version": version, "release": ""}

    found = host_system.system_warnings(host, ["trixie"])

    assert found == [] if known else documented(found).startswith("Rocky Linux 9.5 is not")


@pytest.mark.parametrize(
    ("change", "files", "remedy"),
    [
        ({"architecture": "armv7l"}, {"bin/sh": "\x7fELF\x01"}, "install a 64-bit system"),
        ({}, {"bin/sh": "\x7fELF\x01"}, "install the 64-bit edition"),
        ({"kernel": "5.4.0-200-generic"}, {}, "upgrade the kernel"),
        ({"systemd": 239}, {}, "upgrade the operating system"),
        ({"runtime": {"name": "system"}}, {}, "set ansible_python_interpreter"),
        ({"nft": False}, {}, "install the package nftables"),
    ],
)
def test_a_missing_ability_is_refused(
    root: Path, monkeypatch: pytest.MonkeyPatch, change: dict, files: dict, remedy: str
) -> None:
    def problems(host: dict[str, Any]) -> list[str]:
        return [
            *host_system.problems(host, OPTIONS, root),
            *host_system.version_problems(host, root),
            *host_system.program_problems(host, root),
        ]

    monkeypatch.setattr(os, "geteuid", lambda: 0)
    put(root, {"run/systemd/system/x": "", "bin/sh": "\x7fELF\x02"})
    install(root, "useradd")
    assert problems(HOST) == []
    put(root, files)

    assert remedy in documented(problems(HOST | change))


def test_nft_may_be_missing_if_it_can_be_installed_but_useradd_may_not(root: Path) -> None:
    found = host_system.program_problems(HOST | {"nft": False, "package_manager": "dnf"}, root)

    assert documented(found).startswith("the host has no useradd")


@pytest.mark.parametrize(
    ("os_release", "expected"),
    [("ID=pop\nID_LIKE='ubuntu debian'", "apt"), ("ID=fedora", "dnf"), ("ID_LIKE=suse", "zypper")],
)
def test_the_system_s_own_package_manager_is_preferred(root: Path, os_release: str, expected: str):
    put(root, {"etc/os-release": os_release})
    install(root, "apt-get", "dnf", "zypper")

    assert host_system.package_manager(root) == expected


def test_a_program_that_one_feature_needs_causes_a_warning(root: Path) -> None:
    put(root, {"usr/share/zoneinfo/UTC": ""})
    install(root, "tar", *host_system.FEATURE_PROGRAMS, script="echo 'tar (GNU tar) 1.34'")
    assert host_system.program_warnings(root) == []
    install(root, "tar", script="echo 'tar (busybox) 1.36'")

    found = host_system.program_warnings(root)

    assert documented(found) == "GNU tar is missing: install it for volume backups"


@pytest.mark.parametrize(
    ("code", "output", "found"),
    [(0, "Python 3.6.8\r\n", "is Python 3.6.8"), (127, "not found", "does not exist")],
)
def test_an_old_or_missing_python_is_refused(code: int, output: str, found: str) -> None:
    assert documented([python_problem("python3", code, output)]).startswith(f"python3 {found}, ")
    assert python_problem("python3", 0, "Python 3.10.1") == ""


@pytest.mark.parametrize(
    ("files", "remedy"),
    [
        ({"cgroup.controllers": "cpuset cpu io memory pids\n"}, ""),
        ({f"{name}/cgroup.procs": "" for name in ("cpu", "memory", "pids")}, ""),
        ({"cgroup.controllers": "cpuset cpu io pids\n"}, "(memory): add cgroup_enable=memory"),
        ({"cgroup.controllers": "cpuset memory\n"}, "(cpu, pids): enable them"),
        ({"cpu/cgroup.procs": "", "pids/cgroup.procs": ""}, "add cgroup_enable=memory"),
    ],
)
def test_missing_cgroup_controllers_are_refused(root: Path, files: dict, remedy: str) -> None:
    put(root / "sys/fs/cgroup", files)

    found = host_kernel.controller_problems(root)

    assert remedy in documented(found) if remedy else found == []


def test_fips_mode_is_refused(root: Path) -> None:
    put(root, {"proc/sys/crypto/fips_enabled": "0\n"})
    assert host_hardening.fips_problems(root) == []
    put(root, {"proc/sys/crypto/fips_enabled": "1\n"})

    assert "warren_preflight_allow_fips" in documented(host_hardening.fips_problems(root))


def test_noexec_is_checked_where_the_link_leads(root: Path, monkeypatch: pytest.MonkeyPatch):
    put(root, {"opt/other": "", "data/other": ""})
    flags = {root / "data": os.ST_NOEXEC}
    monkeypatch.setattr(os, "statvfs", lambda path: SimpleNamespace(f_flag=flags.get(path, 0)))
    assert host_hardening.noexec_problems(root) == []
    (root / "opt/warren").symlink_to("../data/not/yet")

    assert documented(host_hardening.noexec_problems(root)).startswith(f"{root}/data is mounted")


@pytest.mark.parametrize(
    ("state", "files", "refused"),
    [
        ("active", {"compiled.rules": DENY}, True),
        ("active", {"compiled.rules": DENY + ALLOW}, True),
        ("active", {"compiled.rules": f"#{ALLOW}{DENY}"}, True),
        ("active", {"compiled.rules": ALLOW + DENY}, False),
        ("active", {"fapolicyd.rules": ALLOW.replace("warren/", "") + DENY}, False),
        ("active", {"compiled.rules": DENY, "fapolicyd.conf": "permissive = 1\n"}, False),
        ("inactive", {"compiled.rules": DENY}, False),
    ],
)
def test_fapolicyd_needs_a_rule(root: Path, state: str, files: dict, refused: bool) -> None:
    put(root / "etc/fapolicyd", files)
    install(root, "systemctl", script=f"echo {state}")

    found = host_hardening.fapolicyd_problems(root)

    assert f"echo '{ALLOW.strip()}' >" in documented(found) if refused else found == []


def test_enforcing_selinux_causes_a_warning() -> None:
    assert host_hardening.selinux_warnings("permissive") == []
    assert "only with Debian" in documented(host_hardening.selinux_warnings("enforcing"))


@pytest.mark.parametrize(("device", "warned"), [("", True), ("eth0", True), ("lo", False)])
def test_nm_cloud_setup_causes_a_warning_unless_routing_is_intact(
    root: Path, device: str, warned: bool
) -> None:
    install(root, "ip", script=f"echo 10.92.0.0/16 dev {device} src 10.88.0.1" if device else "")
    assert host_networks.cloud_setup_warnings(root) == []
    put(root, {"etc/systemd/system/timers.target.wants/nm-cloud-setup.timer": ""})

    found = host_networks.cloud_setup_warnings(root)

    assert "systemctl disable" in documented(found) if warned else found == []


@pytest.mark.parametrize(
    ("installed", "allow_fips", "expected"),
    [
        ("", False, (True, False)),
        ("portable", False, (True, False)),
        ("system", False, (False, True)),
        ("", True, (False, False)),
    ],
)
def test_an_existing_debian_node_only_gets_a_warning(
    monkeypatch: pytest.MonkeyPatch, installed: str, allow_fips: bool, expected: tuple[bool, bool]
) -> None:
    monkeypatch.setattr(runtimes, "installed_name", lambda: installed)
    monkeypatch.setattr(host_hardening, "fips_problems", lambda: ["FIPS"])
    report = warren_preflight.Report()

    warren_preflight.check_abilities(report, HOST, {"allow_fips": allow_fips})

    assert ("FIPS" in report.problems, "FIPS" in report.warnings) == expected


def test_a_check_that_cannot_run_does_not_stop_the_others() -> None:
    report = warren_preflight.Report()

    report.refuse("the routes", host_networks.network_problems, {}, "heading\nnonsense")
    report.refuse("the rest", lambda: ["a problem"])

    assert documented(report.warnings).startswith("could not check the routes: IndexError")
    assert report.problems == ["a problem"]


def test_facts_that_cannot_be_gathered_are_refused(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(dpkg, "packages", lambda: dpkg.parse("nonsense"))

    with patch_module_args({}), pytest.raises(SystemExit):
        warren_preflight.main()

    result = json.loads(capsys.readouterr().out)
    assert "ValueError" in documented(result["problems"])
    assert "ansible_facts" not in result


def test_a_portable_host_without_nft_is_warned_that_it_needs_its_repositories():
    host = {"runtime": {"name": "portable"}, "nft": False, "package_manager": "dnf"}

    (warning,) = host_system.nft_warnings(host)

    assert "dnf will install nftables from the host's repositories" in warning
    assert host_system.nft_warnings(host | {"nft": True}) == []
    assert host_system.nft_warnings(host | {"runtime": {"name": "system"}}) == []
