"""`volumes.md`: where the data of volumes is, and the commands that copy it."""

import shlex
from collections.abc import Iterable, Iterator, Sequence

from warren.model.units import format_bytes_short
from warren.swarm import manifests, markdown, placements
from warren.swarm.clusters import Node, Swarm
from warren.swarm.placements import Placements
from warren.swarm.plans import Copy, Step
from warren.swarm.stacks import Mounted, Stack

NAME = "volumes.md"
_DOCKER = "/var/lib/docker/volumes"
_WARREN = "/var/lib/warren-volumes"
_INTRODUCTION = f"""\
# Volumes

Data of a local volume is on the host where its task runs. Copy it while no task of the Swarm writes
to it: [PLAN.md](PLAN.md) says when. The commands need root by ssh, and Docker's usual directory,
{_DOCKER}. What the Swarm has stays as it is.
A copy is refused if the volume in Warren already holds data.

Once a volume is in Warren, `backup-volume.yml` backs it up, and `restore-volume.yml` also brings it
to another host.
"""


def text(swarm: Swarm, stacks: Sequence[Stack], steps: Iterable[Step], placed: Placements) -> str:
    """The whole file; empty without volumes."""
    moves = [move for step in steps for move in step.moves]
    copies = {copy.volume.old: copy for move in moves for copy in move.copies}
    rows = [
        _row(swarm, stack, volume, copies.get(volume.old), placed)
        for stack in stacks
        for volume in stack.volumes
    ]
    if not rows:
        return ""
    headers = ("volume in the Swarm", "in Warren", "stack", "driver", "is on", "size", "goes to")
    parts = [_INTRODUCTION, markdown.table(headers, rows)]
    parts += [_copy(swarm, copy) for copy in copies.values()]
    return "\n".join(parts)


def remote(node: Node) -> str:
    """How a command gets to that host."""
    return f"ssh {_login(node)}"


def _login(node: Node) -> str:
    return shlex.quote(f"root@{node.address or node.hostname}")


def _directory(volume: Mounted) -> str:
    return shlex.quote(f"{_DOCKER}/{volume.old}/_data")


def _row(
    swarm: Swarm, stack: Stack, volume: Mounted, copy: Copy | None, placed: Placements
) -> tuple[str, ...]:
    hosts = placements.data_hosts(placed[key] for key in volume.services)
    place = _names(placements.nodes_of(swarm, hosts)) or "unknown"
    if volume.host_path:
        return volume.old, "-", stack.name, "bind", place, "-", f"stays in {volume.host_path}"
    driver = volume.options.get("type") or volume.driver
    if copy is None:
        return volume.old, volume.new, stack.name, driver, "-", "-", "is not copied"
    known = swarm.volumes.get(volume.old)
    size = format_bytes_short(known.size) if known is not None and known.size is not None else "?"
    return volume.old, volume.new, stack.name, driver, place, size, copy.target.name


def _copy(swarm: Swarm, copy: Copy) -> str:
    lines = [f"## {copy.volume.new}", ""]
    if len(copy.sources) > 1:
        lines += [
            f"**{_names(copy.sources)}: each has data of its own under this name.** Warren has one",
            "volume: set `from` to the host whose data it gets. For data that each host has for",
            "itself, mount a path of the host instead (`type: bind`).",
            "",
        ]
    if copy.earlier:
        lines += [f"Earlier tasks ran on {_names(copy.earlier)}, where older data may remain.", ""]
    if copy.sources:
        source = [f"from={_login(copy.sources[0])}"]
    else:
        lines += [
            "**No task shows which host has the data.** The first command searches all hosts.",
            "If it finds several, set `from` to the right one. If it finds none, skip the rest.",
            "",
        ]
        source = list(_search(swarm, copy.volume))
    return "\n".join([*lines, markdown.block([*source, *_commands(copy)])])


def _search(swarm: Swarm, volume: Mounted) -> Iterator[str]:
    """With no result or several, `from` is not a valid host, so nothing is copied."""
    hosts = " ".join(map(_login, placements.nodes_of(swarm, swarm.nodes)))
    test = shlex.quote(f"test -d {_directory(volume)}")
    yield f"from=$(for host in {hosts}; do"
    yield f'  if ssh -n "$host" {test}; then printf "%s," "$host"; fi'
    yield "done)"
    yield 'from=${from%,}; echo "found on: $from"'


def _commands(copy: Copy) -> Iterator[str]:
    """Creates the volume, finds its directory, and fills it."""
    new, directory = copy.volume.new, _directory(copy.volume)
    yield f'ssh "$from" {shlex.quote(f"du -sh {directory}")}      # how much it is'
    yield f"warren apply -f {copy.stack}/{manifests.VOLUMES} --owner {copy.stack}"
    found = f'warren volume inspect {new} -o json | sed -n \'s/^  "id": "\\(.*\\)",$/\\1/p\''
    yield f"id=$({found})"
    yield f"to={_WARREN}/{new}.${{id:?}}"
    tar = "tar --numeric-owner --acls --xattrs"
    yield f'ssh "$from" {shlex.quote(f"{tar} -C {directory} -cf - .")} \\'
    yield f'  | {remote(copy.target)} "umask 077 && mkdir -p $to && cd $to || exit'
    yield "      ls -A | grep -q . && echo $to is not empty >&2 && exit 1"
    yield f'      {tar} -xpf -"'


def _names(nodes: Iterable[Node]) -> str:
    return ", ".join(node.hostname for node in nodes)
