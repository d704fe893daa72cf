"""Merges and validates imports at apply time. Each error includes the field's path.

What a peer exports is never a reason to refuse an import, so that the two clusters can be
configured in either order. `core/plans/import_views.py` warns about it instead.
"""

from collections.abc import Iterable

from warren.core.specs import export_specs, merging, stack_specs
from warren.core.traffic import vips
from warren.model import manifest
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.imports import ImportSpec
from warren.state import imports
from warren.state.cluster import ClusterState


def merge(before: ImportSpec | None, given: ImportSpec, fields: Iterable[str]) -> ImportSpec:
    """Returns the complete spec, taking the given `fields` from `given`, the rest from `before`."""
    named, path = {"name", *fields}, ("imports", given.name)
    merged = merging.merge(before, given, named, path=manifest.format_path(path))
    manifest.check(merged, named, path)
    return merged


def check(spec: ImportSpec, state: ClusterState, *, foresee: bool = False) -> None:
    """Raises InvalidInput for an invalid spec, or FailedPrecondition if it conflicts with the
    state. With `foresee`, an earlier task of the playbook may create the local service.
    """
    path, stored = f"imports.{spec.name}", state.imports.get(spec.name)
    if not spec.from_:
        raise InvalidInput("must name at least one peering", path=f"{path}.from")
    export_specs.check_peers(spec.from_, f"{path}.from")
    stack_specs.check_aliases(spec, path)
    # A stored share outlives the local service, whose removal is the last step of a move.
    sets_share = spec.share and (stored is None or stored.spec.share != spec.share)
    if sets_share and not foresee and imports.local_service(state, spec.name) is None:
        raise FailedPrecondition(
            f"{path}.share: requires a local service {spec.name}; without one, the peer gets all "
            "connections"
        )
    if conflict := imports.import_conflict(state, spec):
        raise FailedPrecondition(conflict)
    vips.check_capacity(state, spec.name)
