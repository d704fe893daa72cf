"""Tests the exchange of an identity provider's token for a credential, at a real gateway."""

from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path
from unittest.mock import ANY

import pytest
from warren.model import units
from warren.model.accesses import ProviderLogin
from warren.pki import certificates

from tests.harness.token_issuer import TokenIssuer, token_issuer
from tests.unit.manager.gateway.gateway_kit import Site
from tests.unit.manager.gateway.login_kit import a_signing_request, configure, log_in

OPERATORS = {"when": "'platform' in claims.groups", "role": "operator"}
SHOP = {"when": "'shop' in claims.groups", "role": "deployer", "stacks": ["shop"]}


@pytest.fixture
def issuer() -> Iterator[TokenIssuer]:
    with token_issuer() as found:
        yield found


async def test_anybody_can_list_the_providers_without_their_rules(site: Site, issuer) -> None:
    await configure(site, issuer.settings(OPERATORS, scopes=["groups"]))

    listed = await site.ask("GET", "/login", authorization="")

    public = {"name": "staff", "issuer": issuer.url, "client_id": "warren", "audience": ""}
    assert listed.body == {
        "cluster": "warren",
        "providers": [{**public, "scopes": ["groups"], "ca_certificate": ""}],
    }


async def test_a_token_is_exchanged_for_a_certificate(site: Site, issuer, tmp_path: Path) -> None:
    await configure(site, issuer.settings(OPERATORS, SHOP), stacks={"shop": {}})
    key, csr, nonce = a_signing_request()

    issued = (await log_in(site, issuer.token(groups=["shop"], nonce=nonce), csr=csr)).body

    access = site.manager.context.store.state.accesses[issued["access"]]
    assert issued == {
        "name": "staff:vera",
        "role": "deployer",
        "stacks": ["shop"],
        "access": ANY,
        "not_after": units.format_time(access.not_after),
        "cluster": "warren",
        "endpoints": list(site.manager.context.client_endpoints()),
        "ca_certificate": site.manager.context.store.state.cluster.ca_certificate,
        "certificate": ANY,
    }
    assert (access.login, access.stacks, access.valid, access.token_hash) == (
        ProviderLogin(provider="staff", issuer=issuer.url, sub="vera", rule=SHOP["when"]),
        ("shop",),
        timedelta(hours=8),
        "",
    )
    assert certificates.valid_until(issued["certificate"]) == access.not_after
    (file := tmp_path / "vera.pem").write_text(issued["certificate"] + key)
    who = (await site.ask("GET", "/session", authorization="", certificate=str(file))).body
    assert (who["name"], who["roles"]) == ("staff:vera", ["deployer"])


async def test_without_a_signing_request_it_gives_a_bearer_token(site: Site, issuer) -> None:
    await configure(site, issuer.settings())

    issued = (await log_in(site, issuer.token())).body

    who = (await site.ask("GET", "/session", authorization=f"Bearer {issued['token']}")).body
    assert (who["name"], who["roles"], "certificate" in issued) == ("staff:vera", ["viewer"], False)
