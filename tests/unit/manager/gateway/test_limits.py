"""Tests the limits in docs/reference/rest.md over HTTPS."""

import asyncio
import base64
import gzip
import json
import logging
import threading
from contextlib import suppress
from dataclasses import replace
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.manager import rate_limit
from warren.manager.gateway import bodies, connections, openapi, requests, tls
from warren.model.secrets import VALUE_BYTES_MAX

from tests.unit.manager.gateway.gateway_kit import PORT, Connection, HttpResponse, Site, response_of

MIB = 2**20


def refusal(said: HttpResponse) -> tuple[int, str]:
    return said.status, said.body["message"]


def with_body(site: Site, path: str, body: bytes, **headers: str) -> bytes:
    return site.head("POST", path, content_length=str(len(body)), **headers) + body


def chunk(data: bytes) -> bytes:
    return b"%x\r\n%b\r\n" % (len(data), data)


async def wait_closed(connection: Connection) -> None:
    reader, writer = connection
    async with asyncio.timeout(10):
        with suppress(ConnectionResetError):
            assert await reader.read() == b""
    writer.transport.abort()


async def test_a_body_is_rejected_before_any_of_it_is_sent(site: Site) -> None:
    viewer, revoked = await site.token(), await site.token("ben", "operator")
    signed_in = await site.ask("POST", "/session", {"token": revoked.removeprefix("Bearer ")})
    cookie = signed_in.headers["set-cookie"].partition(";")[0]
    await site.control.RevokeAccess(warren_pb2.RevokeAccessRequest(access="ben"))
    cases: list[tuple[str, int, dict[str, str]]] = [
        ("/session", 4097, {"authorization": ""}),
        ("/declaration", MIB, {"authorization": ""}),
        ("/declaration", MIB, {"authorization": viewer}),
        ("/declaration", MIB, {"authorization": "", "cookie": cookie, "origin": site.base}),
        ("/declaration", 8 * MIB + 1, {}),
    ]

    host = site.base.removeprefix("https://")
    answers = [
        await site.send(site.head("POST", path, content_length=str(size), host=host, **headers))
        for path, size, headers in cases
    ]

    assert [refusal(said) for said in answers] == [
        (413, "the body is larger than 4KiB"),
        (401, "sign in with `warren ui`, or provide a token or a client certificate"),
        (
            403,
            "ApplyDeclaration requires the role deployer, manager or operator, but vera is viewer",
        ),
        (403, "the credential of ben was revoked"),
        (413, "the body is larger than 8MiB"),
    ]
    assert {said.headers["connection"] for said in answers} == {"close"}


async def test_a_client_that_sends_all_of_a_rejected_body_still_gets_the_reason(site: Site) -> None:
    said = await site.ask("POST", "/session", {"token": "x" * 8 * MIB}, authorization="")

    assert refusal(said) == (413, "the body is larger than 4KiB")


async def test_a_chunked_body_is_rejected_when_it_passes_the_limit(site: Site) -> None:
    sign_in = site.head("POST", "/session", transfer_encoding="chunked") + chunk(b" ") * 4097
    apply = site.head("POST", "/declaration", transfer_encoding="chunked") + chunk(b" " * MIB) * 9

    assert refusal(await site.send(sign_in)) == (413, "the body is larger than 4KiB")
    assert refusal(await site.send(apply)) == (413, "the body is larger than 8MiB")


async def test_a_compressed_body_is_rejected_by_name(site: Site) -> None:
    data = with_body(site, "/declaration", gzip.compress(b"{}"), content_encoding="gzip")

    said = await site.send(data)

    assert refusal(said) == (415, "Content-Encoding: the body must not be compressed")


async def test_a_slow_body_is_rejected(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bodies, "SIGN_IN", replace(bodies.SIGN_IN, seconds=0.05))

    said = await site.send(site.head("POST", "/session", content_length="10") + b"{")

    assert refusal(said) == (408, "the body did not arrive within 0.05 seconds")


async def test_the_largest_secrets_fit_into_the_largest_body(site: Site) -> None:
    value = base64.encodebytes(b"\xff" * VALUE_BYTES_MAX).decode()
    secrets = [{"name": f"s{number}", "value_base64": value} for number in range(4)]
    body = json.dumps({"secrets": secrets}).encode().ljust(8 * MIB)

    said = await site.send(with_body(site, "/declaration", body))

    assert said.status == 200
    assert sorted(site.manager.context.store.state.secrets) == ["s0", "s1", "s2", "s3"]


async def test_a_large_body_is_converted_outside_the_event_loop(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    threads, declaration = [], requests.declaration

    def recording(data: object) -> Any:
        threads.append(threading.current_thread())
        return declaration(data)

    monkeypatch.setattr(requests, "declaration", recording)

    await site.ask("POST", "/declaration", {"configs": [{"name": "a", "content": "x" * 10_000}]})

    assert [thread is threading.current_thread() for thread in threads] == [False]


async def test_a_declaration_with_too_many_items_is_rejected(site: Site) -> None:
    configs = [{"name": f"c{number}", "content": "x"} for number in range(1001)]

    said = await site.ask("POST", "/declaration", {"configs": configs})

    assert refusal(said) == (400, "configs: has more than 1,000 items; split the declaration")


async def test_large_bodies_share_a_budget_that_small_ones_do_not_need(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bodies, "BUFFERED_BYTES_MAX", 100_000)
    body = b'{"configs": [{"name": "a", "content": "x"}]}'
    large = with_body(site, "/declaration", body.ljust(bodies.SMALL_BYTES_MAX + 100_000))
    uploads = [await site.connect(), await site.connect()]

    for _, writer in uploads:
        writer.write(large[:-1])
    responses = [asyncio.create_task(response_of(reader)) for reader, _ in uploads]
    (refused,), (waiting,) = await asyncio.wait(responses, return_when=asyncio.FIRST_COMPLETED)
    small = await site.send(with_body(site, "/declaration", body))
    uploads[responses.index(waiting)][1].write(large[-1:])
    finished, later = await waiting, await site.send(large)
    for _, writer in uploads:
        writer.transport.abort()

    assert (refused.result().status, refused.result().headers["retry-after"]) == (503, "1")
    assert (small.status, finished.status, later.status) == (200, 200, 200)


async def test_a_large_url_and_large_headers_are_rejected(site: Site) -> None:
    heads = [
        site.head("GET", f"/services?search={'a' * 8000}", cookie="a" * 24_000),
        site.head("GET", f"/services?search={'a' * 8200}"),
        site.head("GET", f"/services?search={'a' * MIB}"),
        site.head("GET", "/services", cookie="a" * 33_000),
        site.head("GET", "/services", cookie="a" * MIB),
        site.head("GET", "/services", **{f"x{number}": "a" for number in range(100)}),
    ]

    fitting, *others = [await site.send(head) for head in heads]

    assert fitting.status == 200
    assert [refusal(said) for said in others] == [
        (414, "the URL is longer than 8 KiB"),
        (414, "the URL is longer than 8 KiB"),
        (431, "the URL and the headers are larger than 32 KiB"),
        (431, "the URL and the headers are larger than 32 KiB"),
        (431, "the request has more than 100 headers"),
    ]


async def test_broken_requests_write_nothing_to_the_log(
    site: Site, caplog: pytest.LogCaptureFixture
) -> None:
    _, writer = await site.connect()
    writer.write(site.head("POST", "/session", content_length="10") + b"{")
    writer.close()
    await writer.wait_closed()
    plain = await asyncio.open_connection(site.address, PORT)
    plain[1].write(site.head("GET", "/services"))
    await plain[0].read()
    plain[1].close()

    said = await site.send(site.head("POST", "/session", transfer_encoding="chunked") + b"x\r\n")

    assert refusal(said) == (400, "the request is not valid HTTP/1.1")
    assert [record for record in caplog.records if record.levelno >= logging.ERROR] == []


async def test_the_rate_limit_rejects_only_requests_without_valid_credentials(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rate_limit, "BURST", 3)
    monkeypatch.setattr(rate_limit, "PER_SECOND", 0.001)
    token = json.dumps({"token": site.headers["authorization"].removeprefix("Bearer ")}).encode()
    failing = [
        site.head("GET", "/services", authorization="Bearer wrong"),
        with_body(site, "/session", b'{"code": "wrong"}', authorization=""),
        with_body(site, "/session", token, authorization="", host="other.example"),
    ]

    first = [(await site.send(data)).status for data in failing]
    again = [await site.send(data) for data in failing]
    elsewhere = await site.send(failing[0], source="127.0.0.2")
    by_token = await site.send(site.head("GET", "/services"))
    sign_in = await site.ask("POST", "/session", json.loads(token), authorization="")
    cookie = sign_in.headers["set-cookie"].partition(";")[0]
    by_cookie = await site.send(site.head("GET", "/services", authorization="", cookie=cookie))

    message = "too many requests from 127.0.0.1 without valid credentials; try again shortly"
    assert first == [401, 401, 403]
    assert {refusal(said) for said in again} == {(429, message)}
    assert all(int(said.headers["retry-after"]) > 0 for said in again)
    assert [said.status for said in (elsewhere, by_token, by_cookie)] == [401, 200, 200]


async def test_idle_connections_are_evicted_for_users(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connections, "ANONYMOUS_MAX", 3)
    user, elsewhere = await site.connect(), await site.connect("127.0.0.2")
    user[1].write(site.head("GET", "/session"))
    await response_of(user[0])
    without_handshake = await asyncio.open_connection(
        site.address, PORT, local_addr=("127.0.0.1", 0)
    )
    idle = await site.connect()

    newcomer = await site.connect()

    await wait_closed(without_handshake)
    for reader, writer in (user, elsewhere, idle, newcomer):
        writer.write(site.head("GET", "/session"))
        assert (await response_of(reader)).status == 200
        writer.transport.abort()


async def test_a_connection_without_a_handshake_is_closed(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tls, "HANDSHAKE_TIMEOUT", 0.05)

    await wait_closed(await asyncio.open_connection(site.address, PORT))


async def test_the_description_is_built_once_for_concurrent_requests(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    built, document = [], openapi.document
    monkeypatch.setattr(openapi, "document", lambda: built.append(1) or document())
    head = site.head("GET", "/openapi.json", authorization="")

    answers = await asyncio.gather(*(site.send(head) for _ in range(3)))

    assert ([said.status for said in answers], built) == ([200, 200, 200], [1])


async def test_other_tasks_run_between_the_input_of_two_connections() -> None:
    queue, order, done = connections.ReadQueue(), [], asyncio.Event()

    queue.add(lambda: order.append("first"))
    queue.add(lambda: order.append("second"))
    queue.add(done.set)
    asyncio.get_running_loop().call_soon(order.append, "other")
    await done.wait()

    assert order == ["first", "other", "second"]
