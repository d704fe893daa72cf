"""Tests the identity CA and the SVIDs that it signs."""

from datetime import datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509 import verification
from cryptography.x509.oid import ExtendedKeyUsageOID
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.pki import certificates, identity_certificates
from warren.pki.identity_certificates import IdentitySigner
from warren.testing.builders import NOON

from tests.unit.manager.identity_kit import a_public_key

CA = identity_certificates.create_ca("c1", NOON)
CA_END = NOON + certificates.CA_LIFETIME
WEEK = timedelta(days=7)
P384_KEY = (
    ec.generate_private_key(ec.SECP384R1())
    .public_key()
    .public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    .decode()
)


def sign(service: str = "web", *, key: str = "", now: datetime = NOON) -> str:
    names = (service, f"*.{service}.c1.warren")
    return IdentitySigner(CA).sign(
        key or a_public_key(), service=service, dns_names=names, now=now, lifetime=WEEK
    )


def load(certificate: str) -> x509.Certificate:
    return x509.load_pem_x509_certificate(certificate.encode())


def verify(certificate: str, name: str, *, ca: str = CA.certificate, at: datetime = NOON) -> None:
    policy = verification.PolicyBuilder().store(verification.Store([load(ca)])).time(at)
    policy.build_server_verifier(x509.DNSName(name)).verify(load(certificate), [])


def test_a_certificate_is_an_svid() -> None:
    certificate = load(sign())

    find = certificate.extensions.get_extension_for_class
    names, usage = find(x509.SubjectAlternativeName).value, find(x509.KeyUsage)
    assert certificate.subject.rfc4514_string() == "CN=web,O=c1"
    assert names.get_values_for_type(x509.UniformResourceIdentifier) == ["spiffe://c1/service/web"]
    assert usage.critical
    assert (usage.value.digital_signature, usage.value.key_cert_sign) == (True, False)
    assert not find(x509.BasicConstraints).value.ca
    assert set(find(x509.ExtendedKeyUsage).value) == {
        ExtendedKeyUsageOID.SERVER_AUTH,
        ExtendedKeyUsageOID.CLIENT_AUTH,
    }
    assert identity_certificates.validity(sign()) == (NOON, NOON + WEEK)


def test_a_name_of_63_characters_is_verified_by_a_clock_that_is_five_minutes_behind() -> None:
    name = "a" * 63

    verify(sign(name), f"8080.{name}.c1.warren", at=NOON - timedelta(minutes=5))


def test_a_client_of_the_cluster_ca_does_not_take_a_task_for_a_manager() -> None:
    certificate = IdentitySigner(CA).sign(
        a_public_key(), service="manager", dns_names=["manager.warren"], now=NOON, lifetime=WEEK
    )
    cluster_ca = certificates.create_ca("c1", "warren", NOON).certificate

    verify(certificate, "manager.warren")
    with pytest.raises(verification.VerificationError):
        verify(certificate, "manager.warren", ca=cluster_ca)


def test_two_cas_of_a_cluster_have_different_names() -> None:
    other = identity_certificates.create_ca("c1", NOON)

    assert load(other.certificate).subject != load(CA.certificate).subject


def test_a_certificate_does_not_outlast_its_ca() -> None:
    assert identity_certificates.validity(sign(now=CA_END - timedelta(days=1)))[1] == CA_END
    with pytest.raises(FailedPrecondition, match="has expired; run warren identity rotate-ca"):
        sign(now=CA_END)


@pytest.mark.parametrize(
    ("key", "message"),
    [("ключ", "is not a PEM-encoded public key"), (P384_KEY, "must be an EC P-256 key")],
    ids=["text", "P-384"],
)
def test_an_unsuitable_key_is_refused(key: str, message: str) -> None:
    with pytest.raises(InvalidInput, match=message):
        sign(key=key)
