"""Selects the application and the services that a `warren compose` command acts on."""

import argparse
import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

from warren.cli.common import Options
from warren.cli.parser import Parser
from warren.model.errors import NotFound, WarrenError

if TYPE_CHECKING:
    from warren.client import Client
    from warren.compose.members import Member
    from warren.compose.project import Project
    from warren.reports.stack_reports import Stack


def add_project_options(noun: argparse.ArgumentParser) -> None:
    """Adds the options that come before the subcommand."""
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
    more = "directory that relative paths in the files refer to (default: that of the first file)"
    noun.add_argument("--project-directory", default="", metavar="DIRECTORY", help=more)
    more = "enable the services of this profile, or * for all profiles (repeatable)"
    noun.add_argument("--profile", action="append", default=[], metavar="NAME", help=more)
    more = "file with variables for interpolation (repeatable; default: .env)"
    noun.add_argument("--env-file", action="append", default=[], metavar="FILE", help=more)


def add_services_argument(parser: Parser, verb: str) -> None:
    """Adds the optional list of services, as `options.compose_service`."""
    more = f"services to {verb} (default: all)"
    parser.add_argument("compose_service", nargs="*", metavar="SERVICE", help=more)
    parser.names = "compose_service"


def add_index_option(parser: argparse.ArgumentParser, default: str) -> None:
    """Adds `--index`, which is 0 if it is not given."""
    more = f"number of the replica, starting at 1 (default: {default})"
    parser.add_argument("--index", type=int, default=0, metavar="N", help=more)


def add_format_option(parser: argparse.ArgumentParser, *choices: str) -> None:
    """Adds Docker's `--format` as another name for `--output`."""
    parser.add_argument(
        "--format", dest="output", choices=choices, default=argparse.SUPPRESS, help="same as -o"
    )


def project(options: Options, services: Sequence[str] = ()) -> "Project":
    """Loads the Compose files. The profiles of `services` are enabled."""
    from warren.compose import reading

    found = reading.load(
        options.compose_file,
        project_name=options.project_name,
        profiles=options.profile,
        services=services,
        project_directory=options.project_directory,
        environment=os.environ,
        env_files=options.env_file,
    )
    options.project_name = found.name  # A file on stdin cannot be read again for its name.
    return found


def with_dependencies(found: "Project", keys: Sequence[str]) -> list[str]:
    """Returns these services of the file and all that they depend on, in the file's order."""
    from warren.compose import members

    if unknown := [key for key in keys if key not in found.services]:
        raise NotFound(f"no such service: {unknown[0]}")
    needs = {key: each.get("depends_on") or () for key, each in found.services.items()}
    wanted = members.reachable(keys, needs)
    return [key for key in found.services if key in wanted]


def stack_name(options: Options) -> str:
    """Returns the application's stack name. With `-p`, no Compose file is read."""
    from warren.compose.converting import names

    return names.stack_of(options.project_name or project(options).name)


def stack(options: Options, client: "Client") -> "Stack":
    """Returns the deployed application with its tasks."""
    from warren.client import stacks

    return stacks.read(client, stack_name(options), stale=getattr(options, "stale", False))


def deployed(options: Options, client: "Client", keys: Sequence[str]) -> Sequence["Member"]:
    """Returns the deployed services with these names in the file, or all if `keys` is empty."""
    from warren.compose import members

    return members.select(stack(options, client), keys)


def short_name_advice(line: Sequence[str], options: Options) -> str:
    """Returns what to type if another command was given a service of this directory's project."""
    from warren.compose import reading
    from warren.compose.converting import names

    given = [getattr(options, name, "") for name in ("service", "source", "destination")]
    words = [word for each in given for word in (each if isinstance(each, list) else [each])]
    if "compose_file" in options or not any(words):
        return ""
    keys = [str(word).partition(":")[0].partition("=")[0] for word in words]
    try:
        found = reading.load(services=keys, environment=os.environ)
    except WarrenError:
        return ""
    key = next((each for each in keys if each in found.services), "")
    if not key:
        return ""
    if command := next((w for w in line if w in ("exec", "logs", "restart", "ps", "cp")), ""):
        key_argument = f"{key}:PATH" if command == "cp" else key
        return f"; for the Compose file here, use warren compose {command} {key_argument}"
    return f"; the service {key} of the Compose file here is {names.project_scoped(found, key)}"
