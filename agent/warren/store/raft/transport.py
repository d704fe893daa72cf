"""Decides which peers to dial, which to reject and which connection to use. It has no sockets.

The transport runs in the Raft thread, between the node and a connection implementation:
`network_transport.py` or the simulation's. Both ends may dial. The one with the lower node ID dials
immediately and the other after a delay, so they rarely dial simultaneously. Of several connections
with a peer, the one that was opened last wins, whenever its Hello arrives. It closes the others
before any of its messages is processed, and their buffered input is dropped. A message is therefore
never delivered after one that was sent later.

Followers also ping each other, so that the connection is ready when one of them requests votes.

A peer that rejects this manager because of its disk may have judged a stale Hello. This manager
then closes all connections and sends a new Hello to that peer only. It has sent nothing else since,
so a second rejection is final.
"""

import logging
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Generic, Protocol, TypeVar

from warren.model.records import replace
from warren.store.raft import clocks, messages
from warren.store.raft.connections import ConnectionClosed, ConnectionStage
from warren.store.raft.members import Member
from warren.store.raft.messages import Hello, MalformedFrame, Message, Ping, Refused
from warren.store.raft.node import RaftNode
from warren.store.raft.raft_state import FatalRaftError
from warren.store.raft.tls import UnexpectedPeer
from warren.store.raft.trust import MembershipView, StaleHello

logger = logging.getLogger(__name__)

PING_AFTER = 0.25
IDLE_TIMEOUT = 1.0
HELLO_TIMEOUT = 2.0
"""The Hello timeout, from the last sign of life. Like the idle timeout, it grows with delay."""
DELAY_REPORT_INTERVAL = 1.0
"""The seconds between pings that report this member's scheduling delay."""
RETRY = 0.15
REDIAL_DELAY = 1.0
"""The redial interval of the higher node ID, and of any member after a first rejection."""
REDIAL_DELAY_MAX = 30.0
"""The limit of the backoff, which doubles with each rejection. Peers dial a member they need."""
_MAINTENANCE_INTERVAL = 0.05


@dataclass(frozen=True, slots=True, kw_only=True)
class Contact:
    """A manager to dial before the log has a configuration."""

    node_id: str
    address: str


class TransportConnection(Protocol):
    """The connection interface that the transport needs."""

    dialed: str
    """The node ID that was dialed, or "" for an accepted connection."""
    peer: str
    """The node ID in the peer's certificate, or "" until it is known."""
    stage: ConnectionStage
    began_at: float
    heard_at: float
    sent_at: float

    @property
    def wants_write(self) -> bool:
        """True if data is queued for sending."""

    @property
    def unfinished(self) -> bytes:
        """The first bytes of a frame that has arrived only in part, or none."""

    def send_frame(self, frame: bytes) -> None:
        """Queues a frame. Raises ConnectionClosed if the peer has stopped reading."""

    def flush(self, now: float) -> None:
        """Writes as much queued data as possible."""

    def close(self) -> None:
        """Closes the connection."""


C = TypeVar("C", bound=TransportConnection)


class Transport(ABC, Generic[C]):
    """Sends the node's messages to its peers and delivers theirs to the node."""

    def __init__(
        self,
        node: RaftNode,
        contacts: tuple[Contact, ...],
        clock: Callable[[], float],
        rand: Callable[[], float],
        time_of_day: Callable[[], float] = time.time,
    ) -> None:
        self._node = node
        self._contacts = contacts
        self._clock, self._rand, self._time_of_day = clock, rand, time_of_day
        self._me = node.raft.me
        self._peers: dict[str, C] = {}
        """The established connections by node ID."""
        self._all: dict[C, MembershipView] = {}
        """The open connections, each with the membership view from when it was opened."""
        self._dial_at: dict[str, float] = {}
        self._redial_backoff: dict[str, float] = {}
        """The next redial backoff for each peer that rejects this manager."""
        self._rejected_by = ""
        """The peer that rejected this manager because of its disk and must be asked again."""
        self._unconfirmed: set[str] = set()
        """The peers that have sent only Hello so far, and may still send a rejection."""
        self._logged_reasons: dict[str, str] = {}
        self._clock_offsets: dict[str, float] = {}
        """The seconds by which each peer's clock was ahead at its Hello."""
        self._maintain_at = self._report_delay_at = 0.0

    @abstractmethod
    def _dial(self, contact: Contact | Member) -> None:
        """Opens a connection and passes it to `_add`."""

    @abstractmethod
    def _watch(self, connection: C) -> None:
        """Subscribes to readability, and to writability if the connection has data to send."""

    @abstractmethod
    def _unwatch(self, connection: C) -> None:
        """Unsubscribes a connection that is about to be closed."""

    def send(self, to: str, message: Message) -> None:
        """Queues a message for a peer. It is dropped if there is no connection."""
        connection = self._peers.get(to)
        if connection is None:
            return
        self._guard(connection, lambda: connection.send_frame(messages.encode(message)))

    def tick(self, now: float) -> None:
        """Dials, pings, closes timed-out connections and sends queued data."""
        if now >= self._maintain_at:
            self._report_progress(now, since=self._maintain_at - _MAINTENANCE_INTERVAL)
            self._maintain_at = now + _MAINTENANCE_INTERVAL
            self._maintain(now)
        for connection in tuple(self._peers.values()):
            if connection.wants_write:
                self._flush(connection)

    def is_settled(self) -> bool:
        """Returns True if all members are connected and no connection is being set up."""
        others = len(self._node.log.configuration.ids) - 1
        return len(self._all) == len(self._peers) == others

    def close(self) -> None:
        """Closes all connections."""
        for connection in tuple(self._all):
            self._unwatch(connection)
            connection.close()
        self._all.clear()
        self._peers.clear()

    def _report_progress(self, now: float, *, since: float) -> None:
        """Counts each further part of a leader's large message as a heartbeat.

        The real heartbeats wait behind that message, for seconds on a link with delay and loss.
        The node's response also tells the leader that this member is alive.
        """
        for peer, connection in self._peers.items():
            if connection.heard_at > since and (
                heartbeat := messages.implied_heartbeat(connection.unfinished)
            ):
                self._node.receive(peer, heartbeat, now)

    def _maintain(self, now: float) -> None:
        reports_delay = now >= self._report_delay_at
        if reports_delay:
            self._report_delay_at = now + DELAY_REPORT_INTERVAL
        for connection in tuple(self._all):
            multiplier = self._node.timeout_multiplier_for(connection.peer or connection.dialed)
            if connection.stage is ConnectionStage.UP:
                if now - connection.heard_at > IDLE_TIMEOUT * multiplier:
                    self._end(connection, "the peer stopped responding")
                elif reports_delay or now - connection.sent_at > PING_AFTER:
                    self._ping(connection)
            elif now - max(connection.began_at, connection.heard_at) > HELLO_TIMEOUT * multiplier:
                self._end(connection, "the peer did not send Hello in time")
        for contact in self._known():
            peer = contact.node_id
            if peer in self._peers or not self._may_connect(peer):
                continue
            if now >= self._dial_at.setdefault(peer, self._first_dial_at(peer)):
                self._dial_at[peer] = now + self._redial_delay(peer)
                if not any(c.dialed == peer for c in self._all):
                    self._dial(contact)

    def _ping(self, connection: C) -> None:
        """Sends a keepalive with this member's scheduling delay."""
        frame = messages.ping(round(self._node.late * 1000))
        self._guard(connection, lambda: connection.send_frame(frame))

    def _known(self) -> Iterable[Contact | Member]:
        """Returns the peers to dial: the members, or the contacts if there is no configuration."""
        return self._node.log.configuration.members or self._contacts

    def _may_connect(self, peer: str) -> bool:
        return peer == self._rejected_by if self._rejected_by else peer != self._me

    def _first_dial_at(self, peer: str) -> float:
        return self._clock() + (0.0 if self._me < peer else REDIAL_DELAY / 2)

    def _redial_delay(self, peer: str) -> float:
        usual = RETRY if self._me < peer else REDIAL_DELAY
        return usual * (1 + self._rand() / 2)

    def _add(self, connection: C) -> None:
        self._all[connection] = self._node.membership_view()
        self._watch(connection)

    def _send_hello(self, connection: C, peer: str) -> None:
        """Sends Hello once TLS has authenticated `peer`."""
        connection.peer = peer
        if connection.dialed not in ("", peer):
            raise UnexpectedPeer(f"{peer} responded instead of the dialed manager")
        if not self._may_connect(peer):
            raise ConnectionClosed(
                f"waiting for {self._rejected_by} to confirm whether this manager may participate"
            )
        hello = replace(self._node.hello(), clock_ms=int(self._time_of_day() * 1000))
        connection.send_frame(messages.encode(hello))

    def _handle_frame(self, connection: C, frame: bytes) -> None:
        message = messages.decode(frame)
        peer = connection.peer
        if isinstance(message, Refused):
            self._handle_rejection(peer, message)
            raise ConnectionClosed(f"the peer rejected this manager: {message.reason}")
        if connection.stage is ConnectionStage.UP:
            if self._peers.get(peer) is connection:
                self._confirm_peer(peer)
                if isinstance(message, Ping):
                    self._node.record_peer_delay(peer, message.late_ms / 1000)
                elif message is not None:
                    self._node.receive(peer, message, self._clock())
        elif isinstance(message, Hello):
            self._handle_hello(connection, message)
        else:
            raise MalformedFrame("the peer did not send Hello first")

    def _handle_rejection(self, peer: str, refused: Refused) -> None:
        if refused.fatal and self._rejected_by != peer:
            self._rejected_by = peer
            for connection in tuple(self._all):
                self._end(
                    connection, f"{peer} rejected this manager's disk; reconnecting to confirm"
                )
            self._dial_at[peer] = self._clock()
            self._node.receive(peer, replace(refused, fatal=False), self._clock())
            return
        backoff = self._redial_backoff.get(peer, REDIAL_DELAY)
        self._redial_backoff[peer] = min(2 * backoff, REDIAL_DELAY_MAX)
        self._dial_at[peer] = self._clock() + backoff
        self._node.receive(peer, refused, self._clock())

    def _confirm_peer(self, peer: str) -> None:
        """Records that the peer continued after Hello, which means it accepts this manager."""
        if self._rejected_by == peer:
            self._rejected_by = ""
        if peer in self._unconfirmed:
            self._unconfirmed.discard(peer)
            self._redial_backoff.pop(peer, None)
            self._logged_reasons.pop(peer, None)
            logger.info("connected to %s", peer)

    def _handle_hello(self, connection: C, hello: Hello) -> None:
        peer = connection.peer
        if hello.node_id != peer:
            raise UnexpectedPeer(
                f"the peer claims to be {hello.node_id} but has the certificate of {peer}"
            )
        existing = self._peers.get(peer)
        if existing is not None and existing.began_at > connection.began_at:
            raise ConnectionClosed("")
        rejection = self._node.check_hello(hello, self._all[connection])
        if isinstance(rejection, StaleHello):
            raise ConnectionClosed("")
        if existing is not None:
            self._end(existing, "", is_replaced=rejection is None)
        if rejection is not None:
            self._dial_at[peer] = self._clock() + REDIAL_DELAY
            connection.send_frame(messages.encode(rejection))
            connection.flush(self._clock())
            raise ConnectionClosed(f"rejected: {rejection.reason}")
        self._compare_clocks(peer, hello)
        connection.stage = ConnectionStage.UP
        self._peers[peer] = connection
        self._unconfirmed.add(peer)
        self._node.connect(peer)

    def _compare_clocks(self, peer: str, hello: Hello) -> None:
        if not hello.clock_ms:
            return
        here, there = self._time_of_day(), hello.clock_ms / 1000
        self._clock_offsets[peer] = there - here
        wrong = clocks.skew_error(here, self._clock_offsets, self._node.log.configuration.voters)
        if wrong:
            raise FatalRaftError(wrong)
        warning = clocks.skew_warning(peer, here, there)
        if warning:
            logger.warning("%s", warning)

    def _flush(self, connection: C) -> None:
        self._guard(connection, lambda: connection.flush(self._clock()))
        if connection.wants_write:
            self._watch(connection)

    def _guard(self, connection: C, act: Callable[[], None]) -> None:
        """Runs an action, and closes only this connection if the peer causes an error."""
        try:
            act()
        except (ConnectionClosed, MalformedFrame, UnexpectedPeer, OSError) as error:
            self._end(connection, str(error))

    def _end(self, connection: C, reason: str, *, is_replaced: bool = False) -> None:
        if connection.stage is ConnectionStage.CLOSED:
            return
        was_up = self._peers.get(connection.peer) is connection
        peer = connection.peer or connection.dialed
        self._unwatch(connection)
        self._all.pop(connection, None)
        connection.close()
        if was_up:
            del self._peers[connection.peer]
            self._unconfirmed.discard(connection.peer)
            if connection.peer not in self._redial_backoff:
                self._dial_at[connection.peer] = (
                    self._clock() + self._redial_delay(connection.peer) / 3
                )
        if peer and reason and self._logged_reasons.get(peer) != reason:
            self._logged_reasons[peer] = reason
            logger.info("no connection to %s: %s", peer, reason)
        if was_up and not is_replaced:
            self._node.disconnect(connection.peer, self._clock())
