"""Tests the validation of identity providers, and what a change to them revokes."""

import json
import re
from dataclasses import replace
from typing import Any
from unittest.mock import AsyncMock

import pytest
from warren.api import convert, warren_pb2
from warren.core.assignments import assignment
from warren.manager.api.accesses import AccessesApi
from warren.manager.api.cluster import ClusterApi
from warren.manager.authorization import ROOT, ApiCaller
from warren.model import manifest
from warren.model.accesses import AccessRole, ProviderLogin
from warren.model.errors import AlreadyExists, Conflict, InvalidInput
from warren.model.identity_providers import UsedToken
from warren.pki import certificates
from warren.state.commands import AddLogin, RemoveAccess
from warren.testing.builders import NOON, an_access

from tests.unit.manager.manager_kit import AUTHORITY, Kit, a_kit

GITHUB, GITLAB = "https://token.actions.githubusercontent.com", "https://gitlab.com"
SHOP = {"when": "'shop' in claims.groups", "role": "deployer", "stacks": ["shop"]}
OTHERS = {"when": "true", "role": "viewer"}
STAFF = {"name": "staff", "issuer": "https://id.example", "client_id": "warren", "rules": [SHOP]}


async def apply(kit: Kit, *providers: Any, dry_run: bool = False, **settings: Any) -> Any:
    usual = {"gateway_port": 7442, "stacks": {"shop": {}}}
    spec, fields = manifest.parse_cluster({**usual, "identity_providers": providers, **settings})
    request = warren_pb2.ApplyClusterRequest(
        spec=convert.to_message(spec), fields=fields, dry_run=dry_run
    )
    return await ClusterApi(kit.context).apply_cluster(request, ROOT)


def a_login(number: int) -> AddLogin:
    login = ProviderLogin(provider="staff", issuer="https://id.example", sub="7", rule=SHOP["when"])
    access = replace(
        an_access("staff:vera", role=AccessRole.DEPLOYER),
        id=f"login{number}",
        stacks=("shop",),
        login=login,
    )
    return AddLogin(access=access, token=UsedToken(digest=f"token{number}", kept_until=NOON))


def rule(when: str, **more: Any) -> dict[str, Any]:
    return {"rules": [{"when": when, "role": "viewer", **more}]}


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"name": "Our staff"}, "name: 'Our staff' is not a provider name"),
        ({"issuer": "http://id.example"}, "issuer: must start with https://"),
        ({"issuer": "id.example"}, "issuer: must start with https://"),
        ({"issuer": "https://id.example:x"}, "issuer: has an invalid host or port"),
        ({"issuer": "https://id.example "}, "issuer: must be ASCII without spaces"),
        ({"issuer": "https://a:b@id.example"}, "issuer: must be ASCII without spaces, a user"),
        ({"issuer": "https://id.example/.well-known/openid-configuration"}, "issuer: must be the"),
        ({"client_id": ""}, "needs client_id for people, or audience for pipelines"),
        ({"client_secret": "x"}, "client_secret"),
        ({"scopes": ["email groups"]}, "is not one scope; write several as a list"),
        ({"valid": "2d"}, "valid: 2d is not between 10m and 1d"),
        ({"ca_certificate": "/etc/ca.pem"}, "ca_certificate: must be the text of a certificate"),
        ({"ca_certificate": AUTHORITY.certificate + AUTHORITY.key}, "contains a private key"),
        ({"rules": []}, "rules: must have 1 to 200 rules"),
        ({"rules": [{"when": "true"}]}, "rules[0].role: is required"),
        (rule("claims.a == 1 and true"), "rules[0].when: column 15: CEL has no word and"),
        (rule("user == 'vera'"), "unknown variable or function user; a sign-in rule has claims"),
        (rule("'yes'"), "rules[0].when: must be true or false, but is of type string"),
        (rule("true", stacks=["blog"]), "rules[0].stacks: the cluster's settings have no stack"),
        (rule("true", stacks=["shop"], role="operator"), "rules[0].stacks: requires the role"),
    ],
    ids=lambda value: str(value)[:40],
)
async def test_an_invalid_provider_is_refused_in_a_dry_run(change: dict, message: str) -> None:
    async with a_kit() as kit:
        with pytest.raises(InvalidInput, match=re.escape(message)) as raised:
            await apply(kit, {**STAFF, **change}, dry_run=True)

    assert raised.value.path.startswith("cluster.identity_providers[0]")


@pytest.mark.parametrize(
    ("providers", "settings", "message"),
    [
        ([STAFF], {"gateway_port": 0}, "needs the gateway"),
        ([STAFF], {"stacks": {}}, "the cluster's settings have no stack 'shop'"),
        ([STAFF, {**STAFF, "client_id": "other"}], {}, "'staff' is used twice"),
        ([STAFF, {**STAFF, "name": "other"}], {}, "has the issuer and audience of provider staff"),
    ],
)
async def test_other_settings_must_fit_a_stored_provider(providers, settings, message) -> None:
    async with a_kit() as kit:
        await apply(kit, STAFF)

        with pytest.raises(InvalidInput, match=message):
            await apply(kit, *providers, **settings)


@pytest.mark.parametrize(
    ("issuer", "when"),
    [
        (GITHUB, "true"),
        (f"{GITHUB}/", "claims.ref == 'refs/heads/main'"),
        (GITHUB, "claims.repository_id != '4711'"),
        (GITHUB, "claims.repository_id == 4711"),
        (GITHUB, "has(claims.repository_id)"),
        (GITHUB, "claims.repository_id == claims.repository_id"),
        (GITHUB, "claims.repository_id == '4711' || claims.ref == 'refs/heads/main'"),
        (GITHUB, "!(claims.repository_id == '4711')"),
        (GITHUB, "claims.repository.startsWith('shop')"),
        (GITHUB, "claims.repository.endsWith('/web')"),
        (GITHUB, "claims.ref in ['refs/heads/main']"),
        (GITHUB, "claims.job_workflow_ref == 'shop/web/.github/workflows/a.yml@refs/heads/main'"),
        ("https://GitLab.com", "claims.ref_protected == 'true'"),
        ("https://accounts.google.com", "claims.email.endsWith('shop.example')"),
    ],
)
async def test_a_rule_that_admits_strangers_is_refused(issuer: str, when: str) -> None:
    async with a_kit() as kit:
        with pytest.raises(InvalidInput, match=r"rules\[0\]\.when: would admit strangers"):
            await apply(kit, {**STAFF, "issuer": issuer, **rule(when)})


@pytest.mark.parametrize(
    ("issuer", "when"),
    [
        (GITHUB, "claims.ref == 'refs/heads/main' && claims.repository_id == '4711'"),
        (GITHUB, "'1' == claims['repository_owner_id'] || claims.repository_id in ['2', '3']"),
        (GITHUB, "claims.sub.startsWith('repo:shop/')"),
        (f"{GITHUB}/our-enterprise", "true"),
        (GITLAB, "claims.project_id == '4711'"),
        (GITLAB, "'shop' in claims.groups_direct"),
        ("https://accounts.google.com", "claims.email.endsWith('@shop.example')"),
        ("https://gitlab.shop.example", "true"),
        ("http://localhost:8080", "true"),
    ],
)
async def test_a_rule_that_names_an_owner_is_stored_once(issuer: str, when: str) -> None:
    async with a_kit() as kit:
        results = [await apply(kit, {**STAFF, "issuer": issuer, **rule(when)}) for _ in range(2)]

    assert [each.changed for each in results] == [True, False]


@pytest.mark.parametrize(
    "after",
    [
        [],
        [{**STAFF, "name": "renamed"}],
        [{**STAFF, "issuer": "https://new.example"}],
        [{**STAFF, "rules": [OTHERS]}],
        [{**STAFF, "rules": [{**SHOP, "when": "'shops' in claims.groups"}]}],
        [{**STAFF, "rules": [{**SHOP, "role": "viewer"}]}],
        [{**STAFF, "rules": [{**SHOP, "stacks": []}]}],
    ],
)
async def test_withdrawing_a_rule_revokes_its_credentials_in_the_same_commit(after) -> None:
    async with a_kit() as kit:
        await apply(kit, STAFF)
        for number in range(2):
            await kit.context.store.commit(a_login(number))
        request = warren_pb2.CreateTokenRequest(name="anna")
        other = (await AccessesApi(kit.context).create_token(request, ROOT)).access.id
        before = kit.state

        plan = await apply(kit, *after, dry_run=True)
        assert kit.state == before
        done = await apply(kit, *after)

        warning = "this revokes 2 credentials of identity provider staff"
        assert (plan.warnings, done.warnings) == ([warning], [warning])
        assert (list(kit.state.accesses), kit.state.index) == ([other], before.index + 1)
        assert json.loads(kit.state.audit.line)["changes"][0]["revoked_credentials"] == 2
        with pytest.raises(Conflict, match="settings have changed"):
            await kit.context.store.commit(a_login(3))


async def test_other_changes_keep_the_credentials() -> None:
    async with a_kit() as kit:
        await apply(kit, STAFF)
        await kit.context.store.commit(a_login(1))

        done = await apply(kit, {**STAFF, "valid": "1h", "rules": [OTHERS, SHOP]})

        assert (done.warnings, list(kit.state.accesses)) == ([], ["login1"])


async def test_the_log_accepts_a_token_and_an_id_only_once() -> None:
    async with a_kit() as kit:
        await apply(kit, STAFF)
        await kit.context.store.commit(a_login(1))

        with pytest.raises(AlreadyExists):
            await kit.context.store.commit(replace(a_login(2), token=a_login(1).token))
        with pytest.raises(Conflict):
            await kit.context.store.commit(replace(a_login(2), access=a_login(1).access))


async def test_a_renewal_does_not_bring_back_a_sign_in_that_is_revoked_meanwhile(
    monkeypatch,
) -> None:
    async with a_kit() as kit:
        await apply(kit, STAFF)
        store = kit.context.store
        await store.commit(a_login(1))

        async def revoke() -> Any:
            await store.commit(RemoveAccess(access_id="login1"))
            return store.state

        monkeypatch.setattr(store, "settle", AsyncMock())
        monkeypatch.setattr(store, "barrier", revoke)
        csr = certificates.signing_request(certificates.new_key(), "vera")
        caller = ApiCaller(name="staff:vera", roles=frozenset({"deployer"}), access="login1")
        await AccessesApi(kit.context).renew_access(warren_pb2.RenewAccessRequest(csr=csr), caller)

        assert kit.state.accesses == {}


async def test_nodes_are_not_sent_the_providers() -> None:
    async with a_kit() as kit:
        await apply(kit, stacks={})
        before = assignment.build(kit.state).of("m1")

        await apply(kit, STAFF)

        assert assignment.build(kit.state).of("m1").spec == before.spec
