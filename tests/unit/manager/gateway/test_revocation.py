"""Tests that a revoked or expired credential keeps nothing at the gateway."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from warren.api import warren_pb2
from warren.model.accesses import Access
from warren.state.commands import Command, PutAccess, RemoveAccess
from warren.testing.builders import a_spec

from tests.unit.manager.gateway.gateway_kit import Site, a_site
from tests.unit.manager.gateway.terminal_kit import TIMEOUT, a_worker
from tests.unit.manager.manager_kit import PORTS

ENDS = pytest.mark.parametrize("end", ["was revoked", "expired on"])


@pytest.fixture
async def site() -> AsyncIterator[Site]:
    async with a_site(PORTS) as site:
        yield site


def command_for(end: str, access: Access) -> Command:
    if end == "was revoked":
        return RemoveAccess(access_id=access.id)
    return PutAccess(access=replace(access, expires_at=access.issued_at))


async def sign_in(site: Site) -> dict[str, str]:
    token = site.headers["authorization"].removeprefix("Bearer ")
    answer = await site.ask("POST", "/session", {"token": token})
    return {"authorization": "", "cookie": answer.headers["set-cookie"].partition(";")[0]}


@ENDS
async def test_streams_end_with_the_reason(site: Site, end: str) -> None:
    store = site.manager.context.store
    (access,) = store.state.accesses.values()
    connections = []
    async with a_worker(site, a_spec("web")), asyncio.timeout(TIMEOUT):
        for headers in ({}, await sign_in(site)):
            for path in ("/events", "/services/web/logs?follow=true"):
                connections.append(await site.connect())
                connections[-1][1].write(site.head("GET", path, **headers))
        try:
            heads = [await reader.readline() for reader, _ in connections]

            await store.commit(command_for(end, access))

            bodies = [await reader.readuntil(b"\r\n0\r\n\r\n") for reader, _ in connections]
        finally:
            for _, writer in connections:
                writer.transport.abort()
    assert heads == [b"HTTP/1.1 200 OK\r\n"] * 4
    assert [f"the credential of anna {end}".encode() in body for body in bodies] == [True] * 4


@ENDS
async def test_the_browser_is_signed_out_and_cannot_sign_in(site: Site, end: str) -> None:
    store, browser = site.manager.context.store, await sign_in(site)
    (access,) = store.state.accesses.values()
    token = site.headers["authorization"].removeprefix("Bearer ")

    await store.commit(command_for(end, access))

    answers = [await site.ask("GET", path, **browser) for path in ("/session", "/events")]
    answers.append(await site.ask("POST", "/session", {"token": token}, authorization=""))
    assert [each.status for each in answers] == [401, 401, 401]


async def test_a_token_can_have_a_final_date(site: Site) -> None:
    end = f"{datetime.now(UTC) + timedelta(days=1):%Y-%m-%dT%H:%M}:00.000Z"

    answer = await site.ask("POST", "/tokens", {"name": "ci", "not_after": end})

    assert (answer.body["access"]["expires_at"], answer.body["access"]["not_after"]) == (end, end)


async def test_a_sign_in_link_is_revoked_with_its_user(site: Site) -> None:
    link = await site.control.CreateSignIn(warren_pb2.CreateSignInRequest())
    await site.control.RevokeAccess(warren_pb2.RevokeAccessRequest(access="root"))

    answer = await site.ask("POST", "/session", {"code": link.url.partition("#code=")[2]})

    assert (answer.status, answer.body["message"]) == (401, "the credential of root was revoked")
