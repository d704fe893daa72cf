"""Renders the configuration of keepalived. This module is pure, and tested with 2.2 and 2.3.

Each address has its own VRRP instance. All of them run between the nodes' advertised IPv4
addresses, so that an address on another interface, or an IPv6 address, needs no further peer list.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import ip_address, ip_interface
from pathlib import Path

from warren.model.errors import DriverError
from warren.model.ingress import READY_PATH

CHECK = f"""\
exec 3<>/dev/tcp/127.0.0.1/80 || exit
printf 'GET {READY_PATH} HTTP/1.0\\r\\n\\r\\n' >&3
read -r -u 3
"""
"""The bash script that asks the local HAProxy. Any response will do, so no service can fail it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Instance:
    """The settings of one address on this node."""

    address: str
    router_id: int
    priority: int
    interface: str = ""
    """If empty, the interface with the address's subnet, or else the one that VRRP runs on."""
    has_hook: bool = False

    @property
    def prefix(self) -> str:
        """The address without a subnet, so that the host never picks it as a source address."""
        return str(ip_interface(self.address))

    @property
    def hook_unit(self) -> str:
        """The systemd unit that runs the takeover hook."""
        return f"warren-takeover@{self.address}.service"


@dataclass(frozen=True, slots=True, kw_only=True)
class Election:
    """The addresses, and the nodes that compete for them."""

    instances: Sequence[Instance]
    source: str
    peers: Sequence[str]
    proxy_penalty: int
    """The amount by which the priority drops while HAProxy does not respond."""


Interfaces = Mapping[str, str]
"""The name of the interface for each of the host's addresses, which have a prefix length."""


def render(
    election: Election, interfaces: Interfaces, directory: Path, programs: Path
) -> dict[str, str]:
    """Returns the files by name. Raises DriverError if no interface has the advertised address.

    `programs` is the real path of /bin, because keepalived disables a script behind a link.
    """
    own = (name for each, name in interfaces.items() if each.startswith(f"{election.source}/"))
    if not (link := next(own, "")):
        raise DriverError(f"no interface has the advertised address {election.source}")
    devices = {each: _devices(each, interfaces, link) for each in election.instances}
    lines = [
        *_block(
            "global_defs",
            *("vrrp_version 3", "script_user root", "enable_script_security", "dynamic_interfaces"),
            "max_auto_priority -1",
            # A node that joins gives the others time to add it to their peers.
            "vrrp_startup_delay 2",
            # After a partition, the node that steps down makes the other correct the ARP caches.
            "vrrp_higher_prio_send_advert true",
            # That advertisement can be lost, so the holder also corrects them regularly.
            "vrrp_garp_master_refresh 5",
        ),
        *_block(
            "vrrp_script proxy",
            f'script "{programs}/bash {directory}/check"',
            *("interval 1", "timeout 3", "fall 2", "rise 2", f"weight -{election.proxy_penalty}"),
        ),
    ]
    for instance, added in devices.items():
        hook = _hook(instance, programs) if instance.has_hook else ()
        lines += _instance(election, instance, added, directory, f"interface {link}", *hook)
    return {
        "check": CHECK,
        "release": "".join(
            f"address delete {each}\n" for added in devices.values() for each in added
        ),
        "keepalived.conf": "\n".join((*lines, "")),
    }


def _instance(
    election: Election, instance: Instance, added: Sequence[str], directory: Path, *options: str
) -> Iterator[str]:
    name = f"warren_{instance.address}"
    yield from _block(f"track_file {name}", f"file {directory}/{instance.address}.penalty")
    yield from _block(
        f"vrrp_instance {name}",
        *("state BACKUP", *options, f"virtual_router_id {instance.router_id}"),
        *(f"priority {instance.priority}", "advert_int 0.5"),
        *(f"unicast_src_ip {election.source}", "check_unicast_src"),
        # Without a peer, keepalived would use multicast, which other routers might obey.
        *_block("unicast_peer", *(election.peers or ("127.0.0.1",))),
        *_block("virtual_ipaddress", added[0]),
        *(_block("virtual_ipaddress_excluded", *added[1:]) if added[1:] else ()),
        *_block("track_script", "proxy"),
        *_block("track_file", f"{name} weight -1"),
    )


def _hook(instance: Instance, programs: Path) -> Iterator[str]:
    """Also runs the hook when a second holder steps down, because that one may have run it last."""
    events = {"start": ("master", "master_rx_lower_pri"), "stop": ("backup", "fault", "stop")}
    for verb, names in events.items():
        command = f"{programs}/systemctl --no-block {verb} {instance.hook_unit}"
        yield from (f'notify_{name} "{command}"' for name in names)


def _devices(instance: Instance, interfaces: Interfaces, link: str) -> tuple[str, ...]:
    """Returns what the holder adds. Advertisements need an IPv4 address, so IPv6 gets a dummy."""
    address = ip_address(instance.address)
    others = (each for each in interfaces if each != instance.prefix)
    found = (interfaces[each] for each in others if address in ip_interface(each).network)
    device = f"{instance.prefix} dev {instance.interface or next(found, link)}"
    if address.version == 4:
        return (device,)
    return f"127.112.0.{instance.router_id}/32 dev lo", device


def _block(head: str, *lines: str) -> Iterator[str]:
    return iter((f"{head} {{", *(f"  {line}" for line in lines), "}"))
