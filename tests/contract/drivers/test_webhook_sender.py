"""Tests the webhook sender and its fake. Every server runs on loopback."""

import asyncio
import json
import socket
import threading
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.outbound.protocols import WebhookSender
from warren.drivers.outbound.webhooks import HttpWebhookSender
from warren.model.webhooks import RESPONSE_BYTES_MAX, WebhookResponse, WebhookTarget
from warren.testing.fake_webhooks import FakeWebhook, FakeWebhookSender

from tests.contract.support import self_signed
from tests.contract.support.webhook_servers import (
    Behavior,
    drips,
    hangs,
    response,
    sends,
    serving,
)

LONG, SHORT = timedelta(seconds=10), timedelta(milliseconds=100)
ADMIT = b'{"denials": []}'
CHUNKED = b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n"


@dataclass
class Stage:
    sender: WebhookSender
    stack: AsyncExitStack

    async def start(self, webhook: FakeWebhook) -> WebhookTarget:
        """Starts a server that behaves as `webhook` describes."""
        if isinstance(self.sender, FakeWebhookSender):
            self.sender.webhooks["127.0.0.1:8000"] = webhook
            return local(8000)

        async def behave(writer: asyncio.StreamWriter) -> None:
            webhook.requests.append(json.loads(server.requests[-1][1]))
            if webhook.hold is not None:
                await webhook.hold.wait()
            await sends(response(webhook.body, webhook.status, "location: /other\r\n"))(writer)

        server = await self.stack.enter_async_context(serving(behave))
        return local(server.port)


@pytest.fixture(params=["fake", "real"])
async def stage(request: pytest.FixtureRequest) -> AsyncIterator[Stage]:
    async with AsyncExitStack() as stack:
        yield Stage(FakeWebhookSender() if request.param == "fake" else HttpWebhookSender(), stack)


@pytest.fixture
def certificate(tmp_path: Path) -> Path:
    self_signed.write(tmp_path, "policy.test")
    return tmp_path


def local(port: int) -> WebhookTarget:
    return WebhookTarget(host="127.0.0.1", port=port)


def named(port: int, certificate: Path) -> WebhookTarget:
    cas = (certificate / "certificate.pem").read_text()
    return WebhookTarget(
        host="policy.test", port=port, server_name="policy.test", ca_certificates=cas
    )


async def problem_of(
    target: WebhookTarget, timeout: timedelta = LONG, sender: WebhookSender | None = None
) -> str:
    sender = sender or HttpWebhookSender(lambda _: ["127.0.0.1"])
    found = await sender.post(target, b"{}", timeout)
    sender.close()
    assert not found.problem or found.problem.startswith(f"{target.address}: ")
    return found.problem.removeprefix(f"{target.address}: ")


async def test_posts_once_and_returns_a_body_of_the_largest_size(stage: Stage) -> None:
    webhook = FakeWebhook(body=ADMIT.ljust(RESPONSE_BYTES_MAX))

    found = await stage.sender.post(await stage.start(webhook), b'{"user": "ci"}', LONG)

    assert (found, webhook.requests) == (WebhookResponse(body=webhook.body), [{"user": "ci"}])


@pytest.mark.parametrize(
    ("status", "size", "problem"),
    [
        (302, 0, "the response has the status 302 instead of 200; redirects are not followed"),
        (500, 10, "the response has the status 500 instead of 200"),
        (200, RESPONSE_BYTES_MAX + 1, "the response is larger than 64 KiB"),
        (200, 10 * 2**20, "the response is larger than 64 KiB"),
    ],
)
async def test_a_bad_response_is_not_retried(
    stage: Stage, status: int, size: int, problem: str
) -> None:
    webhook = FakeWebhook(status=status, body=b" " * size)

    found = await problem_of(await stage.start(webhook), sender=stage.sender)

    assert (found, len(webhook.requests)) == (problem, 1)


async def test_a_silent_server_times_out(stage: Stage) -> None:
    target = await stage.start(FakeWebhook(hold=asyncio.Event()))

    assert await problem_of(target, SHORT, stage.sender) == "no complete response within 100ms"


async def test_a_closed_port_refuses(stage: Stage) -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))

        found = await problem_of(local(unused.getsockname()[1]), sender=stage.sender)

    assert found == "connection refused"


async def test_the_deadline_covers_a_response_that_keeps_arriving() -> None:
    async with serving(drips(response(ADMIT.ljust(5000)), 0.01)) as server:
        assert await problem_of(local(server.port), SHORT) == "no complete response within 100ms"


@pytest.mark.parametrize(
    ("behavior", "problem"),
    [
        (sends(b""), "the connection was closed without a response"),
        (sends(b"SSH-2.0-OpenSSH\r\n\r\n"), "the response is incomplete or is not valid HTTP"),
        (sends(response(ADMIT)[:-3]), "the response is incomplete or is not valid HTTP"),
        (sends(b"HTTP/1.1 101 -\r\n\r\n"), "the response is incomplete or is not valid HTTP"),
        (sends(b"HTTP/1.1 100 -\r\n\r\n" * 3000), "the response has too many chunks"),
        (sends(CHUNKED + b"1\r\n \r\n" * 3000), "the response has too many chunks"),
        (sends(b"HTTP/1.1 100 -\r\n\r\n" + response(ADMIT)), ""),
        (sends(CHUNKED + b"2\r\n{}\r\n0\r\n\r\n"), ""),
        (sends(b"HTTP/1.0 200 OK\r\n\r\n" + ADMIT), ""),
    ],
)
async def test_framing(behavior: Behavior, problem: str) -> None:
    async with serving(behavior) as server:
        assert await problem_of(local(server.port)) == problem


@pytest.mark.parametrize("host", ["policy.test", "127.0.0.1"], ids=["url", "task"])
async def test_https_trusts_the_given_ca_and_ignores_proxies(
    certificate: Path, monkeypatch: pytest.MonkeyPatch, host: str
) -> None:
    async with serving(sends(response(ADMIT)), certificate) as server, serving(hangs) as proxy:
        monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{proxy.port}")

        found = await problem_of(
            replace(named(server.port, certificate), host=host, path="/check?team=a")
        )

    assert (found, proxy.requests) == ("", [])
    assert server.requests[0][0].splitlines()[:2] == [
        "POST /check?team=a HTTP/1.1",
        f"host: policy.test:{server.port}",
    ]


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"ca_certificates": ""}, "the certificate is not trusted (self-signed certificate)"),
        ({"server_name": "other.test"}, "the certificate is not trusted (Hostname mismatch"),
        (
            {"ca_certificates": "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----"},
            "ca_config contains an invalid certificate",
        ),
    ],
)
async def test_nothing_is_sent_to_a_server_with_the_wrong_certificate(
    certificate: Path, change: dict[str, str], problem: str
) -> None:
    async with serving(sends(response(ADMIT)), certificate) as server:
        target = replace(named(server.port, certificate), **change)  # type: ignore[arg-type]

        found = await problem_of(target)

    assert (found[: len(problem)], server.requests) == (problem, [])


async def test_the_deadline_covers_the_tls_handshake(certificate: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        target = named(silent.getsockname()[1], certificate)

        assert await problem_of(target, SHORT) == "no complete response within 100ms"


async def test_a_tls_connection_is_reused_until_the_server_closes_it(certificate: Path) -> None:
    replies = iter([response(ADMIT), response(ADMIT), b"", response(ADMIT)])
    sender = HttpWebhookSender(lambda _: ["127.0.0.1"])

    async with serving(lambda to: sends(next(replies))(to), certificate, keep_alive=2) as server:
        found = [await sender.post(named(server.port, certificate), b"{}", LONG) for _ in range(3)]
        sender.close()

    assert (found, server.connections) == ([WebhookResponse(body=ADMIT)] * 3, 2)


async def test_the_next_address_of_a_name_is_tried(certificate: Path) -> None:
    sender = HttpWebhookSender(lambda _: ["127.0.0.2", "127.0.0.1"])
    async with serving(sends(response(ADMIT)), certificate) as server:
        assert await problem_of(named(server.port, certificate), sender=sender) == ""


async def test_a_lookup_that_hangs_times_out_and_occupies_one_thread(certificate: Path) -> None:
    release, lookups = threading.Event(), []

    def resolve(host: str) -> list[str]:
        lookups.append(host)
        release.wait()
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    sender, target = HttpWebhookSender(resolve), named(443, certificate)
    try:
        late = await asyncio.gather(*(problem_of(target, SHORT, sender) for _ in range(50)))
    finally:
        release.set()

    assert (set(late), lookups) == ({"the name was not resolved within 100ms"}, ["policy.test"])
    assert await problem_of(target, sender=sender) == (
        "the name cannot be resolved (Name or service not known)"
    )
