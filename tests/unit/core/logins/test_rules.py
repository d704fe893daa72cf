"""Tests how claims become a name, a role and stacks."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.core.logins import rules
from warren.core.logins.rules import Verdict
from warren.model.accesses import USER_NAME, AccessRole
from warren.model.identity_providers import IdentityProvider, LoginRule

OPERATORS = LoginRule(when="'platform' in claims.groups", role=AccessRole.OPERATOR)
SHOP = LoginRule(when="'shop' in claims['groups']", role=AccessRole.DEPLOYER, stacks=("shop",))
VERA = LoginRule(when="claims.email == 'vera@shop.example'", role=AccessRole.VIEWER)
VERIFIED = {"email": "vera@shop.example", "email_verified": True}
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
    max_leaves=5,
)


def a_provider(*listed: LoginRule, **more: Any) -> IdentityProvider:
    return IdentityProvider(name="staff", issuer="https://id.example", rules=listed, **more)


def test_the_first_rule_that_matches_applies() -> None:
    verdict = rules.decide(a_provider(OPERATORS, SHOP, VERA), {"sub": "7", "groups": ["shop"]}, {})

    assert verdict == Verdict(
        name="staff:7",
        rule=SHOP,
        outcomes=("does not match the claim groups", "matches", "not evaluated"),
    )


@pytest.mark.parametrize(
    ("claims", "reason"),
    [
        ({"groups": []}, "does not match the claim groups"),
        ({}, "cannot be evaluated: the claim groups is missing"),
        ({"groups": "platform"}, "cannot be evaluated: the claim groups is text, "),
        ({"groups": None}, "cannot be evaluated: the claim groups is null, "),
        ({"groups": ["platform\0x"]}, "does not match the claim groups"),
        (
            {"_claim_names": {"groups": "src1"}, "_claim_sources": {"src1": {"endpoint": "x"}}},
            "cannot be evaluated: the claim groups is replaced by a link",
        ),
    ],
)
def test_a_denial_names_the_claim(claims: dict[str, Any], reason: str) -> None:
    verdict = rules.decide(a_provider(OPERATORS), {"sub": "7", **claims}, {})

    assert verdict.rule is None
    assert verdict.denial.startswith(f"no rule of provider staff admits staff:7; rule 1 {reason}")


def test_a_negation_does_not_match_a_missing_claim() -> None:
    others = LoginRule(when="!('guests' in claims.groups)", role=AccessRole.VIEWER)

    assert rules.decide(a_provider(others), {"sub": "7"}, {}).rule is None


def test_a_rule_that_is_too_costly_does_not_match() -> None:
    when = "claims.groups.all(a, claims.groups.all(b, claims.groups.all(c, a != b + c)))"
    claims = {"sub": "7", "groups": list(map(str, range(100, 900)))}

    verdict = rules.decide(a_provider(LoginRule(when=when, role=AccessRole.VIEWER)), claims, {})

    assert (verdict.rule, "exceed" in verdict.denial) == (None, True)


@pytest.mark.parametrize("flag", [{}, {"email_verified": False}, {"email_verified": "false"}])
def test_an_unverified_address_is_no_name_and_matches_no_rule(flag: dict[str, Any]) -> None:
    claims = {"sub": "7", "groups": ["shop"], "email": "vera@shop.example", **flag}
    problem = "the claim email is not verified, because email_verified is not true"

    as_name = rules.decide(a_provider(SHOP, user_claim="email"), claims, {})
    in_rule = rules.decide(a_provider(VERA), claims, {})

    assert (as_name.rule, as_name.denial) == (None, f"provider staff gave no user name: {problem}")
    assert (in_rule.rule, in_rule.outcomes) == (None, (f"cannot be evaluated: {problem}",))


def test_user_info_does_not_verify_another_address_in_the_token() -> None:
    token = {"sub": "7", "groups": ["shop"], "email": "anna@shop.example"}

    verdict = rules.decide(a_provider(SHOP, user_claim="email"), token, VERIFIED)

    assert verdict.name == "staff:vera@shop.example"


def test_the_token_takes_precedence_over_user_info() -> None:
    token, user_info = {"sub": "7", "groups": ["shop"]}, {"groups": ["platform"]}

    assert rules.decide(a_provider(OPERATORS, SHOP), token, user_info).rule == SHOP


@pytest.mark.parametrize(
    ("claims", "user_claim", "missing"),
    [
        ({}, "", ["groups", "email"]),
        ({"groups": ["shop"]}, "", []),
        ({"groups": ["shop"]}, "email", ["email"]),
        ({"groups": []}, "", ["email"]),
        (VERIFIED, "", ["groups"]),
    ],
)
def test_only_claims_that_could_change_the_verdict_are_missing(claims, user_claim, missing) -> None:
    provider = a_provider(SHOP, VERA, user_claim=user_claim)

    assert rules.missing_claims(provider, {"sub": "7", **claims}) == missing


@pytest.mark.parametrize("user", ["root", "vera+ci@shop.example", "shop/web", "repo:shop/web"])
def test_a_name_is_the_user_behind_the_provider(user: str) -> None:
    assert rules.user_name("staff", user) == f"staff:{user}"


@given(st.sets(st.text(min_size=1) | st.text("ab é", min_size=1).map(("x" * 55).__add__)))
def test_names_are_distinct_and_fit_a_certificate(users: set[str]) -> None:
    names = {rules.user_name(provider, user) for user in users for provider in ("a", "b")}

    assert len(names) == 2 * len(users)
    assert all(len(name) <= 64 and name.isascii() and name.isprintable() for name in names)
    assert all(map(USER_NAME.check, names)), "an operator could issue a credential of this name"


@given(
    st.dictionaries(st.sampled_from(["groups", "email", "email_verified", "_claim_names"]), JSON)
)
def test_any_claims_give_a_verdict(claims: dict[str, Any]) -> None:
    verdict = rules.decide(a_provider(OPERATORS, VERA), {"sub": "7", **claims}, {})

    assert (verdict.rule, bool(verdict.denial)) == (None, True)
