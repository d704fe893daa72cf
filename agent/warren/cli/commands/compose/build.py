"""`warren compose build`: builds an application's images without deploying them."""

import argparse
from dataclasses import replace

from warren.cli import common
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.cli.options import build_options, variables


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `build`."""
    summary = "build the application's images and push them to the cluster, without deploying"
    parser = common.add_command(commands, shared, "build", summary, build)
    selection.add_services_argument(parser, "build")
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be built without building it"
    )
    build_options.add_options(parser)
    more = "set a build argument; without a value, it comes from the environment (repeatable)"
    parser.add_argument(
        "--build-arg", action="append", default=[], metavar="NAME[=VALUE]", help=more
    )
    more = "also build the services that the named ones depend on"
    parser.add_argument("--with-dependencies", action="store_true", help=more)
    parser.add_argument("-q", "--quiet", action="store_true", help="do not print the results")


def build(options: Options) -> int:
    """Builds and pushes the images whose sources have changed."""
    from warren.compose import deploy as compose_deploying

    keys = options.compose_service
    project = selection.project(options, keys)
    if keys and options.with_dependencies:
        found = selection.with_dependencies(project, keys)
        keys = [key for key in found if project.services[key].get("build")] or keys
    declaration, only = compose_deploying.builds_of(project, keys)
    if arguments := variables.parse(options.build_arg, "--build-arg"):
        builds = tuple(
            replace(each, spec=replace(each.spec, args={**each.spec.args, **arguments}))
            for each in declaration.builds
        )
        declaration = replace(declaration, builds=builds)
        common.print_stderr("up builds without --build-arg: deploy these images with up --no-build")
    with common.client(options) as client:
        _, results = build_options.build(options, client, declaration, None, only)
    if options.output != "table":
        return common.show_data(options, [each.to_dict() for each in results])
    if not options.quiet:
        print("\n".join(map(str, results)) or "no service has an image to build")
    return 0
