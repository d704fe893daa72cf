"""`warren cluster rebalance`: moves tasks to nodes that joined or came back."""

import argparse
from datetime import timedelta

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.views import MoveView


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `rebalance` under `warren cluster`."""
    parser = common.add_command(
        commands, shared, "rebalance", "move tasks to nodes that joined or came back", rebalance
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show which tasks would move without moving them"
    )
    parser.add_argument(
        "--budget",
        type=_budget,
        default=0,
        metavar="N",
        help="maximum number of tasks to move (default: 10%% of tasks)",
    )
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=5),
        metavar="DURATION",
        help="how long to wait for each moved task (default: 5m)",
    )


def rebalance(options: Options) -> int:
    """Rebalances tasks and prints each move as it happens."""
    from warren.client import rebalances
    from warren.reports import node_reports

    shows = options.output == "table"
    with common.client(options) as client:
        if options.dry_run:
            done = client.rebalance(budget=options.budget, dry_run=True)
            for move in done.moves if shows else ():
                _print(move)
        else:
            done = rebalances.rebalance(
                client,
                budget=options.budget,
                timeout=options.wait_timeout,
                on_move=_print if shows else None,
            )
    for warning in done.warnings:
        common.print_stderr(warning)
    if not shows:
        return common.show_data(options, node_reports.rebalanced(done))
    for text in done.waiting:
        common.print_stderr(text)
    if not done.moves:
        print("nothing to move")
    elif len(done.moves) >= done.budget:
        common.print_stderr(
            f"reached the limit of {done.budget} moves; run the command again to move more tasks"
        )
    return 0


def _print(move: MoveView) -> None:
    print(f"{move.task}: {move.source} -> {move.target}", flush=True)


def _budget(text: str) -> int:
    if not text.isdecimal() or not 0 < int(text) < 10**6:
        raise argparse.ArgumentTypeError(f"{text!r} is not a valid number of tasks")
    return int(text)
