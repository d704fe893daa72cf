"""Renders the nftables rules in the network namespace of a task that has a proxy.

They redirect the task's calls to the proxy, and match only the addresses of callees. The proxy
calls other ports or addresses, so no user needs an exemption. The rules outlive the proxy, so calls
are refused while it is down, and never sent in plaintext.

The other rules make a connection through the proxies behave like a direct one.
"""

from collections.abc import Iterable, Iterator

from warren.drivers.proxy.config import UID
from warren.model.proxies import INBOUND_PORT, OUTBOUND_PORTS, AppProtocol
from warren.model.proxy_plans import DesiredProxy, Listener, ProxyLayout, port_label
from warren.model.services import Port

_TABLE = "ip warren_proxy"
_FINDS_SOCKET = "socket transparent 0"
SOCKET_CHECK = f"add table {_TABLE}\nadd chain {_TABLE} c\nadd rule {_TABLE} c {_FINDS_SOCKET}\n"
"""A script that `nft -c` accepts if the kernel can look up sockets."""


def render(desired: DesiredProxy, layout: ProxyLayout, *, finds_sockets: bool) -> str:
    """Returns a script that replaces the rules in one transaction."""
    chains = {
        "calls": ("nat hook output priority -100", _calls(layout)),
        "source": ("nat hook postrouting priority 100", _source(desired.source)),
        "arriving": ("filter hook input priority 0", _arriving()),
    }
    lines = [f"add table {_TABLE}", f"add chain {_TABLE} accepting"]
    lines += _refill("accepting", _accepting(desired.plan.ports) if finds_sockets else ())
    for name, (kind, rules) in chains.items():
        lines += (f"add chain {_TABLE} {name} {{ type {kind}; }}", *_refill(name, rules))
    return "".join(f"{line}\n" for line in lines)


def _refill(chain: str, rules: Iterable[str]) -> Iterator[str]:
    yield f"flush chain {_TABLE} {chain}"
    yield from (f"add rule {_TABLE} {chain} {rule}" for rule in rules)


def _calls(layout: ProxyLayout) -> Iterator[str]:
    # Without a rule that needs it, the kernel stops tracking connections, and those that were
    # redirected earlier break.
    yield "ct state invalid return"
    for each in layout.values():
        port = f"tcp dport {port_label(each.port)}"
        yield f"ip daddr {each.vip} {port} {_verdict(each)}"
        if each.members and each.local_port:
            yield f"ip daddr {{ {', '.join(each.members)} }} {port} redirect to :{each.local_port}"


def _verdict(listener: Listener) -> str:
    # Scripts that wait for a database take an accepted connection to mean that it is ready.
    is_unavailable = listener.port.app_protocol is AppProtocol.TCP and not any(
        each and each.weight for each in (*listener.mtls, *listener.plaintext)
    )
    if is_unavailable or not listener.local_port:
        return "reject with tcp reset"
    return f"redirect to :{listener.local_port}"


def _source(address: str) -> Iterator[str]:
    """Applications trust clients that have a loopback address or the server's own."""
    if address:
        to_application = f"oif lo ip daddr != 127.0.0.0/8 tcp dport != {INBOUND_PORT}"
        yield f"{to_application} meta skuid {UID} snat to {address}"


def _arriving() -> Iterator[str]:
    yield f"tcp dport {INBOUND_PORT} tcp flags & (syn | ack) == syn goto accepting"
    # HAProxy drops a connection that is half-closed before it has any data, although the server may
    # speak first. The client repeats its FIN after 200 ms, when the connection has been forwarded.
    listeners = f"{OUTBOUND_PORTS[0]}-{OUTBOUND_PORTS[-1]}"
    is_empty = "ct direction original ct original packets 3 ip length <= 52"
    yield f"iif lo tcp flags & fin == fin tcp dport {listeners} {is_empty} drop"


def _accepting(ports: tuple[Port, ...]) -> Iterator[str]:
    """Refuses a connection to the proxy while the application listens on none of its ports.

    The caller's proxy then retries on another task, which it cannot do after the handshake. To look
    up the application's socket, a rule gives the packet that port for a moment.
    """
    if not ports or any(port.target_end for port in ports):
        return
    restore = f"tcp dport set {INBOUND_PORT}"
    yield from (f"tcp dport set {port.target} {_FINDS_SOCKET} {restore} accept" for port in ports)
    yield f"{restore} reject with tcp reset"
