"""Reads the secrets that hold a certificate chain with its private key, or CA certificates.

Managers call this at Apply and for `certificate ls`, and edge nodes before they pass a certificate
to HAProxy. Each InvalidInput is a predicate ("holds …") that the caller puts after the secret's
name. The functions are pure.
"""

from base64 import urlsafe_b64encode
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.types import PublicKeyTypes

from warren.core.certificates import blocks, chains, strength
from warren.model.certificates import CertificateFacts, covers, summarize_names
from warren.model.errors import InvalidInput


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateBundle:
    """A certificate chain and its private key that HAProxy can serve."""

    facts: CertificateFacts
    subject: str
    missing_issuer: str
    """The name of the leaf's issuer if the chain lacks its certificate, and otherwise empty."""
    text: str = field(repr=False)
    """Normalized PEM: the leaf, the rest of the chain in order, and the key."""


def load(value: bytes) -> CertificateBundle:
    """Finds the leaf by the private key and orders the chain, or raises InvalidInput."""
    with _reading_certificates():
        certificates = _certificates(value)
        key = blocks.private_key(value)
        leaf = _leaf(certificates, _server_key(key))
        chain = chains.order_chain(leaf, certificates)
        for certificate in chain:
            strength.check_certificate(certificate)
        has_issuer = any(chains.is_issued_by(leaf, each) for each in chain)
        return CertificateBundle(
            facts=CertificateFacts(
                names=_names(leaf),
                not_before=leaf.not_valid_before_utc,
                not_after=leaf.not_valid_after_utc,
                identifier=_identifier(leaf),
            ),
            subject=chains.format_name(leaf.subject),
            missing_issuer="" if has_issuer else chains.format_name(leaf.issuer),
            text=_text(chain) + key,
        )


def read(value: bytes) -> CertificateFacts:
    """Returns the leaf certificate's metadata. Raises InvalidInput in the same cases as `load`."""
    return load(value).facts


def issuer(value: bytes, facts: CertificateFacts) -> str:
    """Returns who signed the certificate that `facts` describes, or "" if it cannot be read.

    Unlike `load`, it skips the private key, whose validation takes tens of milliseconds.
    """
    with suppress(InvalidInput), _reading_certificates():
        for each in _certificates(value):
            if (each.not_valid_after_utc, _names(each)) == (facts.not_after, facts.names):
                return chains.format_name(each.issuer)
    return ""


def validation_error(value: bytes, hosts: tuple[str, ...]) -> str:
    """Returns a one-line reason why the value cannot serve these hosts, or "" if it can."""
    try:
        bundle = load(value)
    except InvalidInput as error:
        return str(error)
    names = bundle.facts.names
    for host in hosts:
        if not names:
            return (
                f"holds a certificate ({bundle.subject}) with no DNS name as subject alternative "
                "name (SAN), and clients ignore the common name: "
                f"have it reissued with the SAN {host}"
            )
        if not covers(names, host):
            return f"holds a certificate for {summarize_names(names)}, not for {host}"
    return ""


def load_ca_bundle(value: bytes) -> str:
    """Returns all certificates of a CA bundle as normalized PEM, or raises InvalidInput."""
    with _reading_certificates():
        return _text(_certificates(value))


@contextmanager
def _reading_certificates() -> Iterator[None]:
    """Converts parsing errors to InvalidInput.

    The library parses names and extensions on first use, so any access can fail.
    """
    try:
        yield
    except (
        ValueError,
        x509.InvalidVersion,
        x509.DuplicateExtension,
        x509.UnsupportedGeneralNameType,
    ):
        raise InvalidInput("holds a certificate that cannot be read") from None


def _certificates(value: bytes) -> list[x509.Certificate]:
    return [x509.load_pem_x509_certificate(each.encode()) for each in blocks.certificates(value)]


def _server_key(block: str) -> PublicKeyTypes | None:
    """Returns the public part of a private key that a server can use."""
    try:
        key = serialization.load_pem_private_key(block.encode(), password=None).public_key()
    except UnsupportedAlgorithm:
        key = None
    except (ValueError, TypeError):
        raise InvalidInput("holds a private key that cannot be read") from None
    strength.check_server_key(key)
    return key


def _leaf(certificates: list[x509.Certificate], key: PublicKeyTypes | None) -> x509.Certificate:
    """Returns the certificate that matches the key, or the newest one if a renewal reused the
    key.
    """
    fitting = [each for each in certificates if strength.public_key(each) == key]
    if not fitting:
        raise InvalidInput("holds a private key that does not match the certificate")
    return max(fitting, key=lambda each: (bool(_names(each)), each.not_valid_after_utc))


def _text(certificates: Iterable[x509.Certificate]) -> str:
    return "".join(each.public_bytes(serialization.Encoding.PEM).decode() for each in certificates)


def _names(certificate: x509.Certificate) -> tuple[str, ...]:
    try:
        found = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
    except x509.ExtensionNotFound:
        return ()
    return tuple(name.lower() for name in found.value.get_values_for_type(x509.DNSName))


def _identifier(certificate: x509.Certificate) -> str:
    """Joins the issuer's key identifier and the serial number, as RFC 9773, 4.1 specifies."""
    number = certificate.serial_number
    serial = number.to_bytes(number.bit_length() // 8 + 1, "big", signed=True)
    key = chains.authority_key_id(certificate)
    return f"{_base64url(key)}.{_base64url(serial)}" if key else ""


def _base64url(data: bytes) -> str:
    return urlsafe_b64encode(data).rstrip(b"=").decode()
