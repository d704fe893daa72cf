"""Creates and inspects the cluster's X.509 keys, signing requests and certificates.

The first manager, joining hosts and signing managers use it. All keys are EC P-256. The subject
holds the whole identity: CN is the node ID or user name, O is the cluster ID, and there is one OU
per role. A user's subject also has the credential ID as its serial number. This module stores
nothing.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import lru_cache
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from warren.api import methods
from warren.model.accesses import Access
from warren.model.errors import InvalidInput
from warren.model.services import Secret

CA_LIFETIME = timedelta(days=3650)
NODE_LIFETIME = timedelta(days=90)
OPERATOR_LIFETIME = timedelta(days=365)
PEER_LIFETIME = timedelta(days=365)

OPERATOR = methods.OPERATOR
"""The role in an operator's certificate. Nodes have the roles of `NodeRole`."""

_BACKDATED = timedelta(minutes=10)
"""Certificates are backdated so that a host whose clock is behind accepts them immediately."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterCa:
    """A cluster's CA certificate and signing key, both in PEM format."""

    cluster_id: str
    certificate: str
    key: Secret


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateSubject:
    """The identity in a certificate."""

    name: str
    """The node ID or the user name."""
    cluster_id: str
    roles: tuple[str, ...]
    access: str = ""
    """The credential ID. It is empty for nodes, and for users' certificates from earlier
    releases.
    """


def create_ca(cluster_id: str, cluster: str, now: datetime) -> ClusterCa:
    """Creates a self-signed CA."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = _name(f"{cluster[:60]} CA", cluster_id, ())
    certificate = (
        _builder(name, name, key.public_key(), now, CA_LIFETIME)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(key_usage(signs_certificates=True), critical=True)
        .sign(key, hashes.SHA256())
    )
    return ClusterCa(cluster_id=cluster_id, certificate=_pem(certificate), key=_key_pem(key))


def new_key() -> Secret:
    """Returns a new private key in PEM format."""
    return _key_pem(ec.generate_private_key(ec.SECP256R1()))


def signing_request(key: Secret, name: str) -> str:
    """Returns a PKCS#10 request in PEM format. `name` is informational: the CA sets the subject."""
    private = load_key(key)
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    request = x509.CertificateSigningRequestBuilder().subject_name(subject)
    return request.sign(private, hashes.SHA256()).public_bytes(_PEM).decode()


def sign_node(
    authority: ClusterCa,
    request: str,
    *,
    node_id: str,
    name: str,
    roles: Sequence[str],
    now: datetime,
) -> str:
    """Issues a node's client and server certificate, valid for `<role>.warren` and its name."""
    names = [x509.DNSName(f"{role}.warren") for role in roles]
    return _sign(
        authority,
        request,
        _name(node_id, authority.cluster_id, roles),
        now,
        NODE_LIFETIME,
        alternative=x509.SubjectAlternativeName([*names, x509.DNSName(name)]),
    )


def sign_gateway(ca: ClusterCa, request: str, *, names: Sequence[str], now: datetime) -> str:
    """Issues a gateway's server certificate for these names and addresses.

    The certificate has no role, so it grants no access to the API.
    """
    return _sign(
        ca,
        request,
        _name(names[0][:64], ca.cluster_id, ()),
        now,
        NODE_LIFETIME,
        alternative=x509.SubjectAlternativeName([_alternative(name) for name in names]),
    )


def sign_operator(authority: ClusterCa, request: str, *, name: str, now: datetime) -> str:
    """Issues an operator certificate without a credential ID, as earlier releases did."""
    subject = _name(name, authority.cluster_id, (OPERATOR,))
    return _sign(authority, request, subject, now, OPERATOR_LIFETIME)


def sign_user(ca: ClusterCa, request: str, access: Access, now: datetime) -> str:
    """Issues a user's certificate, which is valid for client authentication only."""
    subject = _name(access.name, ca.cluster_id, (access.role.value,), access.id)
    return _sign(ca, request, subject, now, access.expiry_from(now) - now)


def sign_peer(ca: ClusterCa, request: str, *, name: str, access_id: str, now: datetime) -> str:
    """Issues the client certificate of a peering's dialer. `name` is the peering's name."""
    subject = _name(name, ca.cluster_id, (methods.PEER,), access_id)
    return _sign(ca, request, subject, now, PEER_LIFETIME)


@lru_cache(maxsize=256)
def subject_of(certificate: str) -> CertificateSubject:
    """Returns the identity in a PEM certificate. TLS verifies the signature; this does not."""
    subject = _load(certificate).subject
    return CertificateSubject(
        name=_attribute(subject, NameOID.COMMON_NAME)[0],
        cluster_id=_attribute(subject, NameOID.ORGANIZATION_NAME)[0],
        roles=tuple(_attribute(subject, NameOID.ORGANIZATIONAL_UNIT_NAME)),
        access="".join(_attribute(subject, NameOID.SERIAL_NUMBER)),
    )


def valid_since(certificate: str) -> datetime:
    """Returns the start of the certificate's validity period."""
    return _load(certificate).not_valid_before_utc


def valid_until(certificate: str) -> datetime:
    """Returns the end of the certificate's validity period."""
    return _load(certificate).not_valid_after_utc


def read_expiry(path: Path) -> datetime | None:
    """Returns the expiry of the certificate in `path`, or None if it cannot be read."""
    try:
        return _load(path.read_text()).not_valid_after_utc
    except (OSError, ValueError):
        return None


def renew_at(certificate: str) -> datetime:
    """Returns the renewal time, when a third of the certificate's lifetime remains."""
    loaded = _load(certificate)
    lifetime = loaded.not_valid_after_utc - loaded.not_valid_before_utc
    return loaded.not_valid_after_utc - lifetime / 3


def digest(certificate: str) -> bytes:
    """Returns the SHA-256 fingerprint of the certificate, or of the first one in a bundle."""
    return _load(certificate).fingerprint(hashes.SHA256())


def key_id(certificate: str) -> str:
    """Returns the subject key identifier in hex. Every certificate that the key signs contains
    it.
    """
    extensions = _load(certificate).extensions
    return extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value.digest.hex()


def requested_key_digest(request: str) -> str:
    """Returns the hexadecimal SHA-256 of the SubjectPublicKeyInfo in a signing request."""
    form = serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    return hashlib.sha256(_requested_key(request).public_bytes(*form)).hexdigest()


def cluster_id_from_der(data: bytes) -> str:
    """Returns the cluster ID in a DER certificate, or an empty string if it has none."""
    return "".join(
        _attribute(x509.load_der_x509_certificate(data).subject, NameOID.ORGANIZATION_NAME)
    )


def pem_from_der(data: bytes) -> str:
    return _pem(x509.load_der_x509_certificate(data))


_PEM = serialization.Encoding.PEM


def _sign(
    ca: ClusterCa,
    request: str,
    subject: x509.Name,
    now: datetime,
    lifetime: timedelta,
    alternative: x509.SubjectAlternativeName | None = None,
) -> str:
    issuer = _load(ca.certificate)
    usages = [ExtendedKeyUsageOID.CLIENT_AUTH]
    builder = _builder(subject, issuer.subject, _requested_key(request), now, lifetime)
    if alternative is not None:
        builder = builder.add_extension(alternative, critical=False)
        usages.append(ExtendedKeyUsageOID.SERVER_AUTH)
    certificate = (
        builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_issuer_key(issuer), critical=False)
        .add_extension(key_usage(signs_certificates=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        .sign(load_key(ca.key), hashes.SHA256())
    )
    return _pem(certificate)


def _alternative(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(name))
    except ValueError:
        return x509.DNSName(name)


def _requested_key(request: str) -> ec.EllipticCurvePublicKey:
    """Returns the request's public key, after verifying that the requester has the private key."""
    try:
        loaded = x509.load_pem_x509_csr(request.encode())
        key = loaded.public_key()
        proved = loaded.is_signature_valid
    except (ValueError, InvalidSignature) as error:
        raise InvalidInput(
            "is not a PEM-encoded certificate signing request", path="csr"
        ) from error
    if not proved:
        raise InvalidInput("is not signed by its own key", path="csr")
    if not isinstance(key, ec.EllipticCurvePublicKey) or not isinstance(key.curve, ec.SECP256R1):
        raise InvalidInput("must have an EC P-256 key", path="csr")
    return key


def _builder(
    subject: x509.Name,
    issuer: x509.Name,
    key: ec.EllipticCurvePublicKey,
    now: datetime,
    lifetime: timedelta,
) -> x509.CertificateBuilder:
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - _BACKDATED)
        .not_valid_after(now + lifetime)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _issuer_key(issuer: x509.Certificate) -> x509.AuthorityKeyIdentifier:
    identifier = issuer.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
    return x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identifier)


def key_usage(*, signs_certificates: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not signs_certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=signs_certificates,
        crl_sign=signs_certificates,
        encipher_only=False,
        decipher_only=False,
    )


def _name(common: str, cluster_id: str, roles: Sequence[str], access: str = "") -> x509.Name:
    return x509.Name(
        [
            x509.NameAttribute(NameOID.COMMON_NAME, common),
            x509.NameAttribute(NameOID.ORGANIZATION_NAME, cluster_id),
            *(x509.NameAttribute(NameOID.ORGANIZATIONAL_UNIT_NAME, role) for role in roles),
            *([x509.NameAttribute(NameOID.SERIAL_NUMBER, access)] if access else []),
        ]
    )


def _attribute(name: x509.Name, oid: x509.ObjectIdentifier) -> list[str]:
    return [str(attribute.value) for attribute in name.get_attributes_for_oid(oid)]


def _load(certificate: str) -> x509.Certificate:
    return x509.load_pem_x509_certificate(certificate.encode())


def load_key(key: str) -> ec.EllipticCurvePrivateKey:
    loaded = serialization.load_pem_private_key(key.encode(), password=None)
    assert isinstance(loaded, ec.EllipticCurvePrivateKey)
    return loaded


def _pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(_PEM).decode()


def _key_pem(key: ec.EllipticCurvePrivateKey) -> Secret:
    data = key.private_bytes(_PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return Secret(data.decode())
