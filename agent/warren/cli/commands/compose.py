"""`warren compose`: deploys and manages applications from Compose files.

As with `docker compose`, the options that select the application come before the subcommand.
"""

import argparse
import os
import shlex
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.commands import apply, logs, service, stack
from warren.cli.common import Options, Subparsers
from warren.cli.deploy import object_lines
from warren.cli.options import build_options, wait_options
from warren.cli.output import listing
from warren.cli.output.progress import ProgressLine
from warren.model.errors import NotFound

if TYPE_CHECKING:
    from warren.client.answers import DeclarationApplied
    from warren.compose.converting import ConvertedProject
    from warren.compose.project import Project
    from warren.model.views import ServiceView


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `compose` commands."""
    summary = "deploy and manage applications from Compose files"
    noun = subparsers.add_parser("compose", help=summary, description=summary)
    _add_project_options(noun)
    commands = noun.add_subparsers(metavar="COMMAND", required=True)

    summary = "convert Compose files to manifests for warren apply"
    _add_socket_option(common.add_command(commands, shared, "convert", summary, convert))
    common.add_command(
        commands,
        shared,
        "config",
        "print the merged and interpolated Compose configuration",
        config,
    )

    summary = "deploy the application and remove resources that it no longer defines"
    parser = common.add_command(commands, shared, "up", summary, up)
    common.add_plan_options(parser)
    _add_socket_option(parser)
    more = "take over resources that belong to another owner"
    parser.add_argument("--take-over", action="store_true", help=more)
    build_options.add_options(parser)
    wait_options.add_wait_options(parser, "5m longer than the slowest health check allows")
    parser.set_defaults(wait_timeout=None)

    summary = "build the application's images and push them to the cluster, without deploying"
    parser = common.add_command(commands, shared, "build", summary, build)
    parser.add_argument(
        "compose_service", nargs="*", metavar="SERVICE", help="services to build (default: all)"
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be built without building it"
    )
    build_options.add_options(parser)

    parser = common.add_command(commands, shared, "down", "remove the application", down)
    more = "also remove its volumes and their data"
    parser.add_argument("-v", "--volumes", action="store_true", help=more)
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be removed without removing it"
    )
    wait_options.add_wait_options(parser)

    parser = common.add_command(commands, shared, "ps", "list the application's tasks", ps)
    parser.add_argument(
        "compose_service", nargs="*", metavar="SERVICE", help="services to show (default: all)"
    )
    listing.add_options(parser, key="id")
    common.add_stale_option(parser)

    parser = common.add_command(
        commands, shared, "logs", "show the logs of the application's tasks", show_logs
    )
    parser.add_argument(
        "compose_service", nargs="*", metavar="SERVICE", help="services to show (default: all)"
    )
    logs.add_options(parser)


def _add_socket_option(parser: argparse.ArgumentParser) -> None:
    more = "leave out services that only watch Docker, and run the others without its socket"
    parser.add_argument("--without-docker-socket", action="store_true", help=more)


def _add_project_options(noun: argparse.ArgumentParser) -> None:
    more = (
        "Compose file (repeatable; default: $COMPOSE_FILE, or compose.yaml in this or a parent "
        "directory)"
    )
    noun.add_argument(
        "-f", "--file", dest="compose_file", action="append", default=[], metavar="FILE", help=more
    )
    more = (
        "application name (default: $COMPOSE_PROJECT_NAME, the name in the file, or the "
        "directory name)"
    )
    noun.add_argument("-p", "--project-name", default="", metavar="NAME", help=more)
    more = "enable the services of this profile, or * for all profiles (repeatable)"
    noun.add_argument("--profile", action="append", default=[], metavar="NAME", help=more)
    more = "file with variables for interpolation (repeatable; default: .env)"
    noun.add_argument("--env-file", action="append", default=[], metavar="FILE", help=more)


# Commands that only read the Compose files.


def convert(options: Options) -> int:
    """Prints the manifests for the application. Secret values are never printed."""
    from warren.compose import converting
    from warren.compose.converting.builds import without_secret_values

    converted = _report_notes(
        converting.convert(
            _project(options),
            without_docker_socket=options.without_docker_socket,
            keeps_image_volumes=True,
        )
    )
    for volume, folder in converted.fills.items():
        source = folder if Path(folder).is_file() else f"{folder}/."
        command = f"warren cp {shlex.quote(source)} volume:{volume}"
        common.print_stderr(
            f"{volume}: warren apply creates this volume empty; populate it with {command}"
        )
    data: dict[str, Any] = {}
    for section, manifests in converted.sections.items():
        named = {
            each["name"]: _without(without_secret_values(each), "name", "value")
            for each in manifests
        }
        data |= {section: named} if named else {}
    for secret in converted.sections["secrets"]:
        if "value" in secret:
            common.print_stderr(
                f"{secret['name']}: the value is not printed; set it with warren secret create"
            )
    return _show(options, data)


def config(options: Options) -> int:
    """Prints the interpolated and merged Compose files, in long syntax."""
    from warren.compose.converting import format_note

    project = _project(options)
    for note in project.notes:
        common.print_stderr(format_note(note))
    data: dict[str, Any] = {"name": project.name}
    for section in ("services", "networks", "volumes", "configs", "secrets"):
        found = getattr(project, section)
        if section == "secrets":  # Like Docker, this shows a secret's source but not its value.
            found = {
                name: {key: value for key, value in each.items() if key != "content"}
                for name, each in found.items()
            }
        data |= {section: found} if found else {}
    return _show(options, data | _services_and_jobs(project))


def _services_and_jobs(project: "Project") -> dict[str, Any]:
    """Separates the jobs from the services again, which the loader has combined."""
    from warren.compose.project import TRIGGERS

    jobs = {
        key: _without(dict(each), TRIGGERS) | {"triggers": _without(each[TRIGGERS], "job")}
        for key, each in project.services.items()
        if TRIGGERS in each
    }
    return {"services": _without(dict(project.services), *jobs), "jobs": jobs} if jobs else {}


def _show(options: Options, data: Any) -> int:
    if options.output == "json":
        return common.show_data(options, data)
    import yaml

    from warren.model.typed import text_of

    class Dumper(yaml.SafeDumper):
        """Writes multi-line text as blocks, keeps numbers as typed, and never uses aliases."""

        def ignore_aliases(self, _data: Any) -> bool:
            return True

    def text(dumper: Dumper, value: object) -> Any:
        style = "|" if "\n" in str(value) else None
        return dumper.represent_scalar("tag:yaml.org,2002:str", str(value), style=style)

    def number(dumper: Dumper, value: object) -> Any:
        kind = "int" if isinstance(value, int) else "float"
        return dumper.represent_scalar(f"tag:yaml.org,2002:{kind}", text_of(value) or str(value))

    Dumper.add_representer(str, text)
    Dumper.add_multi_representer(str, text)
    Dumper.add_multi_representer(int, number)
    Dumper.add_multi_representer(float, number)
    common.print_yaml(data, Dumper)
    return 0


def _without(manifest: dict[str, Any], *keys: str) -> dict[str, Any]:
    return {key: value for key, value in manifest.items() if key not in keys}


def _project(options: Options) -> "Project":
    from warren.compose import reading

    return reading.load(
        options.compose_file,
        project_name=options.project_name,
        profiles=options.profile,
        environment=os.environ,
        env_files=options.env_file,
    )


def _report_notes(converted: "ConvertedProject") -> "ConvertedProject":
    """Prints the conversion notes, and raises InvalidInput with all errors if there are any."""
    for line in converted.warning_lines:
        common.print_stderr(line)
    converted.raise_for_errors()
    return converted


# Commands that act on the cluster.


def up(options: Options) -> int:
    """Prints the notes and the plan, then deploys in `depends_on` order."""
    from warren.client import declaration_files
    from warren.compose import deploy as compose_deploying
    from warren.model import declarations

    project = _project(options)
    with common.client(options) as client:
        converted = _report_notes(
            compose_deploying.convert_for(
                client, project, without_docker_socket=options.without_docker_socket
            )
        )
        declaration = declarations.parse(converted.sections_with_defaults, declaration_files.read)
        ownership = declarations.Ownership(
            owner=converted.name, prune=True, take_over=options.take_over
        )
        options.owner = converted.name
        if options.wait_timeout is None:
            options.wait_timeout = converted.wait_timeout
        declaration, _ = build_options.build(options, client, declaration, ownership)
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


def build(options: Options) -> int:
    """Builds and pushes the images whose sources have changed."""
    from warren.compose import deploy as compose_deploying

    project = _project(options)
    declaration, only = compose_deploying.builds_of(project, options.compose_service)
    with common.client(options) as client:
        _, results = build_options.build(options, client, declaration, None, only)
    if options.output != "table":
        return common.show_data(options, [each.to_dict() for each in results])
    print("\n".join(map(str, results)) or "no service has an image to build")
    return 0


def _print_plan(options: Options, planned: "DeclarationApplied") -> None:
    """Prints the plan: one line per new object, and the full diff for each changed object."""
    from warren.client import declarations

    for each in declarations.outcomes(planned):
        if each.answer.changed:
            title, *more = object_lines(str(each), each.answer, show_values=options.show_values)
            common.print_stderr(
                "\n".join([title, *(more if each.answer.before is not None else ())])
            )
    for gone in planned.pruned:
        common.print_stderr(declarations.pruned_line(gone, dry_run=True))


def down(options: Options) -> int:
    """Removes the application, like `warren stack rm`."""
    options.stack = _stack_name(options)
    return stack.rm(options)


def ps(options: Options) -> int:
    """Lists the tasks of the application's services, like `warren ps`."""
    return service.show_tasks(options, _services(options))


def show_logs(options: Options) -> int:
    """Prints the logs of the application's services, like `warren logs`."""
    options.service = [view.service.spec.name for view in _services(options)]
    return logs.logs(options)


def _services(options: Options) -> Sequence["ServiceView"]:
    """Returns the selected services of the deployed application, or all if none is selected."""
    from warren.client import stacks
    from warren.compose.converting import names

    name = _stack_name(options)
    with common.client(options) as client:
        stack = stacks.read(client, name, stale=getattr(options, "stale", False))
    found = {view.service.spec.name: view for view in stack.services}
    requested = []
    for given in options.compose_service:
        known = given if given in found else names.label(f"{name}-{given}")
        if known not in found:
            raise NotFound(f"service {given} not found in the deployed application {name}")
        requested.append(found[known])
    return requested or list(found.values())


def _stack_name(options: Options) -> str:
    """Returns the application's stack name. With `-p`, no Compose file is read."""
    from warren.compose.converting import names

    return names.stack_of(options.project_name or _project(options).name)
