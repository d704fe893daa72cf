"""Creates the identity CA, and signs the certificates of tasks as SPIFFE X509-SVIDs.

All keys are EC P-256. A task's subject has its service as CN and the cluster ID as O. Proxies
authorize callers by that CN, because HAProxy before 3.1 cannot read the URI. This module stores
nothing, and `manager/workers/identities.py` decides who gets a certificate.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from warren.model import identities
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.identity_ca import BACKDATED
from warren.pki import certificates
from warren.pki.certificates import ClusterCa

_USAGES = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])


def create_ca(cluster_id: str, now: datetime) -> ClusterCa:
    """Creates a self-signed identity CA."""
    key = certificates.new_key()
    private = certificates.load_key(key)
    identifier = x509.SubjectKeyIdentifier.from_public_key(private.public_key())
    # Some TLS libraries find an issuer by its name alone, so two CAs in a bundle need two names.
    name = _name(f"Warren identity CA {identifier.digest.hex()[:8]}", cluster_id)
    trust_domain = x509.UniformResourceIdentifier(f"spiffe://{cluster_id}")
    certificate = (
        _builder(name, name, private.public_key(), now, now + certificates.CA_LIFETIME)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(certificates.key_usage(signs_certificates=True), critical=True)
        .add_extension(x509.SubjectAlternativeName([trust_domain]), critical=False)
        .sign(private, hashes.SHA256())
    )
    return ClusterCa(cluster_id=cluster_id, certificate=_pem(certificate), key=key)


def validity(certificate: str) -> tuple[datetime, datetime]:
    """Returns when a certificate, or the first in a bundle, was issued and when it expires."""
    loaded = x509.load_pem_x509_certificate(certificate.encode())
    return loaded.not_valid_before_utc + BACKDATED, loaded.not_valid_after_utc


class IdentitySigner:
    """Signs with one CA, whose key it parses only once."""

    def __init__(self, ca: ClusterCa) -> None:
        self._cluster_id = ca.cluster_id
        self._issuer = x509.load_pem_x509_certificate(ca.certificate.encode())
        self._key = certificates.load_key(ca.key)
        self._key_id = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())

    def sign(
        self,
        public_key: str,
        *,
        service: str,
        dns_names: Sequence[str],
        now: datetime,
        lifetime: timedelta,
    ) -> str:
        """Issues a task's certificate, which never outlasts the CA.

        Raises InvalidInput for an unsuitable key, and FailedPrecondition if the CA has expired.
        """
        ca_end = self._issuer.not_valid_after_utc
        if ca_end <= now:
            raise FailedPrecondition("the identity CA has expired; run warren identity rotate-ca")
        uri = x509.UniformResourceIdentifier(identities.spiffe_id(self._cluster_id, service))
        names = x509.SubjectAlternativeName([uri, *map(x509.DNSName, dns_names)])
        subject, key = _name(service, self._cluster_id), _load_public_key(public_key)
        return _pem(
            _builder(subject, self._issuer.subject, key, now, min(now + lifetime, ca_end))
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(certificates.key_usage(signs_certificates=False), critical=True)
            .add_extension(_USAGES, critical=False)
            .add_extension(names, critical=False)
            .add_extension(self._key_id, critical=False)
            .sign(self._key, hashes.SHA256())
        )


def _load_public_key(text: str) -> ec.EllipticCurvePublicKey:
    try:
        key = serialization.load_pem_public_key(text.encode())
    except (ValueError, UnsupportedAlgorithm) as error:
        raise InvalidInput("is not a PEM-encoded public key", path="public_key") from error
    if not isinstance(key, ec.EllipticCurvePublicKey) or not isinstance(key.curve, ec.SECP256R1):
        raise InvalidInput("must be an EC P-256 key", path="public_key")
    return key


def _builder(
    subject: x509.Name,
    issuer: x509.Name,
    key: ec.EllipticCurvePublicKey,
    now: datetime,
    end: datetime,
) -> x509.CertificateBuilder:
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - BACKDATED)
        .not_valid_after(end)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _name(common: str, cluster_id: str) -> x509.Name:
    return x509.Name(
        [
            x509.NameAttribute(NameOID.ORGANIZATION_NAME, cluster_id),
            x509.NameAttribute(NameOID.COMMON_NAME, common),
        ]
    )


def _pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(serialization.Encoding.PEM).decode()
