"""Delays and drops the packets between a fleet's hosts, as if each host were at its own site.

tc redirects what a host sends to another host into a tap. wirefilter, which needs no netem in the
kernel, writes it back late or not at all, and the bridge then delivers it. A packet passes this
once, so the loss applies end to end in each direction. Packets are never reordered. This machine
reaches every host without delay, like a client at that host's site.

The tap and the cgroup are named like those of a host, so `down` removes them.
"""

import dataclasses
import ipaddress
import re
import shutil
import statistics
import time

from tests.harness.fleet import cgroups, commands, network
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Fleet, Host

JITTER = 0.1
"""The largest deviation from the delay in each direction, as a fraction of it."""
# Hosts inherit this machine's algorithm, which may be BBR. BBR ignores loss, and would hide slow
# transfers. A container cannot always choose Debian's CUBIC, but at such loss it acts like Reno.
CONGESTION_CONTROL = "net.ipv4.tcp_congestion_control=reno"
_TIMEOUT_S = 30


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Link:
    """The path between any two hosts."""

    round_trip_ms: float
    loss_percent: float
    """The share of packets that each direction drops, independently and at random."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Pings:
    """The result of pinging one host from another."""

    sent: int
    round_trips_ms: tuple[float, ...]

    @property
    def lost_percent(self) -> float:
        """The share of pings that were lost in either direction."""
        return 100 * (1 - len(self.round_trips_ms) / self.sent)

    def __str__(self) -> str:
        times = self.round_trips_ms
        return (
            f"{min(times):.0f} to {max(times):.0f} ms, median {statistics.median(times):.1f} ms; "
            f"{self.lost_percent:.1f} % of {self.sent} pings lost"
        )


def create(fleet: Fleet, link: Link) -> None:
    """Puts the link between the hosts from their next boot. Changes an existing link at once."""
    for program in "vde_plug", "wirefilter":
        if not shutil.which(program):
            raise FleetError(f"{program} is not installed: see tests/hosts/sites/apt-packages.txt")
    tap, group = _tap(fleet), f"warren-{fleet.name}-wan"
    if not exists(fleet):
        commands.run(["ip", "tuntap", "add", tap, "mode", "tap"])
        commands.run(
            ["ip", "link", "property", "add", "dev", tap, "altname", f"vb-{fleet.name}-wan"]
        )
    commands.run(["ip", "link", "set", tap, "master", fleet.bridge, "up"])
    # The bridge must neither look for the hosts behind the tap, nor send broadcasts through it.
    flags = [
        word
        for flag in ("learning", "flood", "mcast_flood", "bcast_flood")
        for word in (flag, "off")
    ]
    commands.run(["ip", "link", "set", tap, "type", "bridge_slave", *flags])
    delay = link.round_trip_ms / 2
    wire = f"cmd://wirefilter -d {delay:g}+{delay * JITTER:g} -l {link.loss_percent:g}"
    cgroups.kill(group)
    cgroups.start(group, ["vde_plug", f"tap://{tap}", wire], fleet.directory / "wan.log")
    cgroups.prioritize(group)


def exists(fleet: Fleet) -> bool:
    return network.exists(_tap(fleet))


def attach(fleet: Fleet, host: Host) -> None:
    """Sends a booting host's packets over the fleet's link, if it has one.

    A container that reboots by itself gets a new interface, whose packets are not delayed.
    """
    if not exists(fleet):
        return
    (host.root / "etc/sysctl.d/90-wan.conf").write_text(CONGESTION_CONTROL + "\n", encoding="ascii")
    cable, deadline = f"vb-{host.machine}", time.monotonic() + _TIMEOUT_S
    while not network.exists(cable):
        if time.monotonic() > deadline:
            raise FleetError(f"{host.name}: no interface after {_TIMEOUT_S} s (see {host.console})")
        time.sleep(0.01)
    commands.run(["tc", "qdisc", "add", "dev", cable, "ingress"])
    redirect = ("action", "mirred", "egress", "redirect", "dev", _tap(fleet))
    for address, action in (fleet.gateway, ("classid", ":1")), (fleet.subnet, redirect):
        where = ("dev", cable, "ingress", "priority", "1", "protocol", "ip")
        commands.run(["tc", "filter", "add", *where, "u32", "match", "ip", "dst", address, *action])


def ping(prefix: list[str], address: str, count: int) -> Pings:
    """Pings an address 100 times a second, in the network that the command prefix enters."""
    output = commands.run([*prefix, "ping", "-n", "-i", "0.01", "-c", str(count), address])
    times = tuple(map(float, re.findall(r"time=([\d.]+) ms", output)))
    return Pings(sent=count, round_trips_ms=times)


def _tap(fleet: Fleet) -> str:
    return f"ww-{int(ipaddress.IPv4Address(fleet.gateway)):08x}"
