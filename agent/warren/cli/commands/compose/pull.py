"""`warren compose pull` and `--pull`, which look up the application's tags again."""

import argparse
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.commands.compose import conversion, selection
from warren.cli.common import Options, Subparsers
from warren.cli.options import build_options

if TYPE_CHECKING:
    from warren.client import Client
    from warren.compose.converting import ConvertedProject
    from warren.model.declarations import Declaration, Ownership
    from warren.model.image_tags import ResolvedImage

_POLICIES = ("always", "missing", "never")


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `pull`."""
    summary = "look for newer images under the application's tags, for the next up"
    parser = common.add_command(commands, shared, "pull", summary, pull)
    selection.add_services_argument(parser, "pull")
    conversion.add_socket_option(parser)
    more = "also pull the images of the services' dependencies"
    parser.add_argument("--include-deps", action="store_true", help=more)
    more = "skip services that have a build key"
    parser.add_argument("--ignore-buildable", action="store_true", help=more)
    more = "succeed even if some images cannot be found"
    parser.add_argument("--ignore-pull-failures", action="store_true", help=more)
    more = "with missing, keep the images that the application already has (default: always)"
    parser.add_argument("--policy", choices=("always", "missing"), default="always", help=more)
    parser.add_argument("-q", "--quiet", action="store_true", help="print only errors")
    more = "show which images are newer without recording them"
    parser.add_argument("--dry-run", action="store_true", help=more)


def add_option(parser: argparse.ArgumentParser) -> None:
    """Adds `--pull` to a command that calls `with_images`."""
    more = (
        "always, missing or never: whether to look for newer images, instead of pull_policy; "
        "without a value, always, and also rebuild with newer base images"
    )
    parser.add_argument("--pull", nargs="?", action=_PullAction, metavar="POLICY", help=more)
    parser.set_defaults(pull=False, pull_policy="", after_pull=[])


class _PullAction(argparse.Action):
    """Reads Docker's `--pull POLICY`, and also a bare `--pull` that a service's name may follow."""

    def __call__(self, _parser: Any, options: Any, value: Any, _flag: str | None = None) -> None:
        if value in _POLICIES:
            options.pull_policy = value
        else:
            options.pull, options.pull_policy = True, "always"
            options.after_pull = [value] if value else []


def with_images(
    options: Options,
    client: "Client",
    converted: "ConvertedProject",
    declaration: "Declaration",
    ownership: "Ownership",
) -> "tuple[ConvertedProject, Declaration]":
    """Builds and pins the images of a project that was converted with `awaits_images`."""
    from warren.compose import images

    declaration, _ = build_options.build(options, client, declaration, ownership)
    converted, declaration = images.apply(
        client,
        converted,
        declaration,
        ownership,
        pull=options.pull_policy,
        recreate=getattr(options, "force_recreate", False),
        dry_run=options.dry_run,
    )
    for line in converted.image_notes:
        common.print_stderr(line)
    return converted, declaration


def pull(options: Options) -> int:
    """Records the digests that the tags now point to. No task is changed."""
    from warren.compose import images

    project = selection.project(options, options.compose_service)
    with common.client(options) as client:
        found = images.pull(
            client,
            project,
            options.compose_service,
            with_dependencies=options.include_deps,
            skip_buildable=options.ignore_buildable,
            policy=options.policy,
            without_docker_socket=options.without_docker_socket,
            dry_run=options.dry_run,
        )
    if options.output != "table":
        common.show_data(options, [_data(image, each) for image, each in found.items()])
    elif not options.quiet:
        for image, each in found.items():
            if not each.problem:
                print(f"image {image}: {_state(each)}")
        if any(map(_is_newer, found.values())) and not options.dry_run:
            print("nothing was restarted: run warren compose up to deploy the newer images")
    problems = list(images.iter_problems(found))
    for line in problems:
        common.print_stderr(line)
    return 1 if problems and not options.ignore_pull_failures else 0


def _is_newer(image: "ResolvedImage") -> bool:
    return bool(image.digest) and image.digest != image.previous


def _state(image: "ResolvedImage") -> str:
    if not image.digest:
        return f"skipped, because it was {'pushed' if image.pushed else 'imported'}"
    short = [each.removeprefix("sha256:")[:12] for each in (image.previous, image.digest) if each]
    return " -> ".join(short) if _is_newer(image) else f"unchanged at {short[0]}"


def _data(name: str, image: "ResolvedImage") -> dict[str, Any]:
    found = {key: getattr(image, key) for key in ("digest", "previous", "problem")}
    return {"image": name, "changed": _is_newer(image), **found}
