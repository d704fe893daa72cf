"""`warren apply`: applies a declaration from the manifest files that deploy-service.yml accepts."""

import argparse
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from warren.cli import common, deploy
from warren.cli.commands import cluster_lease
from warren.cli.common import Options, Subparsers
from warren.cli.options import build_options, wait_options
from warren.model.provenance import ObjectKind

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.answers import DeclarationApplied
    from warren.client.declarations import Outcome, Reapply
    from warren.model.declarations import PrunedObject

_REPORTED = (ObjectKind.SERVICE, ObjectKind.ROUTE, ObjectKind.SECRET, ObjectKind.CONFIG)
"""The kinds whose warnings are printed by the code that waits for them."""


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `apply` command."""
    summary = "create or update resources from manifest files"
    parser = common.add_command(subparsers, shared, "apply", summary, apply)
    more = "YAML file, directory of YAML files, or - for stdin (repeatable)"
    parser.add_argument("-f", "--file", required=True, action="append", metavar="FILE", help=more)
    common.add_plan_options(parser)
    more = "with --dry-run, hide these values also in JSON and YAML output"
    parser.add_argument("--redact", action="store_true", help=more)
    parser.add_argument(
        "--owner", default="", metavar="NAME", help="owner to record on the declared resources"
    )
    more = "remove the owner's resources that are no longer declared"
    parser.add_argument("--prune", action="store_true", help=more)
    more = "with --prune, also remove volumes and their data"
    parser.add_argument("--prune-volumes", action="store_true", help=more)
    more = "with --prune, proceed even if the files declare nothing"
    parser.add_argument("--allow-empty", action="store_true", help=more)
    more = "take over declared resources that belong to another owner"
    parser.add_argument("--take-over", action="store_true", help=more)
    more = "reset keys that the owner declared earlier and omits now, such as routes"
    parser.add_argument("--prune-keys", action="store_true", help=more)
    more = "keep the values of such keys, and stop reporting them"
    parser.add_argument("--forget-keys", action="store_true", help=more)
    cluster_lease.add_lease_option(parser, inherit=False)
    build_options.add_options(parser)
    wait_options.add_wait_options(parser)


def apply(options: Options) -> int:
    """Applies the manifest files, or shows the plan in a dry run."""
    from warren.client import declaration_files
    from warren.model import declarations

    sections = declaration_files.sections_of(options.file, allow_empty=options.allow_empty)
    declaration = declarations.parse(sections, declaration_files.read)
    ownership = declarations.Ownership(
        owner=options.owner,
        prune=options.prune,
        prune_volumes=options.prune_volumes,
        allow_empty=options.allow_empty,
        take_over=options.take_over,
        prune_keys=options.prune_keys,
        forget_keys=options.forget_keys,
    )
    with common.client(options) as client:
        declaration, _ = build_options.build(options, client, declaration, ownership)
        send = partial(client.apply_declaration, declaration, ownership, lease=options.lease)
        applied = send(dry_run=options.dry_run)
        if options.dry_run:
            return show_plan(options, applied, redact=options.redact)
        return wait_and_report(options, client, applied, send if options.lease else None)


def wait_and_report(
    options: Options,
    client: "Client",
    applied: "DeclarationApplied",
    reapply: "Reapply | None" = None,
    more_keys: deploy.MoreKeys | None = None,
) -> int:
    """Waits for the applied changes, unless `--detach` is set, and prints the results."""
    from warren.client import declarations, rollouts
    from warren.client.readiness import imported_files

    for line in _undeclared_keys_lines(options, applied):
        common.print_stderr(line)
    timeout = None if options.detach else options.wait_timeout
    for line in imported_files.wait_declared(client, applied, timeout):
        common.print_stderr(line)
    has_output = applied.services or options.output != "table"
    code = deploy.wait_and_report(options, client, applied.services, more_keys) if has_output else 0
    deploy.print_route_problems(options, client, applied.routes)
    for each in declarations.outcomes(applied):
        for warning in getattr(each.answer, "warnings", ()) if each.kind not in _REPORTED else ():
            common.print_stderr(warning)
    pruned, started, last = applied.pruned, declarations.followers(applied), {}
    if not options.detach:
        try:
            last = rollouts.wait_followers(client, started, timeout=options.wait_timeout)
        except rollouts.RolloutWaitFailed as error:
            raise rollouts.explained(client, error) from None
        pruned = declarations.remove_late(client, pruned, options.wait_timeout, reapply=reapply)
    if options.output == "table":
        for each in declarations.outcomes(applied):
            if each.kind is not ObjectKind.SERVICE:
                followers = [name for name in each.rollouts if name in started]
                more = f", {rollouts.followers_text(followers, last)}" if followers else ""
                print(f"{each}: {deploy.result_status(each.answer)}{more}")
        for line in (line for each in applied.admission_policies for line in each.plan):
            print(line)
        _print_ownership_changes(applied, pruned, options)
    return code


def show_plan(options: Options, applied: "DeclarationApplied", *, redact: bool = False) -> int:
    """Prints the result of a dry run."""
    from warren.client import builds, declarations

    applied = builds.readable(applied)
    found = [_redacted(each) if redact else each for each in declarations.outcomes(applied)]
    if options.output != "table":
        undeclared = {str(each.object): list(each.keys) for each in applied.undeclared_keys}
        data = [
            _plan_data(each) | {"undeclared_keys": undeclared.get(str(each), [])} for each in found
        ]
        data += [
            {"removed": str(each.key), "stays": each.stays, "last_change": last}
            | ({"plan": list(each.plan)} if each.plan else {})
            | ({"removing": True} if each.removing else {})
            for each in applied.pruned
            for last in [declarations.provenance(applied.provenances.get(str(each.key)))]
        ]
        return common.show_data(options, data)
    for each in found:
        title, *more = deploy.object_lines(str(each), each.answer, show_values=options.show_values)
        print(title)
        last = declarations.last_change(each.provenance) if each.answer.changed else ""
        print("".join(f"{line}\n" for line in (*([f"  {last}"] if last else []), *more)), end="")
        for warning in getattr(each.answer, "warnings", ()):
            common.print_stderr(warning)
    for line in _undeclared_keys_lines(options, applied):
        print(line)
    _print_ownership_changes(applied, applied.pruned, options)
    return 0


def _undeclared_keys_lines(options: Options, applied: "DeclarationApplied") -> list[str]:
    """Formats the undeclared keys. The hint is omitted for `compose up`, which lacks the flags."""
    from warren.client import declarations

    advice = "; use --prune-keys to reset them, or --forget-keys to keep them"
    return declarations.undeclared_keys_lines(applied, advice if "prune_keys" in options else "")


def _print_ownership_changes(
    applied: "DeclarationApplied", pruned: "tuple[PrunedObject, ...]", options: Options
) -> None:
    """Prints the objects that change owner and the objects that are pruned."""
    from warren.cli.output import hints
    from warren.client import declarations

    for what, before in declarations.adopted(applied, options.owner).items():
        print(f"{what}: owner {before or '(none)'} -> {options.owner}")
    for each in pruned:
        line = declarations.pruned_line(each, dry_run=options.dry_run, waited=not options.detach)
        print(hints.for_command(line, options), *each.plan, sep="\n  ")


def _plan_data(each: "Outcome") -> dict[str, Any]:
    from warren.client import declarations

    last: dict[str, Any] = {"last_change": declarations.provenance(each.provenance)}
    if each.kind.value == "service":
        return deploy.plan_data(each.answer) | last
    if each.kind.value == "import":
        last |= deploy.notes_data(each.answer)
    if each.kind.value in ("secret", "config") and each.answer.warnings:
        last |= {"warnings": list(each.answer.warnings)}
    if each.rollouts:
        last |= {"rollouts": each.rollouts}
    return {each.kind.value: each.name, **deploy.change_data(each.answer), **last}


def _redacted(outcome: "Outcome") -> "Outcome":
    from warren.model import redaction

    changes = tuple(map(redaction.redact, outcome.answer.changes))
    return replace(outcome, answer=replace(outcome.answer, changes=changes))
