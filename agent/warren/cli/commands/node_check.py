"""`warren node check`: proves with a throwaway task that nodes can run services."""

import argparse

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model import units
from warren.model.node_checks import DEFAULT_TIMEOUT, NodeCheck, NodeCheckOutcome


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `check` under `warren node`."""
    parser = common.add_command(
        commands, shared, "check", "test nodes with a throwaway task", check
    )
    parser.add_argument("node", nargs="*", metavar="NODE", help="nodes to check (default: all)")
    parser.add_argument(
        "--step-timeout",
        type=common.duration,
        default=DEFAULT_TIMEOUT,
        metavar="DURATION",
        help=f"time after which a step fails (default: {units.format_duration(DEFAULT_TIMEOUT)})",
    )


def check(options: Options) -> int:
    """Prints each node's result as soon as it arrives. The exit code is 1 unless all passed."""
    from warren.client.calls import node_check_calls

    checks = []
    with common.client(options) as client:
        for each in client.check_nodes(options.node, step_timeout=options.step_timeout):
            checks.append(each)
            if options.output == "table":
                print(_line(each), flush=True)
    if options.output != "table":
        checks.sort(key=lambda each: each.node)
        common.show_data(options, [node_check_calls.report(each) for each in checks])
    return int(any(each.outcome is not NodeCheckOutcome.PASSED for each in checks))


def _line(check: NodeCheck) -> str:
    if check.outcome is not NodeCheckOutcome.PASSED:
        return f"{check.node}: {check.outcome.value}: {check.message}"
    steps = ", ".join(each.step.value.replace("_", " ") for each in check.results)
    line = f"{check.node}: passed in {check.duration.total_seconds():.1f}s ({steps})"
    return f"{line}; {check.message}" if check.message else line
