"""Tests Warren's AppArmor profile with Debian's parser. Loading it takes a virtual machine."""

import re
import subprocess
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import apparmor as host_apparmor
from warren.drivers.runtime import apparmor

from tests.contract import ROOT

PROFILE = ROOT / "roles/containerd/files/warren-default.apparmor"


@pytest.fixture(scope="module")
def patterns(apparmor_parser: Path) -> list[tuple[str, str]]:
    """Returns each pattern of the compiled profile with its regular expression."""
    includes = apparmor_parser.parent / "etc/apparmor.d"
    options = ["--skip-kernel-load", "--skip-cache", "--dump=rule-exprs", f"--Include={includes}"]
    features = f"--kernel-features={includes}/abi/3.0"
    done = subprocess.run(
        [apparmor_parser, *options, features, PROFILE], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return re.findall(r"^aare: (\S+) +-> +(\S+)$", done.stderr, re.MULTILINE)


@pytest.mark.parametrize(
    ("label", "is_peer"),
    [
        ("warren-default", True),
        ("crun//&warren-default", True),
        ("crun//&unconfined//&warren-default", True),
        ("warren-default//&youki", True),
        ("crun", False),
        ("unconfined", False),
        ("crun//&not-warren-default", False),
    ],
)
def test_a_task_may_signal_and_trace_only_labels_that_contain_its_profile(
    patterns: list[tuple[str, str]], label: str, *, is_peer: bool
) -> None:
    own, signal, ptrace = (regex for text, regex in patterns if apparmor.DEFAULT_PROFILE in text)

    matches = [bool(re.fullmatch(regex, label)) for regex in (signal, ptrace)]

    assert (own, matches) == (apparmor.DEFAULT_PROFILE, [is_peer, is_peer])


@pytest.mark.parametrize(
    ("path", "is_denied"),
    [
        ("/proc/sysrq-trigger", True),
        ("/proc/irq/1/smp_affinity", True),
        ("/proc/scsi/scsi", True),
        ("/proc/sys/vm/drop_caches", True),
        ("/proc/sys/kernel/core_pattern", True),
        ("/sys/kernel/uevent_helper", True),
        ("/sys/fs/bpf/map", True),
        ("/proc/1/oom_score_adj", False),
        ("/proc/sys/kernel/shmmax", False),
        ("/sys/fs/cgroup/cgroup.procs", False),
    ],
)
def test_a_task_may_not_write_to_settings_of_the_host(
    patterns: list[tuple[str, str]], path: str, *, is_denied: bool
) -> None:
    denials = [regex for text, regex in patterns if text.startswith(("/proc/", "/sys/"))]

    assert any(re.fullmatch(regex, path) for regex in denials) == is_denied


def test_worker_and_preflight_agree_on_whether_the_profile_can_be_used(tmp_path: Path) -> None:
    def observe() -> tuple[frozenset[str], bool, int]:
        state = host_apparmor.describe(tmp_path)
        is_used = state["usable"] and state["loaded"]
        return apparmor.loaded_profiles(tmp_path), is_used, len(host_apparmor.warnings(state))

    def write(path: str, text: str) -> None:
        (tmp_path / path).parent.mkdir(parents=True)
        (tmp_path / path).write_text(text)

    disabled = observe()
    write("sys/kernel/security/apparmor/profiles", "crun (unconfined)\nwarren-default (enforce)\n")
    without_parser = observe()
    write("sbin/apparmor_parser", "")

    assert [disabled, without_parser, observe()] == [
        (frozenset(), False, 0),
        (frozenset(), False, 1),
        ({"crun", "warren-default"}, True, 0),
    ]
