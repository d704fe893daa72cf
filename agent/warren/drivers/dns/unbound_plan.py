"""Computes the control commands that update a service's records. This module is pure.

unbound holds records as local data. A command can add records or remove all records of a name, but
none can replace a record. Each command runs atomically between two queries. A name that has records
both before and after a change is therefore masked by a copy of its old records, in a view that is
consulted first. The real records are then removed and added, and one command removes the copy.

The parent names of a copied name are copied too: in a view, unbound forwards queries for a name
that has subdomains but no records to other servers.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address

LABEL_CHARACTERS_MAX = 63
NAME_CHARACTERS_MAX = 253
ZONE = " 5 IN ZONE static"
"""Follows the name in a record that stands for an empty zone. It is alone in its group."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordChange:
    """The steps of a record update, in order. Each non-empty step is one command."""

    copy: tuple[str, ...] = ()
    """The old records to serve from the view until the update is complete."""
    remove: tuple[str, ...] = ()
    """The names whose records are removed."""
    add: tuple[str, ...] = ()
    """The records to add."""
    unmask: tuple[str, ...] = ()
    """The names whose copies are removed from the view."""
    add_zones: tuple[str, ...] = ()
    """The zones to add, each with its type."""
    remove_zones: tuple[str, ...] = ()
    """The names of the zones to remove."""


def change(before: Sequence[str], after: Sequence[str]) -> RecordChange:
    """Returns the update from a service's old records to its new ones."""
    if after and after[0].endswith(ZONE):
        return RecordChange(add_zones=(f"{after[0].removesuffix(ZONE)} static",))
    if before and before[0].endswith(ZONE):
        return RecordChange(remove_zones=(before[0].removesuffix(ZONE),))
    old, new = _by_name(before), _by_name(after)
    remove = {
        name for name, records in old.items() if not records.keys() <= _records_of(new, name).keys()
    }
    copied = set(_with_parents(old, remove & new.keys()))
    return RecordChange(
        copy=tuple(record for name in old if name in copied for record in old[name]),
        remove=tuple(name for name in old if name in remove),
        add=tuple(
            record
            for name, records in new.items()
            for record in records
            if name in remove or record not in _records_of(old, name)
        ),
        unmask=tuple(name for name in old if name in copied),
    )


def merge(changes: Iterable[RecordChange]) -> RecordChange:
    """Merges the updates of several services, which never overlap."""
    several = tuple(changes)
    return RecordChange(
        copy=tuple(record for each in several for record in each.copy),
        remove=tuple(name for each in several for name in each.remove),
        add=tuple(record for each in several for record in each.add),
        unmask=tuple(name for each in several for name in each.unmask),
        add_zones=tuple(zone for each in several for zone in each.add_zones),
        remove_zones=tuple(name for each in several for name in each.remove_zones),
    )


def in_batches(changes: Iterable[RecordChange], lines_max: int) -> Iterator[RecordChange]:
    """Batches complete service updates, as unbound answers no queries during a command."""
    batch: list[RecordChange] = []
    lines = 0
    for each in changes:
        size = len(each.copy) + len(each.remove) + len(each.add) + len(each.unmask)
        size += len(each.add_zones) + len(each.remove_zones)
        if batch and lines + size > lines_max:
            yield merge(batch)
            batch, lines = [], 0
        batch.append(each)
        lines += size
    if batch:
        yield merge(batch)


def file_line(record: str) -> str:
    """Returns the record as a line of unbound's configuration."""
    if record.endswith(ZONE):
        return f"local-zone: '{record.removesuffix(ZONE)}' static\n"
    return f"local-data: '{record}'\n"


def validation_error(records: Iterable[str]) -> str:
    """Returns why unbound would reject a record and fail to start, or an empty string."""
    for record in records:
        name, _, _, kind, value = record.split(" ", 4)
        if len(name) > NAME_CHARACTERS_MAX:
            return f"{name} is longer than {NAME_CHARACTERS_MAX} characters"
        if any(not 0 < len(label) <= LABEL_CHARACTERS_MAX for label in name[:-1].split(".")):
            return f"{name} is not a valid DNS name"
        if kind == "A" and not _is_address(value):
            return f"{value!r} is not a valid IPv4 address for {name}"
    return ""


def _by_name(records: Iterable[str]) -> dict[str, dict[str, None]]:
    """Groups records by name, in order and without duplicates."""
    found: dict[str, dict[str, None]] = {}
    for record in records:
        found.setdefault(record.partition(" ")[0], {})[record] = None
    return found


def _records_of(records: dict[str, dict[str, None]], name: str) -> dict[str, None]:
    return records.get(name, {})


def _with_parents(known: dict[str, dict[str, None]], names: Iterable[str]) -> Iterator[str]:
    for name in names:
        parent = name
        while parent in known:
            yield parent
            parent = parent.partition(".")[2]


def _is_address(text: str) -> bool:
    try:
        IPv4Address(text)
    except ValueError:
        return False
    return True
