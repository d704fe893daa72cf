"""`warren compose run`: runs a command in a new container of a service, as a one-off job."""

import argparse
import secrets
import shlex
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.cli import common, termination
from warren.cli.commands import execute
from warren.cli.commands.compose import conversion, pull, selection
from warren.cli.common import Options, Subparsers
from warren.cli.options import build_options, variables
from warren.cli.output.progress import ProgressLine
from warren.model.errors import InvalidInput, WarrenError

if TYPE_CHECKING:
    from warren.client import Client
    from warren.compose.one_offs import RunRequest
    from warren.compose.project import Project
    from warren.model.declarations import Declaration

_REMOVAL_TIMEOUT = timedelta(minutes=1)


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `run`."""
    summary = "run a command in a new container of a service"
    parser = common.add_command(commands, shared, "run", summary, run)
    parser.add_argument("service", metavar="SERVICE")
    parser.add_argument("command", nargs=argparse.REMAINDER, metavar="COMMAND …")
    more = "run in the background, and print the name of the job"
    parser.add_argument("-d", "--detach", action="store_true", help=more)
    more = "remove the job when it ends; without -d, it is always removed"
    parser.add_argument("--rm", action="store_true", help=more)
    more = "name of the job after the application's (default: SERVICE-run-RANDOM)"
    parser.add_argument("--name", default="", metavar="NAME", help=more)
    execute.add_process_options(parser)
    parser.add_argument("--entrypoint", metavar="COMMAND", help="replace the entrypoint")
    more = "do not start the services that it depends on"
    parser.add_argument("--no-deps", action="store_true", help=more)
    more = "how long to wait for each dependency, and for the container to start (default: as up)"
    parser.add_argument("--wait-timeout", type=common.duration, metavar="DURATION", help=more)
    conversion.add_socket_option(parser)
    common.add_fail_on_option(parser)
    build_options.add_options(parser, with_pull=False)
    more = "whether to look for newer images, instead of pull_policy"
    parser.add_argument(
        "--pull", dest="pull_policy", default="", choices=("always", "missing", "never"), help=more
    )
    parser.set_defaults(dry_run=False, no_stdin=False, pull=False)


def run(options: Options) -> int:
    """Runs the command and returns its exit code, or starts it in the background."""
    request = _request(options)
    has_input, terminal = execute.streams(options)
    project = selection.project(options, [request.key])
    with common.client(options) as client:
        job = _prepare(options, client, project, request)
        name = job.services[0].spec.name
        if options.detach:
            client.apply_declaration(job)
            client.run_job(name)
            return common.show_result(options, {"job": name}, name)
        with _temporary(client, job):
            client.run_job(name)
            with ProgressLine() as progress:
                running = client.attach(
                    name,
                    has_input=has_input,
                    terminal=terminal,
                    timeout=options.wait_timeout,
                    on_wait=progress.report_step,
                )
            return execute.relay(running, has_input=has_input, has_terminal=bool(terminal))


def _request(options: Options) -> "RunRequest":
    from warren.compose.one_offs import RunRequest

    command = execute.command_of(options)
    try:
        entrypoint = None if options.entrypoint is None else tuple(shlex.split(options.entrypoint))
    except ValueError as error:
        raise InvalidInput(str(error).lower(), path="entrypoint") from None
    if entrypoint == () and not command:
        raise InvalidInput("is required with an empty --entrypoint", path="command")
    return RunRequest(
        key=options.service,
        name=options.name or f"{options.service}-run-{secrets.token_hex(3)}",
        command=tuple(command),
        entrypoint=entrypoint,
        env=variables.parse(options.env, "--env"),
        user=options.user,
        working_dir=options.workdir,
        attached=not options.detach,
        keep=options.detach and not options.rm,
    )


def _prepare(
    options: Options, client: "Client", project: "Project", request: "RunRequest"
) -> "Declaration":
    """Builds the images, and starts what the job needs unless it is refused. Returns the job."""
    from warren.client import declaration_files
    from warren.compose import deploy, members, one_offs, prerequisites
    from warren.model import declarations

    converted = deploy.convert_for(
        client, project, without_docker_socket=options.without_docker_socket, awaits_images=True
    )
    converted.raise_for_errors()
    whole = declarations.parse(converted.sections_with_defaults, declaration_files.read)
    service = one_offs.service_of(project, whole, request.key)
    now = prerequisites.deployment(client, whole)
    one_offs.require_no_second_copy(service, request, now)
    conditions = {} if options.no_deps else converted.dependencies.get(service.name, {})
    dependencies = members.reachable(conditions, converted.dependencies)
    converted, built = pull.with_images(
        options,
        client,
        converted,
        prerequisites.to_build(whole, service.name, dependencies, now),
        declarations.Ownership(),
    )
    options.wait_timeout = options.wait_timeout or converted.wait_timeout
    job, notes = one_offs.declare(project, built, request, now, one_offs.peers(whole, service))
    for note in notes:
        common.print_stderr(note)
    with ProgressLine() as progress:
        prerequisites.provide(
            client,
            converted,
            prerequisites.missing(built, job.services[0].spec, dependencies, now),
            job,
            conditions,
            timeout=options.wait_timeout,
            on_service=progress.report,
        )
    return job


@contextmanager
def _temporary(client: "Client", job: "Declaration") -> Iterator[None]:
    """Creates the job for the block. If this process cannot remove it, the leader does."""
    try:
        with termination.exit_on_sigterm():
            client.apply_declaration(job)
            yield
    finally:
        with suppress(WarrenError):
            _remove(client, job)


def _remove(client: "Client", job: "Declaration") -> None:
    from warren.client import waits

    name = job.services[0].spec.name
    client.delete_service(name)
    waits.wait_service_gone(client, name, timeout=_REMOVAL_TIMEOUT)
    for secret in job.secrets:
        client.delete_secret(secret.spec.name)
    for config in job.configs:
        client.delete_config(config.spec.name)
