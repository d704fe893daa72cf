"""Tests the early renewal of certificates at a user's request."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.certificates import actions
from warren.model.certificates import AcmeSettings, Certificate, CertificateState
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.routes import Route
from warren.state.cluster import ClusterState
from warren.testing.builders import a_certificate, a_node, a_service, a_state, at, certificate_facts

NOW = at(86_400 * 10)
ISSUED = a_certificate(state=CertificateState.ISSUED, number=1, facts=certificate_facts(90))
FAILED = a_certificate("api.example", state=CertificateState.FAILED, failures=2, reason="NXDOMAIN")
ORDERED = a_certificate("new.example", state=CertificateState.ORDERED)
OWN = replace(a_certificate(), secret="own", host="", state=CertificateState.OWN)
OLD = a_certificate("old.example", state=CertificateState.ISSUED)
ROUTES = (
    Route(host="shop.example"),
    Route(host="api.example"),
    Route(host="new.example"),
    Route(host="own.example", tls_secret="own"),
)


def a_cluster(email: str = "ops@shop.example") -> ClusterState:
    certificates = (ISSUED, FAILED, ORDERED, OWN, OLD)
    service = a_service("web", routes=ROUTES)
    return a_state(
        nodes=[a_node(edge=True)],
        services=[service],
        certificates=certificates,
        acme=AcmeSettings(email=email),
    )


def wanted(certificate: Certificate) -> Certificate:
    return replace(certificate, state=CertificateState.WANTED, since=NOW, reason="")


def test_renews_all_managed_certificates_except_those_being_ordered() -> None:
    renewed = actions.renew(a_cluster(), (), timedelta(), NOW)

    assert renewed == (wanted(FAILED), ORDERED, wanted(ISSUED))


def test_selects_certificates_by_host_secret_or_age() -> None:
    names = ("shop.example", ISSUED.secret)

    assert actions.renew(a_cluster(), names, timedelta(days=10), NOW) == (wanted(ISSUED),)
    assert actions.renew(a_cluster(), names, timedelta(days=11), NOW) == ()


@pytest.mark.parametrize(
    ("name", "email", "told"),
    [
        ("own", "a@b.c", "own: is user-provided; replace it with warren secret rotate own"),
        ("old.example", "a@b.c", "old.example: no route uses this certificate anymore"),
        (
            "shop.example",
            "",
            "shop.example: no certificate: set the cluster's acme.email or the route's tls_secret",
        ),
    ],
)
def test_explains_why_a_certificate_cannot_be_renewed(name: str, email: str, told: str) -> None:
    with pytest.raises(FailedPrecondition) as refused:
        actions.renew(a_cluster(email), (name,), timedelta(), NOW)

    assert str(refused.value) == told


def test_a_host_without_a_certificate_is_named() -> None:
    with pytest.raises(NotFound, match=r"^certificate for shop.exmaple not found$"):
        actions.renew(a_cluster(), ("shop.exmaple",), timedelta(), NOW)
