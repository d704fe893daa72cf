"""Tests ordering certificates, with the fake and with the real driver against Pebble."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.core.certificates import pem
from warren.drivers.acme.client import Acme
from warren.drivers.acme.protocols import AcmeClient
from warren.model.errors import DriverError
from warren.pki import certificates
from warren.testing.fake_acme import FakeAcmeClient

from tests.contract.support import acme_servers, namespaces
from tests.contract.support.acme_servers import AcmeServer

ACCOUNT = certificates.new_key()


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AcmeServer]:
    with acme_servers.running(tmp_path_factory.mktemp("pebble")) as running:
        yield running


@pytest.fixture(params=["fake", "real"])
def authority(request: pytest.FixtureRequest) -> AcmeClient:
    if request.param == "fake":
        return FakeAcmeClient(refused={"lost.example": "no answer with the thumbprint"})
    server: AcmeServer = request.getfixturevalue("server")
    acme = Acme(server.settings, ACCOUNT)
    server.edge.thumbprint = acme.thumbprint
    return acme


async def test_a_host_gets_a_certificate_that_the_next_manager_gets_too(
    authority: AcmeClient, request: pytest.FixtureRequest
) -> None:
    key = certificates.new_key()

    url = await authority.order("shop.example")
    chain = await authority.complete(url, key)
    next_one = authority
    if isinstance(authority, Acme):
        next_one = Acme(request.getfixturevalue("server").settings, ACCOUNT)

    assert await next_one.complete(url, key) == chain
    assert pem.validation_error(f"{chain}{key}".encode(), ("shop.example",)) == ""


async def test_a_renewal_identifies_the_certificate_it_replaces(authority: AcmeClient) -> None:
    key = certificates.new_key()
    chain = await authority.complete(await authority.order("renewed.example"), key)
    facts = pem.read(f"{chain}{key}".encode())

    window = await authority.renewal_window(facts.identifier)
    again = await authority.complete(
        await authority.order("renewed.example", facts.identifier), certificates.new_key()
    )

    assert window is None or facts.not_before <= window.start < window.end <= facts.not_after
    assert again != chain


async def test_an_unknown_order_is_rejected(authority: AcmeClient) -> None:
    url = await authority.order("shop.example")

    with pytest.raises(DriverError, match=r"^the CA rejected the request: .+"):
        await authority.complete(f"{url}0", certificates.new_key())


async def test_a_rejection_includes_the_reason_from_the_ca(server: AcmeServer) -> None:
    acme = Acme(server.settings, ACCOUNT)
    server.edge.thumbprint = "anothers"

    url = await acme.order("lost.example")
    with pytest.raises(DriverError) as refused:
        await acme.complete(url, certificates.new_key())

    assert str(refused.value).startswith("the CA rejected the request: ")
    assert "anothers" in str(refused.value)
    assert "\n" not in str(refused.value)


async def test_a_wildcard_is_proven_by_the_hook(server: AcmeServer) -> None:
    acme, key = Acme(server.settings, ACCOUNT), certificates.new_key()

    chain = await acme.complete(await acme.order("*.shop.example"), key)

    assert (
        pem.validation_error(f"{chain}{key}".encode(), ("*.shop.example", "a.shop.example")) == ""
    )
    assert server.hook_calls() == [
        "set _acme-challenge.shop.example",
        "unset _acme-challenge.shop.example",
    ]


async def test_a_hook_that_fails_is_named(server: AcmeServer) -> None:
    acme = Acme(replace(server.settings, dns_hook="/bin/false"), ACCOUNT)

    with pytest.raises(DriverError, match=r"^/bin/false set _acme-challenge.b.example: exit"):
        await acme.complete(await acme.order("*.b.example"), certificates.new_key())


async def test_an_untrusted_server_is_rejected(server: AcmeServer) -> None:
    acme = Acme(replace(server.settings, ca=""), ACCOUNT)

    with pytest.raises(
        DriverError, match=r"the server's certificate is not trusted; set acme\.ca of the"
    ):
        await acme.order("shop.example")


async def test_an_unreachable_server_is_reported(server: AcmeServer) -> None:
    acme = Acme(replace(server.settings, directory="https://127.0.0.1:9/dir"), ACCOUNT)

    with pytest.raises(DriverError, match=r"^cannot reach https://127\.0\.0\.1:9/dir "):
        await acme.order("shop.example")


async def test_an_existing_account_gets_the_new_email_address(server: AcmeServer) -> None:
    async def contact(email: str) -> object:
        acme = Acme(replace(server.settings, email=email), ACCOUNT)
        await acme.order("shop.example")
        found = acme._client
        assert found is not None
        assert found.net.account is not None
        return found._post_as_get(found.net.account.uri).json()["contact"]

    assert await contact("ops@shop.example") == ["mailto:ops@shop.example"]
    assert await contact("anna@shop.example") == ["mailto:anna@shop.example"]


async def test_external_account_binding(tmp_path: Path) -> None:
    with namespaces.own_network(), acme_servers.running(tmp_path, binds=True) as server:
        with pytest.raises(DriverError, match=r"^the CA rejected the request: .*[Ee]xternal"):
            await Acme(server.settings, ACCOUNT).order("shop.example")
        bound = Acme(server.settings, ACCOUNT, acme_servers.BINDING)
        assert await bound.order("shop.example")
