"""`warren security check`: finds unsafe settings of the cluster, its services and its routes."""

import argparse
from pathlib import Path

from warren.cli import common
from warren.cli.common import Options, Subparsers

FINDINGS_EXIT_CODE = 3


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `security` commands."""
    commands = common.add_group(subparsers, "security", "check the cluster for unsafe settings")
    parser = common.add_command(
        commands, shared, "check", "check managers, nodes, services and routes", check
    )
    parser.epilog = (
        "Exits with 3 for new findings, and with 1 if a check could not run. audit.yml also "
        "checks the hosts."
    )
    parser.add_argument(
        "--fail-on",
        type=str.lower,
        choices=("high", "medium", "low", "never"),
        default="high",
        help="lowest severity of a new finding that fails the command (default: high)",
    )
    parser.add_argument(
        "--baseline", type=Path, metavar="FILE", help="accept the findings in this file"
    )
    parser.add_argument(
        "--write-baseline",
        type=Path,
        metavar="FILE",
        help="accept all current findings in this file, and keep the reasons that it has",
    )
    parser.add_argument(
        "--report",
        type=Path,
        action="append",
        default=[],
        metavar="FILE",
        help="also write the report to this .html, .json or .txt file; can be repeated",
    )
    parser.add_argument(
        "--isolation",
        action="store_true",
        help="also test that the managers refuse a client without a certificate",
    )


def check(options: Options) -> int:
    """Prints the report, and writes the requested files."""
    from warren.security import collection, formats, run

    request = run.Request(
        fail_on=options.fail_on,
        baseline=options.baseline,
        write_baseline=options.write_baseline,
        reports=options.report,
        isolation=options.isolation,
    )
    baseline = run.prepare(request)
    with common.client(options) as client:
        facts = collection.read(client)
        probed = run.probe_api(client, facts) if request.isolation else ()
    report = run.evaluate(request, baseline, facts, probed)
    run.write(request, report)
    if options.output == "table":
        print(formats.to_text(report), end="")
    else:
        common.show_data(options, formats.to_data(report))
    if not report.is_failure:
        return 0
    return FINDINGS_EXIT_CODE if report.result == "failed" else 1
