"""`warren job`: manages job runs. Jobs are defined with `warren apply` or `warren service`."""

import argparse
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.commands import logs
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.cli.output import listing
from warren.cli.output.log_streams import LogSource
from warren.cli.output.progress import ProgressLine
from warren.model.jobs import RunState
from warren.model.services import Service
from warren.model.units import format_duration
from warren.model.views import RunActed, RunView

if TYPE_CHECKING:
    from warren.client import Client


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `job` commands."""
    commands = common.add_group(subparsers, "job", "manage job runs")
    parser = common.add_command(
        commands, shared, "run", "start a run, wait for it, and exit with its exit code", run
    )
    parser.add_argument("job", metavar="JOB")
    parser.add_argument(
        "-e",
        "--env",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="set an additional environment variable for this run (repeatable)",
    )
    parser.add_argument(
        "--args",
        metavar="TEXT",
        help="override the job's arguments for this run, such as 'up --fast'",
    )
    parser.add_argument(
        "--key",
        default="",
        metavar="TEXT",
        help="idempotency key: if a retained run has this key, show it instead of starting a new "
        "one",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show whether a run would start, without starting it"
    )
    wait_options.add_wait_options(parser)

    parser = common.add_command(
        commands, shared, "ls list", "list the latest run of each job", list_runs
    )
    parser.add_argument(
        "job", nargs="?", default="", metavar="JOB", help="list all runs of this job instead"
    )
    listing.add_options(parser, key="job and number")
    common.add_stale_option(parser)

    parser = common.add_command(commands, shared, "inspect show", "show details of a run", show)
    _add_run_arguments(parser)
    common.add_stale_option(parser)

    parser = common.add_command(commands, shared, "cancel", "cancel a run", cancel)
    _add_run_arguments(parser)
    parser.add_argument(
        "--reason", default="", metavar="TEXT", help="reason to record with the run"
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be cancelled without cancelling it"
    )

    parser = common.add_command(commands, shared, "logs", "show the logs of a run", show_logs)
    _add_run_arguments(parser)
    logs.add_options(parser)


def _add_run_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("job", metavar="JOB")
    parser.add_argument(
        "number",
        nargs="?",
        type=_number,
        default=0,
        metavar="RUN",
        help="run number (default: the latest)",
    )


def _number(text: str) -> int:
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a valid run number")
    return int(text)


def run(options: Options) -> int:
    """Starts a run and waits for it to finish, unless `--detach` is set."""
    args = common.split_command(options.args, "args")
    env = common.parse_pairs(options.env, "env")
    with common.client(options) as client:
        response = client.run_job(
            options.job, env=env, args=args, key=options.key, dry_run=options.dry_run
        )
        for warning in response.warnings:
            common.print_stderr(warning)
        if options.dry_run or options.detach:
            return _print_result(options, response, "started")
        return _wait_for_run(options, client, response)


def _wait_for_run(options: Options, client: "Client", response: RunActed) -> int:
    """Waits for a run to finish and returns the exit code.

    A failed run returns the exit code of the failed process, or 1 if no process failed.
    """
    from warren.client import runs
    from warren.reports import run_reports

    with ProgressLine() as progress:
        view = runs.wait_run(
            client,
            response.view.service,
            response.view.run.number,
            timeout=options.wait_timeout,
            on_progress=progress.report_run,
        )
    reason = runs.failure(view)
    if options.output != "table":
        common.show_data(options, {"changed": response.changed, "run": run_reports.report(view)})
    elif not reason:
        print(f"{view.service}: run {view.run.number} succeeded after {_duration(view)}")
    if not reason:
        return 0
    lines = runs.last_lines(client, view)
    common.print_stderr("\n".join([f"warren: {reason}", *(f"  {line}" for line in lines)]))
    return view.run.exit_code or 1


def list_runs(options: Options) -> int:
    """Lists the latest run of each job, or all retained runs of one job."""
    from warren.reports import run_reports

    with common.client(options) as client:
        views = client.list_runs(options.job, stale=options.stale)
        lists_jobs = options.output == "table" and not (options.quiet or options.job)
        services = client.list_services(stale=options.stale, summary=True) if lists_jobs else ()
    rows: list[tuple[str, ...]] = [
        (
            view.service,
            str(view.run.number),
            view.run.state.value,
            f"{view.run.successes}/{view.run.policy.completions}",
            str(view.run.failures),
            common.age(view.run.started_at),
            _duration(view),
            "schedule" if view.run.scheduled_at else view.run.started_by,
            view.run.reason or view.waiting_for,
        )
        for view in views
    ]
    headers = (
        "JOB",
        "RUN",
        "STATE",
        "COMPLETIONS",
        "FAILURES",
        "AGE",
        "DURATION",
        "INITIATOR",
        "MESSAGE",
    )
    entries = [(row, run_reports.report(view)) for row, view in zip(rows, views, strict=True)]
    # Jobs without runs appear only in the table: programs that read the JSON or --quiet output
    # expect runs.
    entries += (
        _never_run_row(view.service)
        for view in services
        if view.service.spec.is_job and not view.service.runs
    )
    entries.sort(key=lambda entry: entry[0][0])
    return listing.show(options, [data for _, data in entries], headers, [r for r, _ in entries])


def _never_run_row(job: Service) -> tuple[tuple[str, ...], dict[str, Any]]:
    """Returns the row of a job without runs, and the fields that `--filter` can match."""
    from warren.reports import service_reports

    name, state = job.spec.name, "never run"
    when = service_reports.task_summary(0, 0, 0, schedule=service_reports.schedule_of(job.spec))
    return (name, "-", state, "-", "-", "-", "-", "-", when), {"job": name, "state": state}


def show(options: Options) -> int:
    """Prints a run with its tasks."""
    from warren.reports import run_reports

    with common.client(options) as client:
        view = client.get_run(options.job, options.number, stale=options.stale)
    return common.show_data(options, run_reports.report(view))


def cancel(options: Options) -> int:
    """Cancels a run. A finished run is left unchanged."""
    with common.client(options) as client:
        response = client.cancel_run(
            options.job, options.number, reason=options.reason, dry_run=options.dry_run
        )
    return _print_result(options, response, "cancelled")


def show_logs(options: Options) -> int:
    """Prints the logs of one run. `warren logs JOB` also shows the latest run."""
    logs.validate_options(options)
    with common.client(options) as client:
        view = client.get_run(options.job, options.number)
        names = {task.id: task.name for task in view.tasks}
        logs.show(options, client, names, LogSource(service=options.job, run=view.run.number))
    return 0


def _print_result(options: Options, response: RunActed, done: str) -> int:
    from warren.reports import run_reports

    view = response.view
    if options.output != "table":
        return common.show_data(
            options, {"changed": response.changed, "run": run_reports.report(view)}
        )
    if not response.changed:
        state = "is still in progress" if view.run.live else f"is already {view.run.state.value}"
        if view.run.state in (RunState.SUCCEEDED, RunState.FAILED):
            state = f"has already {view.run.state.value}"
        print(f"{view.service}: unchanged, run {view.run.number} {state}")
    else:
        would = "would be " if options.dry_run else ""
        title = f"{view.service}: run {view.run.number} {would}{done}"
        common.print_text(options, *common.plan_lines(title, response.plan))
    return 0


def _duration(view: RunView) -> str:
    run = view.run
    return "-" if run.ended_at is None else format_duration(run.ended_at - run.started_at)
