"""`warren init`: writes an inventory for some hosts, and runs site.yml on it."""

import argparse
import dataclasses
import os
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.options import playbook_options
from warren.model.errors import FailedPrecondition, WarrenError

if TYPE_CHECKING:
    from warren.installer.installation import Installation, Outcome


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
    playbook_options.add_host_options(parser)
    parser.add_argument(
        "--notify",
        metavar="URL|@FILE",
        help="send notifications about problems to this Apprise URL, and test it",
    )
    playbook_options.add(parser, variables="add variables to the inventory")


def init(options: Options) -> int:
    """Checks the hosts, writes the inventory, runs site.yml and selects the cluster's context."""
    from warren.cli.output.playbook_progress import PlaybookProgress
    from warren.installer import installation, notifications, operations, variables

    work = installation.prepare(
        playbook_options.request(options, variables.parse(options.extra_vars)),
        name=options.name or options.context,
        directory=options.inventory,
        operation=operations.Operation(),
    )
    settings = {**work.inventory.settings, **work.request.variables}
    url = "" if options.notify is None else notifications.read_url(options.notify, settings)
    login = playbook_options.login(options)
    try:
        with PlaybookProgress() as progress:
            outcome = work.carry_out(login, progress, dry_run=options.dry_run)
    except KeyboardInterrupt:
        common.print_stderr("warren: interrupted; run the same command again to continue")
        raise
    if url and _configure_notifications(work.name, url, options):
        changes = {**outcome.changes, "Set up the notification channel": ["localhost"]}
        outcome = dataclasses.replace(outcome, changes=changes)
    if options.output != "table":
        return common.show_data(options, _data(work, outcome, dry_run=options.dry_run))
    if options.dry_run:
        _print_plan(work, outcome)
    else:
        _print_result(work, outcome)
    return 0


def _configure_notifications(name: str, url: str, options: Options) -> bool:
    """Returns True if the channel is new or has changed."""
    from warren.client import contexts
    from warren.client.client import connect
    from warren.installer import notifications

    if options.dry_run and not contexts.path_of(name).exists():
        return True
    try:
        with connect(context=name) as client:
            return notifications.configure(client, url, dry_run=options.dry_run)
    except WarrenError as error:
        raise FailedPrecondition(
            f"cluster {name} is ready, but --notify failed: {error}"
        ) from error


def _data(work: "Installation", outcome: "Outcome", *, dry_run: bool) -> Mapping[str, Any]:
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
    from warren.cli.output import playbook_progress

    print(outcome.diff, *playbook_progress.change_lines(outcome.changes), sep="\n")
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
    print(f"To apply your own changes to the inventory, run:\n  warren init {work.selection}")
    for name in ("WARREN_ENDPOINTS", "WARREN_CONTEXT"):
        if os.environ.get(name, "") not in ("", work.name):
            common.print_stderr(f"warning: {name} is set, and overrides the current context")
