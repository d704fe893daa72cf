"""Measures what the limits of a stack add to a deployer's write.

Run it with `python -m tests.bench.limited_writes`. Calls pass through the real router, with a log
in memory, in a cluster of 50 stacks and 1,000 services. Times are the CPU time of the manager.
"""

import asyncio
import logging
import time
from statistics import median
from typing import Any

from warren.api import convert, declaration_requests, methods, warren_pb2, warren_pb2_grpc
from warren.manager.authorization import ApiCaller
from warren.model import declarations, manifest
from warren.model.declarations import Ownership

from tests.bench import targets
from tests.bench.extensions_admission import WEB
from tests.unit.manager.manager_kit import running_manager

STACKS, SERVICES, ROUNDS = 50, 20, 300
SETTINGS = {"hosts": ["*.shop.example"], "quota": {"memory": "1024GiB", "tasks": 1000}}


def _declaration(stack: str, label: str, **more: Any) -> warren_pb2.ApplyDeclarationRequest:
    services = [{**WEB, "name": f"{stack}-{n}", "labels": {"a": label}} for n in range(SERVICES)]
    declared = declarations.parse({"services": services, **more}, lambda _: b"")
    return declaration_requests.request_of(declared, Ownership(), dry_run=False, foresee=False)


def _service(label: str, **more: Any) -> warren_pb2.ApplyServiceRequest:
    spec, fields = manifest.parse_service({**WEB, "name": "s0-0", "labels": {"a": label}, **more})
    return warren_pb2.ApplyServiceRequest(spec=convert.to_message(spec), fields=fields)


async def main() -> None:
    logging.disable(logging.WARNING)
    async with running_manager() as running:
        control = warren_pb2_grpc.ControlStub(running.channel)
        stacks = {f"s{number}": SETTINGS for number in range(STACKS)}
        for stack in stacks:
            await control.ApplyDeclaration(_declaration(stack, "", cluster=[{"stacks": stacks}]))
        callers = []
        for limits in ([], ["s0"]):
            role = warren_pb2.ACCESS_ROLE_DEPLOYER
            request = warren_pb2.CreateTokenRequest(name="ci", role=role, stacks=limits)
            access = (await control.CreateToken(request)).access.id
            callers.append(ApiCaller(name="ci", roles=frozenset({"deployer"}), access=access))

        async def spent(method: str, request: Any, caller: ApiCaller) -> float:
            data, began = request.SerializeToString(), time.process_time()
            await running.manager._router.handle(methods.control(method), data, caller, 30)
            return (time.process_time() - began) * 1000

        for title, method, make, rounds in (
            ("one service", "ApplyService", _service, ROUNDS),
            (
                "20 services",
                "ApplyDeclaration",
                lambda label: _declaration("s0", label),
                ROUNDS // 5,
            ),
        ):
            times: tuple[list[float], list[float]] = [], []
            for number in range(2 * rounds):
                which = (number + number // 2) % 2  # Each goes first in turn.
                times[which].append(await spent(method, make(str(number)), callers[which]))
            plain, limited = map(median, times)
            targets.report(f"A write of {title}, without stacks", plain, None, "ms")
            targets.report("  added by the limits", 100 * (limited / plain - 1), 10, "%")
    print()


if __name__ == "__main__":
    asyncio.run(main())
