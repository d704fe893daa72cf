"""`warren problems`: lists everything that needs attention."""

import argparse

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.problems import Severity

PROBLEMS_EXIT_CODE = 3


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `problems` command."""
    summary = "list everything that needs attention"
    parser = common.add_command(subparsers, shared, "problems", summary, show)
    parser.epilog = "Exits with 3 for a problem that reaches --fail-on, and with 1 for an error."
    parser.add_argument(
        "--fail-on",
        type=str.lower,
        choices=(*(each.value for each in Severity), "never"),
        default="critical",
        help="least urgent severity that fails the command (default: critical)",
    )


def show(options: Options) -> int:
    """Prints the problems, most urgent first."""
    from warren.reports import problem_reports

    with common.client(options) as client:
        found = client.list_problems()
    if found or options.output != "table":
        data = [problem_reports.report(each) for each in found]
        rows = [(each.severity.value, each.kind, each.name, each.message) for each in found]
        common.show(options, data, ("SEVERITY", "KIND", "NAME", "PROBLEM"), rows)
    else:
        print("No problems.")
    return PROBLEMS_EXIT_CODE if problem_reports.failing(found, options.fail_on) else 0
