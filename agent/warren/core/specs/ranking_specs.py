"""Merges and validates rankings. The API calls this for every write, including dry runs."""

from collections.abc import Iterable
from dataclasses import replace

from warren.core.specs import merging
from warren.model import manifest, rankings
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.rankings import Ranking, RankingSpec
from warren.model.units import format_duration
from warren.model.views import Change
from warren.state.cluster import ClusterState


def check_given(spec: RankingSpec, fields: Iterable[str]) -> None:
    """Raises InvalidInput if the name or one of the given fields has an invalid value."""
    given = {"name", *fields}
    path = spec.name or "ranking"
    for key, entries in (("scores", spec.scores), ("exclude", spec.exclude)):
        if len(entries) > rankings.NODES_MAX:
            message = f"lists {len(entries)} nodes, but the limit is {rankings.NODES_MAX}"
            raise InvalidInput(message, path=f"{path}.{key}")
    for node, score in spec.scores.items():
        if not abs(score) <= rankings.SCORE_MAX:  # This is also true of NaN.
            message = f"{score} is not a number between -1e15 and 1e15"
            raise InvalidInput(message, path=manifest.format_path((path, "scores", node)))
    if "valid" in given and not rankings.VALID_MIN <= spec.valid <= rankings.VALID_MAX:
        low, high = map(format_duration, (rankings.VALID_MIN, rankings.VALID_MAX))
        raise InvalidInput(f"must be between {low} and {high}", path=f"{path}.valid")
    manifest.check(spec, given, (path,))


def merge(state: ClusterState, spec: RankingSpec, fields: Iterable[str]) -> RankingSpec:
    """Returns the complete spec, with the fields that are not given from the stored ranking."""
    stored = state.rankings.get(spec.name)
    if stored is None and len(state.rankings) >= rankings.RANKINGS_MAX:
        raise FailedPrecondition(
            f"ranking {spec.name} cannot be created: the limit is {rankings.RANKINGS_MAX} "
            "rankings, including expired ones; remove one with warren ranking rm"
        )
    before = stored.spec if stored is not None else None
    return merging.merge(before, spec, {"name", *fields}, path=spec.name)


def changes(stored: Ranking | None, after: RankingSpec) -> tuple[Change, ...]:
    """Returns the user-facing differences that writing `after` makes."""
    found = merging.changes(_shown(stored.spec) if stored is not None else None, _shown(after))
    if stored is not None and stored.expired:
        return (*found, Change(path="expired", before="true", after="false"))
    return found


def _shown(spec: RankingSpec) -> RankingSpec:
    """Fills in empty reasons, which a diff could not tell from a missing entry."""
    return replace(spec, exclude={n: why or "(no reason)" for n, why in spec.exclude.items()})
