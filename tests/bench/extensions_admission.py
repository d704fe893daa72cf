"""Measures what admission rules add to a write, and how long the costliest accepted ones take.

Run it with `python -m tests.bench.extensions_admission`. The handlers are real, with a log in
memory. Times are CPU time, which is also the time for which the event loop is held.
"""

import asyncio
import gc
import logging
import sys
import time
from collections.abc import Awaitable, Callable
from statistics import median
from typing import Any

from warren.api import convert, warren_pb2
from warren.manager import admission
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ROOT
from warren.model import manifest
from warren.model.custom_resources import CustomResourceSpec
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.services import ServiceSpec

from tests.bench import targets
from tests.unit.manager.declaration_kit import apply
from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit

WEB = {
    "image": "registry.example/web:1",
    "replicas": 0,
    "user": "1000",
    "env": {f"VARIABLE_{number}": "some value" for number in range(10)},
    "labels": {"team": "shop"},
    "ports": [{"target": 80}],
    "resources": {"limits": {"memory": "64MiB", "cpus": 0.5}},
}
RULES = (
    "containers.all(c, params.exists(p, c.image.startsWith(p))) && service.replicas < {}",
    "containers.all(c, c.user.matches('^[1-9][0-9]*$')) && service.replicas < {}",
    "containers.all(c, c.resources.limits.memory > 0 && c.resources.limits.pids < {})",
    "'team' in service.labels && !service.host_pid && service.ports.all(p, p.published != {})",
)
MANY = "service.args.all(a, {})"
COSTLY: dict[str, Callable[[int], tuple[str, list[str]]]] = {
    "loops": lambda n: (MANY.format("&&".join(["service.replicas<9"] * 100)), ["a"] * n),
    "nested loops": lambda n: (MANY.format(MANY.format("a.size()+1>0&&a!=''")), ["a"] * n),
    "patterns": lambda n: (MANY.format("!a.matches('(?i)^[^x]{50}.{9}\\\\S$')"), ["a"] * n),
    "Unicode classes": lambda n: (MANY.format("!a.matches('(?i)\\\\pL')"), ["1"] * n),
    "classes": lambda n: (
        MANY.format("!a.matches('x[A-Za-z0-9]{36}|y[\\\\w-]{10,48}')"),
        ["a"] * n,
    ),
    "optional copies": lambda n: (MANY.format("!a.matches('b{1,900}')"), ["a"] * n),
    "uneven items": lambda n: (
        MANY.format("service.args.all(b,!a.contains(b+'c'))"),
        ["a" * (2 ** (number % 12)) for number in range(n)],
    ),
    "a long text": lambda n: (MANY.format("!a.matches('[ab]*a[ab]{30}c')"), [_noise(n)]),
    "searches": lambda n: (MANY.format("a.lastIndexOf(a.substring(a.size()/2)+'b')<0"), ["a" * n]),
    "replace": lambda n: (MANY.format("a.replace('a',a)!=''"), ["a" * n]),
    "split": lambda n: (MANY.format("a.split('').join('-').reverse().lowerAscii()!=''"), ["a" * n]),
    "in": lambda n: (MANY.format("!('b' in service.args)"), ["a"] * n),
    "lists": lambda n: (MANY.format("service.args+service.args!=[]"), ["a"] * n),
    "messages": lambda n: (MANY.format("service==object&&containers==containers"), ["a"] * n),
    "defaults": lambda n: (MANY.format("service.update==object.update"), ["a"] * n),
    "quantity": lambda n: (MANY.format("quantity(a)>0"), ["1.5GiB"] * n),
    "errors": lambda n: (MANY.format("&&".join(["int(a)>0"] * 50)), ["a"] * n),
    "custom": lambda n: ("object.spec.args.all(a, object.spec.args.size()>0)", ["a"] * n),
    "custom maps": lambda n: ("object.spec.args.all(a, object.spec==object.spec)", ["a"] * n),
}
"""Rules and the `args` that they read. Both grow with `n`, up to the most that is accepted."""


async def main() -> None:
    logging.disable(logging.WARNING)
    async with a_kit(a_cluster_state()) as plain, a_kit(a_cluster_state()) as ruled:
        await _write(plain, 0)
        loaded = int("cel_expr_python" in sys.modules)
        targets.report("No policy: libraries that a write loads", loaded, 0)
        targets.report("Loading CEL: the longest pause of the loop", await _pause_ms(), 50, "ms")
        await apply(ruled, admission_policies=list(map(_policy, range(20))))
        for title, write, rounds, most in (
            ("a write", _write, 300, 1),
            ("a declaration of 100 services", _declare, 9, 100),
        ):
            pairs = [
                (await _ms(write(plain, n)), await _ms(write(ruled, n))) for n in range(1, rounds)
            ]
            targets.report(f"No policy: {title}", median(a for a, _ in pairs), None, "ms")
            targets.report(
                f"20 rules: added to {title}", median(b - a for a, b in pairs), most, "ms"
            )
    gc.disable()  # A collection of the clusters above is no cost of a rule.
    times = {name: _costliest_ms(make) for name, make in COSTLY.items()}
    if "-v" in sys.argv:
        for name, spent in times.items():
            targets.report(name, spent, None, "ms")
    worst = max(times, key=times.__getitem__)
    # A policy has two expressions.
    targets.report(f"The costliest accepted policy ({worst})", 2 * times[worst], 50, "ms")
    print()


def _policy(number: int) -> dict[str, Any]:
    require = RULES[number % len(RULES)].format(number + 1)
    params = ["other.example/", "registry.example/"]
    return {"name": f"rule-{number}", "kinds": "service", "require": require, "params": params}


async def _write(kit: Kit, number: int) -> None:
    spec, fields = manifest.parse_service({**WEB, "name": "web", "labels": {"team": str(number)}})
    request = warren_pb2.ApplyServiceRequest(spec=convert.to_message(spec), fields=fields)
    await ServicesApi(kit.context).apply_service(request, ROOT)


async def _declare(kit: Kit, number: int) -> None:
    labels = {"team": str(number)}
    await apply(kit, services=[{**WEB, "name": f"s{n}", "labels": labels} for n in range(100)])


async def _ms(work: Awaitable[None]) -> float:
    began = time.thread_time()
    await work
    return (time.thread_time() - began) * 1000


async def _pause_ms() -> float:
    """Returns the most CPU time that any thread uses between two turns of the loop."""
    loading, longest = asyncio.ensure_future(admission.load()), 0.0
    while not loading.done():
        began = time.process_time()
        await asyncio.sleep(0.001)
        longest = max(longest, time.process_time() - began)
    return longest * 1000


def _costliest_ms(make: Callable[[int], tuple[str, list[str]]]) -> float:
    """Returns the longest evaluation, among inputs that grow until the rule is too costly."""
    from warren.core.admission import expressions
    from warren.core.admission.subjects import Subject

    longest, size = 0.0, 1
    while size < 200_000:
        text, args = make(size)
        kind = "service"
        spec: ServiceSpec | CustomResourceSpec
        if text.startswith("object"):
            kind = "custom"
            data = {"kind": kind, "name": "a", "spec": {"args": args}}
            spec = manifest.parse(CustomResourceSpec, data, kind)[0]
        else:
            spec = manifest.parse_service({**WEB, "name": "a", "args": args})[0]
        subject = Subject(
            kind=kind, before=None, after=spec, key=ObjectKey(kind=ObjectKind.SERVICE)
        )
        expression, began = expressions.compiled(text, kind), time.thread_time()
        try:
            expression.evaluate(expressions.Inputs(kind, subject))
        except expressions.ExpressionError as error:
            if "exceed" in str(error):
                break
        longest, size = max(longest, time.thread_time() - began), size * 5 // 4 + 1
    return longest * 1000


def _noise(length: int) -> str:
    """Returns a text without a period, on which a pattern visits many states."""
    return "".join("ab"[number.bit_count() * number * number // 7 % 2] for number in range(length))


if __name__ == "__main__":
    asyncio.run(main())
