"""Measures what the exposure diff adds to a dry run.

Run it with `python -m tests.bench.exposure`. Calls pass through the real router, with a log in
memory. The CPU time of the diff is compared with that of the rest of the same call in the manager,
which excludes gRPC, TLS and the client.
"""

import asyncio
import logging
import time
from collections.abc import Callable
from statistics import median
from typing import Any
from unittest import mock

from warren.api import convert, declaration_requests, methods, warren_pb2
from warren.manager.api import writes
from warren.manager.authorization import ROOT
from warren.model import declarations, manifest
from warren.model.declarations import Ownership

from tests.bench import targets
from tests.unit.manager.manager_kit import running_manager

TARGET_PERCENT = 10


def _service(name: str, number: int, **more: Any) -> dict[str, Any]:
    return {
        "name": f"{name}-{number}",
        "image": "registry.example/web:1",
        "replicas": 2,
        "ports": [{"target": 8080}],
        "allow_from": [f"{name}-{number + 1}"],
        "routes": [{"host": f"{name}-{number}.example", "tls": "off", "allow": ["192.0.2.0/24"]}],
        "secrets": [{"name": "token"}],
        **more,
    }


def _opened(number: int) -> dict[str, Any]:
    return _service(
        "web",
        number,
        ports=[{"target": 8080, "published": 10_000 + number}],
        allow_from=["198.51.100.0/24"],
        routes=[{"host": f"web-{number}.example", "tls": "off"}],
        secrets=[{"name": "token"}, {"name": "key"}],
    )


CHANGES: dict[str, Callable[[int], dict[str, Any]]] = {
    "a new image": lambda number: _service("web", number, image="registry.example/web:2"),
    "opened": _opened,
    "created": lambda number: _service("new", number),
}


def _declaration(services: list[dict[str, Any]], *, dry_run: bool = True, **more: Any) -> Any:
    declared = declarations.parse({"services": services, **more}, lambda _: b"")
    return declaration_requests.request_of(declared, Ownership(), dry_run=dry_run)


def _single(service: dict[str, Any]) -> Any:
    spec, fields = manifest.parse_service(service)
    return warren_pb2.ApplyServiceRequest(
        spec=convert.to_message(spec), fields=fields, dry_run=True
    )


async def _measure(size: int, declared: int) -> None:
    diff, inside = writes._exposure, [0.0]

    async def timed(*arguments: Any) -> tuple[str, ...]:
        began = time.process_time()
        lines = await diff(*arguments)
        inside.append(time.process_time() - began)
        return lines

    async with running_manager() as running:

        async def call(request: Any) -> tuple[float, float]:
            """Returns the milliseconds without the diff, and the percentage that it adds."""
            method = methods.control(type(request).__name__.removesuffix("Request"))
            data = request.SerializeToString()
            with mock.patch.object(writes, "_exposure", timed):
                began = time.process_time()
                await running.manager._router.handle(method, data, ROOT, 300)
                rest = time.process_time() - began - inside[-1]
            return 1000 * rest, 100 * inside[-1] / rest

        secrets = [{"name": name, "value": "x"} for name in ("token", "key")]
        services = [_service("web", number) for number in range(size)]
        await call(_declaration(services, dry_run=False, secrets=secrets))
        for title, make in CHANGES.items():
            whole = _declaration([make(number) for number in range(declared)])
            for count, request in ((1, _single(make(0))), (declared, whole)):
                calls = [await call(request) for _ in range(max(300 // count, 7))]
                rest, added = map(median, zip(*calls, strict=True))
                targets.report(f"{count} of {size} services, {title}: a dry run", rest, None, "ms")
                targets.report("  added by the diff", added, TARGET_PERCENT, "%")


async def main() -> None:
    logging.disable(logging.WARNING)
    await _measure(size=20, declared=20)
    await _measure(size=1000, declared=200)
    print()


if __name__ == "__main__":
    asyncio.run(main())
