"""The entry point: builds the parser, runs a command, and prints errors as one line.

The exit code is 0 on success, 1 on failure, 2 for a usage error, and 130 if interrupted. `exec` and
`job run` exit with the exit code of the command or job.
"""

import argparse
import atexit
import gc
import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from importlib import import_module

import warren
from warren.cli import common
from warren.cli.commands import COMMANDS
from warren.cli.output import terminal
from warren.cli.parser import Parser
from warren.model.errors import NotFound, WarrenError


def main(arguments: Sequence[str] | None = None) -> int:
    """Runs one command and returns its exit code."""
    _open_closed_streams()
    if arguments is None:  # The process is the CLI's own.
        atexit.register(gc.freeze)  # Collecting all objects at exit is a fifth of a short command.
    words = list(sys.argv[1:] if arguments is None else arguments)
    if words[:1] == ["__complete"]:
        from warren.cli.commands import completion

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
    options = build_parser().parse_args(words)
    try:
        code: int = options.run(options)
        sys.stdout.flush()
        common.end_plan(options)
    except WarrenError as error:
        from warren.cli.output import hints

        advice = ""
        if isinstance(error, NotFound):
            from warren.cli.commands.compose import selection

            advice = selection.short_name_advice(words, options)
        print(f"warren: {hints.for_command(str(error), options)}{advice}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    except BrokenPipeError:  # The reader closed the pipe, as `| head` does.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    return code


def build_parser() -> argparse.ArgumentParser:
    """Builds the parser. A command's `run` default takes the options and returns an exit code."""
    parser = Parser(prog="warren", description="Run containers on a cluster of Linux hosts.")
    parser.add_argument("--version", action="version", version=f"warren {warren.__version__}")
    parser.set_defaults(output="table", context="", timeout=10.0, show_values=False)
    _add_global_options(parser)
    subparsers = parser.add_subparsers(metavar="COMMAND", required=True)
    # `add_parser` would do both of these steps, but needs the command's parser at once.
    for names, _, summary in COMMANDS:
        name, *aliases = names.split()
        subparsers._choices_actions.append(subparsers._ChoicesPseudoAction(name, aliases, summary))
    subparsers.choices = subparsers._name_parser_map = _CommandParsers()  # type: ignore[assignment]
    return parser


class _CommandParsers(Mapping[str, argparse.ArgumentParser]):
    """The parser of each command by its name. A lookup imports the command's module."""

    def __init__(self) -> None:
        self._modules = {name: module for names, module, _ in COMMANDS for name in names.split()}
        self._registered = Parser(prog="warren").add_subparsers()
        self._shared = argparse.ArgumentParser(add_help=False)
        _add_global_options(self._shared)

    def __getitem__(self, name: str) -> argparse.ArgumentParser:
        if name not in self._registered.choices:
            module = import_module(f"warren.cli.commands.{self._modules[name]}")
            module.register(self._registered, self._shared)
        return self._registered.choices[name]

    def __contains__(self, name: object) -> bool:
        return name in self._modules

    def __iter__(self) -> Iterator[str]:
        return iter(self._modules)

    def __len__(self) -> int:
        return len(self._modules)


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
