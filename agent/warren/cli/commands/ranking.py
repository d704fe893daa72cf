"""`warren ranking`: manages the node scores and exclusions of custom schedulers."""

import argparse
from typing import Any

from warren.cli import common, deploy
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model import manifest
from warren.model.errors import InvalidInput, NotFound
from warren.model.rankings import RankingSpec
from warren.model.units import format_duration

HEADERS = ("NAME", "SCORES", "EXCLUDED", "WRITTEN", "BY", "VALID", "SERVICES")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `ranking` commands."""
    commands = common.add_group(subparsers, "ranking", "steer the placement of new tasks")
    parser = common.add_command(commands, shared, "ls", "list rankings", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "inspect", "show details of rankings", inspect)
    parser.add_argument("ranking_name", nargs="+", metavar="RANKING")
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "set", "create or replace a ranking", write)
    parser.add_argument("ranking_name", metavar="RANKING")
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
    common.add_dry_run_option(parser)
    parser = common.add_command(commands, shared, "rm", "remove rankings", rm)
    parser.add_argument("ranking_name", nargs="+", metavar="RANKING")
    common.add_dry_run_option(parser)


def ls(options: Options) -> int:
    """Lists rankings."""
    from warren.reports import ranking_reports

    with common.client(options) as client:
        views = client.list_rankings(stale=options.stale)
    rows = [
        (
            view.spec.name,
            str(len(view.spec.scores)),
            str(len(view.spec.exclude)),
            f"{common.age(view.written_at)} ago",
            view.written_by,
            "expired" if view.expired else format_duration(view.spec.valid),
            ",".join(view.services),
        )
        for view in views
    ]
    return listing.show(options, list(map(ranking_reports.report, views)), HEADERS, rows)


def inspect(options: Options) -> int:
    """Prints the details of rankings."""
    from warren.reports import ranking_reports

    with common.client(options) as client:
        views = [client.get_ranking(name, stale=options.stale) for name in options.ranking_name]
    data = list(map(ranking_reports.report, views))
    return common.show_data(options, data if len(data) > 1 else data[0])


def write(options: Options) -> int:
    """Creates a ranking, or replaces all of its contents."""
    from warren.reports import ranking_reports

    spec, _ = manifest.parse(RankingSpec, _manifest(options), "ranking")
    with common.client(options) as client:
        applied = client.apply_ranking(spec, dry_run=options.dry_run)
    if options.output != "table":
        notes = {"plan": list(applied.plan), "warnings": list(applied.warnings)}
        planned = {"ranking": spec.name, **deploy.change_data(applied), **notes}
        written = {**ranking_reports.report(applied.view), "changed": applied.changed}
        return common.show_data(options, planned if options.dry_run else written)
    if options.dry_run:
        lines = deploy.object_lines(f"ranking {spec.name}", applied)
    else:
        result = deploy.result_status(applied) if applied.changed else "renewed"
        lines = [f"{spec.name}: {result}, valid for {format_duration(spec.valid)}"]
    print(*lines, *(f"  {line}" for line in applied.plan), sep="\n")
    for warning in applied.warnings:
        common.print_stderr(warning)
    return 0


def rm(options: Options) -> int:
    """Removes rankings."""
    with common.client(options) as client:
        for name in options.ranking_name:
            deleted = client.delete_ranking(name, dry_run=options.dry_run)
            if not deleted.changed:
                raise NotFound(f"there is no ranking {name}")
            title = f"ranking {name}: would be removed" if options.dry_run else f"{name}: removed"
            print(title, *deleted.plan, sep="\n  ")
            for warning in deleted.warnings:
                common.print_stderr(warning)
    return 0


def _manifest(options: Options) -> dict[str, Any]:
    name = options.ranking_name
    valid = {} if options.valid is None else {"valid": options.valid}
    if options.file is None:
        scores = common.parse_pairs(options.score, "--score", form="NODE=NUMBER")
        exclude = dict(each.partition("=")[::2] for each in options.exclude)
        return {"name": name, "scores": scores, "exclude": exclude, **valid}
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
