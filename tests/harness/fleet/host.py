"""Manages a host's lifecycle: create, boot, stop, kill and clean up.

A running host is a shell that runs systemd-nspawn and restarts it when the host reboots. For a VM,
the shell runs qemu, which handles reboots itself.

There is no PID file. The host's cgroups show what is running, so every command works after a crash.
"""

import contextlib
import shutil
import signal
import time
import uuid
from pathlib import Path

from tests.harness.fleet import (
    base,
    cgroups,
    cloud,
    commands,
    mirror,
    mounts,
    network,
    profiles,
    qemu,
    router,
    ssh,
    vm_disks,
    wan,
)
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Fleet, Host

CONTAINER_TIMEOUT_S = 60
VM_TIMEOUT_S = 400
COMPILE_ONCE = Path(__file__).parents[1] / "fast_start/compile_once.py"

POWER_OFF = signal.SIGRTMIN + 4  # systemd powers off on this signal

NETWORK_FILE = "etc/systemd/network/10-host0.network"
NETWORK = """\
[Match]
Name=host0 eth0

[Network]
Address={address}/24
LinkLocalAddressing=no
IPv6AcceptRA=no
"""


def create(fleet: Fleet, host: Host, *, compile_once: bool = False) -> None:
    """Creates the host's root directory atomically, unless it exists."""
    if host.root.is_dir():
        return
    part = host.directory / "root.part"
    mounts.remove_tree(part)
    host.directory.mkdir(parents=True, exist_ok=True)
    host.disk.unlink(missing_ok=True)  # it belonged to a root that has been removed
    image = base.ready(host.release, vm=host.vm, profile=host.profile)
    commands.run(["cp", "--archive", "--no-target-directory", str(image), str(part)])
    _personalise(host, part)
    if host.profile == profiles.CLOUD:
        cloud.write_seed(fleet, host, part)
    else:
        route = f"Gateway={router.address_in(fleet.subnet)}\n" if fleet.behind_nat else ""
        settings = NETWORK.format(address=host.address) + route
        (part / NETWORK_FILE).write_text(settings, encoding="ascii")
    if host.profile:
        mirror.configure(fleet, part)
    if compile_once:
        _let_compile_once(part)
    ssh.admit(fleet, host, part)
    part.rename(host.root)


def _personalise(host: Host, root: Path) -> None:
    (root / "etc/machine-id").write_text(uuid.uuid4().hex + "\n", encoding="ascii")
    (root / "etc/hostname").write_text(f"{host.name}\n", encoding="ascii")
    hosts = f"127.0.0.1 localhost\n127.0.1.1 {host.name}\n::1 localhost ip6-localhost\n"
    (root / "etc/hosts").write_text(hosts, encoding="ascii")


def _let_compile_once(root: Path) -> None:
    """Installs the bytecode cache for root's system Python. Virtual environments ignore it."""
    python = (root / "usr/bin/python3").readlink().name
    packages = root / "root/.local/lib" / python / "site-packages"
    packages.mkdir(parents=True)
    shutil.copy(COMPILE_ONCE, packages / "usercustomize.py")


def is_running(host: Host) -> bool:
    return bool(cgroups.processes(host.cgroup))


def on_network_of(host: Host) -> list[str]:
    """Returns the prefix of a command that runs this machine's program in a container's network."""
    for init in filter(cgroups.init_of_host, cgroups.processes(host.cgroup)):
        return ["nsenter", f"--target={init}", "--net"]
    raise FleetError(f"{host.name}: is not running as a container")


def condition(host: Host) -> str:
    if not is_running(host):
        return "off" if host.root.is_dir() else "not created"
    return "up" if ssh.answers(host) else "running, no ssh"


def boot(fleet: Fleet, host: Host) -> None:
    """Starts a stopped host and returns immediately. Use `wait_ready` to wait for it."""
    if not host.root.is_dir():
        raise FleetError(f"{host.name}: has no root directory; run `up` to create it")
    network.unplug(host, _namespace(host))  # a crash may have left its interface
    if not host.vm:
        cgroups.start(host.cgroup, _nspawn(fleet, host), host.console)
        wan.attach(fleet, host)
        return
    vm_disks.create(host)
    network.create_tap(fleet, host)
    gateway = router.address_in(fleet.subnet) if fleet.behind_nat else ""
    cgroups.start(host.cgroup, qemu.argv(host, gateway), host.console)
    cgroups.prioritize(host.cgroup)


def _namespace(host: Host) -> str:
    """Returns the network namespace that has the host's bridge, or "" for this machine's."""
    return cloud.namespace(host.fleet) if host.profile == profiles.CLOUD else ""


def _nspawn(fleet: Fleet, host: Host) -> list[str]:
    namespace = _namespace(host)
    return [
        *(["nsenter", f"--net=/run/netns/{namespace}"] if namespace else []),
        "systemd-nspawn",
        "--quiet",
        "--keep-unit",  # works without systemd on this machine
        "--register=no",
        f"--directory={host.root}",
        f"--machine={host.machine}",
        f"--hostname={host.name}",
        f"--network-bridge={cloud.BRIDGE if namespace else fleet.bridge}",
        "--capability=all",
        "--system-call-filter=add_key keyctl bpf",  # runc needs these
        "--resolv-conf=off",
        "--timezone=off",
        "--link-journal=no",
        "--console=pipe",
        "--boot",
    ]


def wait_ready(fleet: Fleet, host: Host) -> None:
    """Waits until ssh works and systemd has finished starting. Prints any failed units."""
    timeout_s = _timeout_s(host)
    deadline = time.monotonic() + timeout_s
    while not ssh.answers(host):
        if not is_running(host):
            raise FleetError(f"{host.name}: exited while booting: {_last_line(host.console)}")
        if time.monotonic() > deadline:
            raise FleetError(
                f"{host.name}: no ssh at {host.address} after {timeout_s} s "
                f"(see {host.console}); `kill` and `start` it"
            )
        time.sleep(0.05)
    asked = "systemctl is-system-running --wait || systemctl --failed --plain --no-legend"
    state = commands.run(ssh.argv(fleet, host, f"timeout {timeout_s} sh -c '{asked}'"))
    if state.split()[:1] != ["running"]:
        print(f"{host.name}: is up, but degraded: {' '.join(state.split())}", flush=True)


def stop(fleet: Fleet, host: Host) -> None:
    """Shuts the host down cleanly."""
    if not host.disk.exists():  # a container, or a VM that was started as one
        inits = filter(cgroups.init_of_host, cgroups.processes(host.cgroup))
        cgroups.signal_all(inits, POWER_OFF)
    elif is_running(host):
        # The shutdown may close the connection before the command returns, so ssh may fail.
        commands.succeeds(ssh.argv(fleet, host, "systemctl start --no-block poweroff.target"))
    timeout_s = _timeout_s(host)
    if not cgroups.wait_empty(host.cgroup, timeout_s=timeout_s):
        raise FleetError(f"{host.name}: still running after {timeout_s} s; use `kill` to force it")
    cgroups.remove(host.cgroup)


def kill(fleet: Fleet, host: Host) -> None:
    """Simulates a power failure: disconnects the host and kills all its processes."""
    network.unplug(host, _namespace(host))
    cgroups.kill(host.cgroup)


def clean_up(fleet: Fleet) -> None:
    """Removes the state that nspawn keeps outside the hosts' directories."""
    for entry in Path("/run/systemd/nspawn/propagate").glob(f"{fleet.name}-*"):
        if "-" not in entry.name.removeprefix(f"{fleet.name}-"):
            mounts.remove_tree(entry)
    for root in fleet.directory.glob("hosts/*/root"):
        identity = root.stat()
        lock = f"inode-{identity.st_dev}:{identity.st_ino}"
        (Path("/run/systemd/nspawn/locks") / lock).unlink(missing_ok=True)


def _timeout_s(host: Host) -> int:
    """Returns how long the host may take to boot or to power off."""
    return VM_TIMEOUT_S if host.vm else CONTAINER_TIMEOUT_S


def _last_line(path: Path) -> str:
    lines: list[str] = []
    with contextlib.suppress(OSError):
        lines = path.read_text(encoding="utf-8", errors="replace").split("\n")
    return next((line.strip() for line in reversed(lines) if line.strip()), "no console output")
