"""Builds what a virtual machine boots from: its initrd, its root disk and its swap disk.

Everything here runs natively on this machine, because the same work takes about twenty times as
long under software emulation.
"""

import lzma
import shutil
import tempfile
from pathlib import Path

from tests.harness.fleet import commands
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Host

ROOT_DISK_SIZE = "8G"
SWAP_BYTES = 512 * 2**20
BOOT_MODULES = ("virtio_pci", "virtio_blk", "virtio_net", "virtio_rng", "ext4")

# udev is masked because it takes most of an emulated boot, and systemd-networkd waits for udev.
# The initrd therefore configures the network itself. The kernel passes the variables.
INIT = """\
#!/busybox sh
for module in /modules/*; do /busybox insmod "$module"; done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /root
[ ! -b /dev/vdb ] || /busybox swapon /dev/vdb
/busybox ip address add "$address" dev eth0
/busybox ip link set eth0 up
[ -z "$gateway" ] || /busybox ip route add default via "$gateway"
exec /busybox switch_root /root /sbin/init
"""


def kernel(host: Host) -> Path:
    (found,) = host.root.glob("boot/vmlinuz-*")
    return found


def create(host: Host) -> None:
    """Copies the host's root directory to a disk image, unless one exists. The image appears
    last.
    """
    if host.disk.exists():
        return
    _create_initrd(host)
    with host.swap.open("wb") as swap:
        swap.truncate(SWAP_BYTES)
    host.swap.chmod(0o600)
    commands.run(["mkswap", "--quiet", str(host.swap)])
    part = host.disk.with_suffix(".part")
    part.unlink(missing_ok=True)
    options = "lazy_itable_init=0,assume_storage_prezeroed=1"
    source = ("-d", str(host.root))
    commands.run(["mke2fs", "-q", "-t", "ext4", "-E", options, *source, str(part), ROOT_DISK_SIZE])
    part.rename(host.disk)


def _create_initrd(host: Host) -> None:
    busybox = shutil.which("busybox")
    if busybox is None:
        raise FleetError("busybox is not installed: install tests/harness/fleet/apt-packages.txt")
    with tempfile.TemporaryDirectory() as temporary:
        tree = Path(temporary)
        for name in ("dev", "modules", "root"):
            (tree / name).mkdir()
        shutil.copy(host.root / "usr/bin/busybox" if host.is_arm64 else busybox, tree / "busybox")
        (tree / "init").write_text(INIT, encoding="ascii")
        (tree / "init").chmod(0o755)
        for position, module in enumerate(_boot_modules(host)):
            content = module.read_bytes()
            if module.suffix == ".xz":
                content = lzma.decompress(content)
            (tree / f"modules/{position:02}.ko").write_bytes(content)
        script = 'cd "$1" && find . | busybox cpio -o -H newc > "$2"'
        commands.run(["sh", "-c", script, "sh", temporary, str(host.initrd)])


def _boot_modules(host: Host) -> list[Path]:
    """Returns the files of the modules that are not built in, in load order."""
    version = kernel(host).name.removeprefix("vmlinuz-")
    modprobe = ["chroot", str(host.root), "/sbin/modprobe"]
    if host.is_arm64:  # this machine cannot run the host's programs
        modprobe = ["modprobe", f"--dirname={host.root}"]
    options = (f"--set-version={version}", "--all", "--show-depends")
    lines = commands.run([*modprobe, *options, *BOOT_MODULES]).splitlines()
    paths = dict.fromkeys(line.split()[1] for line in lines if line.startswith("insmod "))
    return [host.root / path.removeprefix(str(host.root)).lstrip("/") for path in paths]
