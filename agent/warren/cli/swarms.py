"""`warren swarm import`: what a running Docker Swarm has, as files that Warren takes."""

import argparse
import os
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Nouns, Options
from warren.cli.progress import ProgressLine

if TYPE_CHECKING:
    from warren.swarm.importing import Import
    from warren.swarm.outputs import Fate
    from warren.swarm.stacks import Stack

HEADERS = ("STACK", "SERVICES", "CONFIGS", "VOLUMES", "STEP", "TO DECIDE", "TO KNOW")


def register(nouns: Nouns, shared: argparse.ArgumentParser) -> None:
    """Add the noun with its verb."""
    verbs = common.add_noun(nouns, "swarm", "leave Docker Swarm")
    summary = "write what a running Swarm has as manifests, with a plan to move host by host"
    verb = common.add_verb(verbs, shared, "import", summary, import_swarm)
    verb.add_argument("directory", metavar="OUT", help="directory for the files; may exist")
    more = "read files that docker … inspect has written there, instead of asking Docker"
    verb.add_argument("--from", dest="source", metavar="DIR", help=more)
    more = "Docker's socket on a manager (DOCKER_HOST, Docker's context, or /var/run/docker.sock)"
    verb.add_argument("--socket", metavar="PATH", default="", help=more)
    more = "manifests of this stack alone; may stand several times"
    verb.add_argument("--stack", action="append", default=[], metavar="NAME", help=more)
    verb.add_argument("--dry-run", action="store_true", help="show what would be written")
    more = "also replace files that you have changed"
    verb.add_argument("--force", action="store_true", help=more)


def import_swarm(options: Options) -> int:
    """Read the Swarm, and write the files."""
    from warren.swarm import clusters, importing, outputs, snapshots

    directory = Path(options.directory)
    merged = snapshots.merged(clusters.checked(_sections(options)), snapshots.read(directory))
    swarm = clusters.parse(merged.sections, merged.left)
    found = importing.made_of(swarm, str(directory.absolute()), options.stack)
    fates = outputs.fates(directory, found.files, force=options.force)
    if not options.dry_run:
        outputs.write(directory, found.files, fates)
        snapshots.write(directory, merged.sections)
    for message in merged.messages:
        common.say(f"from the earlier import: {message}")
    if merged.messages:
        common.say(f"to import the Swarm as it is now, delete {directory / snapshots.NAME}")
    data = [_data(found, stack) for stack in found.stacks]
    if options.output != "table":
        files = {str(directory / name): fate.value for name, fate in fates.items()}
        return common.show_data(options, {"stacks": data, "files": files})
    common.print_table(HEADERS, [_row(each) for each in data])
    _tell(options, directory, fates)
    return 0


def _sections(options: Options) -> dict[str, object]:
    from warren.swarm import addresses, saved
    from warren.swarm.engines import Engine

    if options.source is not None:
        return saved.read(Path(options.source))
    address = addresses.find(options.socket, os.environ, Path.home())
    with ProgressLine() as progress, Engine(address) as docker:
        return docker.read(lambda name: progress.report_step(f"reading {name} from {address}"))


def _data(found: "Import", stack: "Stack") -> dict[str, Any]:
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


def _tell(options: Options, directory: Path, fates: "dict[str, Fate] | Any") -> None:
    """What became of the files, and where to go on."""
    from warren.swarm import plan_text
    from warren.swarm.outputs import Fate

    for name, fate in fates.items():
        if fate is Fate.KEPT:
            common.say(f"{directory / name}: {fate.value}; --force replaces it")
        elif options.dry_run:
            print(f"{directory / name}: {fate.value} (dry run)")
    if not options.dry_run:
        print(f"go on with {directory / plan_text.NAME}")
