"""`warren port-forward`: makes the TCP ports of a task reachable on this machine."""

import argparse
import errno
import ipaddress
import os
import re
import resource
import socket
import sys
from contextlib import ExitStack, suppress
from functools import partial

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import FailedPrecondition

_PORT_MAX = 65535
_OPEN_FILES = 4096
"""The limit that the most connections of a node need. macOS allows 256 by default."""


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `port-forward` command."""
    summary = "forward local ports to a task, until interrupted"
    parser = common.add_command(commands, shared, "port-forward", summary, port_forward)
    parser.add_argument("service", metavar="SERVICE|TASK")
    parser.add_argument(
        "ports",
        nargs="+",
        type=_port_pair,
        metavar="[LOCAL:]REMOTE",
        help="TCP port of the task, and the local port if it differs; :REMOTE picks a free one",
    )
    parser.add_argument(
        "--address",
        action="append",
        default=[],
        type=_address,
        metavar="IP",
        help="local address to listen on (repeatable; default: 127.0.0.1)",
    )


def port_forward(options: Options) -> int:
    """Listens, prints where, and forwards until interrupted or no longer allowed to."""
    from warren.client.port_forwards import PortForwarder

    _raise_open_files_limit()
    with ExitStack() as stack:
        listeners = {
            stack.enter_context(_listen(address, local, remote)): remote
            for local, remote in options.ports
            for address in options.address or ["127.0.0.1"]
        }
        forwarder = PortForwarder(
            partial(common.client, options), options.service, common.print_stderr
        )
        forwarder.serve(listeners, partial(_announce, options, listeners))
    return 0


def _announce(options: Options, listeners: dict[socket.socket, int], task_id: str) -> None:
    data, lines = [], []
    for listener, remote in listeners.items():
        address, local = listener.getsockname()[:2]
        data.append({"address": address, "local": local, "remote": remote, "task_id": task_id})
        lines.append(f"forwarding {_endpoint(address, local)} to port {remote} of task {task_id}")
        if not ipaddress.ip_address(address).is_loopback:
            warning = "anyone who can connect to it reaches the task, without a credential"
            common.print_stderr(f"warning: {address} is not a loopback address: {warning}")
    common.show_result(options, data, *lines)
    sys.stdout.flush()


def _listen(address: str, port: int, remote: int) -> socket.socket:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    try:
        return socket.create_server((address, port), family=family, backlog=socket.SOMAXCONN)
    except OSError as error:
        message = f"cannot listen on {_endpoint(address, port)}: {os.strerror(error.errno or 0)}"
        if error.errno in (errno.EADDRINUSE, errno.EACCES):
            message += f"; use another local port, or :{remote} for a free one"
        raise FailedPrecondition(message) from None


def _endpoint(address: str, port: int) -> str:
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def _raise_open_files_limit() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if 0 <= soft < _OPEN_FILES:
        with suppress(ValueError, OSError):  # The hard limit is lower.
            resource.setrlimit(resource.RLIMIT_NOFILE, (_OPEN_FILES, hard))


def _port_pair(text: str) -> tuple[int, int]:
    """Parses `[LOCAL:]REMOTE`. A local port of 0 stands for a free one."""
    found = re.fullmatch(r"(?:([0-9]{0,5}):)?([0-9]{1,5})(?:/tcp)?", text)
    if found is None:
        hint = "; only TCP can be forwarded" if text.endswith("/udp") else ""
        hint = "; set the address with --address" if text.count(":") > 1 else hint
        raise argparse.ArgumentTypeError(f"{text!r} is not like 5432, 15432:5432 or :5432{hint}")
    remote = int(found[2])
    local = remote if found[1] is None else int(found[1] or 0)
    if not remote or max(local, remote) > _PORT_MAX:
        raise argparse.ArgumentTypeError(f"{text!r}: a port is between 1 and {_PORT_MAX}")
    return local, remote


def _address(text: str) -> str:
    try:
        return str(ipaddress.ip_address("127.0.0.1" if text == "localhost" else text))
    except ValueError:
        raise argparse.ArgumentTypeError(f"{text!r} is not an IP address") from None
