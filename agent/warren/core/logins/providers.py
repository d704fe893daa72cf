"""Validates the identity providers in the cluster's settings. Importing this module loads CEL."""

from collections import Counter
from collections.abc import Collection, Iterator
from urllib.parse import urlsplit

from cryptography import x509

from warren.core.admission.expressions import ExpressionError
from warren.core.admission.syntax import Call, Constant, Node
from warren.core.admission.syntax import Collection as Items
from warren.core.logins import rules
from warren.model.accesses import limited_stacks
from warren.model.clusters import ClusterSpec
from warren.model.errors import InvalidInput
from warren.model.identity_providers import IdentityProvider, LoginRule, is_withdrawn, url_problem
from warren.state.cluster import ClusterState

PROVIDERS_MAX, RULES_MAX = 20, 200
_PATH = "cluster.identity_providers"
_OWNER_CLAIMS = {
    "token.actions.githubusercontent.com": (
        *("repository_id", "repository_owner_id", "repository", "repository_owner"),
        *("enterprise_id", "enterprise", "workflow_ref", "sub"),
    ),
    "gitlab.com": (
        *("project_id", "namespace_id", "project_path", "namespace_path"),
        *("groups", "groups_direct", "email", "sub"),
    ),
    "accounts.google.com": ("hd", "email", "sub"),
}
"""The issuers from which anybody can get a token, and the claims that a stranger cannot choose."""


def check(spec: ClusterSpec) -> None:
    """Raises InvalidInput if a provider is invalid, apart from its rules."""
    providers = spec.identity_providers
    if providers and not spec.gateway_port:
        message = "needs the gateway, where users sign in; set warren_gateway_port, such as 7442"
        raise InvalidInput(message, path=_PATH)
    if len(providers) > PROVIDERS_MAX:
        raise InvalidInput(f"must have at most {PROVIDERS_MAX} providers", path=_PATH)
    for at, provider in enumerate(providers):
        path = f"{_PATH}[{at}]"
        _check_settings(provider, path)
        for other in providers[:at]:
            if other.name == provider.name:
                raise InvalidInput(f"{other.name!r} is used twice", path=f"{path}.name")
            if other.issuer == provider.issuer and {*other.audiences} & {*provider.audiences}:
                message = f"has the issuer and audience of provider {other.name}; merge their rules"
                raise InvalidInput(message, path=path)


def rules_of(spec: ClusterSpec) -> Iterator[tuple[IdentityProvider, LoginRule, str]]:
    """Yields each rule with its provider and its path. Checking all at once would take too long."""
    for at, provider in enumerate(spec.identity_providers):
        for number, rule in enumerate(provider.rules):
            yield provider, rule, f"{_PATH}[{at}].rules[{number}]"


def check_rule(
    provider: IdentityProvider, rule: LoginRule, stacks: Collection[str], path: str
) -> None:
    """Raises InvalidInput if the rule is invalid, or admits anybody on the internet."""
    limited_stacks(rule.stacks, rule.role, stacks, f"{path}.stacks")
    try:
        tree = rules.tree_of(rule)
    except ExpressionError as error:
        raise InvalidInput(str(error), path=f"{path}.when") from None
    issuer = urlsplit(provider.issuer)
    # A path makes the issuer that of one GitHub enterprise.
    owners = () if issuer.path.strip("/") else _OWNER_CLAIMS.get(issuer.hostname or "", ())
    if owners and not _names_owner(tree, owners):
        raise InvalidInput(
            f"would admit strangers, because anybody can get a token from {issuer.hostname}; "
            f"compare one of these claims with text in quotes: {', '.join(owners)}",
            path=f"{path}.when",
        )


def revocations(state: ClusterState, after: ClusterSpec) -> list[str]:
    """Returns a warning for each provider whose credentials the new settings revoke."""
    counts = Counter(
        access.login.provider
        for access in state.accesses.values()
        if access.login is not None and is_withdrawn(access, after.identity_providers)
    )
    return [
        f"this revokes {count} credential{'s' * (count > 1)} of identity provider {name}"
        for name, count in sorted(counts.items())
    ]


def _check_settings(provider: IdentityProvider, path: str) -> None:
    if problem := url_problem(provider.issuer):
        raise InvalidInput(problem, path=f"{path}.issuer")
    if "/.well-known/" in provider.issuer or {"?", "#"} & {*provider.issuer}:
        message = "must be the issuer itself, without /.well-known/ or a query"
        raise InvalidInput(message, path=f"{path}.issuer")
    if not provider.audiences:
        raise InvalidInput("needs client_id for people, or audience for pipelines", path=path)
    if not 1 <= len(provider.rules) <= RULES_MAX:
        raise InvalidInput(f"must have 1 to {RULES_MAX} rules", path=f"{path}.rules")
    try:
        if provider.ca_certificate:
            x509.load_pem_x509_certificates(provider.ca_certificate.encode("ascii"))
    except ValueError:
        message = "must be the text of a certificate in PEM format"
        raise InvalidInput(message, path=f"{path}.ca_certificate") from None
    if "PRIVATE KEY" in provider.ca_certificate:
        message = "contains a private key, which anybody could read; give only the certificate"
        raise InvalidInput(message, path=f"{path}.ca_certificate")


def _names_owner(node: Node, owners: Collection[str]) -> bool:
    """Returns whether the expression can be true only for certain values of one of the claims."""
    match node:
        case Call("_&&_", parts):
            return any(_names_owner(each, owners) for each in parts)
        case Call("_||_", parts):
            return all(_names_owner(each, owners) for each in parts)
        case Call("_==_" | "@in", (Constant(text), claim)) | Call("_==_", (claim, Constant(text))):
            return bool(text) and rules.claim_of(claim) in owners
        case Call("@in", (claim, Items(items))):
            return all(_names_owner(Call("_==_", (claim, each)), owners) for each in items)
        # Without the separator, a stranger could register a longer name.
        case Call("startsWith", (claim, Constant(text))):
            return b"/" in text and rules.claim_of(claim) in owners
        case Call("endsWith", (claim, Constant(text))):
            return text.startswith(b"@") and rules.claim_of(claim) in {"email"} & {*owners}
    return False
