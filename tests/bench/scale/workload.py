"""Defines the services that the benchmark deploys."""

import itertools
from collections.abc import Sequence

from warren.model import manifest
from warren.model.services import ServiceSpec

REPLICAS = (100, 10, 50, 20, 70)
"""The sizes of consecutive services, 50 replicas on average."""
FIRST_SERVICE = "s0"


def services_for(task_count: int, *, existing: int = 0) -> dict[str, int]:
    """Returns the replicas by name of further services that have `task_count` tasks in total."""
    services = {}
    for number in itertools.count(existing):
        if task_count <= 0:
            break
        services[f"s{number}"] = min(task_count, REPLICAS[number % len(REPLICAS)])
        task_count -= services[f"s{number}"]
    return services


def service(name: str, replicas: int, *, version: int = 1) -> tuple[ServiceSpec, Sequence[str]]:
    """Returns the spec of a typical web service, and the fields that its manifest sets."""
    return manifest.parse_service(
        {
            "name": name,
            "image": f"registry.example/{name}:{version}",
            "replicas": replicas,
            "ports": [{"name": "http", "target": 8080}],
            "env": {"MODE": "production", "DATABASE": "postgres://db.warren.internal/app"},
            "update": {"parallelism": 10, "monitor": "0s"},
        }
    )
