"""Defines the profiles: hosts that recreate the conditions of servers that people rent.

A host of a profile runs Debian 13, and installs packages from the fleet's mirror.
"""

import dataclasses

RELEASE = "trixie"


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Profile:
    """The differences from a plain host."""

    packages: tuple[str, ...] = ()
    """The further packages of its base image."""
    finish: str = ""
    """A script that runs in the base image."""
    vm: bool = False
    memory_mib: int = 2048
    """The memory of a VM."""
    swap: bool = True
    """True if a VM has a swap disk."""


# Like Ubuntu 25.10, the image has sudo-rs as `sudo`, and the original program as `sudo.ws`. With
# NoCloud as its only data source, cloud-init never looks for a metadata service.
#
# A real server upgrades its packages at first boot, and holds dpkg's lock for an unknown time. This
# one holds it until 15 s after another program has asked for it, so that every test meets it.
CLOUD_FINISH = """\
dpkg-divert --quiet --rename --divert /usr/bin/sudo.ws /usr/bin/sudo
ln -s sudo-rs /usr/bin/sudo
test -u /usr/bin/sudo
echo 'datasource_list: [NoCloud]' > /etc/cloud/cloud.cfg.d/99-fleet.cfg
ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf

cat > /usr/local/sbin/hold-dpkg-lock <<'END'
#!/usr/bin/python3
import ctypes, fcntl, os, time

PATH, IN_OPEN = b"/var/lib/dpkg/lock-frontend", 0x20
lock = open(PATH, "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
libc = ctypes.CDLL(None)
events = libc.inotify_init()
libc.inotify_add_watch(events, PATH, IN_OPEN)
os.read(events, 4096)
print("Another program is waiting for the lock.", flush=True)
time.sleep(15)
END
chmod 755 /usr/local/sbin/hold-dpkg-lock
"""

# As in Oracle Cloud's Ubuntu images, the policies accept and the last rules reject. The user has
# opened the ports that Warren's documentation lists.
FIREWALL_FINISH = """\
cat > /etc/iptables/rules.v4 <<'END'
*filter
:INPUT ACCEPT
:FORWARD ACCEPT
:OUTPUT ACCEPT
:InstanceServices -
-A INPUT -i lo -j ACCEPT
-A INPUT -p icmp -j ACCEPT
-A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
-A INPUT -p tcp --dport 22 -j ACCEPT
-A INPUT -p tcp -m multiport --dports 80,443,7443,7444 -j ACCEPT
-A INPUT -p udp --dport 51820 -j ACCEPT
-A INPUT -j REJECT --reject-with icmp-host-prohibited
-A FORWARD -j REJECT --reject-with icmp-host-prohibited
-A OUTPUT -d 169.254.0.0/16 -j InstanceServices
-A InstanceServices -p tcp -j REJECT --reject-with tcp-reset
-A InstanceServices -p udp -j REJECT --reject-with icmp-port-unreachable
COMMIT
END
rm -f /etc/iptables/rules.v6
"""

PLAIN = Profile()
CLOUD = "cloud"
BY_NAME = {
    CLOUD: Profile(
        packages=("cloud-init", "netplan.io", "sudo-rs", "systemd-resolved"), finish=CLOUD_FINISH
    ),
    "firewall": Profile(packages=("iptables-persistent",), finish=FIREWALL_FINISH),
    "small": Profile(vm=True, memory_mib=1024, swap=False),
}


def named(name: str) -> Profile:
    """Returns the profile of this name. The empty name stands for a plain host."""
    return BY_NAME[name] if name else PLAIN
