"""Runs one table of behaviors over every path, with the kernel's load balancer as the reference.

Each difference is listed here, and has a row in the guide.
"""

import asyncio
import os
import pprint
import re

import pytest
from warren.model.services import Port

from tests.contract import ROOT
from tests.contract.paths import paths
from tests.contract.paths.behaviors import BEHAVIORS, PATIENCE, TCP, Behavior, Case, Phase


def both(result):
    return {"mesh": result, "ingress": result}


DIFFERENCES = {
    "No task listens on a `tcp` port": {"mesh": "closed"},
    "No task listens on an HTTP port": both(503),
    "The server resets the connection": {"mesh": "closed"},
    "The host is lost during a stream": both("CANCELLED"),
    "The server is silent for longer than the timeout": both(504),
    "An HTTP/1 client leaves while the server is silent": both(False),
    "A gRPC handler does not read its upload, and the same channel makes a call": both(False),
    "A task has more connections than `max_connections`": {"mesh": {101, 503}},
    "The method is `CONNECT`": both(405),
    "The client offers `Upgrade: h2c`": both(200),
    "Request headers exceed the limit": both(400),
    "A URL has unescaped UTF-8": both(400),
    "A response has `Transfer-Encoding: chunked` twice": both(502),
    "A header has an uncommon name": both(["x-own"]),
}
PORTS = [Port(target=9000 + n, app_protocol=each.protocol) for n, each in enumerate(BEHAVIORS)]


async def observe(behavior: Behavior, case: Case) -> object:
    try:
        async with asyncio.timeout(3 * PATIENCE):
            return await behavior.run(case)
    except Exception as error:  # noqa: BLE001 - it is the behavior's result
        return f"{type(error).__name__}: {error}"
    finally:
        case.finish()


async def advance(path: paths.CallPath, cases: list[Case]) -> None:
    for phase in Phase:
        await asyncio.gather(*(case.is_ready_for[phase].wait() for case in cases))
        if phase is Phase.RELOADED:
            await path.reload()
        elif phase is Phase.NOT_LISTENING:
            for server in (each for case in cases for each in case.servers):
                server.close()
        elif phase is Phase.LOST:
            await path.lose_task()
        for case in cases:
            case.phases[phase].set()


async def assert_behaves_as_listed(name, directory, haproxy) -> None:
    known = {title: each[name] for title, each in DIFFERENCES.items() if name in each}
    async with paths.opened(name, directory, haproxy, PORTS) as path:
        cases = {
            each: Case(path, port.target, is_known_to_differ=each.title in known)
            for each, port in zip(BEHAVIORS, PORTS, strict=True)
            if path.has_tcp or each.protocol is not TCP
        }
        runs = (observe(each, case) for each, case in cases.items())
        *results, _ = await asyncio.gather(*runs, advance(path, list(cases.values())))

    pairs = zip(cases, results, strict=True)
    unexpected = {
        each.title: result
        for each, result in pairs
        if result != known.get(each.title, each.expected)
    }
    assert not unexpected, pprint.pformat(unexpected)


@pytest.mark.parametrize("name", ["kernel", "link"])
async def test_a_path_without_proxies(name, tmp_path) -> None:
    await assert_behaves_as_listed(name, tmp_path, None)


@pytest.mark.parametrize("version", ["haproxy2.6", "haproxy3.0"])
@pytest.mark.parametrize("name", ["mesh", "ingress"])
async def test_a_path_with_proxies(name, version, haproxies, monkeypatch, tmp_path) -> None:
    monkeypatch.setenv("PATH", str(haproxies[version].parent), prepend=os.pathsep)
    await assert_behaves_as_listed(name, tmp_path, haproxies[version])


def test_the_guide_lists_exactly_the_differences() -> None:
    guide = (ROOT / "docs/networking/service-mesh.md").read_text()
    section = guide.partition("## What applications can notice")[2].partition("\n## ")[0]
    titles = set(re.findall(r"^\| (.+?) \|", section, re.MULTILINE))

    assert titles & {each.title for each in BEHAVIORS} == DIFFERENCES.keys()
