"""Tests whether a layout of the balancer's table works on this host, before it is used.

Kernel and nft versions differ in what they accept and how they behave. The test loads a small table
into a private network namespace and opens connections through it, so it cannot affect the host's
rules or interfaces. The worker may not create namespaces, so this module runs as a program in a
transient unit.
"""

import ctypes
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta

from warren.drivers.balancer import nftables_text
from warren.drivers.balancer.nftables_chains import ChainsLayout
from warren.drivers.balancer.nftables_linear import LinearLayout
from warren.drivers.balancer.nftables_ranges import LARGE, RangesLayout
from warren.drivers.balancer.nftables_text import Layout
from warren.drivers.balancer.plan import BalancerPlan
from warren.drivers.balancer.protocols import BalancerConfig
from warren.drivers.host import fallbacks, transient_units
from warren.drivers.host.commands import run
from warren.model.assignments import Endpoint, PinnedSources, ServiceTraffic
from warren.model.errors import DriverError
from warren.model.services import Affinity, Port

LAYOUTS: Mapping[str, Callable[[], Layout]] = {
    "ranges": RangesLayout,
    "chains": ChainsLayout,
    "linear": LinearLayout,
}
"""The layouts in order of preference."""

_CLONE_NEWNET = 0x40000000
_NO_NAMESPACE = 3
_DEADLINE = timedelta(minutes=1)
_SANDBOX = (
    *transient_units.confined("SYS_ADMIN", "NET_ADMIN", "NET_BIND_SERVICE"),
    "RestrictNamespaces=net",
    "ProtectSystem=strict",
)
_CONFIG = BalancerConfig(
    node_id="this",
    vip_network="10.92.0.0/16",
    task_network="10.88.0.0/14",
    mesh_interface="warren0",
    gateway="10.88.1.1",
)
_CONNECT_TIMEOUT = 10
"""The connection timeout in seconds. It is generous so that a busy host still passes."""
_FIRST, _SECOND = "10.88.1.2", "10.88.1.3"


async def check_layout(layout: str, command: Sequence[str] = ("nft",)) -> str:
    """Runs the self-test and returns the error, or an empty string if the layout works."""
    module = (sys.executable, "-m", "warren.drivers.balancer.selftest", layout, *command)
    program = transient_units.Program(command=module, deadline=_DEADLINE, sandbox=_SANDBOX)
    try:
        done = await transient_units.run(program)
    except DriverError as error:
        cause = str(error)
    else:
        if done.code != _NO_NAMESPACE:
            return done.reason if done.code else ""
        cause = done.reason
    fallbacks.report("the balancer's rules are only checked with `nft -c`, and not tested", cause)
    text = _first_load(LAYOUTS[layout](), BalancerPlan("this"))
    code, _, stderr = await run((*command, "-c", "-f", "-"), text)
    return stderr if code else ""


def main() -> None:
    """Runs the self-test in the child process."""
    try:
        _enter_namespace()
    except (OSError, subprocess.SubprocessError) as error:
        sys.stderr.write(f"cannot set up a network namespace: {error}\n")
        sys.exit(_NO_NAMESPACE)
    try:
        _test_layout(LAYOUTS[sys.argv[1]](), sys.argv[2:])
    except (DriverError, OSError, subprocess.SubprocessError) as error:
        sys.exit(str(error))


def _test_layout(layout: Layout, command: Sequence[str]) -> None:
    servers = {address: _serve(address) for address in (_FIRST, _SECOND)}
    plan = BalancerPlan("this")
    _load(command, _first_load(layout, plan))
    responses = {_connect("10.92.0.1") for _ in range(64)}
    _expect("weighted connections reached", responses, set(servers))
    responses = {_connect("10.92.0.2") for _ in range(8)}
    if len(responses) != 1:
        raise DriverError(
            f"connections from a single client reached {', '.join(sorted(responses))}"
        )
    _expect("connections from a pinned client reached", {_connect("10.92.0.4")}, {_SECOND})
    responses = {_connect("10.92.0.4", source=_FIRST) for _ in range(8)}
    _expect("connections from an unpinned client reached", responses, {_FIRST})
    _expect(
        "a connection to an address without endpoints returned",
        {_connect("10.92.0.3")},
        {"refused"},
    )
    responses = {_connect("10.92.0.5") for _ in range(64)}
    _expect("connections to an address that accepts all ports reached", responses, set(servers))
    responses = {_connect("10.92.0.6") for _ in range(64)}
    _expect("connections to a large service reached", responses, set(servers))
    changes = plan.change(_services(_SECOND), frozenset())
    contents = nftables_text.rules(_CONFIG, layout).contents
    second = nftables_text.change(layout, changes, contents=contents, marks=("::1", "::2"))
    _load(command, second)
    for address in ("10.92.0.1", "10.92.0.2", "10.92.0.4", "10.92.0.5", "10.92.0.6"):
        responses = {_connect(address) for _ in range(16)}
        _expect("connections after an update reached", responses, {_SECOND})


def _first_load(layout: Layout, plan: BalancerPlan) -> str:
    """Renders the table with the test services. Some layouts have no DNAT rule without them."""
    changes = plan.change(_services(_FIRST, _SECOND), frozenset())
    rules = nftables_text.rules(_CONFIG, layout)
    first = nftables_text.change(layout, changes, contents=rules.contents, marks=("", "::1"))
    return rules.text + first


def _enter_namespace() -> None:
    """Enters a new network namespace with the test addresses."""
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    _build_network()


def _services(*addresses: str) -> dict[str, ServiceTraffic]:
    endpoints = tuple(
        Endpoint(address=address, task_id=address, node_id="this", slot=slot)
        for slot, address in enumerate(addresses)
    )
    ports = (Port(target=80),)
    return {
        "chance": ServiceTraffic(name="chance", vip="10.92.0.1", ports=ports, endpoints=endpoints),
        "source": ServiceTraffic(
            name="source",
            vip="10.92.0.2",
            ports=ports,
            endpoints=endpoints,
            affinity=Affinity.SOURCE,
        ),
        "nobody": ServiceTraffic(name="nobody", vip="10.92.0.3", ports=ports),
        "pinned": ServiceTraffic(
            name="pinned",
            vip="10.92.0.4",
            ports=ports,
            endpoints=tuple(
                replace(each, pinned=True, weight=0) if each.address == _SECOND else each
                for each in endpoints
            ),
            pin=PinnedSources(networks=(f"{_CONFIG.gateway}/32", "192.0.2.0/24"), revision=2),
        ),
        "open": ServiceTraffic(name="open", vip="10.92.0.5", open_ports=True, endpoints=endpoints),
        "large": ServiceTraffic(
            name="large", vip="10.92.0.6", ports=ports, endpoints=endpoints * (LARGE // 2)
        ),
    }


def _build_network() -> None:
    for arguments in (
        "link set lo up",
        *(f"addr add {address}/32 dev lo" for address in (_CONFIG.gateway, _FIRST, _SECOND)),
        f"route add {_CONFIG.vip_network} dev lo src {_CONFIG.gateway}",
    ):
        subprocess.run(["ip", *arguments.split()], check=True, timeout=10)


def _serve(address: str) -> threading.Thread:
    """Starts a server that replies to each connection with its own address."""
    listener = socket.create_server((address, 80), backlog=128)

    def answer() -> None:
        while True:
            connection, _ = listener.accept()
            with connection:
                connection.sendall(address.encode())

    thread = threading.Thread(target=answer, daemon=True)
    thread.start()
    return thread


def _connect(address: str, *, source: str = "") -> str:
    try:
        with socket.create_connection((address, 80), _CONNECT_TIMEOUT, (source, 0)) as connection:
            return connection.recv(64).decode()
    except ConnectionRefusedError:
        return "refused"
    except TimeoutError:
        raise DriverError(f"a connection to {address} timed out") from None


def _load(command: Sequence[str], text: str) -> None:
    loaded = subprocess.run(
        [*command, "-f", "-"], input=text, capture_output=True, text=True, check=False, timeout=20
    )
    if loaded.returncode:
        raise DriverError(next(iter(loaded.stderr.splitlines()), f"exit code {loaded.returncode}"))


def _expect(what: str, responses: set[str], expected: set[str]) -> None:
    if responses != expected:
        raise DriverError(
            f"{what} {', '.join(sorted(responses))} instead of {', '.join(sorted(expected))}"
        )


if __name__ == "__main__":
    os.nice(5)
    main()
