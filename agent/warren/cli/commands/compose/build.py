"""`warren compose build`: builds an application's images without deploying them."""

import argparse

from warren.cli import common
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.cli.options import build_options


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `build`."""
    summary = "build the application's images and push them to the cluster, without deploying"
    parser = common.add_command(commands, shared, "build", summary, build)
    selection.add_services_argument(parser, "build")
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be built without building it"
    )
    build_options.add_options(parser)


def build(options: Options) -> int:
    """Builds and pushes the images whose sources have changed."""
    from warren.compose import deploy as compose_deploying

    project = selection.project(options)
    declaration, only = compose_deploying.builds_of(project, options.compose_service)
    with common.client(options) as client:
        _, results = build_options.build(options, client, declaration, None, only)
    if options.output != "table":
        return common.show_data(options, [each.to_dict() for each in results])
    print("\n".join(map(str, results)) or "no service has an image to build")
    return 0
