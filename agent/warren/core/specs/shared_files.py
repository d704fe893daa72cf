"""Validates `export_to`, `from` and `delay` of secrets and configs. The API calls this.

A peer's name that is unknown is only a warning, so that the order of two plays does not matter.
The warnings come from the stored catalog, and no peer is asked.
"""

from collections.abc import Collection
from dataclasses import replace
from datetime import timedelta
from typing import TypeVar

from warren.core.base import imported_files
from warren.core.specs import file_references
from warren.model import units
from warren.model.errors import InvalidInput
from warren.model.secrets import ConfigSpec, FileImportState, FileKind, SecretSpec
from warren.state import references
from warren.state.cluster import ClusterState

S = TypeVar("S", SecretSpec, ConfigSpec)

DELAY_MAX = timedelta(days=365)


def settle(spec: S, given: Collection[str], *, has_value: bool) -> S:
    """Returns the merged spec, without the delay of a former import. Raises InvalidInput."""
    name = spec.name
    for index, peer in enumerate(spec.export_to):
        if peer in spec.export_to[:index]:
            raise InvalidInput(f"{peer} is listed twice", path=f"{name}.export_to[{index}]")
    if spec.delay > DELAY_MAX:
        message = f"{units.format_duration(spec.delay)} exceeds the limit of 365 days"
        raise InvalidInput(message, path=f"{name}.delay")
    if not spec.from_:
        if spec.delay and "delay" in given:
            message = "requires from, because only versions from a peer are delayed"
            raise InvalidInput(message, path=f"{name}.delay")
        return replace(spec, delay=timedelta())
    if has_value:
        message = (
            f"cannot be set, because {name} is imported from {spec.from_}; change it there, or "
            "clear from to manage it in this cluster"
        )
        raise InvalidInput(message, path=f"{name}.value")
    if spec.export_to:
        message = (
            f"must be empty, because {name} is imported from {spec.from_}; export it from there"
        )
        raise InvalidInput(message, path=f"{name}.export_to")
    return spec


def warnings(
    before: ClusterState, after: ClusterState, kind: FileKind, name: str
) -> tuple[str, ...]:
    """Returns what keeps the file from being shared, and what a new `from` may cause later."""
    old, found = references.stored(before, kind).get(name), references.stored(after, kind)[name]
    spec, status = found.spec, imported_files.view(after, found)
    lines = [f"peering {peer} not found" for peer in spec.export_to if peer not in after.peerings]
    if status is not None and status.state in _NOT_ARRIVING:
        lines.append(status.message)
    if spec.from_ and old is not None and old.versions and old.spec.from_ != spec.from_:
        when = f" after {units.format_duration(spec.delay)}" if spec.delay else ""
        followers = ", ".join(file_references.followers(after, kind, name))
        effect = f" and rolls out {followers}" if followers else ""
        lines.append(f"if the value in {spec.from_} differs, it replaces this one{when}{effect}")
    return tuple(f"{kind.value} {name}: {line}" for line in lines)


_NOT_ARRIVING = (FileImportState.UNAVAILABLE, FileImportState.FAILING)
