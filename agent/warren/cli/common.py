"""Helpers that all commands share: registering commands, connecting, and printing.

A command that prints objects provides them both as plain data, for `-o json` and `-o yaml`, and as
table rows.
"""

import argparse
import json
import shlex
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from warren.cli.output import terminal
from warren.cli.parser import Parser
from warren.model.errors import InvalidInput
from warren.model.exposure import EXPOSURE
from warren.model.image_names import with_short_digests
from warren.model.units import parse_duration

if TYPE_CHECKING:
    import yaml

    from warren.client import Client

Options = argparse.Namespace
Command = Callable[[Options], int]
Subparsers = Any
"""The return type of `add_subparsers`, for which argparse has no public name."""


def add_group(subparsers: Subparsers, name: str, summary: str) -> Subparsers:
    """Adds a command group, such as `service`, and returns its subparsers.

    Further words in `name` are aliases, as they are for `add_command`.
    """
    name, *aliases = name.split()
    noun = subparsers.add_parser(name, aliases=aliases, help=summary, description=summary)
    return noun.add_subparsers(metavar="COMMAND", required=True)


def add_command(
    commands: Subparsers, common: argparse.ArgumentParser, name: str, summary: str, run: Command
) -> Parser:
    """Adds a command that accepts the global options."""
    name, *aliases = name.split()
    parser: Parser = commands.add_parser(
        name, aliases=aliases, help=summary, description=summary, parents=[common]
    )
    parser.set_defaults(run=run)
    return parser


def add_connection_options(parser: argparse._ActionsContainer) -> None:
    """Adds the connection options. Their defaults are set only on the root parser."""
    parser.add_argument(
        "--context",
        metavar="NAME",
        default=argparse.SUPPRESS,
        help="context to use (default: $WARREN_CONTEXT, or the current context)",
    )
    parser.add_argument(
        "--timeout",
        metavar="SECONDS",
        type=_seconds,
        default=argparse.SUPPRESS,
        help="timeout for each request to the cluster (default: 10)",
    )


def add_stale_option(parser: argparse.ArgumentParser) -> None:
    """Adds the `--stale` option to a read-only command."""
    parser.add_argument(
        "--stale",
        action="store_true",
        help="allow stale reads from any manager; works without a leader",
    )


def add_dry_run_option(parser: argparse.ArgumentParser) -> None:
    """Adds `--dry-run` to a command that changes something."""
    parser.add_argument(
        "--dry-run", action="store_true", help="show the planned changes without applying them"
    )


def add_fail_on_option(parser: argparse.ArgumentParser) -> None:
    """Adds `--fail-on` to a command that can make something reachable or readable."""
    more = "refuse a change that makes something reachable or readable, and fail its dry run"
    parser.add_argument("--fail-on", action="append", choices=(EXPOSURE,), default=[], help=more)


def add_plan_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options of a command whose plan shows the changed fields."""
    add_dry_run_option(parser)
    add_fail_on_option(parser)
    more = "show the values of env and other fields that may hold credentials in the plan"
    parser.add_argument("--show-values", action="store_true", help=more)


def plan_lines(result: str, plan: Sequence[str]) -> list[str]:
    """Returns the result of a dry run, followed by the indented lines of its plan."""
    return [result, *(f"  {with_short_digests(line)}" for line in plan)]


def dry_run_mark(options: Options) -> str:
    """Returns the end of a line that reports a change."""
    return " (dry run)" if options.dry_run else ""


def client(options: Options) -> "Client":
    """Returns a client for the cluster selected by the options, the environment, or this host."""
    from warren.client import connect
    from warren.client.exposure import ExposureGate

    if "exposure" not in options:
        is_plan = getattr(options, "dry_run", False)
        options.exposure = ExposureGate(getattr(options, "fail_on", ()), shows_plan=is_plan)
    connected = connect(context=options.context, timeout=options.timeout)
    connected.exposure = options.exposure
    return connected


def _planned_exposure(options: Options) -> list[str]:
    return options.exposure.lines if "exposure" in options and options.exposure.shows_plan else []


def end_plan(options: Options) -> None:
    """Prints what a dry run would make reachable or readable, and applies `--fail-on` to it."""
    if lines := _planned_exposure(options):
        print_text(options, *(f"{EXPOSURE}: {terminal.one_line(line)}" for line in lines))
        options.exposure.check()


def show(options: Options, data: Any, headers: Sequence[str], rows: Sequence[Sequence[str]]) -> int:
    """Prints objects in the selected output format."""
    if options.output == "table":
        print_table(headers, rows)
    else:
        show_data(options, data)
    return 0


def show_result(options: Options, data: Any, *lines: str) -> int:
    """Prints the result of a change: the lines as text, or the data with `-o json` or `-o yaml`."""
    print_text(options, *lines)
    return 0 if options.output == "table" else show_data(options, data)


@contextmanager
def results(options: Options) -> Iterator[Callable[..., None]]:
    """Provides a function like `show_result` for a command that changes several objects.

    Lines appear at once. The data is printed as one list, also if a later change fails.
    """
    found: list[Any] = []

    def report(data: Any, *lines: str) -> None:
        found.append(data)
        print_text(options, *lines)

    try:
        yield report
    except BaseException:
        if found:
            show_result(options, found)
        raise
    show_result(options, found)


def print_text(options: Options, *lines: str) -> None:
    """Prints lines at once, unless the output is data."""
    if lines and options.output == "table":
        print(*lines, sep="\n", flush=True)


def show_data(options: Options, data: Any) -> int:
    """Prints data as JSON with `-o json`, and as YAML otherwise.

    The exposure of a dry run belongs to the whole change. In a list, the first item gets it.
    """
    if lines := _planned_exposure(options):
        more = {EXPOSURE: lines}
        data = [data[0] | more, *data[1:]] if isinstance(data, list) else data | more
    if options.output == "json":
        print(json.dumps(data, indent=2, ensure_ascii=False))
    else:
        import yaml

        print_yaml(data, yaml.SafeDumper)
    return 0


def print_yaml(data: Any, dumper: "type[yaml.SafeDumper]") -> None:
    """Prints YAML that parses to the same data after control characters have been escaped."""
    import yaml

    text = yaml.dump(data, Dumper=dumper, sort_keys=False, allow_unicode=True)
    if terminal.escaped(text) != text or not terminal.can_encode(text):
        # Escapes only count in double quotes, which PyYAML uses when it has to write ASCII.
        text = yaml.dump(data, Dumper=dumper, sort_keys=False, allow_unicode=False)
    print(text, end="")


def print_fields(rows: Sequence[tuple[str, str]]) -> None:
    """Prints one `name: value` line for each row, with the values aligned."""
    width = max(len(name) for name, _ in rows) + 1
    for name, value in rows:
        print(f"{name + ':':{width}} {value}")


def print_table(headers: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    """Prints a table whose columns are as wide as their widest cell and two spaces apart.

    An empty cell is printed as `-`, so that scripts can split rows on whitespace. Control
    characters in a cell are escaped, and the digests of images are shortened.
    """
    short = (map(with_short_digests, row) for row in rows)
    lines = [headers, *([terminal.one_line(cell) or "-" for cell in row] for row in short)]
    widths = [max(len(line[column]) for line in lines) for column in range(len(headers))]
    for line in lines:
        cells = (cell.ljust(width) for cell, width in zip(line, widths, strict=True))
        print("  ".join(cells).rstrip())


def age(since: datetime, now: datetime | None = None) -> str:
    """Formats an age in a single unit, rounded down, such as `3s`, `12m`, `5h` or `9d`."""
    seconds = int(((now or datetime.now(UTC)) - since).total_seconds())
    for unit, size in (("d", 86_400), ("h", 3_600), ("m", 60)):
        if seconds >= size:
            return f"{seconds // size}{unit}"
    return f"{max(0, seconds)}s"


def duration(text: str) -> Any:
    """Parses a duration option for argparse."""
    try:
        return parse_duration(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def _seconds(text: str) -> float:
    seconds: float = duration(text).total_seconds()
    if not seconds:
        raise argparse.ArgumentTypeError("must be greater than 0")
    return seconds


def parse_pairs(texts: Sequence[str], option: str, *, form: str = "KEY=VALUE") -> dict[str, str]:
    """Parses `KEY=VALUE` options into a mapping."""
    found = {}
    for number, text in enumerate(texts, 1):
        key, separator, value = text.partition("=")
        if not separator or not key:
            given = f" in argument {number}" if _is_sensitive(option) else f", got {text!r}"
            raise InvalidInput(f"expected {form}{given}", path=option)
        found[key] = value
    return found


def _is_sensitive(option: str) -> bool:
    """Returns True for an option such as `--env` or `--health-header`, by the field it sets."""
    from warren.model.redaction import is_sensitive_input

    return any(is_sensitive_input(f".{w}{end}") for w in option.split("-") for end in ("", "s"))


def split_names(texts: Sequence[str] | None) -> list[str] | None:
    """Returns the names in a repeatable option, whose values may be comma-separated lists."""
    if texts is None:
        return None
    return [name for text in texts for name in text.replace(",", " ").split()]


def split_command(command: str | None, option: str) -> list[str]:
    """Splits a command as a shell does. Pipes and other shell features need `sh -c '…'`."""
    try:
        return shlex.split(command or "")
    except ValueError as error:
        message = f"cannot be split into words: {str(error).lower()}"
        raise InvalidInput(message, path=option) from None


def print_stderr(text: str) -> None:
    """Prints a message to stderr, so that stdout stays parsable with `-o json`."""
    print(text, file=sys.stderr)
