"""`warren rollout`: shows and controls the rollouts of services."""

import argparse
import json
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.cli.output import listing, rollout_text
from warren.cli.output.progress import LiveDisplay, ProgressLine
from warren.model.rollouts import RolloutState
from warren.model.views import RolloutActed, RolloutView

if TYPE_CHECKING:
    from warren.client import Client

REDRAW_SECONDS = 1.0
"""The seconds between redraws on a terminal, which keep the countdown moving."""


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `rollout` commands."""
    commands = common.add_group(subparsers, "rollout", "manage rollouts of services")
    parser = common.add_command(commands, shared, "ls", "list the latest rollouts", ls)
    parser.add_argument(
        "service",
        nargs="?",
        default="",
        metavar="SERVICE",
        help="only list the rollouts of this service",
    )
    parser.add_argument(
        "--live", action="store_true", help="only list rollouts that are in progress"
    )
    listing.add_options(parser, key="service")
    common.add_stale_option(parser)

    parser = common.add_command(commands, shared, "status", "show the status of a rollout", status)
    _add_rollout_arguments(parser)
    parser.add_argument(
        "-w",
        "--watch",
        action="store_true",
        help="watch until the outcome is known; fail if the rollout is rolled back",
    )

    parser = common.add_command(
        commands, shared, "promote", "promote a rollout that is waiting for promotion", promote
    )
    _add_rollout_arguments(parser)
    parser.add_argument(
        "--step",
        type=int,
        default=0,
        metavar="N",
        help="only promote if the rollout is at this step",
    )
    parser.add_argument("--full", action="store_true", help="promote through all remaining steps")
    parser.add_argument(
        "--weight",
        type=percentage,
        metavar="PERCENT",
        help="hold a canary at this share of the traffic until the next promotion",
    )
    _add_action_options(parser)

    parser = common.add_command(commands, shared, "pause", "pause a rollout", pause)
    _add_rollout_arguments(parser)
    common.add_dry_run_option(parser)

    parser = common.add_command(commands, shared, "resume", "resume a paused rollout", resume)
    _add_rollout_arguments(parser)
    _add_action_options(parser)

    parser = common.add_command(
        commands, shared, "abort", "abort a rollout and return to the previous revision", abort
    )
    _add_rollout_arguments(parser)
    parser.add_argument(
        "--reason", default="", metavar="TEXT", help="reason to record with the rollout"
    )
    _add_action_options(parser)

    parser = common.add_command(
        commands,
        shared,
        "rollback",
        "roll back to an earlier revision, even after the rollout has finished",
        rollback,
    )
    _add_rollout_arguments(parser)
    parser.add_argument(
        "--to",
        type=int,
        default=0,
        metavar="REVISION",
        help="revision from warren service history (default: the previous good revision)",
    )
    parser.add_argument(
        "--reason", default="", metavar="TEXT", help="reason to record with the rollout"
    )
    _add_action_options(parser)


def percentage(text: str) -> int:
    """Parses `25` or `25%`."""
    return int(text.removesuffix("%"))


def _add_rollout_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("service", metavar="SERVICE")
    parser.add_argument(
        "--id", default="", metavar="ROLLOUT", help="ID of the rollout (default: the latest)"
    )


def _add_action_options(parser: argparse.ArgumentParser) -> None:
    common.add_dry_run_option(parser)
    common.add_fail_on_option(parser)
    wait_options.add_wait_options(parser)


def ls(options: Options) -> int:
    """Lists the latest rollout of each service, or the recent rollouts of one service."""
    from warren.reports import rollout_reports

    with common.client(options) as client:
        views = client.list_rollouts(options.service, live=options.live, stale=options.stale)
    rows = [
        (
            view.service,
            view.rollout.id,
            rollout_text.format_revisions(view.rollout).removeprefix("revision "),
            rollout_text.strategy_label(view.rollout),
            rollout_text.state(view.rollout),
            f"{view.ready_new}/{view.replicas}",
            "-" if view.weight is None else f"{view.weight} %",
            common.age(view.rollout.started_at),
            view.rollout.reason or view.waiting_for or view.rollout.started_because,
        )
        for view in views
    ]
    headers = (
        "SERVICE",
        "ROLLOUT",
        "REVISION",
        "STRATEGY",
        "STATE",
        "NEW",
        "TRAFFIC",
        "AGE",
        "MESSAGE",
    )
    return listing.show(options, [rollout_reports.rollout(view) for view in views], headers, rows)


def status(options: Options) -> int:
    """Prints the status of a rollout, or watches it until its outcome is known."""
    with common.client(options) as client:
        if options.watch:
            return _watch(options, client)
        view = client.get_rollout(options.service, options.id)
    _show(options, view)
    return 0


def promote(options: Options) -> int:
    """Promotes a rollout that is waiting for promotion, or sets the share of a canary."""
    with common.client(options) as client:
        response = client.promote_rollout(
            options.service,
            options.id,
            step=options.step,
            full=options.full,
            weight=options.weight,
            dry_run=options.dry_run,
        )
        paused = options.weight is not None and response.view.rollout.state is RolloutState.PAUSED
        return _wait_and_report(options, client, response, paused=paused)


def pause(options: Options) -> int:
    """Pauses a rollout."""
    with common.client(options) as client:
        response = client.pause_rollout(options.service, options.id, dry_run=options.dry_run)
        return _print_result(options, response, response.view)


def resume(options: Options) -> int:
    """Resumes a paused rollout."""
    with common.client(options) as client:
        response = client.resume_rollout(options.service, options.id, dry_run=options.dry_run)
        return _wait_and_report(options, client, response)


def abort(options: Options) -> int:
    """Aborts a rollout and waits until only the previous revision is running."""
    with common.client(options) as client:
        response = client.abort_rollout(
            options.service, options.id, reason=options.reason, dry_run=options.dry_run
        )
        return _wait_and_report(options, client, response)


def rollback(options: Options) -> int:
    """Rolls a service back to a retained revision."""
    with common.client(options) as client:
        response = client.roll_back_service(
            options.service,
            options.to,
            rollout=options.id,
            reason=options.reason,
            dry_run=options.dry_run,
        )
        return _wait_and_report(options, client, response)


def _watch(options: Options, client: "Client") -> int:
    """Redraws the status until the outcome is known.

    It continues while the rollout is paused or waiting, because someone else may resume or promote
    it.
    """
    from warren.client import rollouts, watching

    display = LiveDisplay()
    redraws = display.live and options.output == "table"
    interval = REDRAW_SECONDS if redraws else watching.REOPEN_INTERVAL
    last: RolloutView | None = None
    for view in rollouts.watch(client, options.service, options.id, look=interval):
        if options.output == "table":
            display.draw(
                rollout_text.status_lines(view, datetime.now(UTC)), rollout_text.line(view)
            )
        elif view != last:
            _print_update(options, view)
        last = view
        if view.rollout.decided:
            break
    assert last is not None, "the first poll yields a view or raises"
    try:
        rollouts.is_over(last)
    except rollouts.RolloutWaitFailed as error:
        raise rollouts.explained(client, error) from None
    return 0


def _print_update(options: Options, view: RolloutView) -> None:
    """Prints one update of a watch, as a JSON line or a YAML document."""
    from warren.reports import rollout_reports

    if options.output == "json":
        print(json.dumps(rollout_reports.rollout(view), ensure_ascii=False), flush=True)
    else:
        print("---")
        common.show_data(options, rollout_reports.rollout(view))


def _wait_and_report(
    options: Options, client: "Client", response: RolloutActed, *, paused: bool = False
) -> int:
    """Waits for the rollout, except with `--dry-run` or `--detach`, and prints the result."""
    from warren.client import rollouts

    view = response.view
    if not options.dry_run and not options.detach:
        try:
            with ProgressLine() as progress:
                view = rollouts.wait_rollout(
                    client,
                    view.service,
                    view.rollout.id,
                    timeout=options.wait_timeout,
                    back=view.rollout.backwards,
                    paused=paused,
                    on_progress=progress.report_rollout,
                )
        except rollouts.RolloutWaitFailed as error:
            raise rollouts.explained(client, error) from None
    return _print_result(options, response, view)


def _print_result(options: Options, response: RolloutActed, view: RolloutView) -> int:
    from warren.reports import rollout_reports

    for warning in response.warnings:
        common.print_stderr(f"{view.service}: {warning}")
    if options.output != "table":
        data = {"changed": response.changed, "rollout": rollout_reports.rollout(view)}
        return common.show_data(options, {**data, "plan": list(response.plan)})
    would = "would be " if options.dry_run and response.changed else ""
    result = "changed" if response.changed else "unchanged"
    rollout = view.rollout
    print(
        f"{view.service}: {would}{result}, {rollout_text.format_revisions(rollout)}, "
        f"{rollout_text.format_progress(rollout)}"
    )
    for line in response.plan if options.dry_run else ():
        print(f"  {line}")
    return 0


def _show(options: Options, view: RolloutView) -> None:
    from warren.reports import rollout_reports

    if options.output != "table":
        common.show_data(options, rollout_reports.rollout(view))
    else:
        print("\n".join(rollout_text.status_lines(view, datetime.now(UTC))))
