"""The issuer and the ACME driver against Pebble, when the CA changes, fails or is slow."""

import asyncio
import json
import math
import os
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from email.utils import format_datetime
from pathlib import Path

import pytest
from warren.core.certificates import pem
from warren.drivers.acme import client
from warren.drivers.acme.client import Acme
from warren.manager.leader.issuer import ACCOUNT_SECRET, CertificateIssuer
from warren.manager.workers.liveness import NodeLiveness
from warren.model.certificates import AcmeSettings, CertificateState
from warren.model.errors import AuthorityUnavailable, DriverError
from warren.model.routes import Route
from warren.pki import certificates

from tests.contract.support import acme_proxy, acme_servers
from tests.contract.support.acme_proxy import AcmeProxy, Exchange
from tests.contract.support.acme_servers import AcmeServer
from tests.unit.manager.leader.test_issuer import SHOP, Cluster, a_cluster

HOST = "shop.example"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AcmeServer]:
    with acme_servers.running(tmp_path_factory.mktemp("pebble")) as running:
        yield running


@pytest.fixture
def front(server: AcmeServer, tmp_path: Path) -> Iterator[AcmeProxy]:
    with acme_proxy.running(server, tmp_path) as running:
        yield running


@pytest.fixture(autouse=True)
def quick_polls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "POLL_INTERVAL", 0.02)


@asynccontextmanager
async def ordering_at(settings: AcmeSettings) -> AsyncIterator[Cluster]:
    async with a_cluster(Route(host=HOST), acme=settings) as it:
        it.kit.clock.advance(datetime.now(UTC) - it.kit.clock.now())
        yield it


async def step(it: Cluster, server: AcmeServer) -> tuple[CertificateState, int]:
    """Lets a new leader take the step that is due. Returns the state and the served version."""
    await it.look()
    assert await it.look() == (SHOP,)
    await CertificateIssuer(it.kit.context, NodeLiveness()).step(SHOP)
    certificate = it.kit.state.certificates[SHOP]
    server.edge.thumbprint = certificate.thumbprint
    return certificate.state, certificate.number


ORDERED, ISSUED, FAILED = CertificateState.ORDERED, CertificateState.ISSUED, CertificateState.FAILED


async def test_a_certificate_is_replaced_after_a_change_of_the_directory(
    server: AcmeServer, tmp_path: Path
) -> None:
    with acme_servers.another(server, tmp_path) as production:
        async with ordering_at(server.settings) as it:
            assert [await step(it, server) for _ in range(2)] == [(ORDERED, 0), (ISSUED, 1)]

            await it.configure(production)

            assert [await step(it, server) for _ in range(2)] == [(ORDERED, 1), (ISSUED, 2)]
            assert await it.look() == ()
            assert len({pem.read(each).identifier.partition(".")[0] for each in it.open(SHOP)}) == 2


async def test_an_order_at_the_previous_directory_is_abandoned(
    server: AcmeServer, front: AcmeProxy
) -> None:
    async with ordering_at(front.settings) as it:
        await step(it, server)
        front.seen.clear()

        await it.configure(server.settings)

        assert [await step(it, server) for _ in range(2)] == [(ORDERED, 0), (ISSUED, 1)]
        assert front.seen == []


async def test_a_new_account_key_gets_a_renewal_that_the_old_one_had_ordered(
    server: AcmeServer,
) -> None:
    async with ordering_at(server.settings) as it:
        await step(it, server)
        await step(it, server)
        await it.remove_secret(SHOP)
        await step(it, server)

        await it.remove_secret(ACCOUNT_SECRET)

        assert [await step(it, server) for _ in range(2)] == [(ORDERED, 1), (ISSUED, 1)]


@pytest.mark.parametrize(
    ("status", "code"),
    [(400, "malformed"), (403, "unauthorized"), (409, "alreadyReplaced"), (500, "serverInternal")],
)
async def test_an_order_is_placed_without_replaces_after_any_refusal(
    front: AcmeProxy, status: int, code: str
) -> None:
    def refuse_replacements(exchange: Exchange) -> None:
        """Emulates RFC 9773, which the Pebble in Debian 12 does not support."""
        if exchange.path == "/dir":
            exchange.body = json.dumps({**json.loads(exchange.body), "renewalInfo": "/ari"})
        if "replaces" in exchange.payload:
            exchange.refuse(status, code, "no known issuer matches")

    front.change = refuse_replacements

    await Acme(front.settings, certificates.new_key()).order(HOST, "AQID.BAUG")

    assert [each.status for each in front.seen if HOST in each.payload][-2:] == [status, 201]


async def test_a_failed_download_costs_no_second_certificate(
    server: AcmeServer, front: AcmeProxy
) -> None:
    def fail_downloads(exchange: Exchange) -> None:
        if "BEGIN CERTIFICATE" in exchange.body:
            exchange.status, exchange.body = 502, "Bad Gateway"

    async with ordering_at(front.settings) as it:
        front.change = fail_downloads
        assert [await step(it, server) for _ in range(2)] == [(ORDERED, 0), (FAILED, 0)]

        front.change = lambda _: None
        it.kit.clock.advance(timedelta(minutes=1))

        assert await step(it, server) == (ISSUED, 1)
        assert sum('"csr"' in each.payload for each in front.seen) == 1


async def test_a_slow_order_is_continued_later(
    server: AcmeServer, front: AcmeProxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    def keep_processing(exchange: Exchange) -> None:
        if '"finalize"' in exchange.body:
            exchange.body = exchange.body.replace('"valid"', '"processing"')

    async with ordering_at(front.settings) as it:
        with monkeypatch.context() as patch:
            patch.setattr(client, "ORDER_TIMEOUT", timedelta())
            front.change = keep_processing
            assert [await step(it, server) for _ in range(2)] == [(ORDERED, 0), (FAILED, 0)]

        front.change = lambda _: None
        it.kit.clock.advance(timedelta(minutes=1))

        assert await step(it, server) == (ISSUED, 1)


async def test_the_error_of_a_challenge_is_reported_although_the_order_stays_pending(
    server: AcmeServer, front: AcmeProxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    def keep_pending(exchange: Exchange) -> None:
        if exchange.status == 200 and '"invalid"' in exchange.body:
            body = json.loads(exchange.body.replace('"invalid"', '"processing"'))
            body.pop("error", None)
            exchange.body = json.dumps({**body, "status": "pending"})

    authority, key = Acme(front.settings, certificates.new_key()), certificates.new_key()
    server.edge.thumbprint = "anothers"
    url = await authority.order(HOST)
    with pytest.raises(DriverError) as invalid:
        await authority.complete(url, key)
    front.change = keep_pending
    monkeypatch.setattr(client, "ORDER_TIMEOUT", timedelta())

    with pytest.raises(DriverError) as pending:
        await authority.complete(url, key)

    assert str(pending.value) == str(invalid.value)


async def test_an_order_that_expired_while_processing_is_given_up(
    front: AcmeProxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    def expire(exchange: Exchange) -> None:
        if '"finalize"' in exchange.body:
            stuck = {"status": "processing", "expires": "2020-01-01T00:00:00Z"}
            exchange.body = json.dumps({**json.loads(exchange.body), **stuck})

    authority = Acme(front.settings, certificates.new_key())
    front.change = expire
    monkeypatch.setattr(client, "ORDER_TIMEOUT", timedelta())

    with pytest.raises(DriverError, match="expired") as failed:
        await authority.complete(await authority.order(HOST), certificates.new_key())

    assert not failed.value.transient


@pytest.mark.parametrize(
    ("status", "header", "hours"),
    [
        (429, "10800", 3),
        (503, format_datetime(datetime.now(UTC) + timedelta(days=1), usegmt=True), 24),
        (429, "soon", None),
    ],
    ids=["seconds", "date", "malformed"],
)
async def test_retry_after_is_read(
    front: AcmeProxy, status: int, header: str, hours: int | None
) -> None:
    def limit(exchange: Exchange) -> None:
        if "identifiers" in exchange.payload:
            exchange.refuse(status, "rateLimited", "too many orders")
            exchange.headers["Retry-After"] = header

    front.change = limit

    with pytest.raises(
        AuthorityUnavailable, match=r"^the CA rejected the request: too many"
    ) as refused:
        await Acme(front.settings, certificates.new_key()).order(HOST)

    pause = refused.value.retry_after
    assert (None if pause is None else math.ceil(pause / timedelta(hours=1))) == hours


@pytest.mark.parametrize(("header", "seconds"), [("15", 15), ("86400", 60), ("0", 0.02)])
async def test_retry_after_paces_the_polling_of_an_order(
    front: AcmeProxy, header: str, seconds: float
) -> None:
    authority = Acme(front.settings, certificates.new_key())
    url = await authority.order(HOST)
    front.change = lambda exchange: exchange.headers.update({"Retry-After": header})

    _, pause = await authority._request(client._Client.poll_order, url)

    assert pause == seconds


async def test_a_malformed_response_leaves_the_order_usable(front: AcmeProxy) -> None:
    authority = Acme(front.settings, certificates.new_key())
    url = await authority.order(HOST)
    front.change = lambda exchange: setattr(exchange, "body", '{"error": null}')

    with pytest.raises(AuthorityUnavailable, match="returned an invalid ACME response"):
        await authority.complete(url, certificates.new_key())


async def test_nonces_that_the_ca_has_forgotten_are_discarded(server: AcmeServer) -> None:
    authority = Acme(server.settings, certificates.new_key())
    await authority.order(HOST)
    assert authority._client is not None
    authority._client.net._nonces = {os.urandom(16) for _ in range(10)}  # type: ignore[misc]  # the library stores bytes

    urls = await asyncio.gather(*(authority.order(f"{number}.example") for number in range(5)))

    assert len(set(urls)) == 5


async def test_an_account_that_the_ca_has_forgotten_is_registered_again(
    server: AcmeServer, tmp_path: Path
) -> None:
    with acme_servers.another(server, tmp_path) as settings:
        authority = Acme(settings, certificates.new_key())
        await authority.order(HOST)

    with acme_servers.another(server, tmp_path):
        with pytest.raises(DriverError):
            await authority.order(HOST)
        assert await authority.order(HOST)


@pytest.mark.parametrize(
    "ca",
    [
        acme_proxy.ROOT.certificate.decode(),
        acme_proxy.INTERMEDIATE.certificate.decode(),
        f"{acme_proxy.ROOT.certificate.decode()}# Főtanúsítvány\n",
    ],
    ids=["root without key usage", "intermediate", "comment"],
)
async def test_a_private_ca_is_trusted_as_other_clients_trust_it(front: AcmeProxy, ca: str) -> None:
    assert await Acme(replace(front.settings, ca=ca), certificates.new_key()).order(HOST)


async def test_the_private_ca_is_trusted_through_a_proxy(
    server: AcmeServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    requests: list[bytes] = []

    async def tunnel(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        requests.append(await reader.readuntil(b"\r\n\r\n"))
        answers, pebble = await asyncio.open_connection("127.0.0.1", acme_servers.API)
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        await asyncio.gather(copy(reader, pebble), copy(answers, writer))

    async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        with closing(sink):
            while data := await source.read(65536):
                sink.write(data)

    proxy = await asyncio.start_server(tunnel, "127.0.0.1", 0)
    monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{proxy.sockets[0].getsockname()[1]}")
    monkeypatch.setenv("no_proxy", "other.example")
    with closing(proxy):
        assert await Acme(server.settings, certificates.new_key()).order(HOST)

    assert requests[0].startswith(b"CONNECT 127.0.0.1:14000 ")
