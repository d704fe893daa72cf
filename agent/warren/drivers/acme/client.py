"""Orders certificates from an ACME server (RFC 8555).

The client library is Certbot's. It is synchronous, so each request runs in a thread. Waiting
between requests is asynchronous, so it does not delay a manager's shutdown. The library uses a lot
of memory, so this module is imported only when a certificate is needed.
"""

import asyncio
import logging
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from typing import Concatenate, ParamSpec, TypeVar

import requests
from acme import challenges, client, crypto_util, errors, messages
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from josepy import b64, json_util, jwk
from josepy.errors import Error as JoseError

from warren.drivers.acme.acme_transport import (
    AcmeTransport,
    describe_problem,
    one_line,
    retry_after,
)
from warren.drivers.host import commands
from warren.model.certificates import AcmeSettings, RenewalWindow
from warren.model.errors import AuthorityUnavailable, DriverError
from warren.model.services import Secret

logger = logging.getLogger(__name__)

T = TypeVar("T")
P = ParamSpec("P")

POLL_INTERVAL = 1.0
"""The minimum interval between two polls of an order, in seconds."""
POLL_INTERVAL_MAX = 60.0
"""The maximum poll interval that a Retry-After header can request, in seconds."""
HOOK_TIMEOUT = timedelta(minutes=5)
"""The timeout for the DNS hook, which may wait until the record has reached all DNS servers."""
ORDER_TIMEOUT = timedelta(minutes=2)
"""The time an order may take to complete after the last challenge response."""
_TRANSIENT_CODES = ("badNonce", "orderNotReady", "rateLimited", "serverInternal")
"""The error codes (RFC 8555, section 6.7) after which an order is still usable."""


class Acme:
    """An account on an ACME server."""

    def __init__(self, settings: AcmeSettings, key: Secret, binding: str = "") -> None:
        """Takes an optional external account binding, in the form `KEY_ID HMAC_KEY`."""
        self._settings = settings
        self._key = jwk.JWKEC(key=load_pem_private_key(key.encode(), password=None))
        self._binding = binding
        self._client: _Client | None = None

    @property
    def thumbprint(self) -> str:
        """The account key's thumbprint, which edge nodes include in HTTP-01 responses."""
        return b64.b64encode(self._key.thumbprint()).decode()

    async def order(self, host: str, replaces: str = "") -> str:
        """Creates an order and returns its URL. `replaces` identifies the certificate to renew."""
        return await self._request(_Client.order, host, self._settings.profile, replaces)

    async def complete(self, url: str, key: Secret) -> str:
        """Completes the order's challenges and returns the certificate chain in PEM format.

        The call can be repeated with the same key, including by another manager.
        """
        order, _ = await self._request(_Client.poll_order, url)
        if order.status != messages.STATUS_PENDING and not self._settings.dns_hook:
            return await self._finish(url, key)
        async with self._solve_challenges(order):
            return await self._finish(url, key)

    async def renewal_window(self, identifier: str) -> RenewalWindow | None:
        """Returns the renewal window that the CA suggests, or None if it suggests none."""
        return await self._request(_Client.renewal_window, identifier)

    @asynccontextmanager
    async def _solve_challenges(self, order: messages.Order) -> AsyncIterator[None]:
        """Responds to the order's challenges and keeps their DNS records until the block exits.

        It also removes the records of challenges that an earlier leader has answered.
        """
        records: list[tuple[str, str]] = []
        leftovers: list[tuple[str, str]] = []
        pending: list[messages.ChallengeBody] = []
        for url in order.authorizations:
            found = await self._request(_Client.authorization, url)
            answered = [each for each in found.challenges if each.status != messages.STATUS_PENDING]
            leftovers += self._records(found, answered)
            if found.status == messages.STATUS_PENDING:
                challenge = _select_challenge(found, self._settings)
                # A CA may refuse a second response to a challenge that it is still validating.
                if challenge.status == messages.STATUS_PENDING:
                    pending.append(challenge)
                records += self._records(found, [challenge])
        try:
            for record in records:
                await self._run_hook("set", *record)
            for challenge in pending:
                response = challenge.chall.response(self._key)
                await self._request(_Client.answer_challenge, challenge, response)
            yield
        finally:
            # After a cancellation, the next leader may already rely on the same records.
            if not isinstance(sys.exception(), asyncio.CancelledError):
                for record in dict.fromkeys(records + leftovers):
                    await self._remove_record(*record)

    def _records(
        self, found: messages.Authorization, offered: Iterable[messages.ChallengeBody]
    ) -> list[tuple[str, str]]:
        """Returns the name and value of the TXT record of each DNS challenge."""
        return [
            (each.validation_domain_name(found.identifier.value), each.validation(self._key))
            for each in (body.chall for body in offered)
            if isinstance(each, challenges.DNS01)
        ]

    async def _finish(self, url: str, key: Secret) -> str:
        deadline = time.monotonic() + ORDER_TIMEOUT.total_seconds()
        while True:
            order, delay = await self._request(_Client.poll_order, url)
            if order.status == messages.STATUS_VALID:
                return await self._request(_Client.download, order)
            if order.status == messages.STATUS_INVALID:
                reason = await self._request(_Client.reason, order)
                raise DriverError(reason or "the CA rejected the order without giving a reason")
            if order.status == messages.STATUS_READY:
                await self._request(_Client.finalize, url, order, key)
            if time.monotonic() >= deadline:
                raise await self._timeout_error(order)
            await asyncio.sleep(delay)

    async def _timeout_error(self, order: messages.Order) -> DriverError:
        """Returns the error for an order that is neither valid nor invalid after
        `ORDER_TIMEOUT`.
        """
        # step-ca leaves an order pending after a failed validation; only the challenge says why.
        is_pending = order.status == messages.STATUS_PENDING
        if is_pending and (reason := await self._request(_Client.reason, order)):
            return DriverError(reason)
        if order.expires is not None and order.expires <= datetime.now(UTC):
            return DriverError("the order expired before the CA completed it")
        minutes = ORDER_TIMEOUT / timedelta(minutes=1)
        return AuthorityUnavailable(f"the CA did not complete the order within {minutes:.0f} min")

    async def _remove_record(self, name: str, value: str) -> None:
        """Removes a DNS record and only logs a failure, so that it cannot mask the order's
        error.
        """
        try:
            await self._run_hook("unset", name, value)
        except DriverError as error:
            logger.warning("%s", error)

    async def _run_hook(self, verb: str, name: str, value: str) -> None:
        command = (self._settings.dns_hook, verb, name, value)
        code, _, stderr = await commands.run_with_stderr(command, timeout=HOOK_TIMEOUT)
        if code:
            # The last line of a traceback is the one that has the cause.
            reason = stderr.strip().rpartition("\n")[2] or "no reason given"
            raise DriverError(f"{command[0]} {verb} {name}: exit code {code}: {reason}")

    async def _request(
        self, operation: "Callable[Concatenate[_Client, P], T]", *args: P.args, **values: P.kwargs
    ) -> T:
        return await asyncio.to_thread(
            self._request_sync, lambda acme: operation(acme, *args, **values)
        )

    def _request_sync(self, operation: "Callable[[_Client], T]") -> T:
        directory_url = self._settings.directory_url
        try:
            acme = self._client = self._client or self._connect(directory_url)
            return operation(acme)
        except messages.Error as error:
            if error.code == "accountDoesNotExist":
                self._client = None
            kind = AuthorityUnavailable if error.code in _TRANSIENT_CODES else DriverError
            raise kind(describe_problem(error)) from error
        except requests.exceptions.SSLError as error:
            text = (
                f"{directory_url}: the server's certificate is not trusted; set acme.ca of the "
                "cluster to its CA certificate"
            )
            raise AuthorityUnavailable(text) from error
        except requests.exceptions.RequestException as error:
            text = f"cannot reach {directory_url} ({type(error).__name__})"
            raise AuthorityUnavailable(text) from error
        except (errors.Error, JoseError, ValueError, KeyError, AttributeError, TypeError) as error:
            text = one_line(str(error)) or type(error).__name__
            raise AuthorityUnavailable(
                f"{directory_url} returned an invalid ACME response: {text}"
            ) from error

    def _connect(self, directory_url: str) -> "_Client":
        """Returns a client for our key's account, and creates the account if necessary."""
        network = AcmeTransport(self._key, self._settings.ca)
        acme = _Client(client.ClientV2.get_directory(directory_url, network), network)
        acme.register(self._settings.email, self._binding)
        return acme


class _Client(client.ClientV2):
    """Extends the library's client with order lookup by URL and with ARI (RFC 9773)."""

    def register(self, email: str, binding: str) -> None:
        """Registers the account, or uses the existing account for this key."""
        bound = None
        if binding:
            name, _, secret = " ".join(binding.split()).partition(" ")
            if not secret or " " in secret:
                raise DriverError("acme.binding_secret must contain two words: KEY_ID HMAC_KEY")
            assert self.net.key is not None
            public = self.net.key.public_key()
            bound = messages.ExternalAccountBinding.from_data(public, name, secret, self.directory)
        account = messages.NewRegistration.from_data(
            email=email, external_account_binding=bound, terms_of_service_agreed=True
        )
        try:
            self.new_account(account)
        except errors.ConflictError as known:
            self.net.account = messages.RegistrationResource(
                uri=known.location, body=messages.Registration()
            )
            self._update_contact(known.location, account.contact)

    def _update_contact(self, account: str, contact: tuple[str, ...]) -> None:
        """Updates the account's contact address if it has changed."""
        current = self._post_as_get(account).json().get("contact") or ()
        if tuple(current) != tuple(contact):
            self._post(account, messages.UpdateRegistration(contact=contact))

    def order(self, host: str, profile: str, replaces: str) -> str:
        """Creates an order and returns its URL."""
        identifier = messages.Identifier(typ=messages.IDENTIFIER_FQDN, value=host)
        known = replaces if "renewalInfo" in self.directory.to_partial_json() else ""
        order = _NewOrder(identifiers=[identifier], profile=profile or None, replaces=known or None)
        try:
            response = self._post(self.directory["newOrder"], order)
        except (messages.Error, errors.ConflictError, DriverError) as error:
            # A CA rejects `replaces` if the certificate is unknown, belongs to another account, or
            # has already been replaced. The status codes for this differ between CAs.
            if not known or (isinstance(error, AuthorityUnavailable) and error.retry_after):
                raise
            response = self._post(self.directory["newOrder"], order.update(replaces=None))
        address: str = response.headers["Location"]
        return address

    def poll_order(self, url: str) -> tuple[messages.Order, float]:
        """Returns the order and the number of seconds to wait before the next poll."""
        response = self._post_as_get(url)
        requested = (retry_after(response) or timedelta()).total_seconds()
        return messages.Order.from_json(response.json()), min(
            max(requested, POLL_INTERVAL), POLL_INTERVAL_MAX
        )

    def authorization(self, url: str) -> messages.Authorization:
        """Fetches an authorization, which lists the challenges for one host name."""
        found: messages.Authorization = messages.Authorization.from_json(
            self._post_as_get(url).json()
        )
        return found

    def finalize(self, url: str, order: messages.Order, key: Secret) -> None:
        """Submits a certificate signing request for the key."""
        request = crypto_util.make_csr(key.encode(), [each.value for each in order.identifiers])
        self.begin_finalization(
            messages.OrderResource(uri=url, body=order, csr_pem=request, authorizations=())
        )

    def download(self, order: messages.Order) -> str:
        """Downloads the certificate chain."""
        return self._post_as_get(order.certificate).text

    def reason(self, order: messages.Order) -> str:
        """Returns the error of a challenge or of the order, or an empty string."""
        for url in order.authorizations:
            for challenge in self.authorization(url).challenges:
                if challenge.error is not None:
                    return describe_problem(challenge.error)
        return describe_problem(order.error) if order.error is not None else ""

    def renewal_window(self, identifier: str) -> RenewalWindow | None:
        """Fetches the suggested renewal window (RFC 9773), if the server supports it."""
        base = self.directory.to_partial_json().get("renewalInfo")
        if not base or not identifier:
            return None
        response = self.net.get(f"{base.rstrip('/')}/{identifier}", content_type="application/json")
        window = messages.RenewalInfo.from_json(response.json()).suggested_window
        return RenewalWindow(start=window.start, end=window.end)


class _NewOrder(messages.NewOrder):
    replaces: str | None = json_util.field("replaces", omitempty=True)


def _select_challenge(
    found: messages.Authorization, settings: AcmeSettings
) -> messages.ChallengeBody:
    """Selects HTTP-01, which edge nodes serve, or DNS-01, which the hook serves."""
    uses_dns = found.wildcard or settings.uses_dns(found.identifier.value)
    kind = challenges.DNS01 if uses_dns else challenges.HTTP01
    for each in found.challenges:
        if isinstance(each.chall, kind):
            return each
    raise DriverError(f"the CA offers no {kind.typ} challenge for {found.identifier.value}")
