"""Runs a private containerd in a temporary directory, and stops it by process ID.

It runs in a mount namespace, so its mounts disappear when it exits. It also has its own socket,
images, CNI configuration and cgroups, so it does not affect the machine's containerd.
"""

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template

from tests.contract import ROOT
from tests.contract.support import images, namespaces

_CAP_SYS_RESOURCE = 24
_ROLE_FILES = ROOT / "roles/containerd/files"
_TEMPLATE = ROOT / "roles/containerd/templates/config.toml.j2"
_RUNC_WITH_ULIMITS = _ROLE_FILES / "runc-with-ulimits"
_PLUGINS_OFF = ("aufs", "btrfs", "devmapper", "zfs", "native")


@dataclass(frozen=True, slots=True, kw_only=True)
class PrivateContainerd:
    """The paths and cgroup of a private containerd."""

    directory: Path
    cgroup_parent: str

    @property
    def endpoint(self) -> str:
        return f"unix://{self.socket}"

    @property
    def socket(self) -> Path:
        return self.directory / "c.sock"

    @property
    def cni_config_dir(self) -> Path:
        return self.directory / "cni"

    @property
    def cni_bin_dir(self) -> Path:
        return self.directory / "cni-plugins"

    @property
    def leases_dir(self) -> Path:
        return self.directory / "leases"

    @property
    def registries_dir(self) -> Path:
        return self.directory / "registries"

    @property
    def oci_runtime(self) -> Path:
        return self.directory / "oci-runtime"

    def use_crun(self, program: Path) -> None:
        """Runs this crun through the role's wrapper, which finds it on containerd's PATH."""
        link = self.directory / "crun"
        link.unlink(missing_ok=True)
        link.symlink_to(program)
        self.use(_ROLE_FILES / "crun-with-oom-score")

    def use(self, program: str | Path) -> None:
        """Switches to this OCI runtime. No containers may exist."""
        self.oci_runtime.unlink(missing_ok=True)
        self.oci_runtime.symlink_to(str(shutil.which(program)))


@contextmanager
def running(directory: Path) -> Iterator[PrivateContainerd]:
    """Starts containerd with both test images. On exit, stops it and everything that it started."""
    namespaces.require("containerd", "runc", "ctr", "unshare", "busybox", "catatonit")
    ours = PrivateContainerd(directory=directory, cgroup_parent=f"/warren-test-{os.getpid()}")
    for path in (ours.cni_config_dir, ours.registries_dir):
        path.mkdir()
    shutil.copytree("/usr/lib/cni", ours.cni_bin_dir, copy_function=os.symlink)
    ours.use("runc")
    (directory / "config.toml").write_text(_config(ours))
    with (directory / "containerd.log").open("w") as log:
        process = subprocess.Popen(
            [
                *("unshare", "--mount", "--propagation", "private", "sh", "-c"),
                # crun rejects cgroup v1 if a v2 hierarchy also has controllers.
                "umount --quiet /sys/fs/cgroup/unified;"
                " mkdir -p /run/containerd && mount -t tmpfs tmpfs /run/containerd"
                f" && exec containerd --config {directory}/config.toml",
            ],
            env=os.environ | {"PATH": f"{directory}:{os.environ['PATH']}"},
            stdout=log,
            stderr=log,
        )
    try:
        _wait_until_it_serves(ours, process)
        _import_images(ours)
        yield ours
    finally:
        process.send_signal(signal.SIGTERM)
        process.wait()
        _end_the_rest(ours)


def role_config(runtime: Mapping[str, object], host: Mapping[str, object], **others: object) -> str:
    """Returns the configuration of the role. `others` are its `__containerd_` variables."""
    values = {
        "runtime": runtime,
        "host": host,
        "version": "0.0",
        "sandbox_image": images.PAUSE,
        "cni_dir": "/etc/cni/warren",
        "crun": True,
        "crun_wrapper": str(_ROLE_FILES / "crun-with-oom-score"),
        "ulimits": str(_RUNC_WITH_ULIMITS),
    }
    variables = {f"__containerd_{name}": value for name, value in (values | others).items()}
    templar = Templar(DataLoader(), variables={**variables, "ansible_managed": "A test"})
    return str(templar.template(trust_as_template(_TEMPLATE.read_text())))


def _config(ours: PrivateContainerd) -> str:
    """Returns the role's configuration, with the additions that keep containerd to itself."""
    runtime = {
        "containerd_root": f"{ours.directory}/root",
        "containerd_state": f"{ours.directory}/state",
        "containerd_socket": str(ours.socket),
        "registry_dir": str(ours.registries_dir),
        "cni_bin_dir": str(ours.cni_bin_dir),
    }
    host = {"cgroup": "v1", "cap_sys_resource": _may_lower_oom_score()}
    text = role_config(
        runtime, host, cni_dir=str(ours.cni_config_dir), crun_wrapper=str(ours.oci_runtime)
    )
    plugins = "".join(f'"io.containerd.snapshotter.v1.{name}", ' for name in _PLUGINS_OFF)
    text = text.replace("disabled_plugins = [", f"disabled_plugins = [{plugins}")
    return text.replace("  sandbox_image", "  netns_mounts_under_state_dir = true\n  sandbox_image")


def _may_lower_oom_score() -> bool:
    """Returns whether this process has CAP_SYS_RESOURCE, which runc needs to set -998 for
    sandboxes.
    """
    status = Path("/proc/self/status").read_text()
    capabilities = next(line for line in status.splitlines() if line.startswith("CapEff:"))
    return bool(int(capabilities.split()[1], 16) >> _CAP_SYS_RESOURCE & 1)


def _wait_until_it_serves(ours: PrivateContainerd, process: subprocess.Popen[bytes]) -> None:
    for _ in range(200):
        listed = subprocess.run(
            ["ctr", "-a", str(ours.socket), "plugins", "ls", "-q"], capture_output=True, check=False
        )
        if listed.returncode == 0:
            return
        assert process.poll() is None, (ours.directory / "containerd.log").read_text()
        time.sleep(0.05)  # Only its socket shows that containerd has started.
    raise AssertionError("containerd did not start: see its containerd.log")


def _import_images(ours: PrivateContainerd) -> None:
    archives = [ours.directory / f"{name}.tar" for name in ("pause", "busybox", "rtmin", "typo")]
    images.write_pause(archives[0])
    images.write_busybox(archives[1])
    for archive, (name, stops) in zip(archives[2:], images.STOP_SIGNALS.items(), strict=True):
        images.write_busybox(archive, name, StopSignal=stops)
    for archive in archives:
        namespaces.run(f"ctr -a {ours.socket} -n k8s.io images import {archive}")


def _end_the_rest(ours: PrivateContainerd) -> None:
    """Kills the shims, which outlive containerd by design, and containers left by failed tests."""
    for directory in Path("/sys/fs/cgroup").glob(f"*{ours.cgroup_parent}/**/cgroup.procs"):
        for line in directory.read_text().split():
            _kill(int(line))
    for pid in namespaces.processes_with(str(ours.socket)):
        _kill(pid)
    for parent in Path("/sys/fs/cgroup").glob(f"*{ours.cgroup_parent}"):
        _remove_cgroups(parent)


def _remove_cgroups(parent: Path) -> None:
    """Removes the cgroups, retrying because a cgroup is busy until its last process is reaped."""
    for _ in range(100):
        for directory in sorted(parent.glob("**/"), reverse=True):
            with suppress(OSError):
                directory.rmdir()
        if not parent.exists():
            return
        time.sleep(0.05)


def _kill(pid: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
