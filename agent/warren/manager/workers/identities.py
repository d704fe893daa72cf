"""Signs the certificates that workers request for their tasks, on the leader.

The session's certificate identifies the node, and a node gets certificates only for its own live
tasks. One loop signs for all sessions, in turns, so a burst of requests delays no heartbeat.
Nothing is written to the log, except for the identity CA itself when the first request arrives.
"""

import asyncio
import logging
from contextlib import suppress
from functools import lru_cache
from itertools import islice

from warren.api import convert, warren_pb2
from warren.core.cluster import identity_names, identity_rotation
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.time_slices import TimeSlicer
from warren.manager.workers.sessions import Session
from warren.model.errors import Conflict, WarrenError
from warren.model.features import Feature
from warren.model.identity_ca import IdentityTrust, IssuedIdentity
from warren.pki import certificates, identity_certificates
from warren.pki.certificates import ClusterCa
from warren.pki.identity_certificates import IdentitySigner
from warren.state.cluster import ClusterState

logger = logging.getLogger(__name__)

TURN_REQUESTS = 20
"""The number of certificates that are signed for one session before the next one's turn."""


class IdentityIssuer:
    """Issues certificates. `run` is a leader loop, and sessions call `request`."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._waiting: dict[Session, dict[str, str]] = {}
        """The requested public keys by task ID, for each session in the order of its turn."""
        self._requested = asyncio.Event()

    def request(self, session: Session, message: warren_pb2.IdentityRequests) -> None:
        """Queues the requests. Others are refused at once, so the node's tasks bound the queue."""
        refused = []
        for each in message.requests:
            if error := self._refusal(session, each.task_id):
                refused.append(_failure(each.task_id, each.public_key, error))
            else:
                self._waiting.setdefault(session, {})[each.task_id] = each.public_key
                self._requested.set()
        _send(session, refused)

    def forget(self, session: Session) -> None:
        """Drops the requests of a session that has ended."""
        self._waiting.pop(session, None)

    async def run(self) -> None:
        """Serves requests until canceled."""
        while True:
            await self._requested.wait()
            self._requested.clear()
            try:
                await self._ensure_ca()
            except WarrenError as error:
                logger.warning("could not create the identity CA: %s", error)
                self._refuse_all(f"the identity CA could not be created: {error}")
            slicer = TimeSlicer()
            while self._waiting:
                self._serve_turn()
                await slicer.checkpoint()

    async def _ensure_ca(self) -> None:
        cluster, now = cluster_of(self._context.store.state), self._context.now()
        if cluster.identity_ca is not None:
            return
        ca = identity_certificates.create_ca(cluster.id, now)
        # An earlier attempt that seemed to fail may have reached the log after all.
        with suppress(Conflict):
            await self._context.store.commit(identity_rotation.create(ca.certificate, ca.key, now))
            logger.info("created the identity CA")

    def _refuse_all(self, error: str) -> None:
        for session, keys in self._waiting.items():
            _send(session, [_failure(task_id, key, error) for task_id, key in keys.items()])
        self._waiting.clear()

    def _serve_turn(self) -> None:
        """Signs for the session that has waited longest, and moves it to the end of the queue."""
        session = next(iter(self._waiting))
        keys = self._waiting.pop(session)
        turn = [(task_id, keys.pop(task_id)) for task_id in list(islice(keys, TURN_REQUESTS))]
        if keys:
            self._waiting[session] = keys
        send_trust(session, self._context.store.state)
        _send(session, [self._issue(session, task_id, key) for task_id, key in turn])

    def _issue(self, session: Session, task_id: str, public_key: str) -> IssuedIdentity:
        # The task may have ended while its request was waiting.
        if refusal := self._refusal(session, task_id):
            return _failure(task_id, public_key, refusal)
        state = self._context.store.state
        cluster, task = cluster_of(state), state.tasks[task_id]
        ca = cluster.identity_ca
        assert ca is not None
        signer = _signer(ClusterCa(cluster_id=cluster.id, certificate=ca.certificates, key=ca.key))
        try:
            certificate = signer.sign(
                public_key,
                service=task.service,
                dns_names=identity_names.dns_names(state, task),
                now=self._context.now(),
                lifetime=cluster.spec.effective_identity_lifetime,
            )
        except WarrenError as error:
            return _failure(task_id, public_key, str(error))
        return IssuedIdentity(task_id=task_id, public_key=public_key, certificate=certificate)

    def _refusal(self, session: Session, task_id: str) -> str:
        return identity_names.refusal(self._context.store.state, session.node_id, task_id)


def send_trust(session: Session, state: ClusterState) -> None:
    """Sends the identity CAs of this state, unless the worker has these or newer ones."""
    ca = identity_rotation.ca_of(state)
    if ca is None or ca.step <= session.identity_step_sent:
        return
    if Feature.IDENTITIES.value in session.description.features:
        session.identity_step_sent = ca.step
        signer = certificates.key_id(ca.certificates)
        trust = IdentityTrust(step=ca.step, certificates=ca.certificates, signer=signer)
        session.send(warren_pb2.ManagerMessage(identity_trust=convert.to_message(trust)))


_signer = lru_cache(maxsize=1)(IdentitySigner)


def _failure(task_id: str, public_key: str, error: str) -> IssuedIdentity:
    return IssuedIdentity(task_id=task_id, public_key=public_key, error=error)


def _send(session: Session, identities: list[IssuedIdentity]) -> None:
    if identities:
        message = warren_pb2.IssuedIdentities(identities=map(convert.to_message, identities))
        session.send(warren_pb2.ManagerMessage(identities=message))
