"""Defines a fleet: its name, subnet, hosts, addresses and file locations.

`load` and `save` store a fleet in `hosts.json`.
"""

import dataclasses
import ipaddress
import json
import re
from collections.abc import Sequence
from pathlib import Path

from tests.harness.fleet import arm64, foreign, profiles
from tests.harness.fleet.errors import FleetError

STATE = Path("/var/lib/warren-fleet")
RELEASES = ("bookworm", "trixie")
IMAGES = (*RELEASES, foreign.NAME, arm64.NAME)
DEFAULT_RELEASE = "trixie"
DEFAULT_SUBNET = "10.77.0.0/24"

# m1 is .11 and w1 is .21. The name determines the address, so adding a host changes no other.
FIRST_ADDRESS = {"m": 10, "w": 20}
LAST_NUMBER = {"m": 10, "w": 79}

FLEET_NAME = re.compile(r"[a-z][a-z0-9-]{0,11}")  # wf-NAME must fit an interface name
HOST_NAME = re.compile(r"([mw])([1-9][0-9]?)")


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Host:
    """One machine of a fleet."""

    fleet: str
    name: str
    address: str
    release: str
    vm: bool = False
    """True if it boots Debian's kernel under qemu instead of sharing this machine's kernel."""
    profile: str = ""
    """The name of its profile, or "" for a plain host."""

    @property
    def is_arm64(self) -> bool:
        return self.release == arm64.NAME

    @property
    def machine(self) -> str:
        """The host's name on this machine, which is unique across fleets."""
        return f"{self.fleet}-{self.name}"

    @property
    def cgroup(self) -> str:
        """The cgroup that contains all of the host's processes, in every hierarchy."""
        return f"warren-{self.machine}"

    @property
    def directory(self) -> Path:
        return STATE / self.fleet / "hosts" / self.name

    @property
    def root(self) -> Path:
        return self.directory / "root"

    @property
    def console(self) -> Path:
        return self.directory / "console.log"

    @property
    def disk(self) -> Path:
        """The root disk of a VM, copied from `root` at the first boot."""
        return self.directory / "disk.raw"

    @property
    def swap(self) -> Path:
        return self.directory / "swap.raw"

    @property
    def initrd(self) -> Path:
        return self.directory / "initrd"


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Fleet:
    """Hosts that share a bridge, a subnet and an ssh key."""

    name: str
    subnet: str
    hosts: tuple[Host, ...]
    behind_nat: bool = False
    """True if new hosts get a default route through the fleet's router."""

    @property
    def directory(self) -> Path:
        return STATE / self.name

    @property
    def bridge(self) -> str:
        return f"wf-{self.name}"

    @property
    def gateway(self) -> str:
        """The address of this machine on the fleet's bridge. It routes nothing."""
        return str(ipaddress.IPv4Network(self.subnet)[1])

    @property
    def key(self) -> Path:
        return self.directory / "id_ed25519"

    @property
    def ssh_config(self) -> Path:
        return self.directory / "ssh_config"

    @property
    def known_hosts(self) -> Path:
        return self.directory / "known_hosts"

    def host(self, name: str) -> Host:
        for host in self.hosts:
            if host.name == name:
                return host
        names = ", ".join(host.name for host in self.hosts)
        raise FleetError(f"fleet {self.name} has no host {name}: it has {names or 'none'}")


def check_name(name: str) -> str:
    if not FLEET_NAME.fullmatch(name):
        raise FleetError(f"--name {name!r}: must be a letter, then up to 11 of a-z, 0-9 and -")
    return name


def check_subnet(subnet: str) -> str:
    try:
        network = ipaddress.IPv4Network(subnet)
    except ValueError as error:
        raise FleetError(f"--subnet {subnet!r}: {error}") from error
    if network.prefixlen != 24 or not network.is_private:
        raise FleetError(f"--subnet {subnet!r}: must be a private /24, such as {DEFAULT_SUBNET}")
    return str(network)


def address_of(name: str, subnet: str) -> str:
    """Returns the fixed address of a host name in the subnet."""
    match = HOST_NAME.fullmatch(name)
    if not match or int(match[2]) > LAST_NUMBER[match[1]]:
        raise FleetError(f"host name {name!r}: must be m1 to m10 or w1 to w79")
    return str(ipaddress.IPv4Network(subnet)[FIRST_ADDRESS[match[1]] + int(match[2])])


def in_order(hosts: Sequence[Host]) -> tuple[Host, ...]:
    return tuple(sorted(hosts, key=lambda host: ipaddress.IPv4Address(host.address)))


def extend(
    fleet: Fleet, names: Sequence[str], release: str | None, *, vm: bool = False, profile: str = ""
) -> Fleet:
    """Returns the fleet with these hosts added. Without a release, existing hosts keep theirs."""
    if vm and release == foreign.NAME:
        raise FleetError(f"--release {release}: only available as a container, so omit --vm")
    if profile and (vm or release not in (None, profiles.RELEASE)):
        raise FleetError(f"--profile {profile}: determines the host, so omit --vm and --release")
    known = {host.name: host for host in fleet.hosts}
    for name in names:
        host = known.get(name)
        if host is None:
            known[name] = Host(
                fleet=fleet.name,
                name=name,
                address=address_of(name, fleet.subnet),
                release=profiles.RELEASE if profile else release or DEFAULT_RELEASE,
                vm=vm or release == arm64.NAME or profiles.named(profile).vm,
                profile=profile,
            )
        elif profile not in ("", host.profile):
            raise FleetError(
                f"{name} of fleet {fleet.name} does not have the profile {profile}: "
                "take the fleet down first"
            )
        elif vm and not host.vm:
            raise FleetError(
                f"{name} of fleet {fleet.name} is a container, not a VM: take the fleet down first"
            )
        elif release not in (None, host.release):
            raise FleetError(
                f"{name} of fleet {fleet.name} is {host.release}, not {release}: "
                f"take the fleet down first"
            )
    return dataclasses.replace(fleet, hosts=in_order(list(known.values())))


def load(name: str) -> Fleet | None:
    """Returns the fleet from `hosts.json`, or None if the file is missing or invalid."""
    try:
        text = (STATE / check_name(name) / "hosts.json").read_text(encoding="utf-8")
        document = json.loads(text)
        hosts = tuple(Host(fleet=name, **entry) for entry in document["hosts"])
        behind_nat = document.get("behind_nat", False)
        return Fleet(name=name, subnet=document["subnet"], hosts=hosts, behind_nat=behind_nat)
    except (FileNotFoundError, KeyError, TypeError, ValueError):
        return None


def existing(name: str) -> Fleet:
    fleet = load(name)
    if fleet is None:
        raise FleetError(f"fleet {name} not found: create it with `up --name {name}`")
    return fleet


def save(fleet: Fleet) -> None:
    fleet.directory.mkdir(parents=True, exist_ok=True)
    hosts = [
        {name: value for name, value in dataclasses.asdict(host).items() if name != "fleet"}
        for host in fleet.hosts
    ]
    document = {"name": fleet.name, "subnet": fleet.subnet, "hosts": hosts}
    if fleet.behind_nat:
        document["behind_nat"] = True
    write_atomically(fleet.directory / "hosts.json", json.dumps(document, indent=2) + "\n")


def names() -> tuple[str, ...]:
    """Returns the names of all fleets in the state directory, including incomplete ones."""
    if not STATE.is_dir():
        return ()
    return tuple(sorted(entry.name for entry in STATE.iterdir() if entry.is_dir()))


def named(name: str, subnet: str | None) -> Fleet:
    """Returns the existing fleet of this name, or a new empty one on an unused subnet."""
    fleet = load(name)
    if fleet is not None:
        if subnet not in (None, fleet.subnet):
            raise FleetError(f"--subnet {subnet}: fleet {name} is already on {fleet.subnet}")
        return fleet
    wanted = check_subnet(subnet or DEFAULT_SUBNET)
    for other in filter(None, map(load, names())):
        if other.subnet == wanted:
            raise FleetError(
                f"--subnet {wanted}: already used by fleet {other.name}; choose another"
            )
    return Fleet(name=check_name(name), subnet=wanted, hosts=())


def write_atomically(path: Path, text: str, *, mode: int = 0o644) -> None:
    """Replaces a file atomically, so that neither a reader nor a crash sees a partial one."""
    part = path.with_name(path.name + ".part")
    part.write_text(text, encoding="utf-8")
    part.chmod(mode)
    part.replace(path)
