"""`warren plan outage`: predicts what happens if nodes are lost."""

import argparse

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.outage_plans import Impact, Outage, OutagePlan

FAILURE_EXIT_CODE = 3


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `plan` commands."""
    commands = common.add_group(subparsers, "plan", "predict the effects of failures")
    parser = common.add_command(
        commands, shared, "outage", "show what happens if nodes are lost", outage
    )
    parser.epilog = (
        "By default, it plans the outages in the cluster's survive_loss_of, or those of each node. "
        "Exits with 3 for an effect that reaches --fail-on, and with 1 for an error."
    )
    parser.add_argument("nodes", nargs="*", metavar="NODE", help="nodes that are lost together")
    parser.add_argument(
        "--label", default="", metavar="KEY=VALUE", help="lose all nodes with this label"
    )
    parser.add_argument(
        "--each",
        default="",
        metavar="KEY",
        help="plan one outage for each value of this node label, or for each node with 'node'",
    )
    parser.add_argument(
        "--fail-on",
        type=str.lower,
        choices=(*(each.value for each in Impact), "never"),
        default=Impact.DOWN.value,
        help="least impact that fails the command (default: down)",
    )
    parser.add_argument(
        "--ignore",
        action="append",
        default=[],
        metavar="NAME",
        help="service, volume or other object that never fails the command",
    )


def outage(options: Options) -> int:
    """Prints the outages that have an effect, and the verdict."""
    from warren.reports import outage_reports

    never_fails = options.fail_on == "never"
    with common.client(options) as client:
        plan = client.plan_outage(
            common.split_names(options.nodes) or (),
            label=options.label,
            each=options.each,
            fail_on=Impact.DOWN if never_fails else Impact(options.fail_on),
            ignore=common.split_names(options.ignore) or (),
        )
    for warning in plan.warnings:
        common.print_stderr(f"warning: {warning}")
    if options.output == "table":
        _print_plan(plan)
    else:
        common.show_data(options, outage_reports.report(plan))
    return FAILURE_EXIT_CODE if plan.failure and not never_fails else 0


def _print_plan(plan: OutagePlan) -> None:
    total = len(plan.outages)
    shown = [each for each in plan.outages if each.effects or total == 1]
    for each in shown:
        _print_outage(each)
    if harmless := [each.name for each in plan.outages if not each.effects and total > 1]:
        print(f"No effect: {', '.join(harmless)}\n")
    failed = [each.name for each in plan.outages if not each.survives]
    if total == 1:
        print(f"The cluster {'does not survive' if failed else 'survives'} this outage.")
    elif failed:
        print(f"The cluster does not survive {len(failed)} of {total} outages: {', '.join(failed)}")
    else:
        print(f"The cluster survives each of the {total} outages.")


def _print_outage(found: Outage) -> None:
    is_label = not all(node in found.name for node in found.nodes)
    print(f"Without {found.name}" + (f" ({', '.join(found.nodes)}):" if is_label else ":"))
    for effect in found.effects:
        print(f"  {effect.impact.value:<11}  {effect.subject}: {effect.message}")
        print(f"  {'':<11}  remedy: {effect.remedy}")
    if found.intact:
        print(f"  {'intact':<11}  {', '.join(found.intact)}")
    if count := found.replaced_tasks:
        print(f"  {'replaced':<11}  {count} {'task' if count == 1 else 'tasks'}")
    print()
