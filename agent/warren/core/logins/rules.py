"""Maps the verified claims of a token to a user name, a role and stacks. Importing it loads CEL.

Only `true` matches. An expression that fails, for example because a claim is missing, does not.
"""

import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from warren.core.admission import expressions, syntax
from warren.core.admission.expressions import ExpressionError
from warren.model.identity_providers import IdentityProvider, LoginRule

Claims = Mapping[str, Any]

_NAME_LENGTH_MAX = 64
"""The limit of a certificate's common name."""
_TYPES = {str: "text", list: "a list", dict: "a map", bool: "a boolean", type(None): "null"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    """The result of a provider's rules for one user."""

    name: str
    """The user's name, or empty if the claim for it is unusable."""
    rule: LoginRule | None
    """The rule that applies, or None if the user is denied."""
    outcomes: tuple[str, ...]
    """The outcome of each rule."""
    denial: str = ""


def decide(provider: IdentityProvider, token: Claims, user_info: Claims) -> Verdict:
    """Returns the verdict for the claims of a token, completed by those from UserInfo."""
    usable, given = {**_usable(user_info), **_usable(token)}, {**user_info, **token}
    inputs, matched, outcomes = expressions.ClaimInputs(usable), None, []
    for rule in provider.rules:
        if matched is not None:
            outcomes.append("not evaluated")
            continue
        mismatch = _mismatch(rule, inputs, given)
        outcomes.append(mismatch or "matches")
        matched = None if mismatch else rule
    claim = provider.user_claim or "sub"
    user = usable.get(claim)
    if not user or not isinstance(user, str):
        denial = f"provider {provider.name} gave no user name: {_describe(claim, usable, given)}"
        return Verdict(name="", rule=None, outcomes=tuple(outcomes), denial=denial)
    name, denial = user_name(provider.name, user), ""
    if matched is None:
        reasons = "".join(f"; rule {at} {each}" for at, each in enumerate(outcomes, 1))
        denial = f"no rule of provider {provider.name} admits {name}{reasons}"
    return Verdict(name=name, rule=matched, outcomes=tuple(outcomes), denial=denial)


def missing_claims(provider: IdentityProvider, token: Claims) -> list[str]:
    """Returns the claims that the token lacks, and that could change the verdict."""
    needed, matched = [provider.user_claim or "sub"], decide(provider, token, {}).rule
    for rule in provider.rules:
        needed += _claims_read(rule)
        if rule is matched:
            break
    usable = _usable(token)
    return [name for name in dict.fromkeys(needed) if name not in usable]


def user_name(provider: str, user: str) -> str:
    """Returns the name for policies and the audit trail. No other credential's name has a colon.

    A name that has to be altered ends with a digest, so that two users never share one.
    """
    name = f"{provider}:{user}"
    plain = f"{provider}:{re.sub(r'[^A-Za-z0-9._@+/:-]', '_', user)}"
    if plain == name and len(name) <= _NAME_LENGTH_MAX:
        return name
    suffix = f"~{hashlib.sha256(user.encode()).hexdigest()[:16]}"
    return plain[: _NAME_LENGTH_MAX - len(suffix)] + suffix


def tree_of(rule: LoginRule) -> syntax.Node:
    """Returns the syntax tree of a rule's expression, or raises ExpressionError."""
    return expressions.compiled(rule.when, expressions.LOGIN_RULE).estimator.tree


def claim_of(node: syntax.Node) -> str:
    """Returns the name of the claim if the node is `claims.name` or `claims['name']`."""
    match node:
        case syntax.Select(syntax.Name("claims"), name):
            return name
        case syntax.Call("_[_]", (syntax.Name("claims"), syntax.Constant(text))):
            return text.decode(errors="replace")
    return ""


def _usable(claims: Claims) -> Claims:
    """Leaves out an unverified address, because many providers let users enter any."""
    is_verified = claims.get("email_verified") in (True, "true")
    return {name: value for name, value in claims.items() if is_verified or name != "email"}


def _mismatch(rule: LoginRule, inputs: expressions.ClaimInputs, given: Claims) -> str:
    """Returns why the rule does not match, or an empty string if it does."""
    read = _claims_read(rule)
    try:
        if expressions.compiled(rule.when, expressions.LOGIN_RULE).evaluate(inputs):
            return ""
    except ExpressionError as error:
        missing = [name for name in read if name not in inputs.claims]
        found = [_describe(name, inputs.claims, given) for name in missing or read]
        return f"cannot be evaluated: {', '.join(found if missing else (*found, str(error)))}"
    return f"does not match the claim {' or '.join(read)}" if read else "does not match"


def _claims_read(rule: LoginRule) -> list[str]:
    return list(dict.fromkeys(filter(None, map(claim_of, syntax.walk(tree_of(rule))))))


def _describe(name: str, usable: Claims, given: Claims) -> str:
    """Says what a claim is, but not its value."""
    links = given.get("_claim_names")
    if name in usable:
        state = "empty" if usable[name] == "" else _TYPES.get(type(usable[name]), "a number")
    elif name in given:
        state = "not verified, because email_verified is not true"
    elif isinstance(links, dict) and name in links:
        state = "replaced by a link, probably because it has too many values"
    else:
        state = "missing"
    return f"the claim {name} is {state}"
