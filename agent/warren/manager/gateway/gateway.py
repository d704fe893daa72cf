"""Opens and closes each manager's gateway according to the cluster's `gateway_port`.

The web libraries are imported only once a port is set.
"""

import logging
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.api import convert, warren_pb2
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.event_log import EventLog
from warren.manager.gateway import identity
from warren.manager.gateway.identity import CertificateInputs
from warren.manager.gateway.logins import SignInCodes
from warren.manager.rpc.router import Router
from warren.model.accesses import SignIn
from warren.model.clusters import Cluster
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.events import Event
from warren.model.services import Secret
from warren.retrying import RetryBackoff
from warren.state.cluster import ClusterState
from warren.store.watch import Watch, wait_replaced

if TYPE_CHECKING:
    from OpenSSL import SSL

    from warren.manager.gateway.feed import ChangeFeed
    from warren.manager.gateway.listener import HttpsListener
    from warren.manager.gateway.single_sign_on import SingleSignOn

logger = logging.getLogger(__name__)

CERTIFICATE_RENEWAL_AGE = timedelta(days=30)
"""The age at which the gateway's certificate is replaced, long before it expires. User-supplied
certificate files are checked more often.
"""
CERTIFICATE_CHECK_INTERVAL = timedelta(minutes=5)


class Gateway:
    """Manages the listener and the certificate of one manager's gateway."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._codes = SignInCodes(context.now)
        self._feed: ChangeFeed | None = None
        self._listener: HttpsListener | None = None
        self._sign_on: SingleSignOn | None = None
        self._port = 0
        self._certificate_inputs: CertificateInputs | None = None
        self._renew_at = context.now()
        self._is_open = Watch(value=False)

    async def wait_open(self) -> None:
        """Waits until the gateway accepts requests."""
        await self._wait_is_open(desired=True)

    async def wait_closed(self) -> None:
        """Waits until the gateway has stopped listening."""
        await self._wait_is_open(desired=False)

    async def _wait_is_open(self, *, desired: bool) -> None:
        while self._is_open.value is not desired:
            await self._is_open.wait_newer(self._is_open.count)

    def on_state_change(
        self, before: ClusterState, after: ClusterState, found: tuple[Event, ...]
    ) -> None:
        """Passes a state change from the manager's event log to the feed."""
        if self._feed is not None:
            self._feed.record(before, after, found)

    async def create_sign_in(
        self, _: warren_pb2.CreateSignInRequest, caller: ApiCaller
    ) -> warren_pb2.SignIn:
        """Returns a sign-in URL for the caller's browser. Only this manager knows its code."""
        cluster = self._context.store.state.cluster
        if cluster is None or self._listener is None:
            raise FailedPrecondition(
                "the gateway is disabled; set warren_gateway_port, for example to 7442, and run "
                "site.yml"
            )
        name = identity.names(self._context)[0]
        host = f"[{name}]" if ":" in name else name
        url = f"https://{host}:{self._listener.port}/#code={self._codes.new(caller)}"
        is_user_supplied = identity.is_user_supplied(self._context.config)
        response: warren_pb2.SignIn = convert.to_message(
            SignIn(
                url=Secret(url), ca_certificate="" if is_user_supplied else cluster.ca_certificate
            )
        )
        return response

    async def run(self, router: Router, events: EventLog) -> None:
        """Runs until canceled."""
        store, retrying = self._context.store, RetryBackoff()
        try:
            while True:
                cluster = store.state.cluster
                try:
                    if cluster is not None:
                        await self._reconcile(router, events, cluster)
                    retrying.succeeded()
                except Exception as error:  # The manager keeps running without a gateway.
                    is_bug = not isinstance(error, WarrenError)
                    logger.error("could not configure the gateway: %s", error, exc_info=is_bug)
                    await retrying.wait()
                    continue
                check = CERTIFICATE_CHECK_INTERVAL.total_seconds()
                await wait_replaced(
                    lambda: store.state.cluster, cluster, store.changes, timeout=check
                )
        finally:
            await self._close()

    async def _reconcile(self, router: Router, events: EventLog, cluster: Cluster) -> None:
        port = cluster.spec.gateway_port
        if port != self._port:
            await self._close()
        if not port:
            return
        now, desired = self._context.now(), identity.certificate_inputs(self._context, cluster)
        if (
            self._listener is not None
            and desired == self._certificate_inputs
            and now < self._renew_at
        ):
            return
        tls = identity.tls(self._context, cluster, now)
        if self._listener is not None:
            self._listener.tls = tls
        else:
            self._listener, self._feed = await self._open(router, events, port, tls)
            self._port = port
            self._is_open.set(True)
            logger.info("the gateway is listening on port %d", port)
        self._certificate_inputs, self._renew_at = desired, now + CERTIFICATE_RENEWAL_AGE

    async def _open(
        self, router: Router, events: EventLog, port: int, tls: "SSL.Context"
    ) -> "tuple[HttpsListener, ChangeFeed]":
        from warren.manager.gateway import application
        from warren.manager.gateway.dashboard import pages, past_events
        from warren.manager.gateway.feed import ChangeFeed
        from warren.manager.gateway.listener import HttpsListener
        from warren.manager.gateway.single_sign_on import SingleSignOn

        feed, self._sign_on = ChangeFeed(self._context), SingleSignOn(self._context, router)
        app = application.create_app(
            self._context,
            router,
            feed,
            self._codes,
            self._sign_on,
            lambda: identity.names(self._context),
            pages=(*pages.routes(), past_events.route(self._context, router, events)),
        )
        listener = HttpsListener(app, tls)
        await listener.open(self._context.config.listen_address, port)
        return listener, feed

    async def _close(self) -> None:
        listener, self._listener = self._listener, None
        self._feed, self._port, self._certificate_inputs = None, 0, None
        if listener is not None:
            await listener.close()
            self._is_open.set(False)
        if self._sign_on is not None:
            self._sign_on.close()
