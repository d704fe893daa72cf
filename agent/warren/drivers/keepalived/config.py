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


def render(election: Election, interfaces: Interfaces, directory: Path) -> dict[str, str]:
    """Returns the files by name. Raises DriverError if no interface has the advertised address."""
    own = (name for each, name in interfaces.items() if each.startswith(f"{election.source}/"))
    if not (link := next(own, "")):
        raise DriverError(f"no interface has the advertised address {election.source}")
    devices = {
        each: f"{each.prefix} dev {each.interface or _interface_for(each, interfaces) or link}"
        for each in election.instances
    }
    lines = [
        *_block(
            "global_defs",
            *("vrrp_version 3", "script_user root", "enable_script_security", "dynamic_interfaces"),
            "max_auto_priority -1",
            # A node that joins gives the others time to add it to their peers.
            "vrrp_startup_delay 2",
            # After a partition, the node that steps down makes the other correct the ARP caches.
            "vrrp_higher_prio_send_advert true",
            "vrrp_garp_master_refresh 30",
        ),
        *_block(
            "vrrp_script proxy",
            f'script "/bin/bash {directory}/check"',
            *("interval 1", "timeout 3", "fall 2", "rise 2", f"weight -{election.proxy_penalty}"),
        ),
    ]
    for instance, device in devices.items():
        lines += _instance(election, instance, link, device, directory)
    return {
        "check": CHECK,
        "release": "".join(f"address delete {device}\n" for device in devices.values()),
        "keepalived.conf": "\n".join((*lines, "")),
    }


def _instance(
    election: Election, instance: Instance, link: str, device: str, directory: Path
) -> Iterator[str]:
    name = f"warren_{instance.address}"
    is_ipv4 = ip_address(instance.address).version == 4
    yield from _block(f"track_file {name}", f"file {directory}/{instance.address}.penalty")
    yield from _block(
        f"vrrp_instance {name}",
        *("state BACKUP", f"interface {link}", f"virtual_router_id {instance.router_id}"),
        *(f"priority {instance.priority}", "advert_int 0.5"),
        *(f"unicast_src_ip {election.source}", "check_unicast_src"),
        # Without a peer, keepalived would use multicast. Nothing answers for a network's address.
        *_block("unicast_peer", *(election.peers or (election.source,))),
        *_block("virtual_ipaddress" if is_ipv4 else "virtual_ipaddress_excluded", device),
        *_block("track_script", "proxy"),
        *_block("track_file", f"{name} weight -1"),
        *(_hook(instance) if instance.has_hook else ()),
    )


def _hook(instance: Instance) -> Iterator[str]:
    """Also runs the hook when a second holder steps down, because that one may have run it last."""
    events = {"start": ("master", "master_rx_lower_pri"), "stop": ("backup", "fault", "stop")}
    for verb, names in events.items():
        command = f"/bin/systemctl --no-block {verb} {instance.hook_unit}"
        yield from (f'notify_{name} "{command}"' for name in names)


def _interface_for(instance: Instance, interfaces: Interfaces) -> str:
    address = ip_address(instance.address)
    others = (each for each in interfaces if each != instance.prefix)
    return next((interfaces[each] for each in others if address in ip_interface(each).network), "")


def _block(head: str, *lines: str) -> Iterator[str]:
    return iter((f"{head} {{", *(f"  {line}" for line in lines), "}"))
