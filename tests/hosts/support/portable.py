"""Checks of a host with the portable runtime."""

from collections.abc import Callable

Shell = Callable[[str], str]

PROGRAMS = {"containerd", "containerd-shim-runc-v2", "haproxy", "python3", "unbound"}
_MAPPED = r"""
for process in /proc/[0-9]*; do
  program=$(readlink $process/exe)
  case $program in */warren/rt-*)
    echo "program ${program##*/}"
    awk '$2 ~ /x/ && $6 ~ /^\// { print "code", $6 }' $process/maps
  esac
done 2> /dev/null | sort -u
"""
_LEFTOVERS = """
find /etc /opt/ /run /usr/local /var -xdev -name '*warren*' -prune -print
grep warren /etc/passwd /etc/group /proc/self/mounts
nft list tables
pgrep -l 'containerd|haproxy|unbound|warren|wireguard'
true
"""


def assert_self_contained(shell: Shell) -> None:
    """Asserts that the daemons run from the runtime, and map none of the host's libraries."""
    rows = [line.split(" ", 1) for line in shell(_MAPPED).splitlines()]

    assert {name for kind, name in rows if kind == "program"} >= PROGRAMS
    assert [path for kind, path in rows if kind == "code" and "/opt/warren/" not in path] == []


def leftovers(shell: Shell) -> list[str]:
    """Returns the files, users, mounts, firewall tables and processes of Warren on a host."""
    return shell(_LEFTOVERS).splitlines()
