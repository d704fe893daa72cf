"""Tests that the generator covers every field of a service, so that new features join it."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import MISSING, Field, fields, is_dataclass
from datetime import timedelta
from typing import get_args, get_type_hints

from warren.model.errors import WarrenError
from warren.model.services import ServiceSpec

from tests.simulation.leader import scenarios
from tests.simulation.leader.actions import Actions
from tests.simulation.leader.cluster import Cluster
from tests.simulation.leader.manifests import IRRELEVANT

SEEDS = 150
LISTED = {path for paths in IRRELEVANT.values() for path in paths.split()}


def dataclass_in(hint) -> type | None:
    found = [hint] if is_dataclass(hint) else filter(None, map(dataclass_in, get_args(hint)))
    return next(iter(found), None)


def all_paths(kind: type, prefix: str = "") -> Iterator[str]:
    """Yields the path of each field, and descends into those that are not listed as irrelevant."""
    for name, hint in get_type_hints(kind).items():
        yield prefix + name
        if prefix + name not in LISTED and (nested := dataclass_in(hint)):
            yield from all_paths(nested, f"{prefix}{name}.")


def default_of(field: Field):
    return field.default if field.default_factory is MISSING else field.default_factory()


def set_paths(value, prefix: str = "") -> Iterator[str]:
    """Yields the paths of the fields that differ from their defaults."""
    for item in value if isinstance(value, tuple) else (value,):
        for field in fields(item) if is_dataclass(item) else ():
            if getattr(item, field.name) != default_of(field):
                yield prefix + field.name
                yield from set_paths(getattr(item, field.name), f"{prefix}{field.name}.")


def accepted_specs(seed: int) -> list[ServiceSpec]:
    """Returns the specs of a scenario that the API accepts, without running the leader."""
    cluster = Cluster(scenarios.generate(seed))
    cluster.start()
    cluster.run_for(timedelta(seconds=5))
    for step in cluster.scenario.steps:
        if step["do"] == "apply":
            with suppress(WarrenError):
                Actions(cluster).apply(step["service"])
    return cluster.accepted


def test_every_field_is_generated_or_listed_as_irrelevant() -> None:
    generated = {path for seed in range(SEEDS) for path in set_paths(tuple(accepted_specs(seed)))}

    unaccounted = set(all_paths(ServiceSpec)) - generated - LISTED

    assert not unaccounted, "generate these fields in manifests.py, or add them to IRRELEVANT"


def test_every_irrelevant_field_exists() -> None:
    assert set(all_paths(ServiceSpec)) >= LISTED
