"""Certificates from an authority that speaks ACME (RFC 8555).

The library is Certbot's. It is synchronous, so each request runs in a thread; waits do not, so that
a manager that stops is not held up. Imported when there is something to order: it costs memory.
"""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from typing import Concatenate, ParamSpec, TypeVar

import requests
from acme import challenges, client, crypto_util, errors, messages
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from josepy import b64, json_util, jwk
from josepy.errors import Error as JoseError

from warren.drivers import commands
from warren.drivers.acme_network import Network, one_line, refusal, retry_after
from warren.model.certificates import AcmeSettings, RenewalWindow
from warren.model.errors import AuthorityUnavailable, DriverError
from warren.model.services import Secret

logger = logging.getLogger(__name__)

T = TypeVar("T")
P = ParamSpec("P")

POLL = 1.0
"""Seconds between two looks at an order."""
POLL_MAX = 60.0
"""The most seconds that a Retry-After can put between two looks."""
HOOK_WITHIN = timedelta(minutes=5)
"""A hook may wait until all name servers know the record."""
DONE_WITHIN = timedelta(minutes=2)
"""From the last proof on."""
_TRANSIENT_CODES = ("badNonce", "orderNotReady", "rateLimited", "serverInternal")
"""These errors of RFC 8555, 6.7 leave an order usable."""


class Acme:
    """An account at an authority."""

    def __init__(self, settings: AcmeSettings, key: Secret, binding: str = "") -> None:
        """`binding`: the words `KEY_ID HMAC_KEY`."""
        self._settings = settings
        self._key = jwk.JWKEC(key=load_pem_private_key(key.encode(), password=None))
        self._binding = binding
        self._client: _Client | None = None

    @property
    def thumbprint(self) -> str:
        """Of the account's key, as edge nodes answer with it."""
        return b64.b64encode(self._key.thumbprint()).decode()

    async def order(self, host: str, replaces: str = "") -> str:
        """Address of a new order. `replaces`: identifier of the certificate that it renews."""
        return await self._ask(_Client.order, host, self._settings.profile, replaces)

    async def complete(self, url: str, key: Secret) -> str:
        """Prove that the hosts of the order are ours, and get its certificate: the chain, PEM.

        May be repeated with the same key, also by another manager.
        """
        order, _ = await self._ask(_Client.look, url)
        if order.status == messages.STATUS_PENDING:
            async with self._proven(order):
                return await self._finish(url, key)
        return await self._finish(url, key)

    async def renewal_window(self, identifier: str) -> RenewalWindow | None:
        """When the authority would have the certificate renewed. None: it does not say."""
        return await self._ask(_Client.renewal_window, identifier)

    @asynccontextmanager
    async def _proven(self, order: messages.Order) -> AsyncIterator[None]:
        """Records are there until the authority has looked."""
        records: list[tuple[str, str]] = []
        proofs: list[messages.ChallengeBody] = []
        for url in order.authorizations:
            found = await self._ask(_Client.authorization, url)
            if found.status == messages.STATUS_PENDING:
                proof = _proof(found)
                # A CA may refuse a second response to a challenge that it is still validating.
                if proof.status == messages.STATUS_PENDING:
                    proofs.append(proof)
                if isinstance(proof.chall, challenges.DNS01):
                    name = proof.chall.validation_domain_name(found.identifier.value)
                    records.append((name, proof.chall.validation(self._key)))
        try:
            for record in records:
                await self._hook("set", *record)
            for proof in proofs:
                answer = proof.chall.response(self._key)
                await self._ask(_Client.answer_challenge, proof, answer)
            yield
        finally:
            for record in records:
                await self._clear(*record)

    async def _finish(self, url: str, key: Secret) -> str:
        deadline = time.monotonic() + DONE_WITHIN.total_seconds()
        while True:
            order, pause = await self._ask(_Client.look, url)
            if order.status == messages.STATUS_VALID:
                return await self._ask(_Client.download, order)
            if order.status == messages.STATUS_INVALID:
                reason = await self._ask(_Client.reason, order)
                raise DriverError(reason or "the authority refuses: it gives no reason")
            if order.status == messages.STATUS_READY:
                await self._ask(_Client.finalize, url, order, key)
            if time.monotonic() >= deadline:
                raise await self._unfinished(order)
            await asyncio.sleep(pause)

    async def _unfinished(self, order: messages.Order) -> DriverError:
        """Explains an order that is neither valid nor invalid after DONE_WITHIN."""
        # step-ca leaves an order pending after a failed validation; only the challenge says why.
        is_pending = order.status == messages.STATUS_PENDING
        if is_pending and (reason := await self._ask(_Client.reason, order)):
            return DriverError(reason)
        if order.expires is not None and order.expires <= datetime.now(UTC):
            return DriverError("the order expired before the authority finished it")
        minutes = DONE_WITHIN / timedelta(minutes=1)
        return AuthorityUnavailable(f"the authority did not finish within {minutes:.0f} min")

    async def _clear(self, name: str, value: str) -> None:
        """A record that stays does no harm, and must not hide why the order failed."""
        try:
            await self._hook("unset", name, value)
        except DriverError as error:
            logger.warning("%s", error)

    async def _hook(self, verb: str, name: str, value: str) -> None:
        hook = self._settings.dns_hook
        code, _, complaint = await commands.run((hook, verb, name, value), timeout=HOOK_WITHIN)
        if code:
            raise DriverError(f"{hook} {verb} {name}: exit code {code}: {complaint}")

    async def _ask(
        self, question: "Callable[Concatenate[_Client, P], T]", *args: P.args, **values: P.kwargs
    ) -> T:
        return await asyncio.to_thread(self._asked, lambda acme: question(acme, *args, **values))

    def _asked(self, question: "Callable[[_Client], T]") -> T:
        where = self._settings.directory_url
        try:
            acme = self._client = self._client or self._connected(where)
            return question(acme)
        except messages.Error as error:
            if error.code == "accountDoesNotExist":
                self._client = None
            kind = AuthorityUnavailable if error.code in _TRANSIENT_CODES else DriverError
            raise kind(refusal(error)) from error
        except requests.exceptions.SSLError as error:
            text = f"{where}: its certificate is not trusted; acme.ca of the cluster names its CA"
            raise AuthorityUnavailable(text) from error
        except requests.exceptions.RequestException as error:
            text = f"{where} does not answer ({type(error).__name__})"
            raise AuthorityUnavailable(text) from error
        except (errors.Error, JoseError, ValueError, KeyError, AttributeError, TypeError) as error:
            text = one_line(str(error)) or type(error).__name__
            raise AuthorityUnavailable(f"{where} does not answer as ACME says: {text}") from error

    def _connected(self, where: str) -> "_Client":
        """With the account of our key, which is made if there is none."""
        network = Network(self._key, self._settings.ca)
        acme = _Client(client.ClientV2.get_directory(where, network), network)
        acme.sign_in(self._settings.email, self._binding)
        return acme


class _Client(client.ClientV2):
    """What the library does not do: orders of which only the address is known, and ARI."""

    def sign_in(self, email: str, binding: str) -> None:
        """Who has an account already gets that."""
        bound = None
        if binding:
            name, _, secret = " ".join(binding.split()).partition(" ")
            if not secret or " " in secret:
                raise DriverError("acme.binding_secret must hold two words: KEY_ID HMAC_KEY")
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
            self._keep_contact(known.location, account.contact)

    def _keep_contact(self, account: str, contact: tuple[str, ...]) -> None:
        """One that was made with another address gets this."""
        told = self._post_as_get(account).json().get("contact") or ()
        if tuple(told) != tuple(contact):
            self._post(account, messages.UpdateRegistration(contact=contact))

    def order(self, host: str, profile: str, replaces: str) -> str:
        """Its address."""
        who = messages.Identifier(typ=messages.IDENTIFIER_FQDN, value=host)
        known = replaces if "renewalInfo" in self.directory.to_partial_json() else ""
        order = _NewOrder(identifiers=[who], profile=profile or None, replaces=known or None)
        try:
            response = self._post(self.directory["newOrder"], order)
        except (messages.Error, errors.ConflictError, DriverError) as error:
            # A CA refuses to replace a certificate that it does not know, that belongs to another
            # account, or that was replaced already. Each CA uses other status codes for that.
            if not known or (isinstance(error, AuthorityUnavailable) and error.retry_after):
                raise
            response = self._post(self.directory["newOrder"], order.update(replaces=None))
        address: str = response.headers["Location"]
        return address

    def look(self, url: str) -> tuple[messages.Order, float]:
        """Returns the order, and the seconds to wait before the next look."""
        response = self._post_as_get(url)
        asked = (retry_after(response) or timedelta()).total_seconds()
        return messages.Order.from_json(response.json()), min(max(asked, POLL), POLL_MAX)

    def authorization(self, url: str) -> messages.Authorization:
        """What proves that a host is ours."""
        found: messages.Authorization = messages.Authorization.from_json(
            self._post_as_get(url).json()
        )
        return found

    def finalize(self, url: str, order: messages.Order, key: Secret) -> None:
        """Say for which key the certificate is to be."""
        request = crypto_util.make_csr(key.encode(), [each.value for each in order.identifiers])
        self.begin_finalization(
            messages.OrderResource(uri=url, body=order, csr_pem=request, authorizations=())
        )

    def download(self, order: messages.Order) -> str:
        """The chain."""
        return self._post_as_get(order.certificate).text

    def reason(self, order: messages.Order) -> str:
        """Returns the error of a challenge or of the order; empty if there is none."""
        for url in order.authorizations:
            for challenge in self.authorization(url).challenges:
                if challenge.error is not None:
                    return refusal(challenge.error)
        return refusal(order.error) if order.error is not None else ""

    def renewal_window(self, identifier: str) -> RenewalWindow | None:
        """RFC 9773."""
        base = self.directory.to_partial_json().get("renewalInfo")
        if not base or not identifier:
            return None
        answer = self.net.get(f"{base.rstrip('/')}/{identifier}", content_type="application/json")
        window = messages.RenewalInfo.from_json(answer.json()).suggested_window
        return RenewalWindow(start=window.start, end=window.end)


class _NewOrder(messages.NewOrder):
    replaces: str | None = json_util.field("replaces", omitempty=True)


def _proof(found: messages.Authorization) -> messages.ChallengeBody:
    """By HTTP, which edge nodes answer; a wildcard by DNS, as there is no other way."""
    kind = challenges.DNS01 if found.wildcard else challenges.HTTP01
    for each in found.challenges:
        if isinstance(each.chall, kind):
            return each
    raise DriverError(f"the authority offers no {kind.typ} for {found.identifier.value}")
