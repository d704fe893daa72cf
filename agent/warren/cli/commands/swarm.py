"""`warren swarm import`: converts a running Docker Swarm to Warren manifests."""

import argparse
import os
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output.progress import ProgressLine

if TYPE_CHECKING:
    from warren.swarm.importer import ImportResult
    from warren.swarm.outputs import FileAction
    from warren.swarm.stacks import SwarmStack

HEADERS = ("STACK", "SERVICES", "CONFIGS", "VOLUMES", "STEP", "DECISIONS", "NOTES")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `swarm` commands."""
    commands = common.add_group(subparsers, "swarm", "migrate from Docker Swarm")
    summary = "convert a running Swarm to manifests and a host-by-host migration plan"
    parser = common.add_command(commands, shared, "import", summary, import_swarm)
    parser.add_argument(
        "directory", metavar="OUT", help="output directory, which may already exist"
    )
    help_text = "read saved docker inspect output from this directory instead of querying Docker"
    parser.add_argument("--from", dest="source", metavar="DIR", help=help_text)
    help_text = (
        "Docker socket on a Swarm manager (default: $DOCKER_HOST, the Docker context, or "
        "/var/run/docker.sock)"
    )
    parser.add_argument("--socket", metavar="PATH", default="", help=help_text)
    help_text = "only write the manifests of this stack (repeatable)"
    parser.add_argument("--stack", action="append", default=[], metavar="NAME", help=help_text)
    parser.add_argument(
        "--dry-run",
        action="store_true",
        help="show which files would be written without writing them",
    )
    help_text = "import a reverse proxy as a service instead of converting its labels to routes"
    parser.add_argument("--keep-proxy", action="store_true", help=help_text)
    help_text = "overwrite files that you have edited"
    parser.add_argument("--force", action="store_true", help=help_text)


def import_swarm(options: Options) -> int:
    """Reads the Swarm and writes the manifests and the plan."""
    from warren.swarm import clusters, importer, outputs, snapshots

    directory = Path(options.directory)
    merged = snapshots.merge(clusters.validate(_sections(options)), snapshots.read(directory))
    swarm = clusters.parse(merged.sections, merged.left)
    found = importer.convert_swarm(
        swarm, str(directory.absolute()), options.stack, keep_proxy=options.keep_proxy
    )
    actions = outputs.plan_actions(directory, found.files, force=options.force)
    if not options.dry_run:
        outputs.write(directory, found.files, actions)
        snapshots.write(directory, merged.sections)
    for message in merged.messages:
        common.print_stderr(f"from the earlier import: {message}")
    if merged.messages:
        common.print_stderr(
            f"to import only the Swarm's current state, delete {directory / snapshots.NAME}"
        )
    data = [_data(found, stack) for stack in found.stacks]
    if options.output != "table":
        files = {str(directory / name): file_action.value for name, file_action in actions.items()}
        return common.show_data(options, {"stacks": data, "files": files})
    common.print_table(HEADERS, [_row(each) for each in data])
    _print_file_actions(options, directory, actions)
    return 0


def _sections(options: Options) -> dict[str, object]:
    from warren.swarm import addresses, saved_state
    from warren.swarm.docker_client import DockerClient

    if options.source is not None:
        return saved_state.read(Path(options.source))
    address = addresses.find(options.socket, os.environ, Path.home())
    with ProgressLine() as progress, DockerClient(address) as docker:
        return docker.read(lambda name: progress.report_step(f"reading {name} from {address}"))


def _data(found: "ImportResult", stack: "SwarmStack") -> dict[str, Any]:
    made = found.made[stack.name]
    return {
        "name": stack.name,
        "services": len(stack.project.services),
        "configs": len(stack.files),
        "volumes": len(stack.volumes),
        "step": found.step_of(stack),
        "undecided": list(made.undecided),
        "refusals": [{"path": each.path, "text": each.text} for each in made.refusals],
        "notes": [{"path": each.path, "text": each.text} for each in made.notes],
    }


def _row(data: dict[str, Any]) -> tuple[str, ...]:
    counts = (str(data[key]) for key in ("services", "configs", "volumes", "step"))
    return data["name"], *counts, str(len(data["refusals"])), str(len(data["notes"]))


def _print_file_actions(
    options: Options, directory: Path, actions: "dict[str, FileAction] | Any"
) -> None:
    """Prints the files that were skipped or would be written, and the next step."""
    from warren.swarm import plan_text
    from warren.swarm.outputs import FileAction

    for name, file_action in actions.items():
        if file_action is FileAction.KEPT:
            common.print_stderr(
                f"{directory / name}: skipped because you edited it; use --force to overwrite it"
            )
        elif options.dry_run:
            action = "unchanged" if file_action is FileAction.SAME else file_action.value
            print(f"{directory / name}: {action} (dry run)")
    if not options.dry_run:
        print(f"next, follow the plan in {directory / plan_text.NAME}")
