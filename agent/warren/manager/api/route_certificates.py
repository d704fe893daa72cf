"""Lists and orders route certificates, and validates those that users supply."""

import logging
from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.certificates import actions, pem, requirements, views
from warren.core.specs import route_secrets
from warren.manager import time_slices
from warren.manager.api import writes
from warren.manager.api.writes import WriteOptions
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.errors import FailedPrecondition
from warren.model.routes import Route
from warren.model.secrets import FileKey, FileKind
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, PutCertificate
from warren.state.routes import RouteEntry

logger = logging.getLogger(__name__)


def check(
    decryptor: SecretDecryptor,
    state: ClusterState,
    wanted: Iterable[RouteEntry],
    known: Iterable[Route],
) -> None:
    """Checks the routes' secrets, unless this manager is locked and cannot read them."""
    if not decryptor.is_locked(state):
        route_secrets.check_routes(state, wanted, known, partial(decryptor.newest, state))


class RouteCertificatesApi:
    """Handles the route certificate RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._decryptor = SecretDecryptor(context.keyring)

    async def list_certificates(
        self, request: warren_pb2.ListCertificatesRequest, caller: ApiCaller
    ) -> warren_pb2.ListCertificatesResponse:
        state = await self._context.read(stale=request.stale)
        found = views.views(state, requirements.routes_of(state), self._context.now())
        messages = await time_slices.map_sliced(
            lambda view: convert.to_message(replace(view, issuer=self._issuer(state, view.secret))),
            found,
        )
        return warren_pb2.ListCertificatesResponse(certificates=messages)

    def _issuer(self, state: ClusterState, name: str) -> str:
        """Reads the issuer from the certificate's secret, because the state does not record it."""
        certificate = state.certificates[name]
        key = FileKey(kind=FileKind.SECRET, name=name, number=certificate.number)
        value = self._decryptor.value(state, key)
        return pem.issuer(value, certificate.facts) if value and certificate.facts else ""

    async def order_certificates(
        self, request: warren_pb2.OrderCertificatesRequest, caller: ApiCaller
    ) -> warren_pb2.OrderCertificatesResponse:
        """Requests new certificates, which `manager/leader/issuer.py` then orders.

        A certificate with a pending order is listed in the response, but is not ordered again.
        """
        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        state, now = await writes.state_for(self._context, options), self._context.now()
        cluster_of(state)
        if self._context.keyring.is_locked(state.secret_keys):
            raise FailedPrecondition("the leader is locked; run warren cluster unlock")
        found = actions.renew(state, request.names, request.older_than.ToTimedelta(), now)
        commands = tuple(
            PutCertificate(certificate=each)
            for each in found
            if each != state.certificates[each.secret]
        )
        if commands and not request.dry_run:
            await writes.commit(self._context, caller, Batch(commands=commands))
            logger.info("%s requested %d new certificates", caller.name, len(commands))
        return warren_pb2.OrderCertificatesResponse(secrets=[each.secret for each in found])
