"""Tests the exchange of an identity provider's token for a credential, at a real gateway."""

import asyncio
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from operator import attrgetter
from pathlib import Path
from unittest.mock import ANY
from urllib.parse import parse_qs, urlsplit

import pytest
from warren.api import warren_pb2
from warren.drivers.outbound import oidc
from warren.manager import rate_limit
from warren.manager.api.accesses import AccessesApi
from warren.manager.authorization import holder_of
from warren.model import units
from warren.model.accesses import Access, ProviderLogin
from warren.model.errors import Unauthenticated
from warren.pki import certificates
from warren.state.commands import SetCa
from warren.store.watch import wait_until as wait_for_state

from tests.harness.token_issuer import TokenIssuer, token_issuer
from tests.harness.waiting import wait_until
from tests.unit.manager.gateway.gateway_kit import Site
from tests.unit.manager.gateway.login_kit import a_signing_request, configure, log_in, log_in_raw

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


async def test_a_token_with_a_nonce_works_only_with_its_key(site: Site, issuer) -> None:
    await configure(site, issuer.settings())
    (_, own, nonce), (_, other, _) = a_signing_request(), a_signing_request()
    token = issuer.token(nonce=nonce)

    answers = [await log_in(site, token, csr=csr) for csr in (other, "", own)]

    assert [each.status for each in answers] == [401, 401, 200]
    assert "nonce belongs to another key" in answers[0].body["message"]


async def test_a_token_works_once_even_at_the_same_time_or_after_a_revocation(site, issuer) -> None:
    await configure(site, issuer.settings())
    token = issuer.token()

    answers = await asyncio.gather(*(log_in(site, token) for _ in range(5)))
    revoked = await site.ask("DELETE", "/accesses/staff:vera")
    again = await log_in(site, token)

    assert sorted(each.status for each in answers) == [200, 401, 401, 401, 401]
    assert (revoked.body["revoked"], [each.name for each in accesses(site)]) == (1, ["anna"])
    assert (again.status, again.body["message"]) == (
        401,
        "the token has already been used; get a new one from the provider",
    )


async def test_claims_that_the_token_lacks_come_from_user_info(site: Site, issuer) -> None:
    await configure(site, issuer.settings(OPERATORS))
    own, foreign = (issuer.access_token(sub=sub, groups=["platform"]) for sub in ("vera", "anna"))

    complete = await log_in(site, issuer.token(groups=["platform"]), access_token=own)
    assert (complete.status, "/userinfo" in issuer.requests) == (200, False)
    answers = [await log_in(site, issuer.token(), access_token=each) for each in (own, foreign, "")]

    assert [(each.status, each.body.get("message")) for each in answers] == [
        (200, None),
        (401, "the access token belongs to another user; it is needed for the claim groups"),
        (
            403,
            "no rule of provider staff admits staff:vera; rule 1 cannot be evaluated: the claim "
            "groups is missing",
        ),
    ]


async def test_explaining_issues_nothing_and_does_not_use_the_token_up(site: Site, issuer) -> None:
    await configure(site, issuer.settings(OPERATORS, SHOP), stacks={"shop": {}})
    claims, before = issuer.claims(groups=["shop"]), site.manager.context.store.state

    explained = await log_in(site, token := issuer.token(**claims), explain=True)
    denied = await log_in(site, issuer.token(nonce="any"), explain=True)

    assert explained.body == {
        "provider": "staff",
        "claims": claims,
        "rules": [
            {**OPERATORS, "stacks": [], "outcome": "does not match the claim groups"},
            {**SHOP, "outcome": "matches"},
        ],
        "name": "staff:vera",
        "role": "deployer",
        "stacks": ["shop"],
        "denial": "",
    }
    assert (denied.status, denied.body["role"]) == (200, None)
    assert site.manager.context.store.state.accesses == before.accesses
    assert (await log_in(site, token)).status == 200


async def test_the_issuer_and_audience_select_the_provider_and_the_prefix(site, issuer) -> None:
    jobs = issuer.settings(name="jobs", client_id="", audience="production")
    await configure(site, issuer.settings(), jobs)

    for audience in ("warren", "production"):
        await log_in(site, issuer.token(aud=audience, sub="root"))
    mixed = await log_in(site, issuer.token(aud="warren"), provider="jobs")
    unknown = await log_in(site, issuer.token(aud="staging"))

    assert [(each.name, each.valid) for each in accesses(site) if each.login] == [
        ("staff:root", timedelta(hours=8)),
        ("jobs:root", timedelta(hours=1)),
    ]
    assert (mixed.status, unknown.status) == (401, 401)
    assert unknown.body["message"].endswith(f"issuer '{issuer.url}' and audience 'staging'")


@pytest.mark.parametrize(
    ("body", "status", "message"),
    [
        ({"id_token": None}, 400, "body.id_token: is required"),
        ({"id_token": "opaque"}, 401, "the token is not a JSON Web Token"),
        ({"id_token": "x" * 2**16}, 413, "the body is larger than 40KiB"),
        ({"csr": "text"}, 400, "csr: is not a PEM-encoded certificate signing request"),
        ({"provider": "other"}, 404, "the cluster has no identity provider 'other'"),
        ({"claims": {"groups": ["platform"]}}, 400, "body.claims"),
    ],
    ids=lambda value: str(value)[:30],
)
async def test_a_bad_request_names_the_cause_and_stores_nothing(
    site, issuer, body, status, message
):
    await configure(site, issuer.settings())

    answer = await site.ask("POST", "/login", {"id_token": issuer.token(), **body})

    assert (answer.status, answer.body["message"][: len(message)]) == (status, message)
    assert site.manager.context.store.state.used_tokens == {}


@pytest.mark.parametrize("path", ["/login", "/login/redirect", "/login/session"])
async def test_sign_ins_are_rate_limited(site: Site, monkeypatch, path: str) -> None:
    monkeypatch.setattr(rate_limit, "BURST", 2)
    monkeypatch.setattr(rate_limit, "PER_SECOND", 0.001)

    answers = [await site.ask("POST", path, {}, authorization="") for _ in range(3)]

    assert [each.status for each in answers] == [400, 400, 429]


async def test_a_hanging_provider_holds_up_no_other_request(
    site: Site, issuer, monkeypatch
) -> None:
    monkeypatch.setattr(oidc, "TIMEOUT", timedelta(minutes=5))
    with token_issuer() as other:
        await configure(site, issuer.settings(OPERATORS), other.settings(name="other"))
        await log_in(site, issuer.token())
        issuer.responding.clear()
        # These are more than the threads of any default pool.
        hanging = [
            asyncio.create_task(log_in_raw(site, issuer.token(), access_token="a"))
            for _ in range(40)
        ]
        await asyncio.to_thread(wait_until, lambda: len(issuer.requests) == 42, seconds=60)

        async with asyncio.timeout(60):
            answers = [
                await log_in(site, other.token()),
                await log_in(site, issuer.token(groups=["platform"])),
                await site.ask("PUT", "/services/web", {"image": "web:1"}),
                await site.ask("GET", "/audit"),
                await configure(site, other.settings(name="other")),
            ]

        assert [each.status for each in answers] == [200] * 5
        assert not any(each.done() for each in hanging)
        issuer.responding.set()
        await asyncio.gather(*hanging)


async def test_credentials_work_while_the_provider_is_down(site: Site) -> None:
    with token_issuer() as issuer:
        await configure(site, issuer.settings(OPERATORS))
        issued = (await log_in(site, issuer.token(groups=["platform"]))).body

    refused = await log_in(site, issuer.token(), access_token="a")
    listed = await site.ask("GET", "/services", authorization=f"Bearer {issued['token']}")

    assert (refused.status, listed.status) == (503, 200)
    assert refused.body["message"].startswith("identity provider staff cannot be used: ")


async def test_a_browser_needs_a_token_with_its_nonce(site: Site, issuer) -> None:
    await configure(site, issuer.settings())
    issuer.overrides["/token"] = 200, {"id_token": issuer.token()}
    body = {"provider": "staff", "code": "any", "verifier": "any"}

    answer = await site.ask("POST", "/login/session", body, authorization="")

    assert (answer.status, "set-cookie" in answer.headers) == (401, False)


async def test_a_browser_session_ends_with_the_credential(site: Site, issuer) -> None:
    await configure(site, issuer.settings(valid="2h"))
    begun = (await site.ask("POST", "/login/redirect", {"provider": "staff"})).body
    (nonce,) = parse_qs(urlsplit(begun["url"]).query)["nonce"]
    issuer.overrides["/token"] = 200, {"id_token": issuer.token(nonce=nonce)}
    body = {"provider": "staff", "code": "any", "verifier": begun["verifier"]}
    answer, statuses = await site.ask("POST", "/login/session", body, authorization=""), []

    for minutes in (119, 120):
        cookie = answer.headers["set-cookie"].partition(";")[0]  # Each use has renewed it.
        shift_clock(site, timedelta(minutes=minutes))
        answer = await site.ask("GET", "/session", authorization="", cookie=cookie)
        statuses.append(answer.status)

    assert statuses == [200, 401]
    assert answer.body["message"].startswith("the credential of staff:vera expired on")


async def test_neither_a_renewal_nor_a_ca_rotation_passes_the_end(site: Site, issuer) -> None:
    await configure(site, issuer.settings(valid="10m"))
    csr, context = a_signing_request()[1], site.manager.context
    issued = (await log_in(site, issuer.token(), csr=csr)).body
    caller, request = holder_of(issued["certificate"]), warren_pb2.RenewAccessRequest(csr=csr)

    shift_clock(site, timedelta(minutes=9))
    renewed = [await AccessesApi(context).renew_access(request, caller)]
    ca = certificates.create_ca(context.membership.cluster_id, "warren", context.now())
    await context.store.commit(
        SetCa(
            ca_certificate=ca.certificate, ca_key=ca.key, ca_rotation=None, ca_step=1, expected=None
        )
    )
    renewed.append(await AccessesApi(context).renew_access(request, caller))

    ends = [units.format_time(certificates.valid_until(each.certificate)) for each in renewed]
    assert ends == [issued["not_after"]] * 2
    assert renewed[0].ca_certificate != renewed[1].ca_certificate
    shift_clock(site, timedelta(minutes=10))
    with pytest.raises(Unauthenticated, match="expired on"):
        await AccessesApi(context).renew_access(request, caller)


async def test_the_audit_trail_links_a_new_credential_to_the_sign_in(site: Site, issuer) -> None:
    await configure(site, issuer.settings(OPERATORS, user_claim="name"))
    issued = (await log_in(site, issuer.token(groups=["platform"], name="vera", sub="7"))).body
    vera = {"authorization": f"Bearer {issued['token']}"}

    lasting = (await site.ask("POST", "/tokens", {"name": "robot"}, **vera)).body["access"]
    disguised = await site.ask("POST", "/tokens", {"name": "staff:anna"}, **vera)

    entries = (await site.ask("GET", "/audit?by=staff:vera")).body["items"]
    assert [each["changes"] for each in reversed(entries)] == [
        [
            {
                "object": f"access {issued['access']}",
                "did": "issued",
                "issuer": issuer.url,
                "sub": "7",
            }
        ],
        [{"object": f"access {lasting['id']}", "did": "issued", "issued_with": issued["access"]}],
    ]
    assert (lasting["issued_with"], disguised.status) == (issued["access"], 400)


async def test_a_thousand_sign_ins_raise_no_problem_and_leave_no_records(site, issuer) -> None:
    await configure(site, issuer.settings(valid="1d"))
    store = site.manager.context.store
    for number in range(1000):
        source = f"127.0.1.{number % 100 + 1}"
        assert (await log_in_raw(site, issuer.token(sub=f"u{number}"), source)).status == 200
    assert (len(store.state.accesses), len(store.state.used_tokens)) == (1001, 1000)

    for age in (timedelta(hours=23), timedelta(hours=24, minutes=5)):
        shift_clock(site, age)
        assert (await site.ask("GET", "/problems")).body["kinds"].get("credential", 0) == 0
    shift_clock(site, timedelta(hours=24, minutes=11))
    await site.token("wakes-the-leader")
    async with asyncio.timeout(60):
        await wait_for_state(lambda: len(store.state.accesses) == 2, store.changes)
        await wait_for_state(lambda: not store.state.used_tokens, store.changes)


def accesses(site: Site) -> list[Access]:
    return sorted(site.manager.context.store.state.accesses.values(), key=attrgetter("issued_at"))


def shift_clock(site: Site, offset: timedelta) -> None:
    object.__setattr__(site.manager.context, "now", lambda: datetime.now(UTC) + offset)
