"""Encodes assignments for workers, serializing each shared part only once for all nodes.

Concatenating two serialized protobuf messages merges them. The parts that nodes share (services,
peers and routes) are therefore encoded once per change, and appended to each node's own part. For
full assignments, the encoding of each service and peer is cached until it changes.

When many nodes fall silent or return, every service changes. The `prepare` methods therefore fill
the caches in steps, between which the caller can let the event loop run.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Generic, TypeVar

from warren.api import convert, warren_pb2
from warren.core.assignments import assignment_deltas
from warren.core.assignments.assignment import Assignments
from warren.core.base.decisions import Pauses, complete
from warren.model.assignments import AssignmentDelta, Peer, ServiceTraffic
from warren.model.edges import EdgeTable
from warren.state import maps

_SHARED_DELTAS_MAX = 64


class AssignmentEncoder:
    """Encodes full assignments and deltas. All sessions share one instance."""

    def __init__(self) -> None:
        self._services = _Encodings(_encode_service)
        self._peers = _Encodings(_encode_peer)
        self._edge = EdgeTable()
        self._encoded_edge = b""
        """The encoding of `_edge`, as part of an assignment."""
        self._newest: Assignments | None = None
        self._deltas: dict[tuple[int, bool], _SharedDelta] = {}
        """The shared parts of deltas to `_newest`, by the index sent before and `incremental`."""

    def prepare_full(self, newest: Assignments) -> Pauses:
        """Encodes the shared parts of full assignments. Calls must not overlap."""
        yield from self._services.update(newest.services)
        yield from self._peers.update(newest.peers)

    def prepare_changes(
        self, sent: Assignments, newest: Assignments, *, incremental: bool
    ) -> Pauses:
        """Encodes the shared parts of a delta. They are cached, since most sessions are in step."""
        if newest is not self._newest:
            self._newest, self._deltas = newest, {}
        deltas = self._deltas
        if (sent.index, incremental) in deltas:
            return
        services = []
        for name in sorted(maps.changed_keys(sent.services, newest.services)):
            delta = assignment_deltas.services_delta(
                sent, newest, incremental=incremental, among=(name,)
            )
            services.append(_encode_changes(delta))
            yield
        peers = assignment_deltas.peers_delta(sent, newest)
        peers_gone = AssignmentDelta(base=0, index=0, peers_gone=peers.peers_gone)
        if len(deltas) > _SHARED_DELTAS_MAX:
            deltas.clear()
        deltas[sent.index, incremental] = _SharedDelta(
            all_nodes=b"".join((*services, _encode_changes(peers_gone))),
            peers={
                peer.node_id: _encode_changes(AssignmentDelta(base=0, index=0, peers=(peer,)))
                for peer in peers.peers
            },
            edge_nodes=_encode_changes(assignment_deltas.edge_delta(sent, newest)),
        )

    def full(self, newest: Assignments, node_id: str) -> bytes:
        """Returns the node's full assignment. Raises NotFound if the cluster has no such node."""
        own = newest.own_part(node_id)
        message = warren_pb2.ManagerMessage(assignment=convert.to_message(own))
        complete(self.prepare_full(newest))
        return b"".join(
            (
                message.SerializeToString(),
                *(data for peer_id, data in self._peers.encodings.items() if peer_id != node_id),
                *self._services.encodings.values(),
                self._encode_edge(newest.edge) if own.edge is not None else b"",
            )
        )

    def changes(
        self, sent: Assignments, newest: Assignments, node_id: str, *, incremental: bool
    ) -> bytes:
        """Returns the changes for a node, or nothing if there are none.

        They form a delta when they are appended to its `delta_head`.
        """
        complete(self.prepare_changes(sent, newest, incremental=incremental))
        shared = self._deltas[sent.index, incremental]
        own = assignment_deltas.node_delta(sent, newest, node_id)
        return b"".join(
            (
                _encode_changes(own),
                shared.all_nodes,
                *(data for peer_id, data in shared.peers.items() if peer_id != node_id),
                shared.edge_nodes if newest.state.nodes[node_id].spec.edge else b"",
            )
        )

    def _encode_edge(self, edge: EdgeTable) -> bytes:
        if edge is not self._edge or not self._encoded_edge:
            part = warren_pb2.Assignment(edge=convert.to_message(edge))
            message = warren_pb2.ManagerMessage(assignment=part)
            self._edge, self._encoded_edge = edge, message.SerializeToString()
        return self._encoded_edge


def delta_head(*, base: int, index: int) -> bytes:
    """Returns a delta without changes."""
    delta = warren_pb2.AssignmentDelta(base=base, index=index)
    return warren_pb2.ManagerMessage(delta=delta).SerializeToString()


@dataclass(frozen=True, slots=True, kw_only=True)
class _SharedDelta:
    """The encoded parts of a delta that nodes share. A part is empty if nothing changed."""

    all_nodes: bytes
    peers: Mapping[str, bytes]
    """The changed peers by node ID, because a node does not receive itself."""
    edge_nodes: bytes


_Named = TypeVar("_Named", ServiceTraffic, Peer)


class _Encodings(Generic[_Named]):
    """Caches the encodings of the values in successive versions of a mapping."""

    def __init__(self, encode: Callable[[_Named], bytes]) -> None:
        self._encode: Callable[[_Named], bytes] = encode
        self._values: Mapping[str, _Named] = {}
        self.encodings: dict[str, bytes] = {}
        """The encodings by key, ordered by the names of their values."""

    def update(self, values: Mapping[str, _Named]) -> Pauses:
        """Encodes the changed values. If it is abandoned after a step, nothing has changed."""
        if values is self._values:
            return
        encodings, is_sorted = dict(self.encodings), True
        for key, was, value in maps.changes(self._values, values):
            if value is None:
                del encodings[key]
            else:
                encodings[key] = self._encode(value)
                is_sorted &= was is not None and was.name == value.name
            yield
        if not is_sorted:
            encodings = dict(sorted(encodings.items(), key=lambda item: values[item[0]].name))
        self._values, self.encodings = values, encodings


def _encode_service(traffic: ServiceTraffic) -> bytes:
    """Encodes an assignment that contains only one service."""
    services = {traffic.name: convert.to_message(traffic)}
    message = warren_pb2.ManagerMessage(assignment=warren_pb2.Assignment(services=services))
    return message.SerializeToString()


def _encode_peer(peer: Peer) -> bytes:
    """Encodes an assignment that contains only one peer."""
    part = warren_pb2.Assignment(peers=[convert.to_message(peer)])
    return warren_pb2.ManagerMessage(assignment=part).SerializeToString()


def _encode_changes(delta: AssignmentDelta) -> bytes:
    """Encodes a delta without its indexes, or returns nothing if it has no changes."""
    if assignment_deltas.is_empty_delta(delta):
        return b""
    message = convert.to_message(delta)
    message.base = message.index = 0
    return warren_pb2.ManagerMessage(delta=message).SerializeToString()
