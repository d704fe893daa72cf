"""The options, input and output that the `secret` and `config` commands share."""

import argparse
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import timedelta
from getpass import getpass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options
from warren.cli.options import wait_options
from warren.cli.output.progress import ProgressLine
from warren.model.errors import AlreadyExists, InvalidInput, NotFound
from warren.model.secrets import FileImportState

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.readiness.imported_files import A
    from warren.model.views import ConfigView, RolloutView, SecretView

HEADERS = ("NAME", "VERSION", "VERSIONS", "UPDATED", "SERVICES")


def add_value_options(parser: argparse.ArgumentParser, *, creates: bool = False) -> None:
    """Adds the options of commands that set a value and wait for the resulting rollouts."""
    source = parser.add_mutually_exclusive_group()
    source.add_argument(
        "--from-file",
        metavar="FILE",
        help="read the value from this file, or - for stdin (default: stdin)",
    )
    source.add_argument(
        "--from-literal",
        metavar="TEXT",
        help="the value itself; other users of this host can see it while the command runs",
    )
    if creates:
        source.add_argument("--from-peer", metavar="PEER", help="import it from this peer cluster")
        _add_export_and_delay(parser)
    parser.add_argument(
        "-l",
        "--label",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="set a label (repeatable)",
    )
    parser.add_argument(
        "--keep-versions", metavar="N", help="number of recent versions to retain (default: 5)"
    )
    _add_dry_run_and_wait(parser)


def add_share_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options of the `share` commands."""
    parser.add_argument(
        "--from-peer",
        metavar="PEER",
        help="import new versions from this peer cluster, or '' to keep the value as a local one",
    )
    _add_export_and_delay(parser)
    _add_dry_run_and_wait(parser)


def _add_export_and_delay(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--export-to",
        action="append",
        metavar="PEER",
        help="a peer cluster that may import it (repeatable; replaces the list; '' for none)",
    )
    parser.add_argument(
        "--delay", metavar="DURATION", help="time before a new imported version is stored"
    )


def _add_dry_run_and_wait(parser: argparse.ArgumentParser) -> None:
    common.add_dry_run_option(parser)
    wait_options.add_wait_options(parser)


def read_value(options: Options, noun: str) -> bytes:
    """Reads the value as raw bytes. A trailing newline is kept, unless it was typed at a prompt."""
    if options.from_literal is not None:
        return str(options.from_literal).encode()
    if options.from_file not in (None, "-"):
        try:
            return Path(options.from_file).read_bytes()
        except OSError as error:
            raise InvalidInput(
                f"cannot read the file: {error.strerror}", path=options.from_file
            ) from None
    if sys.stdin.isatty():
        return getpass(f"{noun}: ").encode()
    return sys.stdin.buffer.read()


def require_new(what: str, get: Callable[[], object], instead: str) -> None:
    """Raises AlreadyExists, with `instead` as a hint, if `get` finds the object.

    `what` is the object's kind and name, such as `secret db`.
    """
    try:
        get()
    except NotFound:
        return
    raise AlreadyExists(f"{what} already exists; {instead}")


def remove(noun: str, names: Iterable[str], delete: Callable[[str], bool]) -> None:
    """Removes objects in order, and stops at the first that does not exist or is in use."""
    for name in names:
        if not delete(name):
            raise NotFound(f"{noun} {name} not found")
        print(f"{name}: removed")


def manifest(options: Options, name: str) -> dict[str, Any]:
    """Returns the manifest for the options, without the value."""
    given: dict[str, Any] = _sharing(options, name) if "from_peer" in options else {"name": name}
    if options.label:
        given["labels"] = common.parse_pairs(options.label, "--label")
    if options.keep_versions:
        given["keep_versions"] = options.keep_versions
    return given


def share_manifest(options: Options, name: str) -> dict[str, Any]:
    """Returns the manifest for the options of a `share` command."""
    given = _sharing(options, name)
    if len(given) == 1:
        raise InvalidInput("nothing to change: use --export-to, --from-peer or --delay")
    return given


def _sharing(options: Options, name: str) -> dict[str, Any]:
    peers = common.split_names(options.export_to)
    given = {"name": name, "export_to": peers, "from": options.from_peer, "delay": options.delay}
    return {key: value for key, value in given.items() if value is not None}


def report(options: Options, applied: "A", get: "Callable[[str], SecretView | ConfigView]") -> int:
    """Prints the result and its warnings, once an imported file's first version has arrived."""
    from warren.client.readiness import imported_files

    if not options.dry_run and not options.detach:
        applied = imported_files.wait_first_version(applied, get, options.wait_timeout)
    for warning in applied.warnings:
        common.print_stderr(warning)
    print(summary(applied.after.name, applied, options, {}))
    return 0


def table(
    views: "Sequence[SecretView | ConfigView]",
) -> tuple[tuple[str, ...], list[tuple[str, ...]]]:
    """Returns the headers and rows of a list. The column PEERS appears only if it is needed."""
    peers = [_peers(view) for view in views]
    if not any(peers):
        return HEADERS, _rows(views)
    return (*HEADERS, "PEERS"), [
        (*row, text) for row, text in zip(_rows(views), peers, strict=True)
    ]


def _peers(view: "SecretView | ConfigView") -> str:
    if view.imported is None:
        return f"to {', '.join(view.spec.export_to)}" if view.spec.export_to else ""
    is_current = view.imported.state is FileImportState.CURRENT
    return f"from {view.spec.from_}" + ("" if is_current else f" ({view.imported.message})")


def _rows(views: "Iterable[SecretView | ConfigView]") -> list[tuple[str, ...]]:
    return [
        (
            view.spec.name,
            str(view.versions[-1].number or "-"),
            str(sum(bool(each.number) for each in view.versions)),
            common.age(view.updated_at),
            ", ".join(view.services),
        )
        for view in views
    ]


def wait_for_rollouts(
    options: Options, client: "Client", rollouts: Mapping[str, str]
) -> "Mapping[str, RolloutView]":
    """Waits for the services that get the new version, except with `--detach` or `--dry-run`."""
    from warren.client import rollouts as waits

    if options.detach or options.dry_run or not rollouts:
        return {}
    timeout: timedelta = options.wait_timeout
    with ProgressLine() as progress:
        try:
            return waits.wait_followers(
                client, rollouts, timeout=timeout, on_progress=progress.report_rollout
            )
        except waits.RolloutWaitFailed as error:
            raise waits.explained(client, error) from None


def summary(name: str, applied: Any, options: Options, last: "Mapping[str, RolloutView]") -> str:
    """Formats the result of an apply call or dry run, and of `wait_for_rollouts`, as one line."""
    from warren.client import rollouts

    version = f"version {applied.number}" if applied.number else "no version yet"
    if applied.after.from_:
        version += f", imported from {applied.after.from_}"
    if not applied.changed:
        return f"{name}: unchanged, {version}"
    result = "created" if applied.before is None else "changed"
    text = f"{name}: {result}, {version}"
    if applied.rollouts:
        text += f", {rollouts.followers_text(applied.rollouts, last)}"
    return f"{text} (dry run)" if options.dry_run else text
