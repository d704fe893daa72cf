"""`warren compose up`: deploys an application."""

import argparse
from dataclasses import replace
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.commands import apply
from warren.cli.commands.compose import conversion, pull, selection
from warren.cli.common import Options, Subparsers
from warren.cli.deploy import object_lines
from warren.cli.options import build_options, wait_options
from warren.cli.output.progress import ProgressLine

if TYPE_CHECKING:
    from warren.client.answers import DeclarationApplied


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `up`."""
    summary = "deploy the application and remove resources that it no longer defines"
    parser = common.add_command(commands, shared, "up", summary, up)
    common.add_plan_options(parser)
    conversion.add_socket_option(parser)
    more = "take over resources that belong to another owner"
    parser.add_argument("--take-over", action="store_true", help=more)
    build_options.add_options(parser, with_pull=False)
    pull.add_option(parser)
    wait_options.add_wait_options(parser, "5m longer than the slowest health check allows")
    parser.set_defaults(wait_timeout=None)


def up(options: Options) -> int:
    """Prints the notes and the plan, then deploys in `depends_on` order."""
    from warren.client import declaration_files
    from warren.compose import deploy as compose_deploying
    from warren.model import declarations

    # TODO(commands): `up --pull web` leaves web in `options.after_pull`; add it to the services.
    project = selection.project(options)
    with common.client(options) as client:
        converted = conversion.report_notes(
            compose_deploying.convert_for(
                client,
                project,
                without_docker_socket=options.without_docker_socket,
                awaits_images=True,
            )
        )
        declaration = declarations.parse(converted.sections_with_defaults, declaration_files.read)
        ownership = declarations.Ownership(
            owner=converted.name, prune=True, take_over=options.take_over
        )
        options.owner = converted.name
        converted, declaration = pull.with_images(
            options, client, converted, declaration, ownership
        )
        if options.wait_timeout is None:
            options.wait_timeout = converted.wait_timeout
        planned = client.apply_declaration(declaration, ownership, dry_run=True)
        plan = compose_deploying.with_starts(client, converted, planned)
        if options.dry_run:
            return apply.show_plan(options, plan)
        _print_plan(options, plan)
        # Warnings about data must appear before anything changes, and even if a wave fails.
        printed = [warning for each in plan.services for warning in each.warnings]
        for warning in printed:
            common.print_stderr(warning)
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
                on_fill=lambda volume, size: progress.report_bytes(f"populating {volume}", size),
            )
        services = tuple(
            replace(each, warnings=tuple(line for line in each.warnings if line not in printed))
            for each in applied.services
        )
        return apply.wait_and_report(options, client, replace(applied, services=services))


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
