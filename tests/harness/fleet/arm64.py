"""Defines the arm64 host: Debian 13 with its cloud kernel, as an emulated virtual machine.

This machine cannot run the scripts of arm64 packages, and they take minutes under emulation. The
packages are therefore only unpacked, and this machine's own tools do what a host needs of their
scripts. dpkg has no record of the packages, so the host has no package manager.
"""

NAME = "arm64"
SUITE = "trixie"
PACKAGES = (
    *("apparmor", "busybox-static", "linux-image-cloud-arm64", "nftables"),
    *("mawk", "passwd", "mount", "tzdata", "?essential"),
)
BOOTSTRAP_OPTIONS = ("--variant=extract", "--architectures=arm64")

# This runs on this machine, in the image's root directory. Every path must be relative.
FINISH = """\
set -e
cp usr/share/base-passwd/passwd.master etc/passwd
cp usr/share/base-passwd/group.master etc/group
cp usr/share/libc-bin/nsswitch.conf etc/
systemd-sysusers --root="$PWD"
depmod --basedir "$PWD" "$(ls usr/lib/modules)"
ln -s mawk usr/bin/awk
rm -rf var/run var/lock && ln -s /run /run/lock var/
ln -s /usr/share/zoneinfo/Etc/UTC etc/localtime
echo LANG=C.UTF-8 > etc/locale.conf
echo 'Subsystem sftp internal-sftp' > etc/ssh/sshd_config
install -d -m 700 root root/.ssh
SYSTEMCTL_SKIP_SYSV=1 systemctl --root="$PWD" enable ssh.service apparmor.service
find etc/apparmor.d -maxdepth 1 -type f ! -name crun ! -name runc ! -name busybox \\
  ! -name unprivileged_userns -delete
install -d etc/systemd/network etc/systemd/system.conf.d
printf '[Manager]\\nDefaultTimeoutStartSec=300\\n' > etc/systemd/system.conf.d/fleet.conf
rm -rf usr/bin/dpkg usr/bin/dpkg-* etc/apt var/cache/apt var/lib/apt var/lib/dpkg
rm -f etc/resolv.conf etc/hostname
: > etc/resolv.conf
touch etc/.updated var/.updated
"""
