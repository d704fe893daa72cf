"""Chooses the addresses of new hosts, from what their probes report. This module is pure.

A host advertises its private address if NAT translates the address of the login, or if it is on a
private network with other nodes. The address of the login is then its public address. Nothing is
tested from host to host, because a node that cannot reach a private address uses the public one.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network

SCRIPT = (
    'echo "warren:connection=$SSH_CONNECTION"; '
    "echo warren:addresses=$(grep -B1 '/32 host LOCAL' /proc/net/fib_trie 2>/dev/null "
    "| grep -o '[0-9.]*\\.[0-9]*$'); "
    "echo warren:routes=$(while read name target gateway flags a b c mask rest; do "
    "link=/sys/class/net/$name; [ -d $link/bridge ] && continue; "
    '[ "$(cat $link/type)" = 1 ] && echo $name,$target,$mask; done 2>/dev/null </proc/net/route); '
)
"""Prints the facts for `parse`, with the routes of Ethernet links only: bridges belong to programs
such as Docker, and tunnels to a VPN. It needs no `ip`, which minimal images lack.
"""
_PRIVATE = tuple(map(IPv4Network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")))


@dataclass(frozen=True, slots=True, kw_only=True)
class HostNetworks:
    """The IPv4 configuration of a host, which is empty if it is unknown."""

    addresses: tuple[str, ...] = ()
    arrival: str = ""
    """The address at which the login arrived, or else one on the link of the default route."""
    private: tuple[tuple[str, IPv4Network], ...] = ()
    """Each private address on a link without a default route, and a network that it reaches."""


def parse(facts: Mapping[str, str]) -> HostNetworks:
    """Reads the output of `SCRIPT`."""
    found = dict.fromkeys(facts.get("addresses", "").split())
    addresses = tuple(each for each in found if not IPv4Address(each).is_loopback)
    routes = [_route(each) for each in facts.get("routes", "").split()]
    uplinks = {link for link, network in routes if not network.prefixlen}
    attached = [
        (link in uplinks, address, network)
        for link, network in routes
        for address in addresses
        if network.prefixlen and IPv4Address(address) in network
    ]
    arrivals = facts.get("connection", "").split()[2:3]
    arrivals += [address for is_uplink, address, _ in attached if is_uplink]
    return HostNetworks(
        addresses=addresses,
        arrival=next((each for each in arrivals if each in addresses), ""),
        private=tuple(
            (address, network)
            for is_uplink, address, network in attached
            if not is_uplink and _is_private(address)
        ),
    )


def advertised(hosts: Sequence[tuple[str, HostNetworks]], in_use: Collection[str]) -> list[str]:
    """Returns the address that each new host advertises.

    `hosts` has the address of each login. `in_use` has what the existing nodes advertise.
    """
    chosen: list[str] = []
    for position, (login, own) in enumerate(hosts):
        others = [each for _, each in (*hosts[:position], *hosts[position + 1 :])]
        neighbors = [*in_use, *(address for each in others for address, _ in each.private)]
        candidates = _candidates(login, own, neighbors, is_alone=not (in_use or others))
        # Private networks can have the same addresses, but an advertised one identifies its node.
        free = (each for each in candidates if each not in (*in_use, *chosen))
        chosen.append(next(free, login))
    return chosen


def _candidates(
    login: str, own: HostNetworks, neighbors: Collection[str], *, is_alone: bool
) -> Iterator[str]:
    if not login:
        return
    if login not in own.addresses:
        yield from filter(None, [own.arrival])
    elif not _is_private(login):
        for address, network in own.private:
            if is_alone or any(_is_in(each, network) for each in neighbors if each != address):
                yield address


def _route(text: str) -> tuple[str, IPv4Network]:
    link, *numbers = text.rsplit(",", 2)
    target, mask = (IPv4Address(bytes.fromhex(each)[::-1]) for each in numbers)
    return link, IPv4Network(f"{target}/{mask}", strict=False)


def _is_private(address: str) -> bool:
    return any(_is_in(address, network) for network in _PRIVATE)


def _is_in(address: str, network: IPv4Network) -> bool:
    try:
        return IPv4Address(address) in network
    except ValueError:  # An inventory may have a name or a template.
        return False
