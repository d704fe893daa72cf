"""The entry point: builds the parser, runs a command, and prints errors as one line.

The exit code is 0 on success, 1 on failure, 2 for a usage error, and 130 if interrupted. `exec` and
`job run` exit with the exit code of the command or job.
"""

import argparse
import os
import sys
from collections.abc import Sequence

import warren
from warren.cli import common
from warren.cli.commands import (
    access,
    admission_policy,
    apply,
    audit,
    certificate,
    cluster,
    completion,
    compose,
    config,
    context,
    cp,
    custom_resource,
    custom_resource_definition,
    debug,
    events,
    execute,
    identity,
    image,
    imports,
    init,
    job,
    logs,
    mesh,
    node,
    operations,
    peering,
    playbook,
    port_forward,
    ranking,
    rollout,
    route,
    secret,
    security,
    service,
    shortcuts,
    stack,
    store,
    support_bundle,
    swarm,
    task,
    token,
    top,
    ui,
    usage,
    volume,
)
from warren.cli.commands.compose import selection
from warren.cli.output import terminal
from warren.cli.parser import Parser
from warren.model.errors import NotFound, WarrenError

_COMMANDS = (
    init,
    operations,
    playbook,
    service,
    stack,
    job,
    rollout,
    secret,
    config,
    volume,
    image,
    route,
    imports,
    admission_policy,
    custom_resource_definition,
    custom_resource,
    certificate,
    identity,
    task,
    node,
    ranking,
    mesh,
    peering,
    cluster,
    store,
    context,
    access,
    token,
    ui,
    events,
    audit,
    security,
    shortcuts,
    top,
    usage,
    logs,
    execute,
    cp,
    port_forward,
    apply,
    compose,
    swarm,
    support_bundle,
    debug,
    completion,
)
"""The modules that register commands, in the order of `--help`."""


def main(arguments: Sequence[str] | None = None) -> int:
    """Runs one command and returns its exit code."""
    _open_closed_streams()
    words = list(sys.argv[1:] if arguments is None else arguments)
    if words[:1] == [completion.HIDDEN_COMMAND]:
        return completion.complete(build_parser(), words[1:])
    with terminal.escaping_output():
        return _run(words)


def _open_closed_streams() -> None:
    """Reopens closed standard streams on /dev/null.

    Otherwise the next file or connection would get that descriptor and be used for input or output.
    The order matters, because each open takes the lowest free descriptor.
    """
    for name, mode in (("stdin", "r"), ("stdout", "w"), ("stderr", "w")):
        if getattr(sys, name) is None:
            setattr(sys, name, os.fdopen(os.open(os.devnull, os.O_RDWR), mode, closefd=False))


def _run(words: list[str]) -> int:
    options = build_parser(words[0] if words else "").parse_args(words)
    try:
        code: int = options.run(options)
        sys.stdout.flush()
    except WarrenError as error:
        from warren.cli.output import hints

        is_unknown = isinstance(error, NotFound)
        advice = selection.short_name_advice(words, options) if is_unknown else ""
        print(f"warren: {hints.for_command(str(error), options)}{advice}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    except BrokenPipeError:  # The reader closed the pipe, as `| head` does.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    return code


def build_parser(command: str = "") -> argparse.ArgumentParser:
    """Builds the parser. Each command's `run` default takes the options and returns an exit code.

    Registering all commands takes 50 ms, so a `command` that has a module of its name gets a
    parser for itself alone.
    """
    parser = Parser(prog="warren", description="Run containers on a cluster of Linux hosts.")
    parser.add_argument("--version", action="version", version=f"warren {warren.__version__}")
    parser.set_defaults(output="table", context="", timeout=10.0, show_values=False)
    _add_global_options(parser)
    shared = argparse.ArgumentParser(add_help=False)
    _add_global_options(shared)
    subparsers = parser.add_subparsers(metavar="COMMAND", required=True)
    named = [each for each in _COMMANDS if each.__name__.rpartition(".")[2] == command]
    for noun in named or _COMMANDS:
        noun.register(subparsers, shared)
    return build_parser() if named and command not in subparsers.choices else parser


def _add_global_options(parser: argparse.ArgumentParser) -> None:
    """Adds the global options.

    They can appear before or after the command, so they have no defaults here: a subparser's
    default would overwrite the parsed value.
    """
    group = parser.add_argument_group("global options")
    group.add_argument(
        "-o",
        "--output",
        choices=("table", "json", "yaml"),
        default=argparse.SUPPRESS,
        help="output format (default: table)",
    )
    common.add_connection_options(group)


if __name__ == "__main__":
    sys.exit(main())
