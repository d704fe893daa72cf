"""`warren node images` and `warren node prune`: list and remove the images on nodes."""

import argparse
from collections.abc import Iterable

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import InvalidInput
from warren.model.image_names import with_short_digests
from warren.model.units import format_bytes_short
from warren.model.views import NodeImage, NodeImages

HEADERS = ("NODE", "IMAGE", "ID", "SIZE", "LAST USED", "KEEP REASON")
_ID_LENGTH = 12


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `images` and `prune` under `warren node`."""
    parser = common.add_command(
        commands, shared, "images", "list the images on nodes and why they are retained", images
    )
    parser.add_argument("node", nargs="*", metavar="NODE", help="nodes to list (default: all)")
    parser = common.add_command(commands, shared, "prune", "remove unused images from nodes", prune)
    parser.add_argument("node", nargs="*", metavar="NODE")
    parser.add_argument("--all", action="store_true", help="prune all nodes")
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be removed without removing it"
    )


def images(options: Options) -> int:
    """Lists images."""
    from warren.reports import node_reports

    with common.client(options) as client:
        views = sorted(client.list_images(options.node), key=lambda view: view.node)
    rows = [_row(view.node, image) for view in views for image in view.images]
    common.show(options, [node_reports.node_images(view) for view in views], HEADERS, rows)
    for view in views:
        common.print_stderr(f"{view.node}: {view.trouble or _disk_usage(view)}")
    return int(bool(options.node) and any(view.trouble for view in views))


def prune(options: Options) -> int:
    """Removes unused images, and prints each node's result as soon as it arrives."""
    from warren.reports import node_reports

    if bool(options.node) == options.all:
        raise InvalidInput("specify either node names or --all", path="node")
    done = []
    with common.client(options) as client:
        for view in client.prune_images(options.node, dry_run=options.dry_run):
            done.append(view)
            if options.output == "table":
                _print_pruned(view, dry_run=options.dry_run)
    if options.output != "table":
        done.sort(key=lambda view: view.node)
        common.show_data(options, [node_reports.node_images(view) for view in done])
    return int(any(view.trouble for view in done))


def _print_pruned(view: NodeImages, *, dry_run: bool) -> None:
    for image in view.images:
        what = "would remove" if dry_run else "removed"
        print(f"{view.node}: {what} {_name(image)} ({format_bytes_short(image.size)})")
    if view.trouble:
        common.print_stderr(f"{view.node}: {view.trouble}")
    elif not view.images:
        print(f"{view.node}: nothing to remove, {_disk_usage(view)}", flush=True)
    elif not dry_run:
        print(
            f"{view.node}: {format_bytes_short(view.freed)} freed, {_disk_usage(view)}", flush=True
        )


def _disk_usage(view: NodeImages) -> str:
    free, total = format_bytes_short(view.disk_available), format_bytes_short(view.disk_total)
    return f"{free} of {total} free"


def _row(node: str, image: NodeImage) -> tuple[str, ...]:
    return (
        node,
        _name(image),
        image.id.rpartition(":")[2][:_ID_LENGTH],
        format_bytes_short(image.size),
        common.age(image.last_used),
        image.kept_for,
    )


def _name(image: NodeImage) -> str:
    """Returns an image's names in their usual short form, or its ID if it has none."""
    return with_short_digests(", ".join(_short(image.names))) or image.id


def _short(names: Iterable[str]) -> Iterable[str]:
    return (name.removeprefix("docker.io/library/").removeprefix("docker.io/") for name in names)
