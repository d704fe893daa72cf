"""Handles MeasureMesh and RotateKeys."""

import logging
import time
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.core.cluster import mesh, mesh_samples
from warren.manager.api import fan_out, writes
from warren.manager.api.writes import WriteOptions
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.time_slices import TimeSlicer, map_sliced
from warren.manager.workers.sessions import Sessions
from warren.model.errors import NotFound, WarrenError
from warren.model.nodes import Node
from warren.model.views import MeshLink, MeshNodeView, MeshView
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, RequestKeyRotation

logger = logging.getLogger(__name__)

MEASURE_TIMEOUT = timedelta(seconds=8)
"""The timeout for each node's measurement."""
CHECK_TIMEOUT = timedelta(seconds=16)
"""The timeout for all measurements. It is shorter than a client's, so that the client gets the
results so far even if many nodes hang.
"""

_Measured = tuple[Sequence[warren_pb2.MeshLink], str]
"""A node's outgoing links and an error message, which is empty on success."""


class MeshApi:
    """Handles the mesh RPCs."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def measure_mesh(
        self, request: warren_pb2.MeasureMeshRequest, caller: ApiCaller
    ) -> warren_pb2.MeshView:
        """Measures the links between nodes. A node that cannot measure has an error instead."""
        state = await self._context.store.barrier()
        nodes = _selected_nodes(state, request)
        sessions = {n.spec.name: s for n in nodes if (s := self._sessions.get(n.id)) is not None}
        probes = mesh_samples.choose(
            nodes,
            named=frozenset(request.nodes),
            connected=sessions.keys(),
            older=[name for name, session in sessions.items() if not session.samples_mesh],
            cluster_size=len(state.nodes),
        )
        deadline = time.monotonic() + CHECK_TIMEOUT.total_seconds()
        found = await fan_out.gather(
            lambda node: self._measure(node, probes.targets.get(node.spec.name), deadline),
            nodes,
            concurrency=fan_out.WIDE,
        )
        mtu = mesh.mtu(cluster_of(state).spec, tuple(state.nodes.values()))
        view = MeshView(mtu=mtu, sampled=probes.sampled, skipped=probes.skipped)
        message: warren_pb2.MeshView = convert.to_message(view)
        slicer = TimeSlicer()
        for node, measured in zip(nodes, found, strict=True):
            await _add_node(message, node, measured, probes.targets.get(node.spec.name))
            await slicer.checkpoint()
        return message

    async def rotate_keys(
        self, request: warren_pb2.RotateKeysRequest, caller: ApiCaller
    ) -> warren_pb2.RotateKeysResponse:
        """Requests new mesh keys, which the cluster then rotates one node at a time.

        A node that is already rotating is listed in the response, but gets no second request.
        """
        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        state = await writes.state_for(self._context, options)
        cluster_of(state)
        older_than, now = request.older_than.ToTimedelta(), self._context.now()
        nodes = fan_out.nodes_named(state, request.names)
        chosen = [node for node in nodes if mesh.needs_rotation(node, older_than, now)]
        commands = tuple(
            RequestKeyRotation(node_id=node.id) for node in chosen if not node.mesh.rotating
        )
        if commands and not request.dry_run:
            await writes.commit(self._context, caller, Batch(commands=commands))
            logger.info("%s requested %d new mesh keys", caller.name, len(commands))
        return warren_pb2.RotateKeysResponse(names=sorted({node.spec.name for node in chosen}))

    async def _measure(
        self, node: Node, targets: frozenset[str] | None, deadline: float
    ) -> _Measured:
        """Asks a node to probe its targets, unless it is skipped or the deadline has passed."""
        session = self._sessions.get(node.id)
        if session is None:
            return (), "its worker is not connected"
        if not targets:
            return (), ""
        timeout = min(MEASURE_TIMEOUT, timedelta(seconds=deadline - time.monotonic()))
        if timeout <= timedelta():
            return (), "it was not asked, because too many other nodes did not respond in time"
        try:
            return await session.measure(sorted(targets), timeout), ""
        except WarrenError as error:
            return (), str(error)


def _selected_nodes(state: ClusterState, request: warren_pb2.MeasureMeshRequest) -> list[Node]:
    """Returns the nodes that take part in a check, sorted by name."""
    for name in request.nodes:
        if state.node_named(name) is None:
            raise NotFound(f"node {name} not found")
    names = {*request.among, *request.nodes}
    nodes = (node for node in state.nodes.values() if not request.among or node.spec.name in names)
    return sorted(nodes, key=lambda node: node.spec.name)


async def _add_node(
    view: warren_pb2.MeshView, node: Node, measured: _Measured, targets: frozenset[str] | None
) -> None:
    """Adds a node and its links to the view.

    Other links than those to `targets` are dropped, because an older worker returns all of them.
    """
    links, error = measured

    def validated(message: warren_pb2.MeshLink) -> warren_pb2.MeshLink:
        link = replace(convert.from_message(message, MeshLink), source=node.spec.name)
        result: warren_pb2.MeshLink = convert.to_message(link)
        return result

    wanted = [link for link in links if link.target in (targets or ())]
    try:
        view.links.extend(await map_sliced(validated, sorted(wanted, key=lambda link: link.target)))
    except WarrenError as malformed:
        error = str(malformed)
    view.nodes.append(convert.to_message(_node_view(node, error)))


def _node_view(node: Node, error: str) -> MeshNodeView:
    return MeshNodeView(
        name=node.spec.name,
        mesh=node.mesh,
        state=node.status.state,
        mtu=node.description.mtu,
        trouble=error,
    )
