"""Selects the application and the services that a `warren compose` command acts on."""

import argparse
import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

from warren.cli.common import Options

if TYPE_CHECKING:
    from warren.client import Client
    from warren.compose.members import Member
    from warren.compose.project import Project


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


def add_services_argument(parser: argparse.ArgumentParser, verb: str) -> None:
    """Adds the optional list of services, as `options.compose_service`."""
    more = f"services to {verb} (default: all)"
    parser.add_argument("compose_service", nargs="*", metavar="SERVICE", help=more)


def project(options: Options, services: Sequence[str] = ()) -> "Project":
    """Loads the Compose files. The profiles of `services` are enabled."""
    from warren.compose import reading

    return reading.load(
        options.compose_file,
        project_name=options.project_name,
        profiles=options.profile,
        services=services,
        project_directory=options.project_directory,
        environment=os.environ,
        env_files=options.env_file,
    )


def stack_name(options: Options) -> str:
    """Returns the application's stack name. With `-p`, no Compose file is read."""
    from warren.compose.converting import names

    return names.stack_of(options.project_name or project(options).name)


def deployed(options: Options, client: "Client", keys: Sequence[str]) -> Sequence["Member"]:
    """Returns the deployed services with these names in the file, or all if `keys` is empty."""
    from warren.client import stacks
    from warren.compose import members

    stack = stacks.read(client, stack_name(options), stale=getattr(options, "stale", False))
    return members.select(stack, keys)
