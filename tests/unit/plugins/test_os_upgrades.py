"""Tests how the output of package managers is read. tests/hosts/os_upgrades runs the real ones."""

import os
import time
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import os_upgrades

DNF_4 = """\
Dependencies resolved.
================================================================================
 Package                        Arch       Version           Repository    Size
================================================================================
Installing:
 kernel                         x86_64     5.14.0-503.el9    baseos       2.0 M
Upgrading:
 python3-setuptools-with-a-very-long-name
                                noarch     53.0.0-13.el9     baseos       467 k
Installing dependencies:
 kernel-core                    x86_64     5.14.0-503.el9    baseos        18 M
Skipping packages with broken dependencies:
 broken                         noarch     2-1               local        6.0 k

Transaction Summary
Operation aborted.
"""
DNF_5 = """\
Package           Arch   Version         Repository      Size
Upgrading:
 bash             x86_64 5.2.37-1.fc42   updates      8.2 MiB
   replacing bash x86_64 5.2.32-1.fc42   fedora       8.2 MiB

Transaction Summary:
 Upgrading:          1 package
Operation aborted by the user.
"""


@pytest.fixture
def programs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr(os_upgrades, "LOCK_RETRY_SECONDS", 0)
    return tmp_path


def fake(program: Path, output: str, code: int, first: str = "") -> None:
    program.write_text(f"#!/bin/sh\n{first}\ncat <<'END'\n{output}\nEND\nexit {code}\n")
    program.chmod(0o755)


@pytest.mark.parametrize(
    ("output", "code", "names"),
    [
        (DNF_4, 1, ["kernel", "python3-setuptools-with-a-very-long-name", "kernel-core"]),
        (DNF_5, 1, ["bash"]),
        ("Skipping packages with broken dependencies:\n broken noarch\nNothing to do.", 0, []),
        ('Error: There are no enabled repositories in "/etc/yum.repos.d".', 1, []),
    ],
)
def test_dnf_lists_what_it_would_install(
    programs: Path, output: str, code: int, names: list[str]
) -> None:
    fake(programs / "dnf", output, code)

    assert os_upgrades.Dnf(0).pending(refresh=True) == names


def test_a_failure_of_dnf_is_not_mistaken_for_upgrades_or_a_reboot(programs: Path) -> None:
    fake(programs / "dnf", "Error: Failed to download metadata", 1)

    with pytest.raises(os_upgrades.UpgradeError, match="exit code 1: Error: Failed to download"):
        os_upgrades.Dnf(0).pending(refresh=True)
    assert not os_upgrades.Dnf(0).requests_reboot()


@pytest.mark.parametrize(
    "cause",
    [
        "Failed to download metadata for repo 'gone': Cannot download repomd.xml",
        'There are no enabled repositories in "/etc/yum.repos.d".',
    ],
)
def test_a_repository_that_dnf_skips_is_reported(programs: Path, cause: str) -> None:
    fake(programs / "dnf", f"Error: {cause}\nNothing to do.", 0)
    dnf = os_upgrades.Dnf(0)

    assert (dnf.pending(refresh=True), dnf.failed_downloads) == ([], [cause])


def test_a_lock_is_waited_for_until_the_timeout(programs: Path) -> None:
    locked = f"if rm {programs}/lock; then echo E: Could not get lock; exit 100; fi"
    fake(programs / "apt-get", "Inst curl [1] (2 Debian)\nConf curl (2 Debian)", 0, locked)

    (programs / "lock").touch()
    assert os_upgrades.Apt(60).pending(refresh=True) == ["curl"]
    (programs / "lock").touch()
    with pytest.raises(os_upgrades.UpgradeError, match="Could not get lock"):
        os_upgrades.Apt(0).pending(refresh=True)


@pytest.mark.parametrize(
    ("image", "since_boot", "expected"),
    [
        ("boot/vmlinuz-6.8.0-100-generic", True, True),
        ("lib/modules/6.8.0-100-generic/vmlinuz", True, True),
        ("boot/vmlinuz-6.8.0-99-generic", True, True),
        ("boot/vmlinuz-6.8.0-100-generic", False, False),
        ("boot/vmlinuz-6.8.0-9-generic", True, False),
        ("boot/vmlinuz-0-rescue-8f3a", True, False),
    ],
)
def test_only_a_kernel_installed_since_the_boot_needs_a_reboot(
    tmp_path: Path, image: str, since_boot: bool, expected: bool
) -> None:
    booted_at = int(time.time()) + (-1000 if since_boot else 1000)
    init = "1 (systemd) S" + " 0" * 30
    for name, text in {image: "", "proc/stat": f"btime {booted_at}\n", "proc/1/stat": init}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)

    assert os_upgrades.has_new_kernel("6.8.0-99-generic", tmp_path) == expected
