"""`warren admission-policy`: manages and tests the policies that users' changes must pass."""

import argparse
import re
from typing import Any

from warren.cli import common, deploy, resources
from warren.cli.commands import service
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model import kinds, manifest
from warren.model.admission import ADMISSION_PREFIX, AdmissionPolicy, AdmissionPolicyView
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.manifest import parse_admission_policy

HEADERS = ("NAME", "KINDS", "ACTION", "CHECK", "PROBLEM")
VIOLATION_HEADERS = ("POLICY", "KIND", "NAME", "REASON")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `admission-policy` commands."""
    summary = "set rules that services and other resources must pass"
    group = resources.add_group(subparsers, shared, kinds.ADMISSION_POLICY, summary)
    group.add_ls(resources.table(kinds.ADMISSION_POLICY, HEADERS, _row))
    group.add_inspect(about=", with the resources that violate them", violations=True)
    summary = "list the existing resources that violate a policy"
    parser = common.add_command(group.commands, shared, "violations", summary, violations)
    more = "list the resources whose verdict differs between the settings in effect and as written"
    parser.add_argument("--changed", action="store_true", help=more)
    listing.add_options(parser)
    summary = "create a policy with a rule; declare a webhook with warren apply"
    group.add_writes(write, _add_spec_options, create=summary)
    group.add_rm()
    summary = "check whether the policies admit manifest files, without applying them"
    parser = common.add_command(group.commands, shared, "test", summary, evaluate)
    more = "YAML file or directory with manifests or policies, or - for stdin (repeatable)"
    parser.add_argument("-f", "--file", required=True, action="append", metavar="FILE", help=more)


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    more = "kind that the policy applies to: service, route, volume or a custom kind (repeatable)"
    parser.add_argument("--kind", dest="kinds", action="append", metavar="KIND", help=more)
    parser.add_argument("--when", metavar="CEL", help="expression that selects the resources")
    parser.add_argument("--require", metavar="CEL", help="expression that must be true")
    more = "item of the list params (repeatable); replaces the whole list, and '' clears it"
    parser.add_argument("--param", dest="params", action="append", metavar="VALUE", help=more)
    for verb, more in (("add", "add an item to"), ("rm", "remove an item from")):
        more = f"{more} the list params (repeatable)"
        parser.add_argument(f"--param-{verb}", action="append", metavar="VALUE", help=more)
    parser.add_argument("--message", metavar="TEXT", help="reason that users get for a violation")
    more = "what happens to a change that violates the policy (default: deny)"
    parser.add_argument("--action", choices=("deny", "warn"), help=more)
    more = "whether a change is denied (fail) or admitted (ignore) while the webhook fails"
    parser.add_argument("--failure-policy", choices=("fail", "ignore"), help=more)


def _row(view: AdmissionPolicyView) -> tuple[str, ...]:
    from warren.reports import admission_policy_reports

    spec = view.policy.spec
    check = service.truncate(admission_policy_reports.check_of(spec))
    return spec.name, ",".join(spec.kinds), spec.action.value, check, view.policy.webhook_problem


def violations(options: Options) -> int:
    """Lists the existing objects that violate a rule."""
    with common.client(options) as client:
        views = client.list_admission_policies(violations=True)
    changed = [each for view in views for each in view.changed_verdicts]
    found = changed if options.changed else [each for view in views for each in view.violations]
    if changed and not options.changed:
        names = ", ".join(dict.fromkeys(each.policy for each in changed))
        common.print_stderr(
            f"some verdicts of {names} differ from those of 0.3.0; --changed lists them"
        )
    rows = [(each.policy, each.kind, each.name, each.reason) for each in found]
    data = [dict(zip(map(str.lower, VIOLATION_HEADERS), row, strict=True)) for row in rows]
    return listing.show(options, data, VIOLATION_HEADERS, rows)


def write(options: Options) -> int:
    """Creates a policy, or changes the fields that the options specify."""
    kind, name = kinds.ADMISSION_POLICY, options.name
    given = _manifest(options, name)
    spec, fields = parse_admission_policy(given)
    with common.client(options) as client:
        version = resources.expected_version(options, client, kind, name)
        if options.param_add or options.param_rm or options.failure_policy:
            stored = client.get_admission_policy(name).policy if version else None
            spec, fields = parse_admission_policy(_edited(options, given, stored))
        applied = client.apply_admission_policy(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
    lines = deploy.result_lines(options, kind, name, applied)
    lines += () if options.dry_run else (f"  {line}" for line in applied.plan)
    return resources.show_change(options, name, applied, *lines, more={"plan": list(applied.plan)})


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
            applied = client.try_policies(declaration)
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


def _edited(
    options: Options, given: dict[str, Any], policy: AdmissionPolicy | None
) -> dict[str, Any]:
    """Returns the manifest with the keys of which the options change only a part."""
    stored = policy.spec if policy is not None else None
    params = [*given.get("params", stored.params if stored else ()), *(options.param_add or ())]
    for missing in (each for each in options.param_rm or () if each not in params):
        raise InvalidInput(f"{missing!r} is not in params", path="--param-rm")
    kept = [each for each in dict.fromkeys(params) if each not in (options.param_rm or ())]
    edited = {**given, "params": kept}
    if options.failure_policy:
        if stored is None or stored.webhook is None:
            raise InvalidInput(f"{given['name']} has no webhook", path="--failure-policy")
        webhook = manifest.to_dict(stored.webhook, omit_defaults=True)
        edited["webhook"] = {**webhook, "failure_policy": options.failure_policy}
    return edited


def _manifest(options: Options, name: str) -> dict[str, Any]:
    given = {
        "kinds": common.split_names(options.kinds),
        "params": options.params and list(filter(None, options.params)),
        **{key: getattr(options, key) for key in ("when", "require", "message", "action")},
    }
    return {"name": name, **{key: value for key, value in given.items() if value is not None}}
