"""Tests issuing, renewing, listing and revoking credentials, also with older managers."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.accesses import AccessesApi
from warren.manager.authorization import ROOT, ApiCaller
from warren.model.accesses import Access, AccessRole
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, Unauthenticated
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.store.store import Store
from warren.testing.builders import NOON, an_access

from tests.unit.manager.manager_kit import M1, Kit, a_cluster_state, a_kit

CSR = certificates.signing_request(certificates.new_key(), "anna")
DAY = timedelta(days=1)
BOSS = replace(ROOT, call="0a1b")


@pytest.fixture
async def kit() -> AsyncIterator[Kit]:
    async with a_kit(a_cluster_state(nodes=[M1], accesses=[an_access("ben")])) as made:
        yield made


async def issue(
    kit: Kit, name: str = "anna", *, role: str = "OPERATOR", valid: timedelta | None = 30 * DAY
) -> warren_pb2.IssueOperatorCertificateResponse:
    request = warren_pb2.IssueOperatorCertificateRequest(
        csr=CSR, name=name, role=warren_pb2.AccessRole.Value(f"ACCESS_ROLE_{role}")
    )
    if valid is not None:
        request.valid.FromTimedelta(valid)
    return await AccessesApi(kit.context).issue_operator_certificate(request, BOSS)


async def revoke(kit: Kit, access: str) -> tuple[bool, int]:
    request = warren_pb2.RevokeAccessRequest(access=access)
    answer = await AccessesApi(kit.context).revoke_access(request, ROOT)
    return answer.changed, answer.revoked


async def test_a_credential_is_recorded_with_its_first_certificate(kit: Kit) -> None:
    answer = await issue(kit, role="VIEWER")

    subject = certificates.subject_of(answer.certificate)
    assert (subject.name, subject.roles, subject.access) == ("anna", ("viewer",), answer.access)
    assert certificates.renew_at(answer.certificate) - NOON < 20 * DAY
    assert (list(answer.endpoints), answer.cluster) == (["192.0.2.1:7443"], "warren")
    assert kit.state.accesses[answer.access] == Access(
        id=BOSS.mark,
        name="anna",
        role=AccessRole.VIEWER,
        issued_at=NOON,
        issued_by="root",
        valid=30 * DAY,
        expires_at=NOON + 30 * DAY,
    )


async def test_a_credential_is_valid_for_a_year_by_default(kit: Kit) -> None:
    """Clients of earlier releases send no lifetime and never renew their certificates."""
    answer = await issue(kit, valid=None)

    assert kit.state.accesses[answer.access].expires_at == NOON + 365 * DAY


@pytest.mark.parametrize("name", ["", "x" * 64, "anna,manager", "-"])
async def test_rejects_an_invalid_user_name(kit: Kit, name: str) -> None:
    with pytest.raises(InvalidInput, match=r"^name: .* is not a user"):
        await issue(kit, name)


@pytest.mark.parametrize("valid", [timedelta(seconds=5), 5000 * DAY])
async def test_rejects_a_credential_lifetime_out_of_range(kit: Kit, valid: timedelta) -> None:
    with pytest.raises(InvalidInput, match="valid: must be at least 10 minutes"):
        await issue(kit, valid=valid)


async def test_older_managers_do_not_lock_operators_out(kit: Kit) -> None:
    """Older managers cannot store credentials, so an operator gets the certificate that they would
    have issued.
    """
    kit.log.known_version = 4

    answer = await issue(kit)

    assert certificates.subject_of(answer.certificate).access == ""
    assert (answer.access, list(kit.state.accesses)) == ("", ["id of ben"])
    with pytest.raises(FailedPrecondition):
        await issue(kit, role="VIEWER")


async def test_a_credential_is_renewed_for_the_same_lifetime(kit: Kit) -> None:
    kit.clock.advance(20 * DAY)
    ben = ApiCaller(name="ben", roles=frozenset({"operator"}), access="id of ben")

    answer = await AccessesApi(kit.context).renew_access(
        warren_pb2.RenewAccessRequest(csr=CSR), ben
    )

    assert certificates.subject_of(answer.certificate).access == "id of ben"
    assert kit.state.accesses["id of ben"] == an_access("ben", expires_at=NOON + 50 * DAY)


async def test_a_certificate_without_a_credential_is_not_renewed(kit: Kit) -> None:
    old = ApiCaller(name="ben", roles=frozenset({"operator"}))

    with pytest.raises(FailedPrecondition, match="the certificate of ben cannot be renewed"):
        await AccessesApi(kit.context).renew_access(warren_pb2.RenewAccessRequest(csr=CSR), old)


async def test_credentials_are_revoked_by_id_or_by_user_name(kit: Kit) -> None:
    anna = (await issue(kit)).access

    by_id = await revoke(kit, anna)
    by_name, again = await revoke(kit, "ben"), await revoke(kit, "ben")

    assert (by_id, by_name, again) == ((True, 1), (True, 1), (False, 0))
    answer = await AccessesApi(kit.context).list_accesses(warren_pb2.ListAccessesRequest(), ROOT)
    left = [convert.from_message(access, Access) for access in answer.accesses]
    assert [(access.id, access.revoked) for access in left] == [("name:ben", True)]
    with pytest.raises(NotFound, match="credential name:carl not found"):
        await revoke(kit, "name:carl")


async def renew(kit: Kit, access: str) -> warren_pb2.IssueOperatorCertificateResponse:
    holder = ApiCaller(name="anna", roles=frozenset({"operator"}), access=access)
    request = warren_pb2.RenewAccessRequest(csr=CSR)
    return await AccessesApi(kit.context).renew_access(request, holder)


@pytest.mark.parametrize("head_start", range(8))
async def test_a_renewal_does_not_undo_a_concurrent_revocation(
    kit: Kit, monkeypatch: pytest.MonkeyPatch, head_start: int
) -> None:
    api, access, barrier = AccessesApi(kit.context), (await issue(kit)).access, Store.barrier
    holder = ApiCaller(name="anna", roles=frozenset({"operator"}), access=access)

    async def yielding_barrier(self: Store) -> ClusterState:
        await asyncio.sleep(0)
        return await barrier(self)

    monkeypatch.setattr(Store, "barrier", yielding_barrier)
    kit.clock.advance(DAY)
    renewal = asyncio.create_task(api.renew_access(warren_pb2.RenewAccessRequest(csr=CSR), holder))
    for _ in range(head_start):
        await asyncio.sleep(0)

    await api.revoke_access(warren_pb2.RevokeAccessRequest(access=access), ROOT)

    with suppress(FailedPrecondition):
        await renewal
    assert access not in kit.state.accesses


async def issue_until(kit: Kit, end: datetime) -> warren_pb2.IssueOperatorCertificateResponse:
    request = warren_pb2.IssueOperatorCertificateRequest(
        csr=CSR, name="anna", valid=30 * DAY, not_after=end
    )
    return await AccessesApi(kit.context).issue_operator_certificate(request, BOSS)


async def test_no_renewal_passes_the_final_date(kit: Kit) -> None:
    end = NOON + 55 * DAY
    access, expiries = (await issue_until(kit, end)).access, []

    for days in (20, 20, 14):
        kit.clock.advance(days * DAY)
        certificate = (await renew(kit, access)).certificate
        expiries.append(certificates.valid_until(certificate))
        assert kit.state.accesses[access].expires_at == expiries[-1]
    kit.clock.advance(DAY)

    assert expiries == [NOON + 50 * DAY, end, end]
    with pytest.raises(Unauthenticated, match="the credential of anna expired"):
        await renew(kit, access)


async def test_the_final_date_must_be_in_the_future(kit: Kit) -> None:
    with pytest.raises(InvalidInput, match=r"^not_after: 2026-06-01T12:00.* has already passed"):
        await issue_until(kit, NOON)


@pytest.mark.parametrize("version", [4, 5, 6])
async def test_a_final_date_is_refused_while_a_manager_would_ignore_it(
    kit: Kit, version: int
) -> None:
    kit.log.known_version = version

    with pytest.raises(FailedPrecondition, match="not all managers"):
        await issue_until(kit, NOON + DAY)
