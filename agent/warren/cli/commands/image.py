"""`warren image`: pushes images to the cluster, which stores them without a registry."""

import argparse
import sys

from warren.cli import common, resources
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.cli.output.progress import ProgressLine
from warren.model.errors import InvalidInput, NotFound
from warren.model.pushed_images import PRUNE_AGE, PRUNE_KEEP, ImagePush, PushedImageView
from warren.model.units import format_bytes_short, format_duration

HEADERS = ("NAME", "DIGEST", "SIZE", "ARCHITECTURES", "PUSHED", "COPIES", "USED BY")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `image` commands."""
    commands = common.add_group(subparsers, "image", "manage images that need no registry")
    parser = common.add_command(commands, shared, "push", "send a local image to the cluster", push)
    parser.add_argument(
        "source",
        metavar="SOURCE",
        help="image of Docker, Podman or buildah, path of an OCI or Docker archive, or - for an "
        "archive on standard input",
    )
    parser.add_argument(
        "--name", metavar="NAME", default="", help="name in the cluster (default: the source's)"
    )
    parser.add_argument(
        "--builder",
        choices=("auto", "docker", "podman", "buildah"),
        default="",
        help="program that has the image (default: $WARREN_BUILDER, or the first that has it)",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be sent without sending it"
    )
    parser.add_argument(
        "-q", "--quiet", action="store_true", help="only print the name with the digest"
    )
    parser = common.add_command(commands, shared, "ls", "list pushed images", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(
        commands, shared, "rm", "remove pushed images that no service or revision needs", rm
    )
    parser.add_argument("image_name", nargs="+", metavar="IMAGE", help="name or digest")
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be removed without removing it"
    )
    parser = common.add_command(
        commands, shared, "prune", "remove old pushed images that nothing needs", prune
    )
    parser.add_argument(
        "repository", nargs="*", metavar="REPOSITORY", help="name without a tag (default: all)"
    )
    parser.add_argument(
        "--keep",
        type=int,
        default=PRUNE_KEEP,
        metavar="N",
        help=f"keep the newest N images of each repository (default: {PRUNE_KEEP})",
    )
    parser.add_argument(
        "--older-than",
        type=common.duration,
        default=PRUNE_AGE,
        metavar="DURATION",
        help=f"keep images that were pushed more recently (default: {format_duration(PRUNE_AGE)})",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be removed without removing it"
    )


def push(options: Options) -> int:
    """Pushes an image, and prints how much was sent."""
    from warren.images.sources import open_image
    from warren.reports import image_reports

    if options.source == "-" and sys.stdin.isatty():
        raise InvalidInput("- means an image archive, but standard input is a terminal")
    is_shown = sys.stderr.isatty() and not options.quiet
    with common.client(options) as client, ProgressLine() as line:

        def report(sent: int, total: int) -> None:
            if is_shown:
                line.report_bytes(f"sending {format_bytes_short(total)}", sent)

        client.get_cluster()  # An export takes long, so a wrong context is reported first.
        if is_shown:
            line.report_bytes(f"reading {options.source}", 0)
        with open_image(options.source, builder=options.builder, name=options.name) as image:
            if not (name := options.name or image.name):
                raise InvalidInput(f"is required, because {image.label} has no name", path="--name")
            pushed = client.push_image(image, name, dry_run=options.dry_run, progress=report)
    for warning in pushed.warnings:
        common.print_stderr(f"warning: {warning}")
    if options.output != "table":
        return common.show_data(options, image_reports.push(pushed))
    print(pushed.reference if options.quiet else _summary(pushed, dry_run=options.dry_run))
    return 0


def _summary(pushed: ImagePush, *, dry_run: bool) -> str:
    nodes = ", ".join(pushed.nodes)
    if not pushed.changed:
        return f"{pushed.reference}: unchanged; it is on {nodes}"
    amount = f"{format_bytes_short(pushed.sent_bytes)} of {format_bytes_short(pushed.size)}"
    if dry_run:
        return f"{pushed.reference}: would send {amount}, and store it on {nodes}"
    return f"{pushed.reference}: sent {amount}; it is on {nodes}"


def ls(options: Options) -> int:
    """Lists pushed images, with one row for each name."""
    from warren.reports import image_reports

    with common.client(options) as client:
        views = client.list_pushed_images(stale=options.stale)
    named = [(name, view) for view in views for name in view.image.names or ("",)]
    named.sort(key=lambda each: (not each[0], each[0]))
    data = [image_reports.image(view, name) for name, view in named]
    listing.show(options, data, HEADERS, [_row(name, view) for name, view in named])
    for view in views:
        if view.problem:
            common.print_stderr(f"warning: image {view.image.label}: {view.problem}")
    return 0


def _row(name: str, view: PushedImageView) -> tuple[str, ...]:
    return (
        name,
        view.image.short_digest,
        format_bytes_short(view.image.size),
        ",".join(view.image.architectures),
        common.age(view.image.pushed_at),
        ",".join(view.nodes) or "none",
        ", ".join(view.used_by),
    )


def rm(options: Options) -> int:
    """Removes images."""
    from warren.client.objects import Deleted

    def delete(name: str, dry_run: bool) -> Deleted:
        if not client.delete_pushed_image(name, dry_run=dry_run):
            raise NotFound(f"image {name} not found")
        return Deleted(changed=True)

    with common.client(options) as client:
        return resources.remove(options, options.image_name, delete)


def prune(options: Options) -> int:
    """Removes old images, and prints each of them."""
    from warren.reports import image_reports

    with common.client(options) as client:
        views = client.prune_pushed_images(
            options.repository,
            keep=options.keep,
            older_than=options.older_than,
            dry_run=options.dry_run,
        )
    if options.output != "table":
        return common.show_data(options, image_reports.pruned(views))
    result = "would be removed" if options.dry_run else "removed"
    lines = [f"{', '.join(each.image.names) or each.image.label}: {result}" for each in views]
    print("\n".join(lines) or "no images to remove")
    return 0
