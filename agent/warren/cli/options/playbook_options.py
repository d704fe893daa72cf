"""The options of the commands that run a playbook: `init`, `upgrade`, `backup` and `restore`."""

import argparse
import os
import re
import sys
from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren.cli.common import Command, Options
from warren.model.errors import InvalidInput

if TYPE_CHECKING:
    from warren.installer.plans import Request
    from warren.installer.probes import Login


def disable_grpc_fork_handlers() -> None:
    """Starts gRPC for the first time, so that ansible-runner can fork safely.

    The handlers start gRPC's threads in the child, and these can abort it when it closes its files.
    Ansible must not inherit the variable, because its forked workers use gRPC.
    """
    name = "GRPC_ENABLE_FORK_SUPPORT"
    given = {name: os.environ[name]} if name in os.environ else {}
    os.environ[name] = "0"
    import_module("warren.client")
    # gRPC's core reads the variable only when the first channel is opened.
    import_module("warren.api.channels").for_user("unix:unused", None).close()
    del os.environ[name]
    os.environ.update(given)


def add(parser: argparse.ArgumentParser, *, variables: str) -> None:
    """Adds the options of every such command. `variables` says what `-e` does."""
    command: Command = parser.get_default("run")

    def run(options: Options) -> int:
        disable_grpc_fork_handlers()
        return command(options)

    parser.set_defaults(run=run)
    parser.add_argument(
        "--inventory",
        metavar="DIRECTORY",
        type=absolute,
        help="the cluster's inventory (default: ~/.config/warren/inventories/NAME)",
    )
    parser.add_argument(
        "-e",
        "--extra-vars",
        action="append",
        default=[],
        metavar="NAME=VALUE|@FILE",
        help=f"{variables}; repeatable",
    )
    parser.add_argument(
        "-K", "--ask-become-pass", action="store_true", help="ask for the sudo password"
    )
    parser.add_argument(
        "--accept-host-keys",
        action="store_true",
        help="trust the SSH keys of unknown hosts without asking",
    )
    parser.add_argument(
        "--dry-run", "--check", action="store_true", help="show the changes without making them"
    )


def add_host_options(parser: argparse._ActionsContainer) -> None:
    """Adds the options that describe new hosts and their roles."""
    parser.add_argument(
        "--email",
        metavar="ADDRESS",
        help="get HTTPS certificates from Let's Encrypt, and accept its terms of service",
    )
    parser.add_argument(
        "--managers",
        type=int,
        choices=(1, 3, 5),
        help="number of managers (default for a new cluster: 3, or 1 with fewer hosts)",
    )
    edges = parser.add_mutually_exclusive_group()
    edges.add_argument(
        "--edge",
        action="append",
        metavar="HOST",
        help="serve routes on this host; repeatable (default: on all hosts)",
    )
    edges.add_argument(
        "--no-edge",
        action="store_const",
        const=[],
        dest="edge",
        help="do not serve routes on the new hosts",
    )
    parser.add_argument("-i", "--identity", metavar="FILE", help="private SSH key for new hosts")


def absolute(text: str) -> Path:
    """Parses a path option for argparse."""
    if not text:
        raise argparse.ArgumentTypeError("must not be empty")
    return Path(os.path.expanduser(text)).absolute()  # noqa: PTH111 - Path raises for ~unknown


def request(options: Options, settings: Mapping[str, Any]) -> "Request":
    """Returns what the options add to the inventory, together with the variables `settings`."""
    from warren.installer import plans, targets

    if options.email is not None:
        if not re.fullmatch(r"[^@\s{}]+@[^@\s{}]+\.[^@\s{}]+", options.email):
            raise InvalidInput(f"{options.email!r} is not an email address", path="--email")
        settings = {**settings, "warren_acme_email": options.email}
    return plans.Request(
        targets=[targets.parse(each) for each in options.hosts],
        managers=options.managers,
        edges=None if options.edge is None else [targets.parse(each) for each in options.edge],
        identity=_identity(options.identity) if options.identity else "",
        variables=settings,
    )


def login(options: Options) -> "Login":
    """Returns how to log in to the hosts, after asking for the sudo password if requested."""
    from warren.installer import probes

    return probes.Login(
        connect_seconds=max(1, round(options.timeout)),
        accept_keys=options.accept_host_keys,
        interactive=sys.stdin.isatty(),
        sudo_password=_sudo_password() if options.ask_become_pass else "",
    )


def _sudo_password() -> str:
    import getpass

    if not sys.stdin.isatty():
        return sys.stdin.readline().rstrip("\n")
    try:
        return getpass.getpass("sudo password: ")
    except EOFError:
        raise InvalidInput("no password was entered", path="--ask-become-pass") from None


def _identity(text: str) -> str:
    path = Path(text).expanduser().absolute()
    if not path.is_file():
        raise InvalidInput(f"{text} is not a file; an inventory goes after --inventory", path="-i")
    if re.search(r'[{"%]', str(path)):
        raise InvalidInput(f'{path}: Ansible and ssh interpret {{, " and % in a path', path="-i")
    return str(path)
