"""The options of the commands that build images, and the progress of those builds."""

import argparse
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options
from warren.cli.output.progress import ProgressLine

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.builds import BuildResult
    from warren.model.declarations import Declaration, Ownership


def add_options(parser: argparse.ArgumentParser, *, with_pull: bool = True) -> None:
    """Adds the options for the images that have a `build` key."""
    more = "build images even if their sources are unchanged"
    parser.add_argument("--build", action="store_true", help=more)
    if with_pull:
        more = "like --build, and pull newer base images"
        parser.add_argument("--pull", action="store_true", help=more)
    more = "like --build, without the builder's cache"
    parser.add_argument("--no-cache", action="store_true", help=more)
    more = "program that builds images (default: $WARREN_BUILDER, or the first one that works)"
    choices = ("auto", "docker", "podman", "buildah")
    parser.add_argument("--builder", default="", choices=choices, help=more)


def build(
    options: Options,
    client: "Client",
    declaration: "Declaration",
    ownership: "Ownership | None",
    only: tuple[str, ...] = (),
) -> "tuple[Declaration, tuple[BuildResult, ...]]":
    """Builds and pushes the declaration's images, and returns it with their digests."""
    if not declaration.builds:  # Most runs build nothing, and need not load the builders.
        return declaration, ()
    from warren.client import builds

    with ProgressLine() as progress:
        chosen = builds.BuildOptions(
            builder=options.builder,
            force=options.build,
            pull=options.pull,
            no_cache=options.no_cache,
            dry_run=options.dry_run,
            only=only,
            on_step=progress.report_step,
            on_bytes=progress.report_bytes,
        )
        declaration, results = builds.prepare(client, declaration, ownership, chosen)
    for each in results:
        for line in (*each.warnings, *((str(each),) if ownership is not None else ())):
            common.print_stderr(line)
    return declaration, results
