"""`warren task`: manages individual tasks."""

import argparse

from warren.cli import common
from warren.cli.common import Options, Subparsers


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `task` commands."""
    commands = common.add_group(subparsers, "task", "manage individual tasks")
    parser = common.add_command(
        commands, shared, "stop", "stop tasks after their replacements have taken over", stop
    )
    parser.add_argument(
        "task", nargs="+", metavar="TASK", help="task ID, or service and slot, such as web.3"
    )
    common.add_dry_run_option(parser)


def stop(options: Options) -> int:
    """Requests that tasks stop, and prints the ID of each."""
    from warren.client import dry_run

    with common.client(options) as client, common.results(options) as report:
        if len(options.task) > 1 and not options.dry_run:
            for name in options.task:  # Fail on an unknown name before stopping anything.
                client.stop_task(name, dry_run=True)
        for name in options.task:
            stopped = client.stop_task(name, dry_run=options.dry_run)
            data = {"name": name, "id": stopped.task_id, "changed": stopped.changed}
            data["plan"] = list(stopped.plan)
            if not stopped.changed:
                view = client.get_service(stopped.task_id.rsplit("-", 2)[0])
                ended = {t.id: t.status.state for t in view.tasks if t.status.state.terminal}
                state = ended.get(stopped.task_id)
                text = f"has already ended: {state.value}" if state else "is already stopping"
                report(data, f"{stopped.task_id} {text}")
            elif options.dry_run:
                report(
                    data, *common.plan_lines(f"{stopped.task_id}: would be stopped", stopped.plan)
                )
            else:
                report(data, stopped.task_id)
                for warning in dry_run.plan_warnings(stopped.plan):
                    common.print_stderr(warning)
    return 0
