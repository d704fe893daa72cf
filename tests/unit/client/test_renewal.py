"""Tests the automatic renewal of a context's certificate."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from warren.api import context_fingerprint
from warren.client import connect, contexts, issuing, renewal
from warren.client.answers import OperatorCertificate
from warren.client.connection import Connection
from warren.client.contexts import Context
from warren.manager.context import ManagerContext
from warren.model.accesses import AccessRole
from warren.model.errors import Unavailable
from warren.pki import certificates
from warren.testing.builders import NOON, an_access

from tests.harness.in_memory.manager import InMemoryManager

AUTHORITY = certificates.create_ca("c1", "warren", NOON)
KEY = certificates.new_key()
FIRST = certificates.sign_user(
    AUTHORITY, certificates.signing_request(KEY, "demo"), an_access(), NOON
)
DUE = certificates.renew_at(FIRST)
DAY = timedelta(days=1)


class FakeRenewalClient:
    """A fake client that supports only certificate renewal."""

    def __init__(self, context: str, now: datetime, *, is_there: bool = True) -> None:
        self.connection: Any = SimpleNamespace(context=context)
        self.mark = ""
        self.now, self.is_there = now, is_there

    def go_on_with(self, connection: Connection) -> None:
        self.connection = connection

    def renew_access(self, csr: str) -> OperatorCertificate:
        if not self.is_there:
            raise Unavailable("no manager answers")
        return OperatorCertificate(
            certificate=certificates.sign_user(AUTHORITY, csr, an_access(), self.now),
            ca_certificate=AUTHORITY.certificate,
            endpoints=("192.0.2.3:7443",),
            cluster="warren",
        )


@pytest.fixture
def demo(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Context:
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path))
    context = Context(
        cluster="warren",
        endpoints=("192.0.2.1:7443",),
        ca_cert=AUTHORITY.certificate,
        client_cert=FIRST,
        client_key=KEY,
        renew_at=renewal.due(FIRST),
    )
    contexts.save("demo", context)
    return context


def renew(cluster: FakeRenewalClient) -> bool:
    return renewal.renew(cluster, cluster.now)


def test_a_certificate_is_renewed_in_the_last_third_of_its_lifetime(demo: Context) -> None:
    early = renew(FakeRenewalClient("demo", DUE - DAY))
    unchanged = contexts.load("demo")
    late = renew(FakeRenewalClient("demo", DUE + DAY))
    after = contexts.load("demo")

    assert (early, unchanged, late) == (False, demo, True)
    assert after.endpoints == ("192.0.2.3:7443",)
    assert after.client_key == demo.client_key
    assert certificates.renew_at(after.client_cert).isoformat() == after.renew_at
    assert datetime.fromisoformat(after.renew_at) > DUE + 20 * DAY


def test_a_certificate_is_renewed_when_the_cluster_has_another_ca_or_other_managers(
    demo: Context,
) -> None:
    cluster = FakeRenewalClient("demo", DUE - DAY)
    cluster.mark = context_fingerprint.fingerprint(AUTHORITY.certificate, ["192.0.2.3:7443"])

    renewed = [renew(cluster), renew(cluster)]

    after = contexts.load("demo")
    assert renewed == [True, False]
    assert (after.mark, after.endpoints) == (cluster.mark, ("192.0.2.3:7443",))
    assert cluster.connection.credentials.client_cert == after.client_cert != demo.client_cert


def test_a_due_context_is_renewed_before_a_stream_opens(
    manager: InMemoryManager, endpoint: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    endpoints = (manager.listen_tls(),)
    monkeypatch.setattr(ManagerContext, "client_endpoints", lambda _: endpoints)
    with connect(endpoints=[endpoint]) as root:
        issued = issuing.issue(root, "vera", role=AccessRole.VIEWER, valid=DAY)
    contexts.save("vera", replace(issued, renew_at=NOON.isoformat()))

    with connect(context="vera") as vera:
        list(vera.events())

        assert manager.calls[-2:] == ["RenewAccess", "Events"]


def test_an_expired_certificate_gives_way_to_one_that_another_command_has_renewed(
    demo: Context,
) -> None:
    request, now = certificates.signing_request(KEY, "demo"), datetime.now(UTC)
    old, new = (
        certificates.sign_user(AUTHORITY, request, an_access(), at) for at in (now - 31 * DAY, now)
    )
    contexts.save("demo", replace(demo, client_cert=old))
    client = connect(context="demo")
    contexts.save("demo", replace(demo, client_cert=new))

    renewal.replace_if_expired(client)

    assert client.connection.credentials is not None
    assert client.connection.credentials.client_cert == new


def test_a_failed_renewal_is_left_to_the_next_use(demo: Context) -> None:
    assert not renew(FakeRenewalClient("demo", DUE + DAY, is_there=False))
    assert not renew(FakeRenewalClient("gone", DUE + DAY))
    assert not renew(FakeRenewalClient("", DUE + DAY))
    assert contexts.load("demo") == demo


def test_a_certificate_without_a_credential_is_never_due() -> None:
    request = certificates.signing_request(KEY, "anna")
    old = certificates.sign_operator(AUTHORITY, request, name="anna", now=datetime.now(UTC))

    assert renewal.due(old) == ""
