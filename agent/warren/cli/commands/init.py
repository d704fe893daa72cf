"""`warren init`: writes an inventory for some hosts, and runs site.yml on it."""

import argparse
import os
import re
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import InvalidInput

if TYPE_CHECKING:
    from warren.installer.installation import Installation, Outcome
    from warren.installer.plans import Request


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `init` command."""
    summary = "create or extend a cluster over SSH, and keep its Ansible inventory"
    parser = common.add_command(subparsers, shared, "init", summary, init)
    parser.add_argument(
        "hosts", nargs="*", metavar="[USER@]HOST[:PORT]", help="address, host name or SSH alias"
    )
    parser.add_argument(
        "--name", help="cluster and context name (default: the current one from init, or warren)"
    )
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
    parser.add_argument(
        "--inventory",
        metavar="DIRECTORY",
        help="inventory to create or extend (default: ~/.config/warren/inventories/NAME)",
    )
    parser.add_argument(
        "-e",
        "--extra-vars",
        action="append",
        default=[],
        metavar="NAME=VALUE|@FILE",
        help="add variables to the inventory; repeatable",
    )
    parser.add_argument("-i", "--identity", metavar="FILE", help="private SSH key for new hosts")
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


def init(options: Options) -> int:
    """Checks the hosts, writes the inventory, runs site.yml and selects the cluster's context."""
    from warren.cli.output.playbook_progress import PlaybookProgress
    from warren.installer import installation, probes

    request = _request(options)
    work = installation.prepare(
        request,
        name=options.name or options.context,
        directory=Path(options.inventory).expanduser().absolute() if options.inventory else None,
    )
    login = probes.Login(
        connect_seconds=max(1, round(options.timeout)),
        accept_keys=options.accept_host_keys,
        interactive=sys.stdin.isatty(),
        sudo_password=_sudo_password() if options.ask_become_pass else "",
    )
    try:
        with PlaybookProgress() as progress:
            outcome = work.carry_out(login, progress, dry_run=options.dry_run)
    except KeyboardInterrupt:
        common.print_stderr("warren: interrupted; run the same command again to continue")
        raise
    if options.output != "table":
        return common.show_data(options, _data(work, outcome, dry_run=options.dry_run))
    if options.dry_run:
        _print_plan(work, outcome)
    else:
        _print_result(work, outcome)
    return 0


def _request(options: Options) -> "Request":
    from warren.installer import plans, targets, variables

    settings = variables.parse(options.extra_vars)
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


def _data(work: "Installation", outcome: "Outcome", *, dry_run: bool) -> Mapping[str, Any]:
    import dataclasses

    return {
        "cluster": work.name,
        "dry_run": dry_run,
        "changed": bool(outcome.diff or outcome.changes),
        "nodes": [dataclasses.asdict(node) for node in outcome.nodes],
        "inventory": str(work.directory),
        "inventory_diff": outcome.diff,
        "log": str(work.log),
        "command": outcome.command,
    }


def _print_plan(work: "Installation", outcome: "Outcome") -> None:
    print(outcome.diff)
    for task, hosts in outcome.changes.items():
        print(f"would change {', '.join(dict.fromkeys(hosts))}: {task}")
    if not outcome.diff and not outcome.changes:
        print(f"Cluster {work.name} is up to date.")
    print(f"This was a dry run. The differences on the hosts are in {work.log}")


def _print_result(work: "Installation", outcome: "Outcome") -> None:
    state = "is ready" if outcome.diff or outcome.changes else "was already up to date"
    print(f"\nCluster {work.name} {state}, and is the current context.\n")
    rows = [(node.name, node.address, ",".join(node.roles)) for node in outcome.nodes]
    common.print_table(("NODE", "ADDRESS", "ROLES"), rows)
    print()
    common.print_fields([("Inventory", str(work.directory)), ("Log", str(work.log))])
    print("\nTo deploy an application, run this in the directory of its Compose file:")
    print("  warren compose up")
    if not outcome.has_certificates:
        print("To get HTTPS certificates for its routes, run:")
        print(f"  warren init {work.selection} --email ADDRESS")
    print(f"To add a host, run:\n  warren init {work.selection} USER@HOST")
    print(f"To apply your own changes to the inventory, run:\n  {outcome.command}")
    for name in ("WARREN_ENDPOINTS", "WARREN_CONTEXT"):
        if os.environ.get(name, "") not in ("", work.name):
            common.print_stderr(f"warning: {name} is set, and overrides the current context")
