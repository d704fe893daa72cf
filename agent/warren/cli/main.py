"""Entry point: the tree of commands, global options, and errors as one line.

Exit codes: 0 done, 1 failed, 2 wrong usage, 130 interrupted; `exec` passes that of its command
on, and `job run` that of the job.
"""

import argparse
import os
import sys
from collections.abc import Sequence

import warren
from warren.cli import (
    access_tokens,
    accesses,
    apply,
    audit,
    browsing,
    certificates,
    clusters,
    common,
    completion,
    compose,
    configs,
    contexts,
    copying,
    debugging,
    events,
    executing,
    jobs,
    logs,
    mesh,
    nodes,
    rollouts,
    routes,
    secrets,
    services,
    shortcuts,
    stacks,
    support,
    swarms,
    tasks,
    terminal,
    top,
    volumes,
)
from warren.cli.parser import Parser
from warren.model.errors import WarrenError


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command; answers the exit code."""
    _open_closed_streams()
    words = list(sys.argv[1:] if arguments is None else arguments)
    if words[:1] == [completion.HIDDEN_COMMAND]:
        return completion.complete(build_parser(), words[1:])
    with terminal.guarded():
        return _run(words)


def _open_closed_streams() -> None:
    """As /dev/null. The next file or connection would get such a number, and be read or printed
    to. In this order each gets its own, which is the lowest that is free."""
    for name, mode in (("stdin", "r"), ("stdout", "w"), ("stderr", "w")):
        if getattr(sys, name) is None:
            setattr(sys, name, os.fdopen(os.open(os.devnull, os.O_RDWR), mode, closefd=False))


def _run(words: list[str]) -> int:
    options = build_parser().parse_args(words)
    try:
        code: int = options.run(options)
        sys.stdout.flush()
    except WarrenError as error:
        print(f"warren: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    except BrokenPipeError:  # the reader went away, as `| head` does
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    return code


def build_parser() -> argparse.ArgumentParser:
    """The tree of commands. Every `run` default is a function from the options to an exit code."""
    parser = Parser(prog="warren", description="Runs containers on a cluster of Linux hosts.")
    parser.add_argument("--version", action="version", version=f"warren {warren.__version__}")
    parser.set_defaults(output="table", context="", timeout=10.0)
    _add_common(parser)
    shared = argparse.ArgumentParser(add_help=False)
    _add_common(shared)
    nouns = parser.add_subparsers(metavar="COMMAND", required=True)
    for noun in (
        services,
        stacks,
        jobs,
        rollouts,
        secrets,
        configs,
        volumes,
        routes,
        certificates,
        tasks,
        nodes,
        mesh,
        clusters,
        contexts,
        accesses,
        access_tokens,
        browsing,
        events,
        audit,
        shortcuts,
        top,
        logs,
        executing,
        copying,
        apply,
        compose,
        swarms,
        support,
        debugging,
        completion,
    ):
        noun.register(nouns, shared)
    return parser


def _add_common(parser: argparse.ArgumentParser) -> None:
    """Options that may stand before or after the command, so without defaults of their own."""
    group = parser.add_argument_group("where and how")
    group.add_argument(
        "-o",
        "--output",
        choices=("table", "json", "yaml"),
        default=argparse.SUPPRESS,
        help="form of what is printed (table)",
    )
    common.add_connection(group)


if __name__ == "__main__":
    sys.exit(main())
