"""The commands that secrets and configs share."""

import argparse
import sys
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from functools import partial
from getpass import getpass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren import reports
from warren.cli import common, deploy, resources
from warren.cli.common import Options
from warren.cli.options import wait_options
from warren.cli.output import listing
from warren.cli.output.progress import ProgressLine
from warren.model import kinds
from warren.model.errors import InvalidInput
from warren.model.kinds import Kind
from warren.model.manifest import parse
from warren.model.secrets import FileImportState

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.views import ConfigView, RolloutView, SecretView

HEADERS = ("NAME", "VERSION", "VERSIONS", "UPDATED", "SERVICES")


def register(group: resources.Group, *, update: str = "update") -> None:
    """Registers every command of secrets or configs but those that only one of them has."""
    kind, noun = group.kind, group.kind.noun
    group.add_ls(partial(_show, kind))
    group.add_inspect(about=", without their values" if kind is kinds.SECRET else "")
    parser = group.add("create", f"create a {noun}", partial(_write, kind))
    parser.set_defaults(verb="create")
    _add_value_options(parser, creates=True)
    parser = group.add(
        update, f"set a new value for a {noun} and roll it out", partial(_write, kind)
    )
    parser.set_defaults(verb="update")
    _add_value_options(parser)
    summary = f"export a {noun} to peer clusters, or import it from one"
    parser = group.add("share", summary, partial(_share, kind))
    parser.set_defaults(verb="update")
    _add_share_options(parser)
    group.add_rm(about=" that no service uses")


def _write(kind: Kind, options: Options) -> int:
    """Stores a version, and waits for the rollouts of the services that use it."""
    name = options.name
    spec, fields = parse(kind.spec, _manifest(options, name), kind.field)
    with common.client(options) as client:
        version = resources.expected_version(options, client, kind, name)
        prompt = (
            f"{'new ' if version else ''}{'value' if kind is kinds.SECRET else 'content'} of {name}"
        )
        value = None if spec.from_ else _read_value(options, prompt)
        has_source = options.from_file is not None or options.from_literal is not None
        if version and not value and not has_source and set(fields) != {"name"}:
            value = None  # Only the other fields change.
        return _apply(kind, options, client, spec, fields, value, expected_version=version)


def _share(kind: Kind, options: Options) -> int:
    """Changes the peers that may import the object, or the peer that it is imported from."""
    given = _sharing(options, options.name)
    if len(given) == 1:
        raise InvalidInput("nothing to change: use --export-to, --from-peer or --delay")
    spec, fields = parse(kind.spec, given, kind.field)
    with common.client(options) as client:
        version = resources.expected_version(options, client, kind, options.name)
        return _apply(kind, options, client, spec, fields, expected_version=version)


def _apply(
    kind: Kind, options: Options, client: "Client", *request: Any, expected_version: int
) -> int:
    """Applies the request, and reports once an imported file or the rollouts have arrived."""
    from warren.client import objects
    from warren.client.readiness import imported_files

    apply = getattr(client, f"apply_{kind.field}")
    applied = apply(*request, expected_version=expected_version, dry_run=options.dry_run)
    if not options.dry_run and not options.detach:
        get = partial(objects.get, client, kind)
        applied = imported_files.wait_first_version(applied, get, options.wait_timeout)
    for warning in applied.warnings:  # Before the wait, which may fail.
        common.print_stderr(warning)
    last = _wait_for_rollouts(options, client, applied.rollouts)
    data = {"name": options.name, **deploy.change_data(applied), "warnings": list(applied.warnings)}
    data |= {"version": applied.number, "rollouts": dict(applied.rollouts)}
    return common.show_result(options, data, _summary(options.name, applied, options, last))


def _show(kind: Kind, options: Options, views: "Sequence[SecretView | ConfigView]") -> int:
    """Prints a list. The column PEERS appears only if it is needed."""
    data = [{k: v for k, v in reports.of_kind(kind)(view).items() if k != "data"} for view in views]
    peers = [_peers(view) for view in views]
    if not any(peers):
        return listing.show(options, data, HEADERS, _rows(views))
    rows = [(*row, text) for row, text in zip(_rows(views), peers, strict=True)]
    return listing.show(options, data, (*HEADERS, "PEERS"), rows)


def _add_value_options(parser: argparse.ArgumentParser, *, creates: bool = False) -> None:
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


def _add_share_options(parser: argparse.ArgumentParser) -> None:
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
    common.add_fail_on_option(parser)
    wait_options.add_wait_options(parser)


def _read_value(options: Options, noun: str) -> bytes:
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


def _manifest(options: Options, name: str) -> dict[str, Any]:
    """Returns the manifest for the options, without the value."""
    given: dict[str, Any] = _sharing(options, name) if "from_peer" in options else {"name": name}
    if options.label:
        given["labels"] = common.parse_pairs(options.label, "--label")
    if options.keep_versions:
        given["keep_versions"] = options.keep_versions
    return given


def _sharing(options: Options, name: str) -> dict[str, Any]:
    peers = common.split_names(options.export_to)
    given = {"name": name, "export_to": peers, "from": options.from_peer, "delay": options.delay}
    return {key: value for key, value in given.items() if value is not None}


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


def _wait_for_rollouts(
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


def _summary(name: str, applied: Any, options: Options, last: "Mapping[str, RolloutView]") -> str:
    """Formats the result of an apply call or dry run, and of `_wait_for_rollouts`, as one line."""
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
    return text + common.dry_run_mark(options)
