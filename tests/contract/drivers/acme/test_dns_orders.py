"""Tests orders with DNS-01: the real driver runs `warren-dns-hook`, and Pebble validates."""

import asyncio
import json
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from acme import messages
from warren.core.certificates import pem
from warren.drivers.acme.client import Acme, _Client
from warren.model.certificates import AcmeSettings
from warren.model.errors import DriverError
from warren.pki import certificates

from tests.contract.support import acme_servers
from tests.contract.support.dns_servers import BIND, POWERDNS, RESOLVER, powerdns, rfc2136, values

ACCOUNT, KEY = certificates.new_key(), certificates.new_key()
CORP = rfc2136("corp.example", ttl=0)
"""The CA's resolver must not keep the value of one order for the next."""


@pytest.fixture(scope="module")
def ca(name_servers: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[AcmeSettings]:
    with acme_servers.with_resolver(tmp_path_factory.mktemp("pebble"), RESOLVER) as settings:
        yield settings


def with_hook(ca: AcmeSettings, directory: Path, *zones: dict[str, Any]) -> AcmeSettings:
    path, hook = directory / "acme-dns.json", directory / "hook"
    path.write_text(json.dumps(zones))
    program = Path(sys.executable).with_name("warren-dns-hook")
    hook.write_text(f'#!/bin/sh\nexec "{program}" --settings "{path}" "$@"\n')
    hook.chmod(0o755)
    return replace(ca, dns_hook=str(hook), dns_zones=tuple(each["zone"] for each in zones))


async def names_issued(acme: Acme, url: str) -> tuple[str, ...]:
    return pem.read(f"{await acme.complete(url, KEY)}{KEY}".encode()).names


async def test_private_hosts_and_their_wildcard_are_issued_at_the_same_time(
    ca: AcmeSettings, tmp_path: Path
) -> None:
    acme = Acme(with_hook(ca, tmp_path, CORP, powerdns("api.example")), ACCOUNT)
    hosts = ("corp.example", "*.corp.example", "web.api.example")
    urls = [await acme.order(host) for host in hosts]

    issued = await asyncio.gather(*(names_issued(acme, url) for url in urls))

    assert issued == [(host,) for host in hosts]
    assert values(BIND, "_acme-challenge.corp.example") == set()
    assert values(POWERDNS, "_acme-challenge.web.api.example") == set()


async def test_a_host_outside_the_zones_uses_http(ca: AcmeSettings, tmp_path: Path) -> None:
    acme = Acme(replace(with_hook(ca, tmp_path, CORP), dns_zones=("orp.example",)), ACCOUNT)

    with pytest.raises(DriverError, match=r"\.well-known/acme-challenge"):
        await acme.complete(await acme.order("ns.corp.example"), KEY)


async def test_a_refused_update_costs_no_validation(ca: AcmeSettings, tmp_path: Path) -> None:
    acme = Acme(with_hook(ca, tmp_path, rfc2136("locked.example")), ACCOUNT)
    url = await acme.order("db.locked.example")

    with pytest.raises(
        DriverError, match=r"exit code 1: zone locked\.example: rfc2136: .* REFUSED"
    ):
        await acme.complete(url, KEY)

    order, _ = await acme._request(_Client.poll_order, url)
    assert order.status == messages.STATUS_PENDING


@pytest.mark.parametrize("is_validated", [False, True])
async def test_the_next_leader_finishes_the_order_and_removes_the_record(
    ca: AcmeSettings, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_validated: bool
) -> None:
    settings, host = with_hook(ca, tmp_path, CORP), f"leader-{is_validated:d}.corp.example"
    first, stopped = Acme(settings, ACCOUNT), asyncio.Event()
    url, step = await first.order(host), "_finish" if is_validated else "_run_hook"
    original = getattr(first, step)

    async def stop_after_step(*arguments: Any) -> None:
        await original(*arguments)
        stopped.set()
        await asyncio.Future()

    monkeypatch.setattr(first, step, stop_after_step)
    async with asyncio.TaskGroup() as group:
        leading = group.create_task(first.complete(url, KEY))
        await stopped.wait()
        leading.cancel()
    assert len(values(BIND, f"_acme-challenge.{host}")) == 1

    assert await names_issued(Acme(settings, ACCOUNT), url) == (host,)
    assert values(BIND, f"_acme-challenge.{host}") == set()


async def test_the_last_line_of_a_hooks_error_is_reported(ca: AcmeSettings, tmp_path: Path) -> None:
    settings = with_hook(ca, tmp_path, CORP)
    (tmp_path / "hook").write_text(f"#!{sys.executable}\nraise ValueError('no token')\n")
    acme = Acme(settings, ACCOUNT)

    with pytest.raises(DriverError, match=r"exit code 1: ValueError: no token$"):
        await acme.complete(await acme.order("crash.corp.example"), KEY)
