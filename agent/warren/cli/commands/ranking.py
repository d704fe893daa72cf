"""`warren ranking`: manages the node scores and exclusions of custom schedulers."""

import argparse
from typing import Any

from warren.cli import common, deploy, resources
from warren.cli.commands import cluster_lease
from warren.cli.common import Options, Subparsers
from warren.model import kinds, manifest
from warren.model.errors import InvalidInput
from warren.model.rankings import RankingSpec, RankingView
from warren.model.units import format_duration

HEADERS = ("NAME", "SCORES", "EXCLUDED", "WRITTEN", "BY", "VALID", "SERVICES")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `ranking` commands."""
    summary = "steer the placement of new tasks"
    group = resources.add_group(subparsers, shared, kinds.RANKING, summary)
    group.add_ls(resources.table(kinds.RANKING, HEADERS, _row))
    group.add_inspect()
    group.add_writes(write, _add_spec_options, set="create a ranking, or replace all of it")
    group.add_rm()


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    more = "score of a node; higher is better, and other nodes have 0 (repeatable)"
    parser.add_argument("--score", action="append", default=[], metavar="NODE=NUMBER", help=more)
    more = "node that gets no new tasks (repeatable)"
    parser.add_argument(
        "--exclude", action="append", default=[], metavar="NODE[=REASON]", help=more
    )
    more = "time after which the ranking expires unless it is written again (default: 10m)"
    parser.add_argument("--valid", metavar="DURATION", help=more)
    more = "JSON or YAML file with scores, exclude and valid, or - for standard input"
    parser.add_argument("-f", "--file", metavar="FILE", help=more)
    cluster_lease.add_lease_option(parser, inherit=False)


def _row(view: RankingView) -> tuple[str, ...]:
    return (
        view.spec.name,
        str(len(view.spec.scores)),
        str(len(view.spec.exclude)),
        f"{common.age(view.written_at)} ago",
        view.written_by,
        "expired" if view.expired else format_duration(view.spec.valid),
        ",".join(view.services),
    )


def write(options: Options) -> int:
    """Writes a ranking. `update` keeps the fields that are not given, and `set` resets them."""
    from warren.reports import ranking_reports

    spec, given = manifest.parse(RankingSpec, _manifest(options), "ranking")
    with common.client(options) as client:
        version = resources.expected_version(options, client, kinds.RANKING, spec.name)
        if options.verb == "update":
            applied = client.apply_ranking(
                spec, given, expected_version=version, dry_run=options.dry_run, lease=options.lease
            )
        else:
            applied = client.apply_ranking(spec, dry_run=options.dry_run, lease=options.lease)
    if options.output != "table":
        planned = {
            "ranking": spec.name,
            **deploy.change_data(applied),
            **deploy.notes_data(applied),
        }
        written = {**ranking_reports.report(applied.view), "changed": applied.changed}
        return common.show_data(options, planned if options.dry_run else written)
    if options.dry_run:
        lines = deploy.object_lines(f"ranking {spec.name}", applied)
    else:
        result = deploy.result_status(applied) if applied.changed else "renewed"
        title = f"{spec.name}: {result}, valid for {format_duration(applied.after.valid)}"
        lines = common.plan_lines(title, applied.plan)
    print(*lines, sep="\n")
    for warning in applied.warnings:
        common.print_stderr(warning)
    return 0


def _manifest(options: Options) -> dict[str, Any]:
    name = options.name
    valid = {} if options.valid is None else {"valid": options.valid}
    if options.file is None:
        scores = common.parse_pairs(options.score, "--score", form="NODE=NUMBER")
        exclude = dict(each.partition("=")[::2] for each in options.exclude)
        lists = {"scores": scores, "exclude": exclude}
        return {"name": name, **{key: each for key, each in lists.items() if each}, **valid}
    if options.score or options.exclude:
        raise InvalidInput("cannot be combined with --score or --exclude", path="--file")
    data = _read(options.file)
    if data.get("name", name) != name:
        raise InvalidInput(f"describes ranking {data['name']}, not {name}", path="--file")
    return {**data, "name": name, **valid}


def _read(path: str) -> dict[str, Any]:
    from warren.client import declaration_files
    from warren.model import manifest_text

    document = manifest_text.document_in(declaration_files.read(path), path)
    if not isinstance(document, dict):
        raise InvalidInput("must contain a mapping with scores, exclude or valid", path=path)
    return document
