"""`warren volume move`: moves a local volume and its tasks to another node."""

from dataclasses import asdict
from typing import TYPE_CHECKING

from warren.cli import common, resources
from warren.cli.common import Options
from warren.model.errors import InvalidInput
from warren.model.units import format_bytes_short
from warren.model.volume_moves import VolumeMovePlan

if TYPE_CHECKING:
    from warren.client import Client


def register(group: resources.Group) -> None:
    """Registers `volume move`."""
    parser = group.add("move", "move a local volume and its tasks to another node", move)
    parser.add_argument("node", metavar="NODE", nargs="?", help="node to move the volume to")
    parser.add_argument(
        "--cancel", action="store_true", help="cancel the move; the volume stays where it is"
    )
    parser.add_argument(
        "-d", "--detach", action="store_true", help="start the move without waiting for it"
    )
    common.add_dry_run_option(parser)


def move(options: Options) -> int:
    """Starts a move and follows it. An interrupt cancels it."""
    name = options.name
    if options.cancel == bool(options.node):
        raise InvalidInput(f"give either a node to move {name} to, or --cancel")
    with common.client(options) as client:
        if options.cancel:
            return _cancel(options, client)
        plan = client.move_volume(name, options.node, dry_run=options.dry_run)
        common.print_text(options, f"{name}: {_description(plan)}{common.dry_run_mark(options)}")
        for warning in plan.warnings:
            common.print_stderr(f"warning: {warning}")
        if plan.id and not options.detach and not options.dry_run:
            common.print_text(options, _follow(client, plan))
    return common.show_result(options, {"name": name, **asdict(plan)})


def _cancel(options: Options, client: "Client") -> int:
    changed = client.cancel_volume_move(options.name, dry_run=options.dry_run)
    outcome = "move canceled" if changed else "is not being moved"
    line = f"{options.name}: {outcome}{common.dry_run_mark(options)}"
    return common.show_result(options, {"name": options.name, "changed": changed}, line)


def _description(plan: VolumeMovePlan) -> str:
    if plan.source == plan.target:
        return f"already on {plan.target}"
    if not plan.source:
        return f"has no data yet; assigned to {plan.target}"
    size = f" {format_bytes_short(plan.size)}" if plan.size else ""
    others = f", together with {', '.join(plan.volumes[1:])}" if plan.volumes[1:] else ""
    tasks = f"; {', '.join(plan.tasks)} will stop briefly" if plan.tasks else ""
    return f"moving{size} from {plan.source} to {plan.target}{others}{tasks}"


def _follow(client: "Client", plan: VolumeMovePlan) -> str:
    from warren.client.readiness import volume_moves

    name = plan.volumes[0]
    try:
        volume = volume_moves.wait(client, plan, on_progress=common.print_stderr)
    except KeyboardInterrupt:
        if plan.changed and client.cancel_volume_move(name):
            common.print_stderr(f"{name}: move canceled; the volume stays on {plan.source}")
        raise
    assert volume.move is not None
    return f"volume {name} {volume.move.summary}"
