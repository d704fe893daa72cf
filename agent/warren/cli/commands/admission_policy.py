"""`warren admission-policy`: manages and tests the policies that users' changes must pass."""

import argparse
import re
from contextlib import suppress
from typing import Any

from warren.cli import common, deploy
from warren.cli.commands import service
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.admission import ADMISSION_PREFIX, AdmissionPolicyApplied
from warren.model.errors import AlreadyExists, FailedPrecondition, NotFound
from warren.model.manifest import parse_admission_policy

HEADERS = ("NAME", "KINDS", "ACTION", "CHECK", "PROBLEM")
VIOLATION_HEADERS = ("POLICY", "KIND", "NAME", "REASON")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `admission-policy` commands."""
    summary = "set rules that services and other resources must pass"
    commands = common.add_group(subparsers, "admission-policy", summary)
    parser = common.add_command(commands, shared, "ls", "list admission policies", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    summary = "show details of admission policies"
    parser = common.add_command(commands, shared, "inspect", summary, inspect)
    parser.add_argument("policy", nargs="+", metavar="POLICY")
    common.add_stale_option(parser)
    summary = "list the existing resources that violate a policy"
    parser = common.add_command(commands, shared, "violations", summary, violations)
    listing.add_options(parser)
    summary = "create a policy with a rule; declare a webhook with warren apply"
    parser = common.add_command(commands, shared, "create", summary, create)
    parser.add_argument("name", metavar="POLICY")
    _add_spec_options(parser)
    parser = common.add_command(commands, shared, "update", "update an admission policy", update)
    parser.add_argument("policy", metavar="POLICY")
    _add_spec_options(parser)
    parser = common.add_command(commands, shared, "rm", "remove admission policies", rm)
    parser.add_argument("policy", nargs="+", metavar="POLICY")
    common.add_dry_run_option(parser)
    summary = "check whether the policies admit manifest files, without applying them"
    parser = common.add_command(commands, shared, "test", summary, evaluate)
    more = "YAML file or directory with manifests or policies, or - for stdin (repeatable)"
    parser.add_argument("-f", "--file", required=True, action="append", metavar="FILE", help=more)


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    more = "kind that the policy applies to: service, route, volume or a custom kind (repeatable)"
    parser.add_argument("--kind", dest="kinds", action="append", metavar="KIND", help=more)
    parser.add_argument("--when", metavar="CEL", help="expression that selects the resources")
    parser.add_argument("--require", metavar="CEL", help="expression that must be true")
    more = "item of the list params in the expressions (repeatable); '' clears the list"
    parser.add_argument("--param", dest="params", action="append", metavar="VALUE", help=more)
    parser.add_argument("--message", metavar="TEXT", help="reason that users get for a violation")
    more = "what happens to a change that violates the policy (default: deny)"
    parser.add_argument("--action", choices=("deny", "warn"), help=more)
    common.add_dry_run_option(parser)


def ls(options: Options) -> int:
    """Lists admission policies."""
    from warren.reports import admission_policy_reports

    with common.client(options) as client:
        views = client.list_admission_policies(stale=options.stale)
    rows = [
        (
            each.spec.name,
            ",".join(each.spec.kinds),
            each.spec.action.value,
            service.truncate(admission_policy_reports.check_of(each.spec)),
            each.webhook_problem,
        )
        for each in (view.policy for view in views)
    ]
    return listing.show(options, list(map(admission_policy_reports.report, views)), HEADERS, rows)


def inspect(options: Options) -> int:
    """Prints the details of policies, with the existing objects that violate them."""
    from warren.reports import admission_policy_reports

    with common.client(options) as client:
        views = [
            client.get_admission_policy(name, stale=options.stale, violations=True)
            for name in options.policy
        ]
    data = list(map(admission_policy_reports.report, views))
    return common.show_data(options, data if len(data) > 1 else data[0])


def violations(options: Options) -> int:
    """Lists the existing objects that violate a rule."""
    with common.client(options) as client:
        views = client.list_admission_policies(violations=True)
    rows = [(v.policy, v.kind, v.name, v.reason) for view in views for v in view.violations]
    data = [dict(zip(map(str.lower, VIOLATION_HEADERS), row, strict=True)) for row in rows]
    return listing.show(options, data, VIOLATION_HEADERS, rows)


def create(options: Options) -> int:
    """Creates a policy."""
    spec, fields = parse_admission_policy(_manifest(options, options.name))
    with common.client(options) as client:
        with suppress(NotFound):
            client.get_admission_policy(spec.name)
            raise AlreadyExists(f"admission-policy {spec.name} already exists")
        applied = client.apply_admission_policy(spec, fields, dry_run=options.dry_run)
    return _report(options, applied)


def update(options: Options) -> int:
    """Updates the fields of a policy that the options specify."""
    spec, fields = parse_admission_policy(_manifest(options, options.policy))
    with common.client(options) as client:
        version = client.get_admission_policy(spec.name).policy.version
        applied = client.apply_admission_policy(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
    return _report(options, applied)


def rm(options: Options) -> int:
    """Removes policies."""
    with common.client(options) as client:
        for name in options.policy:
            if not client.delete_admission_policy(name, dry_run=options.dry_run):
                raise NotFound(f"there is no admission policy {name}")
            print(f"{name}: {'would be removed' if options.dry_run else 'removed'}")
    return 0


def evaluate(options: Options) -> int:
    """Prints the denials or warnings of a dry run of the files. Returns 1 for a denial."""
    from warren.client import declaration_files
    from warren.client.declarations import outcomes
    from warren.model import declarations

    sections = declaration_files.sections_of(options.file, allow_empty=False)
    declaration = declarations.parse(sections, declaration_files.read)
    data: dict[str, list[str]] = {"denials": [], "warnings": [], "violations": [], "objects": []}
    try:
        with common.client(options) as client:
            applied = client.apply_declaration(declaration, dry_run=True, foresee=True)
    except FailedPrecondition as error:
        if not error.message.startswith(ADMISSION_PREFIX):
            raise
        data["denials"] = re.split(f"; (?={ADMISSION_PREFIX})", error.message)
    else:
        for each in outcomes(applied):
            result = "admitted" if each.answer.changed else "unchanged, so it is not evaluated"
            data["objects"].append(f"{each}: {result}")
            warnings = getattr(each.answer, "warnings", ())
            data["warnings"] += [line for line in warnings if line.startswith(ADMISSION_PREFIX)]
        data["violations"] = [line for each in applied.admission_policies for line in each.plan]
    if options.output == "table":
        print(*(line for key in reversed(data) for line in data[key]), sep="\n")
    else:
        common.show_data(options, data)
    return 1 if data["denials"] else 0


def _manifest(options: Options, name: str) -> dict[str, Any]:
    given = {
        "kinds": common.split_names(options.kinds),
        "params": options.params and list(filter(None, options.params)),
        **{key: getattr(options, key) for key in ("when", "require", "message", "action")},
    }
    return {"name": name, **{key: value for key, value in given.items() if value is not None}}


def _report(options: Options, applied: AdmissionPolicyApplied) -> int:
    name = applied.after.name
    if options.output != "table":
        data = {"name": name, **deploy.change_data(applied), **deploy.notes_data(applied)}
        return common.show_data(options, data)
    if options.dry_run:
        print(*deploy.object_lines(f"admission-policy {name}", applied), sep="\n")
    else:
        print(f"{name}: {deploy.result_status(applied)}", *applied.plan, sep="\n  ")
    for warning in applied.warnings:
        common.print_stderr(warning)
    return 0
