"""Renews this node's certificate and keeps its CA file up to date.

The certificate is renewed when a third of its lifetime remains, when the node's roles change, and
when the cluster's CA is rotated. A renewal does not interrupt the session.

The key never changes, so the certificate and key on disk always match. Each new connection reads
them again. This module parses the validity dates from DER itself, because `cryptography` uses as
much memory as the rest of the worker. That library is imported only to create a signing request.
"""

import asyncio
import base64
import logging
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import grpc

from warren.api import warren_pb2, warren_pb2_grpc
from warren.files import write_atomic
from warren.model.clusters import CaTrust
from warren.model.nodes import NodeRole
from warren.retrying import RetryBackoff

log = logging.getLogger(__name__)

CHECK_INTERVAL = timedelta(hours=1)
_RPC_TIMEOUT_SECONDS = 30

Roles = tuple[NodeRole, ...]
_SEQUENCE, _UTC_TIME, _GENERALIZED_TIME, _VERSION = 0x30, 0x17, 0x18, 0xA0


@dataclass(frozen=True, slots=True, kw_only=True)
class Validity:
    """The validity period of a certificate."""

    begin: datetime
    end: datetime

    @property
    def renew_at(self) -> datetime:
        """The time at which a third of the lifetime remains."""
        return self.end - (self.end - self.begin) / 3


@dataclass(frozen=True, slots=True, kw_only=True)
class IdentityFiles:
    """The paths of the node's CA bundle, certificate and key."""

    ca: Path
    certificate: Path
    key: Path

    def channel_credentials(self) -> grpc.ChannelCredentials:
        """Returns credentials for a new connection, read from the current files."""
        return grpc.ssl_channel_credentials(
            root_certificates=self.ca.read_bytes(),
            private_key=self.key.read_bytes(),
            certificate_chain=self.certificate.read_bytes(),
        )


def files(state_dir: Path) -> IdentityFiles:
    """Returns the paths of the identity files in the state directory."""
    pki = state_dir / "pki"
    return IdentityFiles(ca=pki / "ca.crt", certificate=pki / "node.crt", key=pki / "node.key")


class CertificateRenewer:
    """Renews the node certificate whenever it is due."""

    def __init__(
        self,
        identity: IdentityFiles,
        *,
        connect: Callable[[], grpc.aio.Channel],
        now: Callable[[], datetime],
        roles: Roles,
        certified: Callable[[Roles], None],
        ca_followed: Callable[[int], None] = lambda _: None,
    ) -> None:
        """Creates the renewer.

        `connect` returns a channel to any manager. `roles` are the roles in the current
        certificate. `certified` is called with the new roles as soon as the certificate on disk has
        them. `ca_followed` is called with the step of a CA rotation once the files on disk satisfy
        that step.
        """
        self._identity = identity
        self._connect = connect
        self._now = now
        self._roles = self._desired_roles = roles
        self._on_roles_certified = certified
        self._ca_followed = ca_followed
        self._trust: CaTrust | None = None
        self._changed = asyncio.Event()

    def set_roles(self, roles: Roles) -> None:
        """Sets the roles that the cluster has assigned to this node."""
        if roles and set(roles) != set(self._desired_roles):
            self._desired_roles = roles
            self._changed.set()

    def trust(self, desired: CaTrust) -> None:
        """Sets the CAs to trust and the CA that must sign the node certificate."""
        self._trust = desired
        self._changed.set()

    async def run(self) -> None:
        """Checks and renews the certificate until canceled."""
        retrying = RetryBackoff()
        while True:
            self._changed.clear()
            try:
                await self.renew_if_due()
            except (grpc.aio.AioRpcError, OSError, ValueError) as error:
                detail = error.details() if isinstance(error, grpc.aio.AioRpcError) else error
                log.warning("cannot renew the node certificate, will retry: %s", detail)
            if not (self._has_roles and self._is_signed):  # The cluster is waiting for these.
                await retrying.wait(self._changed.wait())
                continue
            retrying.succeeded()
            if self._trust is not None:
                self._ca_followed(self._trust.step)
            with suppress(TimeoutError):
                async with asyncio.timeout(CHECK_INTERVAL.total_seconds()):
                    await self._changed.wait()

    @property
    def _has_roles(self) -> bool:
        return set(self._roles) == set(self._desired_roles)

    @property
    def _is_signed(self) -> bool:
        """True if the certificate contains the key identifier of the CA that must sign it."""
        if self._trust is None:
            return True
        try:
            return bytes.fromhex(self._trust.signer) in _der(self._identity.certificate.read_text())
        except (OSError, ValueError):  # `renew_if_due` fails too, and that error is logged.
            return False

    def _store_ca(self, certificates: str) -> None:
        if self._identity.ca.read_text() != certificates:
            write_atomic(self._identity.ca, certificates.encode(), mode=0o644)
            log.info("the cluster's CA is being rotated: updated the trusted CA certificates")

    async def renew_if_due(self) -> bool:
        """Renews the certificate if it is due, and returns True if it was renewed."""
        if self._trust is not None:
            self._store_ca(self._trust.certificates)
        valid = validity(self._identity.certificate.read_text())
        desired = self._desired_roles
        if self._now() < valid.renew_at and self._has_roles and self._is_signed:
            return False
        request = warren_pb2.RenewCertificateRequest(csr=_signing_request(self._identity))
        async with self._connect() as channel:
            stub = warren_pb2_grpc.ManagersStub(channel)
            response = await stub.RenewCertificate(request, timeout=_RPC_TIMEOUT_SECONDS)
        renewed = validity(response.certificate)
        write_atomic(self._identity.certificate, response.certificate.encode())
        log.info("renewed the node certificate, valid until %s", renewed.end.date())
        if not self._has_roles:
            self._on_roles_certified(desired)
            self._roles = desired
            log.info("this node is now %s", " and ".join(role.value for role in desired))
        return True


def _der(pem: str) -> bytes:
    """Returns the DER encoding of the first certificate in `pem`."""
    body = pem.partition("-----BEGIN CERTIFICATE-----")[2].partition("-----END")[0]
    return base64.b64decode(body)


def validity(pem: str) -> Validity:
    """Returns the validity period of the first certificate in `pem`, or raises ValueError."""
    der = _der(pem)
    try:
        certificate, _ = _element(der, _SEQUENCE)
        fields, _ = _element(certificate, _SEQUENCE)
        if fields[0] == _VERSION:
            _, fields = _element(fields)
        for _ in ("serial number", "signature algorithm", "issuer"):
            _, fields = _element(fields)
        dates, _ = _element(fields, _SEQUENCE)
        begin, dates = _time(dates)
        end, _ = _time(dates)
    except IndexError:
        raise ValueError("the node certificate is corrupt") from None
    return Validity(begin=begin, end=end)


def expiry_of(path: Path) -> datetime | None:
    """Returns the expiry time of the certificate in a file, or None if it cannot be read."""
    try:
        return validity(path.read_text()).end
    except (OSError, ValueError):
        return None


def _element(der: bytes, tag: int | None = None) -> tuple[bytes, bytes]:
    """Returns the content of the first DER element and the bytes that follow it."""
    if tag is not None and der[0] != tag:
        raise ValueError("the node certificate is corrupt")
    length, begin = der[1], 2
    if length & 0x80:
        begin += length & 0x7F
        length = int.from_bytes(der[2:begin], "big")
    return der[begin : begin + length], der[begin + length :]


def _time(der: bytes) -> tuple[datetime, bytes]:
    text, rest = _element(der)
    form = {_UTC_TIME: "%y%m%d%H%M%SZ", _GENERALIZED_TIME: "%Y%m%d%H%M%SZ"}.get(der[0], "")
    return datetime.strptime(text.decode(), form).replace(tzinfo=UTC), rest


def _signing_request(identity: IdentityFiles) -> str:
    """Returns a signing request for the current subject, signed with the current key."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    key = serialization.load_pem_private_key(identity.key.read_bytes(), password=None)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise ValueError("the node key is not an elliptic-curve key")  # noqa: TRY004 - data, not type
    current = x509.load_pem_x509_certificates(identity.certificate.read_bytes())[0]
    builder = x509.CertificateSigningRequestBuilder().subject_name(current.subject)
    request = builder.sign(key, hashes.SHA256())
    return request.public_bytes(serialization.Encoding.PEM).decode()
