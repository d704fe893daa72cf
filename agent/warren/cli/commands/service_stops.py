"""`warren service stop` and `start`, and what the `compose` commands share with them."""

import argparse
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import TYPE_CHECKING

from warren.cli import common, termination
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.cli.output.progress import ProgressLine

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.stops import Outcome, Settings
    from warren.model.views import ServiceView

    Action = Callable[[Client, Sequence[ServiceView], Settings], Sequence[Outcome]]


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `stop` and `start`."""
    summaries = {
        "stop": "stop services until they are started, and keep their data and configuration",
        "start": "start services that are stopped or have exited",
    }
    for verb, summary in summaries.items():
        parser = common.add_command(commands, shared, verb, summary, partial(_run, verb))
        parser.add_argument("service", nargs="+", metavar="SERVICE")
        common.add_dry_run_option(parser)
        wait_options.add_wait_options(parser)
        if verb == "stop":
            add_timeout_option(parser)


def add_timeout_option(parser: argparse.ArgumentParser, name: str = "--stop-timeout") -> None:
    """Adds `-t`, as `options.stop_timeout`."""
    more = "time that the current tasks get to exit (default: their stop_grace_period)"
    parser.add_argument(
        "-t", name, dest="stop_timeout", type=common.duration, metavar="SECONDS", help=more
    )


def allow_cleanup(options: Options) -> AbstractContextManager[None]:
    """Returns a context in which SIGTERM leaves time to take back the timeout of `-t`."""
    has_timeout = getattr(options, "stop_timeout", None) is not None
    return termination.exit_on_sigterm() if has_timeout else nullcontext()


def _run(verb: str, options: Options) -> int:
    from warren.client import stops

    with common.client(options) as client:
        views = [client.get_service(name) for name in options.service]
        return act(options, client, getattr(stops, verb), views)


def act(
    options: Options, client: "Client", action: "Action", views: Sequence["ServiceView"]
) -> int:
    """Runs an action of `client/stops.py`, and prints the outcome for each service."""
    from warren.client import stops

    with allow_cleanup(options), ProgressLine() as progress:
        settings = stops.Settings(
            dry_run=options.dry_run,
            wait=not options.detach,
            wait_timeout=options.wait_timeout,
            stop_timeout=getattr(options, "stop_timeout", None),
            on_progress=progress.report,
            on_warning=common.print_stderr,
        )
        found = action(client, views, settings)
    plans = ((each.line(settings), each.plan if settings.dry_run else ()) for each in found)
    lines = (line for title, plan in plans for line in common.plan_lines(title, plan))
    return common.show_result(options, [each.to_dict() for each in found], *lines)
