"""`warren compose up`: deploys an application."""

import argparse
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.commands import apply, service_stops
from warren.cli.commands.compose import conversion, pull, selection
from warren.cli.common import Options, Subparsers
from warren.cli.deploy import object_lines
from warren.cli.options import build_options, wait_options
from warren.cli.output.progress import ProgressLine
from warren.model.errors import InvalidInput

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.answers import DeclarationApplied
    from warren.compose.selections import Choices
    from warren.model.views import ServiceView

_CONFLICTS = {
    "no_recreate": ("force_recreate", "always_recreate_deps"),
    "no_build": ("build", "no_cache"),
}
"""The options that cannot be combined with each option."""


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `up`."""
    summary = "deploy the application and remove resources that it no longer defines"
    parser = common.add_command(commands, shared, "up", summary, up)
    selection.add_services_argument(parser, "deploy, with their dependencies")
    _add_selection_options(parser)
    common.add_plan_options(parser)
    conversion.add_socket_option(parser)
    more = "take over resources that belong to another owner"
    parser.add_argument("--take-over", action="store_true", help=more)
    build_options.add_options(parser, with_pull=False)
    pull.add_option(parser)
    wait_options.add_wait_options(parser, "long enough for the health checks and a rollback")
    parser.add_argument("--wait", action="store_true", help="wait for the result, even with -d")
    service_stops.add_timeout_option(parser)
    parser.set_defaults(wait_timeout=None)


def _add_selection_options(parser: argparse.ArgumentParser) -> None:
    flags = {
        "--no-deps": "do not deploy the dependencies of the named services",
        "--force-recreate": "replace the tasks of the named services, even without a change",
        "--always-recreate-deps": "replace the tasks of their dependencies too",
        "--no-recreate": "only create, start and scale services, and change or remove none",
        "--remove-orphans": "remove what the files lack, even if services are named",
        "--no-build": "use the images that were built last, even if their sources have changed",
    }
    for name, more in flags.items():
        parser.add_argument(name, action="store_true", help=more)
    more = "number of replicas, until the next up (repeatable)"
    parser.add_argument("--scale", action="append", default=[], metavar="SERVICE=N", help=more)


def up(options: Options) -> int:
    """Prints the notes and the plan, then deploys in `depends_on` order."""
    from warren.client import builds, declaration_files, stops
    from warren.compose import deploy as compose_deploying
    from warren.compose import selections, side_effects
    from warren.model import declarations

    choices = _choices(options)
    options.detach = options.detach and not options.wait
    project = selections.scaled(selection.project(options, choices.services), choices.scale)
    with common.client(options) as client:
        converted = compose_deploying.convert_for(
            client, project, without_docker_socket=options.without_docker_socket, awaits_images=True
        )
        converted = conversion.report_notes(selections.select(client, converted, project, choices))
        declaration = declarations.parse(converted.sections_with_defaults, declaration_files.read)
        ownership = declarations.Ownership(owner=converted.name, take_over=options.take_over)
        ownership = converted.selection.limited(ownership)
        options.owner = converted.name
        if options.no_build:
            declaration = builds.reuse(client, declaration, ownership)
        converted, declaration = pull.with_images(
            options, client, converted, declaration, ownership
        )
        planned = client.apply_declaration(declaration, ownership, dry_run=True)
        if options.wait_timeout is None:
            options.wait_timeout = compose_deploying.wait_timeout(converted, planned)
        plan = compose_deploying.preview(client, converted, declaration, ownership, planned)
        if options.dry_run:
            return apply.show_plan(options, plan)
        _print_plan(options, plan)
        # Warnings about data must appear before anything changes, and even if a wave fails.
        printed = [warning for each in plan.services for warning in each.warnings]
        for warning in printed:
            common.print_stderr(warning)
        settings = stops.Settings(stop_timeout=options.stop_timeout, on_warning=common.print_stderr)
        ending = side_effects.ending(converted.selection, planned)
        with service_stops.allow_cleanup(options), stops.timeouts(client, ending, settings):
            with ProgressLine() as progress:
                applied = compose_deploying.apply(
                    client,
                    converted,
                    declaration,
                    ownership,
                    planned,
                    timeout=options.wait_timeout,
                    on_service=progress.report,
                    on_rollout=progress.report_rollout,
                    on_fill=lambda name, size: progress.report_bytes(f"populating {name}", size),
                )
            return _wait_and_report(options, client, _without_warnings(applied, set(printed)))


def _without_warnings(applied: "DeclarationApplied", printed: set[str]) -> "DeclarationApplied":
    services = tuple(
        replace(each, warnings=tuple(line for line in each.warnings if line not in printed))
        for each in applied.services
    )
    return replace(applied, services=services)


def _choices(options: Options) -> "Choices":
    from warren.compose.selections import Choices, Recreate

    for one, others in _CONFLICTS.items():
        for other in others if getattr(options, one) else ():
            if getattr(options, other):
                first, second = (f"--{each.replace('_', '-')}" for each in (one, other))
                raise InvalidInput(f"{first} and {second} are incompatible")
    scale = common.parse_pairs(options.scale, "--scale", form="SERVICE=REPLICAS")
    if wrong := [count for count in scale.values() if not count.isdecimal()]:
        raise InvalidInput(f"{wrong[0]!r} is not a number of replicas", path="--scale")
    forced = Recreate.ALWAYS if options.force_recreate else Recreate.AUTO
    return Choices(
        services=(*options.after_pull, *options.compose_service),
        dependencies=not options.no_deps,
        recreate=Recreate.NEVER if options.no_recreate else forced,
        recreate_dependencies=options.always_recreate_deps,
        remove_orphans=options.remove_orphans,
        scale={key: int(count) for key, count in scale.items()},
        stop_timeout=options.stop_timeout,
        keep_disabled=True,
    )


def _wait_and_report(options: Options, client: "Client", applied: "DeclarationApplied") -> int:
    """Ends the report of `warren apply` with the URLs. In JSON, each service has its own."""
    from warren.client import urls
    from warren.reports import url_reports

    found: list[dict[str, Any]] = []

    def add_urls(views: Sequence["ServiceView"]) -> list[dict[str, Any]]:
        found.extend(urls.read(client, views))
        by_service: dict[str, list[dict[str, Any]]] = {v.service.spec.name: [] for v in views}
        for each in found:
            by_service[each["service"]].append(each)
        return [{"urls": own} for own in by_service.values()]

    code = apply.wait_and_report(options, client, applied, more_keys=add_urls)
    common.print_text(options, *map(url_reports.line, found))
    return code


def _print_plan(options: Options, planned: "DeclarationApplied") -> None:
    """Prints the plan: one line per new object, and the full diff for each changed object."""
    from warren.cli.output import hints
    from warren.client import declarations

    for each in declarations.outcomes(planned):
        if each.answer.changed:
            title, *more = object_lines(str(each), each.answer, show_values=options.show_values)
            common.print_stderr(
                "\n".join([title, *(more if each.answer.before is not None else ())])
            )
    for gone in planned.pruned:
        line = declarations.pruned_line(gone, dry_run=True)
        common.print_stderr(hints.for_command(line, options))
