"""The program of warren-relay.service. systemd starts it when the first IPv6 client arrives.

It has no configuration: the rules of `drivers/balancer/ipv6.py` decide who reaches it. systemd owns
the listening sockets, so new clients wait while it starts. On SIGHUP it executes the installed
version of itself, and a child process serves the open connections and sessions until they end.
"""

import asyncio
import logging
import os
import signal
import socket
import sys

from warren.drivers.relay.tcp import TcpRelay
from warren.drivers.relay.udp import UdpRelay

_LISTENERS = (3, 4)
"""The file descriptors that systemd passes."""


def main() -> None:
    """Entry point."""
    logging.basicConfig(format="%(levelname)s %(message)s")
    loop = asyncio.new_event_loop()
    tcp, udp = loop.run_until_complete(_serve_until_reload())
    # The loop does not run at this point, so the child can take it over.
    if os.fork():
        os.execv(sys.executable, sys.orig_argv)
    loop.run_until_complete(_drain(tcp, udp))


async def _serve_until_reload() -> tuple[TcpRelay, UdpRelay]:
    listeners = {each.type: each for each in (socket.socket(fileno=fd) for fd in _LISTENERS)}
    relays = TcpRelay(listeners[socket.SOCK_STREAM]), UdpRelay(listeners[socket.SOCK_DGRAM])
    reload = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, reload.set)
    await reload.wait()
    # The next program inherits both, so a second reload does not kill it while it starts, and the
    # kernel reaps the child.
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    return relays


async def _drain(tcp: TcpRelay, udp: UdpRelay) -> None:
    await asyncio.gather(tcp.drain(), udp.drain())


if __name__ == "__main__":
    main()
