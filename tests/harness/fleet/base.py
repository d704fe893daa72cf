"""Builds base images: one minimal Debian system per release, which is copied for every host.

An image's directory name contains a hash of its recipe, so a changed recipe builds a new image. An
image is built in a temporary directory and then renamed, so a partial one is never used.
"""

import contextlib
import dataclasses
import functools
import hashlib
import os
import time
from pathlib import Path

from tests.harness.fleet import arm64, cgroups, commands, fleets, foreign, locks, mounts, profiles
from tests.harness.fleet.errors import FleetError

KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")

# These are the packages of a minimal server. Warren must install its own dependencies.
PACKAGES = (
    "dbus",
    "iproute2",
    "iputils-ping",
    "kmod",
    "openssh-server",
    "procps",
    "python3",
    "sudo",
    "systemd-sysv",
)

# Debian 13 has its default kernel settings in this package, and Debian 12 has them in procps.
KERNEL_SETTINGS = {"trixie": ("linux-sysctl-defaults",)}

# A VM also has Debian's kernel and AppArmor. The NFS server is installed for tests, and disabled.
VM_PACKAGES = ("apparmor", "linux-image-cloud-amd64", "nfs-kernel-server")

# nspawn mounts cgroup v1 controllers read-only. They belong to the host, so this remounts them.
CGROUP_UNIT = """\
[Unit]
Description=Let this host manage its own cgroups
DefaultDependencies=no
Before=sysinit.target
ConditionPathExists=!/sys/fs/cgroup/cgroup.controllers

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'for c in /sys/fs/cgroup/*/; do mount -o remount,rw,bind "$c"; done'

[Install]
WantedBy=sysinit.target
"""

# Without a machine-id, locale and time zone, systemd-firstboot fails and the host is "degraded". An
# image contains no identity (keys, machine-id) and no settings of the build machine's network.
FINISH = """\
set -e
systemctl enable systemd-networkd.service fleet-cgroups.service
ln -sf /usr/share/zoneinfo/Etc/UTC /etc/localtime
echo Etc/UTC > /etc/timezone
echo LANG=C.UTF-8 > /etc/locale.conf
install -d /etc/default
echo LANG=C.UTF-8 > /etc/default/locale
install -d -m 700 /root/.ssh
rm -f /etc/ssh/ssh_host_* /etc/resolv.conf /etc/hostname
rm -f /var/lib/dbus/machine-id /var/cache/apt/*.bin /var/log/bootstrap.log
rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
: > /etc/machine-id
: > /etc/resolv.conf
: > /etc/apt/sources.list
"""

# Debian 13 compiles about a hundred AppArmor profiles of desktop programs at its first boot. Only
# those that apply to programs on a node are kept. The stamps skip ldconfig and similar first-boot
# jobs, and the timeout suits an emulated processor.
VM_FINISH = """\
systemctl disable nfs-server.service nfs-blkmap.service nfs-client.target rpcbind.service
find /etc/apparmor.d -maxdepth 1 -type f ! -name crun ! -name runc ! -name busybox \\
  ! -name unprivileged_userns -delete
install -d /etc/systemd/system.conf.d
printf '[Manager]\\nDefaultTimeoutStartSec=300\\n' > /etc/systemd/system.conf.d/fleet.conf
touch /etc/.updated /var/.updated
"""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Image:
    """The base image of one Debian release, or of the foreign host."""

    release: str
    vm: bool = False
    profile: str = ""

    @property
    def name(self) -> str:
        if profiles.named(self.profile).packages:
            return f"{self.profile}-{self.release}"
        return f"vm-{self.release}" if self.vm else self.release

    @property
    def suite(self) -> str:
        suites = {foreign.NAME: foreign.SUITE, arm64.NAME: arm64.SUITE}
        return suites.get(self.release, self.release)

    @property
    def packages(self) -> tuple[str, ...]:
        common = (*PACKAGES, *KERNEL_SETTINGS.get(self.suite, ()))
        if self.release == foreign.NAME:
            return (*common, *foreign.PACKAGES)
        if self.release == arm64.NAME:
            return (*common, *arm64.PACKAGES)
        return (*common, *(VM_PACKAGES if self.vm else ()), *profiles.named(self.profile).packages)

    @property
    def finish(self) -> str:
        if self.release == foreign.NAME:
            return FINISH + foreign.FINISH
        if self.release == arm64.NAME:
            return arm64.FINISH
        return FINISH + (VM_FINISH if self.vm else "") + profiles.named(self.profile).finish

    @property
    def directory(self) -> Path:
        recipe = "\n".join(("mmdebstrap", self.suite, *self.packages, CGROUP_UNIT, self.finish))
        return cache() / f"{self.name}-{hashlib.sha256(recipe.encode()).hexdigest()[:12]}"


def cache() -> Path:
    return Path(os.environ.get("WARREN_CACHE", "/var/cache/warren")) / "fleet"


def snapshots() -> Path:
    """Returns the directory in which the tests cache fleets with Warren installed."""
    return cache() / "snapshots"


def ready(release: str, *, vm: bool = False, profile: str = "") -> Path:
    """Returns the root directory of the release's image, and builds it first if necessary."""
    image = Image(release=release, vm=vm, profile=profile)
    if image.directory.is_dir():
        return image.directory
    with locks.held(f"base-{release}"):
        if not image.directory.is_dir():
            _build(image)
    return image.directory


def remove_all() -> None:
    """Removes all images and snapshots. Existing hosts are copies and are not affected."""
    with contextlib.ExitStack() as stack:
        for subject in ("snapshots", *(f"base-{release}" for release in fleets.IMAGES)):
            stack.enter_context(locks.held(subject))
        if cache().is_dir():
            for directory in cache().iterdir():
                mounts.remove_tree(directory)


def _build(image: Image) -> None:
    print(f"building base {image.name} (about a minute)", flush=True)
    started = time.monotonic()
    cache().mkdir(parents=True, exist_ok=True)
    cgroups.kill(_group(image.release))  # a build survives the death of its parent
    for leftover in cache().glob(f".{image.name}-*"):
        mounts.remove_tree(leftover)
    part = cache() / f".{image.directory.name}.part"
    _bootstrap(image, part)
    unit = part / "etc/systemd/system/fleet-cgroups.service"
    unit.write_text(CGROUP_UNIT, encoding="utf-8")
    enter = ["env", f"--chdir={part}"] if image.release == arm64.NAME else ["chroot", str(part)]
    commands.run([*enter, "/bin/sh", "-c", image.finish])
    part.rename(image.directory)
    print(f"base {image.name} built in {time.monotonic() - started:.0f} s", flush=True)


def _bootstrap(image: Image, target: Path) -> None:
    release = image.release
    if not KEYRING.exists():
        raise FleetError(f"{KEYRING} is missing: install debian-archive-keyring")
    options = arm64.BOOTSTRAP_OPTIONS if release == arm64.NAME else ("--variant=minbase",)
    argv = ["mmdebstrap", *options, "--format=directory", f"--keyring={KEYRING}"]
    argv += [f"--include={package}" for package in image.packages]
    argv += [image.suite, str(target), mirror()]
    if release == "bookworm":  # /bin is a link into /usr, as on any Debian 12
        argv.insert(1, "--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr")
    elif release == foreign.NAME:
        argv.insert(1, f"--setup-hook={foreign.MERGE_USR}")
    try:
        cgroups.run(_group(release), ["unshare", "--mount", *argv], apt_environment())
    except FleetError as error:
        if any(word in str(error) for word in ("NO_PUBKEY", "Missing key", "is not signed")):
            raise FleetError(
                f"base {release}: {KEYRING} has no key for {image.suite}: run `apt-get install "
                "debian-archive-keyring` to update it"
            ) from error
        raise FleetError(f"base {release}: {error}") from error


def _group(release: str) -> str:
    return f"warren_base_{release}"


@functools.cache
def mirror() -> str:
    """Returns the URL of the Debian archive that this machine's apt uses."""
    fields = "$(ORIGIN)|$(LABEL)|$(SITE)"
    listing = commands.run(["apt-get", "indextargets", "--format", fields, "Created-By: Packages"])
    for line in listing.splitlines():
        origin, label, site = line.split("|", 2)
        if (origin, label) == ("Debian", "Debian"):
            return site
    raise FleetError("apt on this machine has no Debian package lists: run `apt-get update` first")


def apt_environment() -> dict[str, str]:
    """Returns the environment for mmdebstrap, with the C locale and apt's proxy, if any."""
    environment = {**os.environ, "LC_ALL": "C", "DEBIAN_FRONTEND": "noninteractive"}
    environment["INITRD"] = "No"  # VMs boot with the initrd of vm_disks.py
    proxy = commands.run(["apt-config", "shell", "PROXY", "Acquire::http::Proxy"])
    if proxy.startswith("PROXY=") and "http_proxy" not in environment:
        environment["http_proxy"] = proxy.removeprefix("PROXY=").strip().strip("'")
    return environment
