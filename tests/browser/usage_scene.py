"""Makes up the last hour of a simulated worker's usage."""

import math
import time
import zlib
from array import array
from collections.abc import Collection, Iterator, Mapping
from datetime import timedelta

from warren.core.usage_history import merging
from warren.model.assignments import Assignment
from warren.model.usage_history import (
    HOST_KEY,
    STEP,
    NodeSamples,
    route_key,
    service_key,
    task_key,
)

MIB = 2**20
HOST = {"cpus": 0.15, "memory_bytes": 600 * MIB}
TASK = {
    "cpus": 0.12,
    "memory_bytes": 90 * MIB,
    "received_bytes_per_second": 40_000,
    "sent_bytes_per_second": 150_000,
}
ROUTE = {"ingress_requests_per_second": 60, "ingress_errors_per_second": 0.8}
CALLEE = {"proxy_requests_per_second": 20, "proxy_errors_per_second": 0.2}


def samples(assignment: Assignment, keys: Collection[str]) -> NodeSamples:
    """Returns the sum of the keys' samples, for what the assignment has now."""
    slot, age = divmod(time.time(), STEP.total_seconds())
    levels: dict[str, float] = {}
    for own_keys, values in _sources(assignment):
        if not own_keys.isdisjoint(keys):
            levels.update({key: levels.get(key, 0) + value for key, value in values.items()})
    seed = zlib.crc32(assignment.mesh.address.encode())
    slots = range(int(slot) - merging.KEPT_POINTS + 1, int(slot) + 1)
    series = {
        metric: array("f", (level * _shape(metric, each, seed) for each in slots)).tobytes()
        for metric, level in levels.items()
    }
    return NodeSamples(age=timedelta(seconds=age), uptime=timedelta(days=3), series=series)


def _sources(assignment: Assignment) -> Iterator[tuple[set[str], Mapping[str, float]]]:
    yield {HOST_KEY}, {**TASK, **HOST}
    for task in assignment.tasks:
        if task.wanted and not any(word in task.template.image for word in ("fails", "hangs")):
            yield {HOST_KEY, service_key(task.service), task_key(task.id)}, TASK
            if task.template.proxy is not None:
                yield {HOST_KEY, service_key(task.service)}, CALLEE
    for route in assignment.edge.routes.values() if assignment.edge is not None else ():
        yield {HOST_KEY, service_key(route.service), route_key(route.id)}, ROUTE


def _shape(metric: str, slot: int, seed: int) -> float:
    """Returns a factor for a slow wave with noise, and with a burst once an hour."""
    noise = zlib.crc32(f"{metric} {slot * slot} {seed}".encode()) % 100 / 100
    burst = math.exp(-(((slot % 120 - 60) / 4) ** 2))
    if metric == "memory_bytes":
        return 1 + 0.06 * math.sin(slot / 25) + 0.2 * burst
    if "errors" in metric:
        return burst * (0.6 + noise) + 0.05 * (noise > 0.85)
    return 0.8 + 0.2 * math.sin(slot / 14) + 0.2 * noise + 0.7 * burst
