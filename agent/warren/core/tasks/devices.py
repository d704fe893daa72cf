"""Counts the distinct devices in a node's CDI specs, and chooses the ones that a task gets.

A spec may list one GPU by its index, by its UUID and as part of `all`. A device is therefore
identified by its device files, not by its name, which can also change when the spec is regenerated:

    same files             one device, under the first of its names
    another's and more     a combination of devices, which is not counted
    some files in common   separate devices, such as MIG instances or AMD GPUs with their /dev/kfd
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from warren.model.cdi import CdiDevice, CdiSpecs, ContainerEdits
from warren.model.devices import ALL, DeviceGroup, NodeDevices

PROBLEMS_MAX = 5
PROBLEM_LENGTH_MAX = 300

Identity = frozenset[str]
"""The type and numbers of each file of a device, such as `c 195:0`, or its name if it has none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Inventory:
    """The devices of a node."""

    report: NodeDevices = NodeDevices()
    offered: tuple[CdiDevice, ...] = ()
    """The distinct devices that tasks can have."""


def inventory(specs: CdiSpecs, allowed_kinds: Collection[str], *, can_apply: bool) -> Inventory:
    """Returns the node's devices. `can_apply` is False if the runtime cannot attach any."""
    groups: list[DeviceGroup] = []
    offered: list[CdiDevice] = []
    for kind in sorted({device.kind for device in specs.devices}):
        found = _distinct([device for device in specs.devices if device.kind == kind])
        if kind not in allowed_kinds:
            withheld = f"{kind} is not in allow_devices"
        elif not can_apply:
            withheld = f"{kind} needs containerd as the container runtime"
        elif other := _overlapping_kind(found, offered):
            withheld = f"{kind} has the same devices as {other}: allow only one of them"
        else:
            withheld = ""
            offered += found
        groups.append(DeviceGroup(kind=kind, names=tuple(d.name for d in found), withheld=withheld))
    lines = (" ".join(each.split())[:PROBLEM_LENGTH_MAX] for each in specs.problems[:PROBLEMS_MAX])
    # A file name need not be valid UTF-8, but a protobuf string must be.
    problems = tuple(line.encode(errors="replace").decode() for line in lines)
    report = NodeDevices(groups=tuple(groups), problems=problems)
    return Inventory(report=report, offered=tuple(offered))


def choose(
    devices: Inventory,
    amounts: Iterable[tuple[str, str]],
    claims: Mapping[str, Collection[Identity]],
    task_id: str,
) -> tuple[CdiDevice, ...] | str:
    """Returns the devices for a task, or the reason why it must wait.

    `claims` holds the devices of each task that may still have a process. A task keeps the devices
    that it had, and never gets one that another task has.
    """
    own = claims.get(task_id, ())
    taken = {
        file for key, held in claims.items() if key != task_id for each in held for file in each
    }
    shared = Counter(file for device in devices.offered for file in identity(device))

    def is_free(device: CdiDevice) -> bool:
        files = identity(device)
        return files in own or taken.isdisjoint([f for f in files if shared[f] == 1] or files)

    chosen: list[CdiDevice] = []
    for kind, amount in amounts:
        every = [device for device in devices.offered if device.kind == kind]
        free = sorted(filter(is_free, every), key=lambda device: identity(device) not in own)
        count = max(1, len(every)) if amount == ALL else int(amount)
        if len(free) < count:
            cause = "other tasks still have them" if len(every) >= count else ""
            return f"waiting for {kind} devices: {cause or _shortage(devices.report, kind, count)}"
        chosen += free[:count]
    return tuple(chosen)


def identity(device: CdiDevice) -> Identity:
    """Returns what distinguishes the device from others."""
    return _files(device) or frozenset({f"{device.kind}={device.name}"})


def edits_of(devices: Sequence[CdiDevice]) -> tuple[ContainerEdits, ...]:
    """Returns the edits for a container with these devices. Each spec's own edits apply once."""
    return (*dict.fromkeys(each.common for each in devices), *(each.edits for each in devices))


def _distinct(entries: Sequence[CdiDevice]) -> list[CdiDevice]:
    # `all` is the only entry for some integrated GPUs.
    named = [each for each in entries if each.name != ALL] or entries
    first: dict[object, CdiDevice] = {}
    for entry in named:
        first.setdefault(_files(entry) or entry.edits, entry)
    identities = [identity(each) for each in first.values()]
    return [
        device
        for device, files in zip(first.values(), identities, strict=True)
        if not any(other < files for other in identities)
    ]


def _files(device: CdiDevice) -> Identity:
    nodes = (node for node in device.edits.nodes if node.type != "p")
    return frozenset(f"{node.type} {node.major}:{node.minor}" for node in nodes)


def _overlapping_kind(devices: Sequence[CdiDevice], offered: Sequence[CdiDevice]) -> str:
    """Returns the kind of an offered device that is also one of `devices`, or a part of one."""
    identities = [identity(each) for each in devices]
    for other in offered:
        files = identity(other)
        if any(files <= each or each <= files for each in identities):
            return other.kind
    return ""


def _shortage(report: NodeDevices, kind: str, count: int) -> str:
    withheld = (group.withheld for group in report.groups if group.kind == kind and group.withheld)
    has = f"the node has {report.offered(kind)} of {count}"
    return next(withheld, "; ".join((has, *report.problems[:1])))
