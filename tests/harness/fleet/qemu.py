"""Builds the qemu command that boots a host, with KVM where it works and emulation otherwise."""

import functools
import os
import subprocess
from pathlib import Path

from tests.harness.fleet import network, profiles, vm_disks
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Host

PROGRAM = "qemu-system-x86_64"
KVM_PROBE_TIMEOUT_S = 15
ACCELERATORS = {
    "kvm": ("-accel", "kvm", "-cpu", "host"),
    # Emulating AVX is slower than running the code that libraries have for older CPUs.
    "tcg": ("-accel", "tcg,tb-size=768", "-cpu", "Nehalem"),
}
# The newer models have pointer authentication, which is very slow to emulate.
ARM64 = ("qemu-system-aarch64", "-M", "virt", "-accel", "tcg,tb-size=768", "-cpu", "cortex-a72")
HEADLESS = ("-nodefaults", "-display", "none")

# These options only save time. With `norandmaps`, qemu translates each shared library once instead
# of once for every address at which it is loaded.
FAST_KERNEL = (
    *("mitigations=off", "norandmaps", "nowatchdog", "no_timer_check", "tsc=reliable"),
    *("cryptomgr.notests", "init_on_alloc=0"),
)
# A host of a profile runs these units, so that it manages its network as a real server does.
NETWORK_UNITS = (
    *("systemd-udevd.service", "systemd-udevd-control.socket", "systemd-udevd-kernel.socket"),
    *("systemd-udev-trigger.service", "systemd-networkd.service", "systemd-networkd.socket"),
    *("systemd-networkd-wait-online.service", "systemd-network-generator.service"),
)
MASKED_UNITS = (
    *("systemd-binfmt.service", "systemd-logind.service", "modprobe@.service", "timers.target"),
    *("getty.target", "e2scrub_reap.service"),
)


def argv(host: Host, gateway: str = "") -> list[str]:
    """Returns the command that runs the host until it powers off, with its console on stdout."""
    mac = "52:54:" + ":".join(f"{int(part):02x}" for part in host.address.split("."))
    # `cache=unsafe` still loses the guest's page cache when qemu is killed, as a power cut does.
    drive = "format=raw,if=virtio,cache=unsafe"
    machine = ARM64 if host.is_arm64 else (PROGRAM, *ACCELERATORS[accelerator(host)])
    profile = profiles.named(host.profile)
    return [
        *(*machine, *HEADLESS, "-m", str(profile.memory_mib)),
        *("-kernel", str(vm_disks.kernel(host)), "-initrd", str(host.initrd)),
        *("-append", " ".join(_kernel_arguments(host, gateway)), "-serial", "stdio"),
        *("-drive", f"file={host.disk},{drive}"),
        *(("-drive", f"file={host.swap},{drive}") if profile.swap else ()),
        *("-netdev", f"tap,id=net,ifname={network.tap(host)},script=no,downscript=no"),
        *("-device", f"virtio-net-pci,netdev=net,romfile=,mac={mac}", "-device", "virtio-rng-pci"),
    ]


def accelerator(host: Host) -> str:
    """Returns `kvm` or `tcg`. The variable WARREN_VM_ACCEL overrides the detection."""
    chosen = os.environ.get("WARREN_VM_ACCEL", "").strip().lower()
    if chosen and chosen not in ACCELERATORS:
        raise FleetError(f"WARREN_VM_ACCEL is {chosen!r}: it must be kvm or tcg")
    return chosen or ("kvm" if _kvm_boots(vm_disks.kernel(host)) else "tcg")


@functools.cache
def _kvm_boots(kernel: Path) -> bool:
    """Returns True if the kernel boots under KVM until it looks for its root file system.

    Some nested hypervisors provide a /dev/kvm that cannot run a Debian kernel.
    """
    if not os.access("/dev/kvm", os.R_OK | os.W_OK):
        return False
    probe = [PROGRAM, *HEADLESS, *ACCELERATORS["kvm"], "-m", "512", "-no-reboot"]
    probe += ["-serial", "stdio", "-kernel", str(kernel), "-append", "console=ttyS0 panic=-1"]
    try:
        done = subprocess.run(
            probe, stdin=subprocess.DEVNULL, capture_output=True, timeout=KVM_PROBE_TIMEOUT_S
        )
    except (OSError, subprocess.TimeoutExpired):
        return False
    return b"Unable to mount root fs" in done.stdout


def _kernel_arguments(host: Host, gateway: str) -> list[str]:
    masked = MASKED_UNITS if host.profile else (*NETWORK_UNITS, *MASKED_UNITS)
    return [
        "console=ttyAMA0" if host.is_arm64 else "console=ttyS0",
        *("quiet", "fstab=no", "systemd.gpt_auto=0", "systemd.ssh_auto=0", "net.ifnames=0"),
        *FAST_KERNEL,
        *(["security=selinux"] if (host.root / "etc/selinux/config").exists() else []),
        *(f"systemd.mask={unit}" for unit in masked),
        f"address={host.address}/24",
        *([f"gateway={gateway}"] if gateway else []),
    ]
