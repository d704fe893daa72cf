"""The options that all list commands share: `--filter`, `--quiet` and `--watch`."""

import argparse
import io
import itertools
import shutil
import sys
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import redirect_stderr, redirect_stdout
from fnmatch import fnmatchcase
from functools import partial
from typing import Any

from warren.cli import common
from warren.cli.common import Command, Options
from warren.cli.output.progress import LiveDisplay
from warren.model.errors import InvalidInput, Unavailable

INTERVAL = 2.0
"""The seconds between two refreshes of `--watch`."""


def add_options(parser: argparse.ArgumentParser, *, key: str = "name") -> None:
    """Adds the list options to a command that prints its result with `show`.

    `key` names the fields that `--quiet` prints, which other commands accept as arguments.
    """
    add_filter(parser)
    parser.add_argument(
        "-q", "--quiet", action="store_true", help=f"only print the {key} of each item"
    )
    parser.add_argument(
        "-w", "--watch", action="store_true", help="watch for changes until interrupted with Ctrl-C"
    )
    parser.set_defaults(run=partial(_run, parser.get_default("run")), keys=key.split(" and "))


def add_filter(parser: argparse.ArgumentParser) -> None:
    """Adds only the `--filter` option."""
    parser.add_argument(
        "--filter",
        action="append",
        default=[],
        metavar="FIELD=VALUE",
        help="filter by a field of the JSON output, such as name=web* or label=zone=a "
        "(repeatable; all filters must match)",
    )
    parser.set_defaults(quiet=False)


def show(
    options: Options,
    data: Sequence[Mapping[str, Any]],
    headers: Sequence[str],
    rows: Sequence[Sequence[str]],
) -> int:
    """Prints the objects that match the filters. `rows` has one row per object in `data`."""
    criteria = filters(options, dict.fromkeys(itertools.chain.from_iterable(data)))
    kept = [(each, row) for each, row in zip(data, rows, strict=True) if matches(each, criteria)]
    if options.quiet:
        for each, _ in kept:
            print(*(each[key] for key in options.keys))
        return 0
    return common.show(options, [each for each, _ in kept], headers, [row for _, row in kept])


def needs_data(options: Options) -> bool:
    """Returns False if only the table is printed, so that a long list can skip its reports."""
    return bool(options.output != "table" or options.filter or options.quiet)


def filters(options: Options, known: Iterable[str]) -> tuple[tuple[str, str], ...]:
    """Parses the `--filter` options into pairs of field and pattern.

    Raises InvalidInput for a field that is not in `known`. If `known` is empty, there is nothing to
    filter, and any field is accepted.
    """
    known = tuple(known)
    found = []
    for text in options.filter:
        ((field, pattern),) = common.parse_pairs([text], "--filter", form="FIELD=VALUE").items()
        name = field.partition(".")[0]
        if known and name not in known and f"{name}s" not in known:
            message = f"unknown field {field}; valid fields: {', '.join(known)}"
            raise InvalidInput(message, path="--filter")
        found.append((field, pattern))
    return tuple(found)


def matches(data: Mapping[str, Any], criteria: Iterable[tuple[str, str]]) -> bool:
    """Returns True if the object matches all filters."""
    return all(_field_matches(data, field, pattern) for field, pattern in criteria)


def _field_matches(data: Mapping[str, Any], field: str, pattern: str) -> bool:
    """Returns True if a field matches a pattern, in which `*` matches any text.

    `status.running` selects a nested field, and `label` selects an entry of `labels`. The field may
    be missing from some objects.
    """
    name, _, inner = field.partition(".")
    value = data.get(name if name in data else f"{name}s")
    if inner:
        value = _nested_field(value, inner)
    if isinstance(value, Mapping):
        key, separator, criteria = pattern.partition("=")
        return key in value and (not separator or _equals(value[key], criteria))
    if isinstance(value, (list, tuple)):
        return any(_equals(each, pattern) for each in value)
    return _equals(value, pattern)


def _nested_field(value: Any, field: str) -> Any:
    """Looks up a nested field. The full name is tried first, because label keys can contain
    dots.
    """
    if not isinstance(value, Mapping):
        return None
    if field in value:
        return value[field]
    name, _, inner = field.partition(".")
    return _nested_field(value.get(name), inner) if inner else None


def _equals(value: Any, pattern: str) -> bool:
    if value is None:
        return pattern == ""
    text = str(value).lower() if isinstance(value, bool) else str(value)
    return fnmatchcase(text, pattern)


def is_interactive(options: Options) -> bool:
    """Returns True if a table is being printed to a terminal."""
    return options.output == "table" and sys.stdout.isatty()


def _run(command: Command, options: Options) -> int:
    return repeat(command, options) if options.watch else command(options)


def repeat(
    command: Command, options: Options, *, pause: float = INTERVAL, times: int | None = None
) -> int:
    """Runs a command repeatedly and redraws its output in place.

    It stops after `times` runs, or when interrupted if `times` is None.
    """
    display = LiveDisplay()
    for count in itertools.count(1):
        shown = io.StringIO()
        with redirect_stdout(shown), redirect_stderr(shown):
            try:
                command(options)
            except Unavailable as error:  # The next poll may reach a manager.
                print(f"warren: {error}")
        lines = shown.getvalue().splitlines()
        if display.live:
            lines = lines[: shutil.get_terminal_size().lines - 1]
        display.draw(lines, "\n".join(lines))
        if count == times:
            break
        time.sleep(pause)
    return 0
