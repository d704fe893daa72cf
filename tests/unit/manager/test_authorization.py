"""Tests how callers are identified and what they may do."""

from collections.abc import Iterator
from dataclasses import replace

import pytest
from warren.api import methods
from warren.api.methods import MANAGER, OPERATOR, WORKER, Method
from warren.manager import authorization
from warren.manager.authorization import ROOT, ApiCaller
from warren.model.accesses import AccessRole, id_before
from warren.model.errors import PermissionDenied, Unauthenticated, Unavailable
from warren.pki import certificates
from warren.testing.builders import NOON, a_node, a_state, an_access

from tests.unit.manager.manager_kit import AUTHORITY

CSR = certificates.signing_request(certificates.new_key(), "anything")
EXEC = methods.control("Exec")
ANNA = ApiCaller(name="anna, the admin", roles=frozenset({OPERATOR}))


class Call:
    """The part of a gRPC context that identifies the caller."""

    def __init__(self, peer: str, pem: str = "", **metadata: str) -> None:
        self._peer, self._pem = peer, pem
        self._metadata = tuple((key.replace("_", "-"), value) for key, value in metadata.items())

    def peer(self) -> str:
        return self._peer

    def auth_context(self) -> dict[str, Iterator[bytes]]:
        return {"x509_pem_cert": iter([self._pem.encode()])} if self._pem else {}

    def invocation_metadata(self) -> tuple[tuple[str, str], ...]:
        return self._metadata


def a_certificate(*roles: str) -> str:
    return certificates.sign_node(AUTHORITY, CSR, node_id="n1", name="m1", roles=roles, now=NOON)


def caller_of(call: Call) -> ApiCaller:
    return authorization.caller_of(call)  # type: ignore[arg-type]


def claim_for(caller: ApiCaller) -> dict[str, str]:
    return {
        key.replace("-", "_"): value for key, value in authorization.forwarding_metadata(caller)
    }


def test_a_caller_on_the_socket_is_root() -> None:
    assert caller_of(Call("unix:/run/warren/warren.sock")) == ROOT


def test_a_certificate_identifies_the_caller() -> None:
    call = Call("ipv4:192.0.2.1:5", a_certificate(WORKER))

    assert caller_of(call) == ApiCaller(name="n1", roles=frozenset({WORKER}))


def test_a_caller_without_a_certificate_is_anonymous() -> None:
    assert caller_of(Call("ipv4:192.0.2.1:5")) == ApiCaller()


def test_a_manager_forwards_the_identity_of_the_caller() -> None:
    anna = replace(ANNA, access="3f9c")
    call = Call("ipv4:192.0.2.1:5", a_certificate(MANAGER), **claim_for(anna))

    assert caller_of(call) == replace(anna, forwarded=True, via="n1")


def test_the_job_that_a_call_is_part_of_is_forwarded_as_one_line() -> None:
    anna = replace(ANNA, origin="job 7\n of \x1b[2J")
    call = Call("ipv4:192.0.2.1:5", a_certificate(MANAGER), **claim_for(anna))

    assert caller_of(call).origin == "job 7 of [2J"


def test_a_forwarded_anonymous_caller_stays_anonymous() -> None:
    call = Call("ipv4:192.0.2.1:5", a_certificate(MANAGER), **claim_for(ApiCaller()))

    assert caller_of(call) == ApiCaller(forwarded=True, via="n1")


def test_call_ids_are_scoped_to_the_caller() -> None:
    named = Call("unix:", warren_call="3f9c", warren_attempt="2")
    caller = caller_of(named)

    assert caller == replace(ROOT, call="3f9c", attempt=2)
    assert (caller.key(), caller.key(2)) == ("root/3f9c", "root/3f9c/2")
    assert ROOT.key() == ""


@pytest.mark.parametrize("name", ["", "with space", "x" * 65, "a/b"])
def test_an_ambiguous_call_id_is_ignored(name: str) -> None:
    assert caller_of(Call("unix:", warren_call=name, warren_attempt="2")) == ROOT


def test_a_certificate_does_not_grant_a_role_that_the_node_has_lost() -> None:
    demoted = ApiCaller(name="w1", roles=frozenset({MANAGER, WORKER}))
    state = a_state(nodes=[a_node("w1")])

    assert authorization.with_current_roles(demoted, state) == replace(
        demoted, roles=frozenset({WORKER})
    )
    assert authorization.with_current_roles(ANNA, state) == ANNA


@pytest.mark.parametrize(
    ("caller", "sentence"),
    [
        (
            ApiCaller(name="gone", roles=frozenset({MANAGER})),
            "gone is not a node of this cluster: it was removed",
        ),
        (
            replace(ANNA, forwarded=True, via="gone"),
            "this node is no longer a manager; try another manager",
        ),
        (
            replace(ANNA, forwarded=True, via="w1"),
            "this node is no longer a manager; try another manager",
        ),
    ],
)
def test_a_former_manager_cannot_forward_calls(caller: ApiCaller, sentence: str) -> None:
    with pytest.raises((PermissionDenied, Unavailable)) as refused:
        authorization.with_current_roles(caller, a_state(nodes=[a_node("w1")]))

    assert str(refused.value) == sentence


@pytest.mark.parametrize(
    ("caller", "roles"),
    [
        (replace(ANNA, access="id of anna"), {"viewer"}),
        (replace(ANNA, access="gone"), None),
        (replace(ANNA, name="ben"), None),
        (ANNA, {"operator"}),
        (replace(ROOT, name="ben"), {"operator"}),
    ],
)
def test_a_user_has_the_current_role_of_the_credential(
    caller: ApiCaller, roles: set[str] | None
) -> None:
    """Certificates that predate credential IDs are matched by name. Root needs no credential."""
    before = replace(an_access("ben"), id=id_before("ben"), revoked=True)
    state = a_state(accesses=[an_access("anna", role=AccessRole.VIEWER), before])

    if roles is None:
        with pytest.raises(PermissionDenied, match=r"^the credential of .* was revoked$"):
            authorization.with_current_roles(caller, state)
    else:
        assert authorization.with_current_roles(caller, state).roles == roles


def test_a_worker_cannot_forward_an_identity() -> None:
    call = Call("ipv4:192.0.2.1:5", a_certificate(WORKER), **claim_for(ANNA))

    assert caller_of(call) == ApiCaller(name="n1", roles=frozenset({WORKER}))


@pytest.mark.parametrize(
    ("caller", "method"),
    [(ROOT, EXEC), (ApiCaller(), methods.BY_NAME["Membership", "Join"]), (ANNA, EXEC)],
)
def test_a_required_role_grants_access(caller: ApiCaller, method: Method) -> None:
    authorization.require(caller, method)


def test_another_role_is_denied() -> None:
    worker = ApiCaller(name="n1", roles=frozenset({WORKER}))

    with pytest.raises(PermissionDenied) as refused:
        authorization.require(worker, EXEC)

    assert str(refused.value) == "Exec requires the role manager or operator, but n1 is worker"


def test_a_certificate_without_a_credential_expires_on_an_open_connection() -> None:
    certificate = certificates.sign_operator(AUTHORITY, CSR, name="anna", now=NOON)
    anna = authorization.holder_of(certificate)

    assert authorization.authorized(EXEC, anna, a_state(), NOON) == anna
    with pytest.raises(Unauthenticated, match="the credential of anna expired"):
        authorization.authorized(EXEC, anna, a_state(), certificates.valid_until(certificate))


def test_an_anonymous_caller_is_asked_for_a_certificate() -> None:
    with pytest.raises(Unauthenticated) as refused:
        authorization.require(ApiCaller(), EXEC)

    assert str(refused.value) == "Exec requires a client certificate issued by this cluster"
