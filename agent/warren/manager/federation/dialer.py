"""Keeps a stream open to the acceptor's leader, and renews the certificate that it uses.

Each round tries the acceptor's managers in turn, and follows a redirect to the leader. The wait
between rounds depends on why the last one failed.
"""

import asyncio
import logging
import random
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from enum import Enum, auto
from typing import Any

import grpc
from google.protobuf.message import DecodeError

from warren.api import channels, duplex, methods, status, warren_pb2
from warren.core.federation import catalog_checks, credentials, stream_problems
from warren.manager.context import ManagerContext
from warren.manager.federation import catalog_codec
from warren.manager.federation.session import PeerSession
from warren.manager.federation.stream import STREAM_ERRORS, PeerStream
from warren.model.backoff import Backoff
from warren.model.errors import InvalidInput
from warren.model.peerings import DialerCredential
from warren.pki import certificates
from warren.retrying import RetryBackoff
from warren.store.watch import wait_any_newer

logger = logging.getLogger(__name__)

CONNECT_TIMEOUT = timedelta(seconds=5)
RENEW_TIMEOUT = timedelta(seconds=10)
STABLE_AFTER = timedelta(seconds=10)
"""The age at which a stream resets the backoff. A younger one may be part of a failure loop."""
RENEWAL_CHECK_INTERVAL = timedelta(hours=1)
RENEWAL_BACKOFF = Backoff(first=timedelta(milliseconds=200), longest=timedelta(minutes=5))
_EXCHANGE = methods.BY_NAME["Peers", "Exchange"].path
_CA_BYTES_MAX = 16 * 2**10


class _End(Enum):
    """The way in which an attempt has ended."""

    UNREACHABLE = auto()
    UNTRUSTED = auto()
    UNSUPPORTED = auto()
    REFUSED = auto()
    PAUSED = auto()
    CLOSED = auto()


_ANSWERS = (_End.CLOSED, _End.PAUSED, _End.REFUSED)
"""The ends after which no other manager is tried."""
_RECONNECT = Backoff(first=timedelta(milliseconds=200), longest=timedelta(seconds=15), growth=1.5)
_RARELY = Backoff(first=timedelta(seconds=1), longest=timedelta(minutes=5))
_BACKOFFS = {
    _End.PAUSED: replace(_RECONNECT, longest=timedelta(seconds=3)),
    _End.REFUSED: _RARELY,
    _End.UNSUPPORTED: _RARELY,
}
_PROBLEMS = {
    _End.REFUSED: stream_problems.refused,
    _End.UNSUPPORTED: stream_problems.unsupported,
    _End.UNTRUSTED: stream_problems.untrusted,
}


class Dialer:
    """Dials the acceptor of one peering."""

    def __init__(
        self, context: ManagerContext, session: PeerSession, new_stream: Callable[[], PeerStream]
    ) -> None:
        self._context = context
        self._session = session
        self._new_stream = new_stream
        self._first = 0
        """The position of the manager with which the next round starts."""

    async def run(self) -> None:
        """Dials until canceled. A paused peering dials nobody."""
        session, failures, last = self._session, 0, _End.CLOSED
        while True:
            while session.peering.spec.paused:
                await session.changes.wait_newer(session.changes.count)
            started = time.monotonic()
            end = await self._round()
            if end in _PROBLEMS:
                session.report(_PROBLEMS[end](session.name))
            is_stable = time.monotonic() - started > STABLE_AFTER.total_seconds()
            is_fresh = end is not last or (is_stable and end is _End.CLOSED)
            failures, last = 1 if is_fresh else failures + 1, end
            delay = replace(_BACKOFFS.get(end, _RECONNECT), failures=failures).length
            with suppress(TimeoutError):
                async with asyncio.timeout(delay.total_seconds() * random.uniform(0.5, 1)):
                    await self._wait_reason_to_retry()
                    failures = 0

    @property
    def _credential(self) -> DialerCredential:
        credential = self._session.peering.credential
        assert credential is not None
        return credential

    async def _wait_reason_to_retry(self) -> None:
        """Waits for a pause, a new credential, or a link that shows that the peer is back."""
        session = self._session
        credential, had_link = self._credential, self._has_link()
        while not session.peering.spec.paused and self._credential == credential:
            await session.changes.wait_newer(session.changes.count)
            if self._has_link() and not had_link:
                return
            had_link = self._has_link()

    def _has_link(self) -> bool:
        return any(link.up for link in self._session.peering.links)

    async def _round(self) -> _End:
        """Tries each manager until one answers for its cluster."""
        if certificates.valid_until(self._credential.certificate) <= self._context.now():
            self._session.report(stream_problems.expired(self._session.name))
            return _End.UNREACHABLE
        managers, ends, unlisted = self._credential.managers, set(), ""
        for _ in managers:
            # A stream usually breaks because its manager is gone, so the next one is tried first.
            address, self._first = managers[self._first % len(managers)], self._first + 1
            end, leader = await self._attempt(address)
            ends.add(end)
            if leader in managers:
                end, _ = await self._attempt(leader)
            elif leader:
                unlisted = leader
            if end in _ANSWERS:
                return end
        # This leader is new, or behind port forwarding, where its own address would time out.
        if unlisted and (end := (await self._attempt(unlisted))[0]) in _ANSWERS:
            return end
        # One address may have passed to a host of another cluster, so all must agree.
        return ends.pop() if len(ends) == 1 else _End.UNREACHABLE

    async def _attempt(self, address: str) -> tuple[_End, str]:
        """Holds a stream to one manager. Returns how it ended, and the leader that it named."""
        await self._session.connections.spend(0)
        if self._session.peering.spec.paused:
            return _End.CLOSED, ""
        pems = self._credential.ca_certificates, self._credential.key, self._credential.certificate
        tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
        async with channels.for_peer(address, tls) as channel:
            call: Any = channel.stream_stream(_EXCHANGE, None, None)(None)
            duplex.keep_status(call)
            try:
                async with asyncio.timeout(CONNECT_TIMEOUT.total_seconds()):
                    if status.SESSION_KEY not in (await call.initial_metadata() or ()):
                        return await _rejection(call)
                return await self._hold(channel, call, address), ""
            except (TimeoutError, *STREAM_ERRORS):
                return _End.UNREACHABLE, ""
            finally:
                call.cancel()

    async def _hold(self, channel: grpc.aio.Channel, call: Any, address: str) -> _End:
        stream = self._new_stream()
        logger.debug("peering %s: connected to %s", self._session.name, address)
        async with asyncio.TaskGroup() as group:
            renewing = group.create_task(self._keep_renewed(channel))
            await stream.run(aiter(call), call.write)
            renewing.cancel()
        return _End.PAUSED if stream.is_paused_by_peer else _End.CLOSED

    async def _keep_renewed(self, channel: grpc.aio.Channel) -> None:
        """Renews the certificate on the stream's own connection.

        That connection outlives a CA rotation, so even one without an overlap locks nobody out.
        """
        session, retrying = self._session, RetryBackoff(RENEWAL_BACKOFF)
        while True:
            if self._is_renewal_due():
                await self._renew(channel)
                # This also limits an acceptor whose certificates are always due.
                await retrying.wait()
                continue
            retrying.succeeded()
            seen = session.changes, session.changes.count
            await wait_any_newer(seen, timeout=RENEWAL_CHECK_INTERVAL.total_seconds())

    def _is_renewal_due(self) -> bool:
        credential, catalog = self._credential, self._session.peering.catalog
        if catalog is not None and credentials.has_other_signer(credential, catalog):
            return True
        return certificates.renew_at(credential.certificate) <= self._context.now()

    async def _renew(self, channel: grpc.aio.Channel) -> None:
        name, key = self._session.name, certificates.new_key()
        request = warren_pb2.RenewAccessRequest(csr=certificates.signing_request(key, name))
        call: Any = channel.unary_unary(methods.control("RenewAccess").path, None, None)
        try:
            data = await call(request.SerializeToString(), timeout=RENEW_TIMEOUT.total_seconds())
            response = warren_pb2.IssueOperatorCertificateResponse.FromString(data)
            for text in (response.certificate, response.ca_certificate):
                if not 0 < len(text) <= _CA_BYTES_MAX:
                    raise InvalidInput("the response has no usable certificate")
                catalog_codec.check_certificates(text, "certificate")
        except (grpc.aio.AioRpcError, DecodeError, InvalidInput) as error:
            reason = error.details() if isinstance(error, grpc.aio.AioRpcError) else error
            text = stream_problems.printable(str(reason))
            logger.warning("peering %s: could not renew the certificate: %s", name, text)
            return
        logger.info("peering %s: renewed the certificate", name)
        self._session.renew(
            replace(
                self._credential,
                certificate=response.certificate,
                ca_certificates=response.ca_certificate,
                key=key,
            )
        )


async def _rejection(call: Any) -> tuple[_End, str]:
    """Returns why a stream was not opened, and the leader that the manager named."""
    code, details = await call.code(), await call.details() or ""
    metadata = {key: value for key, value in await call.trailing_metadata() or ()}  # noqa: C416 - not a mapping
    leader = str(metadata.get(status.LEADER_KEY, ""))
    if catalog_checks.is_manager_address(leader):
        return _End.UNREACHABLE, leader
    if code in (grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNAUTHENTICATED):
        return _End.REFUSED, ""
    if code is grpc.StatusCode.UNIMPLEMENTED:
        return _End.UNSUPPORTED, ""
    return _End.UNTRUSTED if "CERTIFICATE_VERIFY_FAILED" in details else _End.UNREACHABLE, ""
