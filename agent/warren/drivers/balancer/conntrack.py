"""Deletes conntrack entries that point to removed endpoints or tasks.

NAT applies only to the first packet of a flow. A UDP flow lasts as long as the client keeps sending
from the same port, so it would never notice that endpoints were added or removed. After a change,
all flows are therefore compared with the rules, including the flows of empty and deleted frontends.
Only stale entries are deleted; the table is never flushed.

A TCP connection must survive as long as its task runs, even while the task drains. Once the task is
gone, nothing responds on the connection, especially after a power loss, and for minutes its entry
also captures new connections from the same client port. `resets.py` resets it, and its entry is
deleted. If the handshake had not completed, the client's next SYN opens a new connection. A task
marked as lost may still be running if only its agent has died, so its connections are kept for as
long as it responds.

The address of a peered cluster's export is treated like a task that runs while its link is up.
"""

import logging
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from functools import cache
from ipaddress import IPv4Address, IPv4Network
from typing import NamedTuple

from warren.drivers.balancer import conntrack_entries, resets
from warren.drivers.balancer.plan import ANY_PORT, Frontend
from warren.drivers.balancer.protocols import BalancerConfig
from warren.drivers.balancer.route import local_addresses
from warren.drivers.balancer.scoped_plan import ScopedFrontend
from warren.drivers.host.commands import run
from warren.model.errors import DriverError
from warren.model.port_spans import is_loopback
from warren.model.services import Protocol

log = logging.getLogger(__name__)

Endpoints = Mapping[Frontend, Set[tuple[str, int]]]

_FLOW = re.compile(
    r"src=\S+ dst=(\S+) sport=\d+ dport=(\d+) .*?src=(\S+) dst=\S+ sport=(\d+) dport=\d+"
)
_DIRECTION = re.compile(r"src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)")


class Flow(NamedTuple):
    """A flow's original destination and the endpoint that replies to it."""

    destination: str
    port: int
    reply_address: str
    reply_port: int


class Conntrack:
    """Runs the `conntrack` program, which filters in C, because a busy host has many flows."""

    def __init__(self, command: str = "conntrack", nft: Sequence[str] = ("nft",)) -> None:
        self._command = command
        self._nft = nft
        self.link_addresses: Set[str] = frozenset()
        """The addresses of peers' exports that flows may have been translated to."""
        self._responding: Set[str] | None = None
        """The removed tasks that responded in the last scan, or None before the first one."""

    async def reconcile(
        self, config: BalancerConfig, endpoints: Endpoints, scoped: Sequence[ScopedFrontend] = ()
    ) -> int:
        """Deletes stale UDP flows and returns the number of distinct `Flow` values deleted."""
        flows = set(_parse_flows(await self._list(Protocol.UDP)))
        if not flows:
            return 0
        local = await local_addresses()
        found = stale_flows(flows, config, endpoints, local, scoped, links=self.link_addresses)
        for selector in selectors(found, flows):
            await run((self._command, "-D", "-p", "udp", *selector))  # Exit code 1 is no match.
        _log_deletion(Protocol.UDP, found)
        return len(found)

    async def end_connections(
        self,
        config: BalancerConfig,
        task_exists: Callable[[str], bool],
        removed: Set[str] = frozenset(),
    ) -> bool:
        """Ends the TCP connections to removed tasks, and returns True if none remain.

        The connections of a removed task that still responds are kept. `removed` has the addresses
        that have lost their last task since the previous call.
        """
        lines = conntrack_entries.open_entries(await self._list(Protocol.TCP))
        entries = {line: flow for line in lines for flow in _parse_flows(line)}
        flows, local, links = set(entries.values()), await local_addresses(), self.link_addresses
        found = dangling_connections(flows, config, task_exists, local, links=links)
        # Other addresses may belong to tasks that never were endpoints, such as those of jobs. A
        # new process cannot tell which, and probes them once.
        watched = {*links, *removed, *(self._responding or ())}
        networks = config.task_networks if self._responding is None else ()
        direct = direct_connections(flows, task_exists, local, watched, networks)
        dangling = {line: flow for line, flow in entries.items() if flow in found or flow in direct}
        established = [_parse_connection(line) for line in dangling if " ESTABLISHED " in line]
        suspects = {each.reply.source for each in established}
        waiting = {
            line: flow
            for line, flow in dangling.items()
            if flow.reply_address in suspects and " SYN_SENT " not in line
        }
        await _delete({k: v for k, v in dangling.items() if k not in waiting and v in found})
        alive = await resets.reset_lost(established, self._nft) if established else frozenset()
        await _delete({k: v for k, v in waiting.items() if v.reply_address not in alive})
        # A node outlives its host-network task, and has connections of its own.
        self._responding = {each for each in alive & watched if not _is_node(each, config)}
        return not self._responding and alive.isdisjoint(flow.reply_address for flow in found)

    async def _list(self, protocol: Protocol) -> str:
        # Without a family, conntrack also lists IPv6 flows, which never go to tasks.
        flows = ("-L", "-f", "ipv4", "-p", protocol.value)
        code, stdout, stderr = await run((self._command, *flows))
        if code:
            raise DriverError(f"cannot list conntrack entries: {stderr}")
        return stdout


async def _delete(entries: Mapping[str, Flow]) -> None:
    await conntrack_entries.delete(entries)
    _log_deletion(Protocol.TCP, set(entries.values()))


def _log_deletion(protocol: Protocol, flows: Set[Flow]) -> None:
    if flows:
        name = protocol.value.upper()
        log.info("deleted stale %s conntrack entries for %d destinations", name, len(flows))


def selectors(flows: Set[Flow], every: Set[Flow]) -> Iterable[tuple[str, ...]]:
    """Yields the arguments of `conntrack -D` that match `flows`, but no other flow in `every`.

    A task behind a port range can have thousands of flows, and each call takes milliseconds. If all
    flows from a destination to a task are deleted, one call therefore covers all of their ports.
    """
    kept = {(flow.destination, flow.reply_address) for flow in every - flows}
    ports: defaultdict[tuple[str, str], list[int]] = defaultdict(list)
    for flow in sorted(flows):
        ports[flow.destination, flow.reply_address].append(flow.port)
    for (destination, replier), numbers in ports.items():
        to, of = ("--orig-dst", destination), ("--reply-src", replier)
        if len(numbers) > 1 and destination != replier and (destination, replier) not in kept:
            yield *to, *of
        else:
            yield from ((*to, "--orig-port-dst", str(number), *of) for number in numbers)


def _parse_flows(stdout: str) -> Iterable[Flow]:
    return (
        Flow(match[1], int(match[2]), match[3], int(match[4])) for match in _FLOW.finditer(stdout)
    )


def _parse_connection(line: str) -> resets.Connection:
    original, reply = (
        resets.Direction(source, destination, int(source_port), int(port))
        for source, destination, source_port, port in _DIRECTION.findall(line)
    )
    return resets.Connection(original, reply)


def stale_flows(
    flows: Iterable[Flow],
    config: BalancerConfig,
    endpoints: Endpoints,
    local: Set[str],
    scoped: Sequence[ScopedFrontend] = (),
    *,
    links: Set[str] = frozenset(),
) -> set[Flow]:
    """Returns the UDP flows that no longer match the rules. `local` is this host's addresses."""
    vips, is_task = IPv4Network(config.vip_network), _task_address_test(config, links)
    found = set()
    for flow in flows:
        destination = IPv4Address(flow.destination)
        target = (flow.reply_address, flow.reply_port)
        is_local = flow.destination in local or destination.is_loopback
        frontend = _scoped_frontend(flow, config, scoped, is_local=is_local) if scoped else None
        if frontend is not None:
            port = flow.port if frontend.target == ANY_PORT else frontend.target
            if flow.reply_address not in frontend.addresses or flow.reply_port != port:
                found.add(flow)
            continue
        if destination in vips or _is_to_export(flow, config):
            expected = endpoints.get(Frontend(flow.destination, Protocol.UDP, flow.port), ())
            every = endpoints.get(Frontend(flow.destination, Protocol.UDP, ANY_PORT), ())
            if flow.reply_port == flow.port and (flow.reply_address, ANY_PORT) in every:
                continue
        elif is_local:
            published = endpoints.get(Frontend("", Protocol.UDP, flow.port))
            translated = flow.reply_address != flow.destination
            if published is None and not (translated and is_task(flow.reply_address)):
                continue  # The flow belongs to the host, or another program translated it.
            expected = published or ()
        else:
            continue
        if target not in expected:
            found.add(flow)
    return found


def _scoped_frontend(
    flow: Flow, config: BalancerConfig, scoped: Sequence[ScopedFrontend], *, is_local: bool
) -> ScopedFrontend | None:
    address = flow.destination
    excluded = ("127.0.0.0/8", "169.254.0.0/16", config.gateway, config.mesh_network)
    is_excluded = any(IPv4Address(address) in _network(each) for each in excluded if each)
    addresses = (address, "") if is_local and not is_excluded else (address,)
    found = (each for each in scoped if each.span.address in addresses and each.covers(flow.port))
    return next((each for each in found if is_local or each.is_virtual), None)


@cache
def _network(text: str) -> IPv4Network:
    return IPv4Network(text)


def dangling_connections(
    flows: Iterable[Flow],
    config: BalancerConfig,
    task_exists: Callable[[str], bool],
    local: Set[str],
    *,
    links: Set[str] = frozenset(),
) -> set[Flow]:
    """Returns the load-balanced connections whose task no longer exists."""
    vips, is_task = IPv4Network(config.vip_network), _task_address_test(config, links)
    return {
        flow
        for flow in flows
        if not task_exists(flow.reply_address)
        and is_task(flow.reply_address)
        and flow.reply_address != flow.destination
        and (
            flow.destination in local
            or is_loopback(flow.destination)
            or IPv4Address(flow.destination) in vips
            or _is_to_export(flow, config)
        )
    }


def direct_connections(
    flows: Iterable[Flow],
    task_exists: Callable[[str], bool],
    local: Set[str],
    addresses: Set[str],
    networks: Sequence[str] = (),
) -> set[Flow]:
    """Returns the untranslated connections, such as those of proxies, to the addresses and networks
    that have no task.
    """
    direct = [each for each in flows if each.reply_address == each.destination]
    gone = {
        address
        for address in {each.destination for each in direct} - local
        if not task_exists(address)
        and (
            address in addresses or any(IPv4Address(address) in _network(each) for each in networks)
        )
    }
    return {each for each in direct if each.destination in gone}


def _is_node(address: str, config: BalancerConfig) -> bool:
    return bool(config.mesh_network) and IPv4Address(address) in _network(config.mesh_network)


def _is_to_export(flow: Flow, config: BalancerConfig) -> bool:
    """Returns True for a peer's flow. Those that are forwarded to a peer are untranslated."""
    if not config.export_network or flow.reply_address == flow.destination:
        return False
    return IPv4Address(flow.destination) in _network(config.export_network)


def _task_address_test(config: BalancerConfig, links: Set[str]) -> Callable[[str], bool]:
    """Returns a function that tells whether an address can belong to a task, or to an export.

    A task in its node's network has the node's mesh address.
    """
    networks = [IPv4Network(each) for each in (*config.task_networks, config.mesh_network) if each]
    return lambda address: address in links or any(IPv4Address(address) in n for n in networks)
