"""Tests that installing packages removes nothing, and leaves held or provided packages alone.

The real apt resolves package lists that these tests create. It changes nothing.
"""

import re
import subprocess
import sys
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import apt, dpkg, packages

DOCKER = """\
Package: containerd.io
Status: install ok installed
Version: 1.7.27-1
Provides: containerd, runc
Conflicts: containerd, runc

Package: docker-ce
Status: install ok installed
Version: 5:28.0
Depends: containerd.io
"""
OFFERED = """\
Package: containerd
Version: 1.7.24
Depends: runc

Package: runc
Version: 1.1.15

Package: tini
Version: 0.19
"""
LISTING = """\
containerd.io|1.7.27-1|ii |containerd, runc (= 1.2)|containerd, runc, docker.io (<< 20)|
unbound|1.17.1|hi |||unbound-old
conntrack|1.4.7|rc |||
kmod|30|iF |||
iproute2|6.1|ii |arpd||
"""


def with_rest(stanzas: str) -> str:
    """Adds the required fields that do not matter here to every stanza."""
    rest = "Architecture: amd64\nMaintainer: nobody\nFilename: ./x.deb\nSize: 1\nDescription: x"
    return "\n\n".join(f"{stanza.strip()}\n{rest}" for stanza in stanzas.split("\n\n")) + "\n"


@pytest.fixture
def host(tmp_path: Path) -> apt.Apt:
    """Returns apt for a host with Docker's packages installed and Debian's available."""
    (tmp_path / "lists" / "partial").mkdir(parents=True)
    (tmp_path / "status").write_text(with_rest(DOCKER))
    (tmp_path / "Packages").write_text(with_rest(OFFERED))
    (tmp_path / "sources.list").write_text(f"deb [trusted=yes] file:{tmp_path} ./\n")
    options = (
        "APT::Architecture=amd64",
        "APT::Sandbox::User=root",
        f"Dir::State::status={tmp_path}/status",
        f"Dir::State::lists={tmp_path}/lists",
        f"Dir::Cache={tmp_path}",
        f"Dir::Etc::sourcelist={tmp_path}/sources.list",
        "Dir::Etc::sourceparts=/dev/null",
    )
    apt.Apt(options, time.monotonic()).update()
    return apt.Apt(options, time.monotonic())


def test_a_package_that_would_remove_others_is_rejected_with_their_names(host: apt.Apt) -> None:
    with pytest.raises(apt.RemovalRequired) as refusal:
        host.plan(["containerd"])

    assert str(refusal.value) == (
        "apt would remove docker-ce, containerd.io to install containerd, but Warren never "
        "removes packages: resolve the conflict manually, or exclude this host"
    )


def test_a_package_without_conflicts_is_in_the_plan(host: apt.Apt) -> None:
    assert host.plan(["tini"]) == apt.InstallPlan(installs=("tini",), removes=())


@pytest.mark.parametrize(
    ("extra", "reason"), [("haproxy", "Unable to locate package"), ("containerd", "would remove")]
)
def test_an_optional_package_that_cannot_be_installed_causes_a_warning(
    host: apt.Apt, extra: str, reason: str
) -> None:
    warnings: list[str] = []

    changed = packages.install_with_fallback(
        ["tini", extra], {extra: "no proxies"}, partial(planned, host), warnings.append
    )

    (warning,) = warnings
    assert changed == ["tini"]
    assert re.fullmatch(rf"could not install {extra} \(.*{reason}.*\); no proxies", warning)


def test_an_optional_package_is_installed_with_the_others(host: apt.Apt) -> None:
    changed = packages.install_with_fallback(
        ["tini"], {"tini": ""}, partial(planned, host), pytest.fail
    )

    assert changed == ["tini"]


def test_a_missing_required_package_fails_without_blaming_an_optional_one(host: apt.Apt) -> None:
    with pytest.raises(apt.AptError, match="nftables"):
        packages.install_with_fallback(
            ["nftables", "tini"], {"tini": ""}, partial(planned, host), pytest.fail
        )


def planned(host: apt.Apt, names: list[str]) -> list[str]:
    return list(host.plan(names).installs)


def test_a_held_or_provided_package_counts_as_installed() -> None:
    there = dpkg.parse(LISTING)
    names = ["containerd", "unbound", "conntrack", "kmod", "iproute2", "tini"]
    newer = {"containerd": "2.0", "unbound": "1.26", "iproute2": "6.15"}

    wanted = packages.missing(names, there, newer)

    assert wanted == ["conntrack", "kmod", "iproute2", "tini"]
    assert {name: each.version for name, each in dpkg.find(names, there).items()} == {
        "containerd": "1.7.27-1",
        "unbound": "1.17.1",
        "iproute2": "6.1",
    }


def test_a_conflict_with_an_installed_package_names_both() -> None:
    there = dpkg.parse(LISTING)

    assert dpkg.conflicts(["containerd", "docker.io", "tini"], there) == []
    assert dpkg.conflicts(["tini", "unbound-old"], there) == [
        "the installed package unbound conflicts with unbound-old, which Warren needs, and "
        "Warren never removes packages: remove unbound manually, or exclude this host"
    ]


@pytest.fixture
def holder(host: apt.Apt, tmp_path: Path) -> Iterator[subprocess.Popen[str]]:
    """Starts another process that holds a lock that apt does not wait for."""
    script = (
        "import fcntl, sys; file = open(sys.argv[1], 'w'); fcntl.lockf(file, fcntl.LOCK_EX);"
        "print('held', flush=True); sys.stdin.read()"
    )
    argv = [sys.executable, "-c", script, str(tmp_path / "lists" / "lock")]
    with subprocess.Popen(
        argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "held\n"
        yield process
        process.kill()


def test_waits_for_a_lock_of_another_process(
    host: apt.Apt, holder: subprocess.Popen[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    waited = []

    def sleep(seconds: float) -> None:
        waited.append(seconds)
        holder.kill()
        holder.wait()

    monkeypatch.setattr(apt.time, "sleep", sleep)

    apt.Apt(host.options, time.monotonic() + 60).update()

    assert waited == [apt.POLL_INTERVAL_S]


def test_a_lock_timeout_names_the_holder(host: apt.Apt, holder: subprocess.Popen[str]) -> None:
    with pytest.raises(apt.AptError, match=rf"lists/lock.*process {holder.pid} \(python"):
        host.update()


def test_waits_for_cloud_init_and_reports_a_timeout(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    states = [True, True, False]
    waited: list[float] = []
    monkeypatch.setattr(apt, "CLOUD_INIT", tmp_path)
    monkeypatch.setattr(apt, "is_cloud_init_running", lambda: states.pop(0) if states else True)
    monkeypatch.setattr(apt.time, "sleep", waited.append)

    apt.wait_cloud_init(time.monotonic() + 60)

    assert waited == [apt.POLL_INTERVAL_S] * 2
    with pytest.raises(apt.AptError, match="cloud-init is still running on this host"):
        apt.wait_cloud_init(time.monotonic() - 1)
