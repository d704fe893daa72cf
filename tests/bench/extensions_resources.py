"""Measures custom resources at their limits: `python -m tests.bench.extensions_resources`.

Three managers run as processes on loopback, with real disks. They get 10,000 objects, and then the
costliest schemas that they accept, each with the largest spec that it can be slow on. The cost of a
schema is the CPU time for which it holds the event loop, which is measured in this process.
"""

import random
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from warren.client import Client
from warren.core.custom_resources import costs, validators
from warren.model import declarations, json_objects, manifest
from warren.model.custom_resources import RESOURCES_MAX
from warren.model.errors import InvalidInput

from tests.bench import targets
from tests.bench.api_writes import operator_connection
from tests.bench.manager_latency import grow
from tests.contract.support.manager_processes import hosts

BATCH = 1000
ITEMS = json_objects.VALUES_MAX - 10
SCHEMA = {"properties": {"engine": {"enum": ["postgres"]}, "size": {"type": "string"}}}
Document = dict[str, Any]
Case = tuple[str, Document, Document]


def main() -> None:
    validators.library()
    cases = list(costly_cases())
    for title, schema, spec in cases:
        targets.report(f"costliest schema: {title}", schema_cost(schema, spec), 50, "ms")
    with tempfile.TemporaryDirectory() as directory, hosts(Path(directory), 3) as managers:
        leader = grow(managers)
        with Client(operator_connection(leader, [leader]), timeout=60) as client:
            terms = term(client)
            for number, (_, schema, spec) in enumerate(cases):
                with suppress(InvalidInput):
                    apply(client, f"costly-{number}", schema, {"one": spec})
            targets.report("costliest schemas: elections", term(client) - terms, 0)
            terms = term(client)
            measure_lists(client)
            targets.report(f"{RESOURCES_MAX:,} objects: elections", term(client) - terms, 0)
    print()


def costly_cases() -> Iterator[Case]:
    """Yields pairs of a schema and a spec that are as large as the limits allow."""
    numbers, words = [*range(ITEMS)], [f"word-{number:04}" for number in range(ITEMS)]
    failing = of_items({"type": "string"})
    by_schema: dict[str, tuple[Callable[[int], Document], object]] = {
        "allOf": (lambda n: of_items({"allOf": [{"type": "integer"}] * n}), numbers),
        "anyOf that fails": (lambda n: {"anyOf": [failing] * n}, numbers),
        "nested anyOf": (nested_any_of, numbers),
        "$refs that double": (doubling, numbers),
        "formats": (lambda n: of_items({"allOf": [{"format": "hostname"}] * n}), words),
        "enum of strings": (lambda n: of_items({"not": {"enum": [*map(str, range(n))]}}), words),
        "patterns": (many_patterns, 1),
        "classes": (many_classes, 1),
        "properties": (lambda n: {"properties": {f"key-{i}": {"minimum": 1} for i in range(n)}}, 1),
    }
    for title, (schema, value) in by_schema.items():
        yield title, *largest(lambda n: (schema(n), value))  # noqa: B023 - used at once
    fractions = {"not": {"enum": [-0.5 - each for each in range(10)]}}
    by_spec: dict[str, tuple[Document, Callable[[int], object]]] = {
        "enum of fractions": (of_items(fractions), lambda n: [1.5] * n),
        "multipleOf": (of_items({"not": {"multipleOf": 7e-300}}), lambda n: [5e-324] * n),
        "uniqueItems": (of_value({"uniqueItems": True}), lambda n: [2**62 + i for i in range(n)]),
    }
    large = of_items({"not": {"pattern": r"^(\p{L}{1,63}[.a]?)+-$"}})
    by_spec["large pattern, many strings"] = large, lambda n: ["a.b"] * n
    by_spec["large pattern, long string"] = large, lambda n: ["é." * 4 * n]
    by_spec["large pattern, many characters"] = large, lambda n: [distinct_letters(4 * n)]
    for title, (fixed, values) in by_spec.items():
        yield title, *largest(lambda n: (fixed, values(n)))  # noqa: B023 - used at once
    for kib in costs.PATTERN_SIZES_KIB[::2]:
        yield f"{kib} KiB pattern of letters", *slow_pattern("a[ab]{%d}[cd]", kib)
        yield f"{kib} KiB pattern of options", *slow_pattern("a(?:a?b?){%d}[cd]", kib)


def of_value(schema: object) -> Document:
    return {"properties": {"a": schema}}


def of_items(schema: object) -> Document:
    return of_value({"items": schema})


def doubling(levels: int) -> Document:
    targets_by_name: dict[str, Any] = {"0": {"type": "integer"}}
    for level in range(1, levels + 1):
        targets_by_name[str(level)] = {"allOf": [{"$ref": f"#/$defs/{level - 1}"}] * 2}
    return {"$defs": targets_by_name, **of_items({"$ref": f"#/$defs/{levels}"})}


def nested_any_of(levels: int) -> Document:
    schema = of_items({"type": "string"})
    for _ in range(levels):
        schema = {"anyOf": [schema, of_items({"type": "string"})]}
    return schema


def slow_pattern(form: str, kib: int) -> tuple[Document, Document]:
    """Returns the longest such pattern of a size class, with the most text that it accepts."""
    length = int(costs.BUDGET / costs.MATCH / kib * 0.99)
    copies = length // json_objects.BYTES_MAX + 1
    text = "".join(random.Random(1).choices("ab", k=length // copies))
    return largest(lambda n: (of_value({"allOf": [{"not": {"pattern": form % n}}] * copies}), text))


def many_patterns(count: int) -> Document:
    texts = (rf"^[\p{{L}}{number}][a-z]{{1,100}}$" for number in range(count))
    return {"properties": {f"k{i}": {"pattern": each} for i, each in enumerate(texts)}}


def many_classes(count: int) -> Document:
    classes = [f"[^{each}]{{99}}" for each in distinct_letters(count)]
    texts = ("".join(classes[start : start + 50]) for start in range(0, count, 50))
    return {"properties": {f"k{i}": {"pattern": each} for i, each in enumerate(texts)}}


def distinct_letters(count: int) -> str:
    return "".join(chr(ord("一") + number) for number in range(count))


def largest(build: Callable[[int], tuple[Document, object]]) -> tuple[Document, Document]:
    """Returns the schema and the spec for the highest number that exceeds no limit."""
    low, high = 0, json_objects.VALUES_MAX
    while high - low > 1:
        middle = min((low + high) // 2, 2 * low + 1)
        low, high = (middle, high) if is_within_limits(*build(middle)) else (low, middle)
    assert low, "the smallest case is refused"
    schema, value = build(low)
    return schema, {"a": value}


def is_within_limits(schema: Document, value: object) -> bool:
    try:
        validator = validators.SpecValidator(json_objects.encode(schema), "schema")
        spec = json_objects.encode({"a": value})
    except InvalidInput:
        return False
    try:
        validator.validate(spec, "spec")
    except InvalidInput as error:
        return "too long to check" not in str(error)
    return True


def schema_cost(schema: Document, spec: Document) -> float:
    """Returns the milliseconds to parse and compile the schema, and to parse and check the spec."""
    texts = json_objects.encode(schema), json_objects.encode(spec)

    def once() -> float:
        began = time.thread_time()
        validator = validators.SpecValidator(json_objects.canonical(texts[0], "schema"), "schema")
        with suppress(InvalidInput):
            validator.validate(json_objects.canonical(texts[1], "spec"), "spec")
        return (time.thread_time() - began) * 1000

    return statistics.median(once() for _ in range(3))


def apply(client: Client, kind: str, schema: object, specs: dict[str, Any]) -> None:
    sections = {
        "custom_resource_definitions": [{"name": kind, "schema": schema}],
        "custom_resources": [{"kind": kind, "name": n, "spec": spec} for n, spec in specs.items()],
    }
    client.apply_declaration(declarations.parse(sections, str.encode))


def term(client: Client) -> int:
    return client.get_cluster().term


def measure_lists(client: Client) -> None:
    count = RESOURCES_MAX - len(client.list_custom_resources())
    spec = {"engine": "postgres", "size": "10GiB"}
    for start in range(0, count, BATCH):
        names = (f"db-{number}" for number in range(start, min(start + BATCH, count)))
        apply(client, "database", SCHEMA, dict.fromkeys(names, spec))
    title = f"{RESOURCES_MAX:,} objects"

    def page(size: int) -> object:
        return client._send(
            "ListCustomResources", kind="database", page_size=size, page_token="db-5"
        )

    def write() -> object:
        data = {"kind": "database", "name": "db-0", "spec": {"size": str(time.monotonic())}}
        return client.apply_custom_resource(*manifest.parse_custom_resource(data))

    def change_schema() -> None:
        apply(client, "database", {**SCHEMA, "title": str(time.monotonic())}, {})

    targets.report(f"{title}: a page of 100", timed(lambda: page(100), 21), 50, "ms")
    targets.report(f"{title}: a page of 1,000", timed(lambda: page(1000), 21), 50, "ms")
    targets.report(f"{title}: a write", timed(write, 21), None, "ms")
    first_update = timed(lambda: next(client.watch_custom_resources("database")), 3)
    targets.report(f"{title}: the first update of a watch", first_update, None, "ms")
    targets.report(f"{title}: a change of their schema", timed(change_schema, 3), None, "ms")


def timed(call: Callable[[], object], times: int) -> float:
    """Returns the median duration of the call, in milliseconds."""
    found = []
    for _ in range(times):
        began = time.perf_counter()
        call()
        found.append((time.perf_counter() - began) * 1000)
    return statistics.median(found)


if __name__ == "__main__":
    main()
