"""Applies, gets, lists and deletes nodes.

A manager is demoted or removed in the replicated log before its node changes, so that only intended
managers count toward the quorum. The leader transfers leadership before it is demoted or removed,
and the router then forwards the call to the new leader.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from warren.api import convert, warren_pb2
from warren.core.cluster import managers
from warren.core.federation import link_settings
from warren.core.images import views as image_views
from warren.core.plans import actions, drain_status
from warren.core.specs import merging
from warren.core.specs.merging import SpecEdit
from warren.core.views import object_views
from warren.manager import time_slices
from warren.manager.api import pages
from warren.manager.api.action_plans import execute_planned
from warren.manager.api.kind_api import state_after
from warren.manager.api.move_images import MoveImageChecker
from warren.manager.api.writes import (
    Decide,
    WriteIntent,
    WriteOptions,
    edit_fields,
    execute_write,
)
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.workers import conditions
from warren.manager.workers.sessions import Sessions
from warren.model import manifest
from warren.model.errors import (
    AlreadyExists,
    FailedPrecondition,
    InvalidInput,
    LeaderMoved,
)
from warren.model.leases import LeaseClaim
from warren.model.nodes import Availability, Node, NodeRole, NodeSpec
from warren.model.views import Change
from warren.state import leases, routes
from warren.state.apply.nodes import with_node
from warren.state.cluster import ClusterState
from warren.state.commands import Command, PutNodeSpec, RemoveNode, RenameNode

KEEPALIVE_MAX = timedelta(seconds=65535)
"""The longest keepalive interval. WireGuard stores it in 16 bits."""


class NodesApi:
    """Handles the node RPCs."""

    def __init__(
        self,
        context: ManagerContext,
        sessions: Sessions | None = None,
        prepuller: ImagePrepuller | None = None,
    ) -> None:
        self._context = context
        self._sessions = sessions
        self._prepuller = prepuller

    async def apply_node(
        self, request: warren_pb2.ApplyNodeRequest, caller: ApiCaller
    ) -> warren_pb2.ApplyNodeResponse:
        options, decide = WriteOptions.of(request, caller), self.decider(request)
        if "roles" in request.fields and warren_pb2.NODE_ROLE_MANAGER not in request.spec.roles:
            await self._wait_other_managers(request.name)
        if self._changes_availability(request):
            response = await execute_planned(
                self._context, options, decide, actions.of_node, request.name
            )
        else:
            response = await execute_write(self._context, options, decide)
        if request.dry_run and response.moving_volumes and self._sessions is not None:
            state = self._context.store.state
            drained = replace(state.require_node(request.name), moves_volumes=True)
            checker = MoveImageChecker(self._context, self._sessions, with_node(state, drained))
            response.warnings.extend(await checker.drain_warnings(drained))
        return response

    def decider(self, request: warren_pb2.ApplyNodeRequest) -> Decide[warren_pb2.ApplyNodeResponse]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, NodeSpec)
        claim = None
        if request.HasField("lease"):
            claim = convert.from_message(request.lease, LeaseClaim)

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.ApplyNodeResponse]:
            node = state.require_node(request.name)
            options.require_version(node.version, f"node {node.spec.name}")
            # The request may address the node by ID, which is not a rename.
            named = given.name == request.name
            requested = replace(given, name=node.spec.name) if named else given
            after = merging.merge(node.spec, requested, request.fields, path=node.spec.name)
            manifest.check(after, request.fields, (node.spec.name,))
            _check(node.spec, after)
            if error := routes.node_port_conflict(state, after):
                raise FailedPrecondition(error)
            link_settings.check_node(state, node, after)
            managers.check_roles(state, node, after, self._context.manager_set())
            edit = SpecEdit(before=node.spec, after=after, version=node.version)
            expected = request.expected_version or node.version
            deadline = _drain_deadline(node, after, request, self._context.now())
            moves_volumes = _moves_volumes(node, after, request)
            put: Command = PutNodeSpec(
                node_id=node.id,
                spec=after,
                expected_version=expected,
                lease=claim,
                drain_deadline=deadline,
                moves_volumes=moves_volumes,
            )
            if after.name != node.spec.name:
                _check_name(state, node, after)
                put = RenameNode(node_id=node.id, name=after.name, expected_version=expected)
            needed = edit.needed or deadline != node.drain_deadline
            needed = needed or moves_volumes != node.moves_volumes
            only_lease = _lease_needs_update(state, node, after, claim) and not needed
            is_drained = after.availability is Availability.DRAIN
            drained = replace(node, moves_volumes=moves_volumes)
            planned = with_node(state, drained) if drained != node else state
            pinned = drain_status.pinned_services(planned, drained) if is_drained else ()
            return WriteIntent(
                command=put if needed or only_lease else None,
                version=edit.version,
                respond=lambda changed, _: warren_pb2.ApplyNodeResponse(
                    **edit_fields(edit, changed=changed and not only_lease),
                    pinned=[convert.to_message(each) for each in pinned],
                    moving_volumes=drain_status.moving_volumes(planned, drained),
                ),
                summary=f"node {node.spec.name} changed ({_format_changes(edit.changes())})",
                prepare=lambda: self._demote(node, after),
            )

        return decide

    def _changes_availability(self, request: warren_pb2.ApplyNodeRequest) -> bool:
        node = self._context.store.state.find_node(request.name)
        if node is None or "availability" not in request.fields:
            return False
        return convert.from_message(request.spec, NodeSpec).availability != node.spec.availability

    async def _wait_other_managers(self, name: str) -> None:
        """Waits briefly for contact with the other managers if the named node is a manager."""
        node = self._context.store.state.find_node(name)
        if node is not None and _is_manager(node.spec):
            await self._context.wait_managers_reachable(node.id)

    async def _demote(self, node: Node, after: NodeSpec) -> None:
        """Demotes the node in the replicated log if it is losing the manager role."""
        if _is_manager(node.spec) and not _is_manager(after):
            await self._transfer_leadership_from(node)
            await self._context.store.demote_member(node.id)

    async def get_node(
        self, request: warren_pb2.GetNodeRequest, caller: ApiCaller
    ) -> warren_pb2.NodeView:
        state = await self._context.read(stale=request.stale)
        return self._viewer(state)(state.require_node(request.name))

    async def list_nodes(
        self, request: warren_pb2.ListNodesRequest, caller: ApiCaller
    ) -> warren_pb2.ListNodesResponse:
        state = await self._context.read(stale=request.stale)
        nodes = {node.spec.name: node for node in state.nodes.values()}
        names, token = pages.select(nodes, request.page_size, request.page_token)
        view = self._viewer(time_slices.detached(state))
        found = await time_slices.map_sliced(view, [nodes[name] for name in names])
        return warren_pb2.ListNodesResponse(nodes=found, next_page_token=token)

    async def delete_node(
        self, request: warren_pb2.DeleteNodeRequest, caller: ApiCaller
    ) -> warren_pb2.DeleteNodeResponse:
        """Removes a node. A live node requires `force`; an unknown name is not an error."""
        options, now = WriteOptions(caller=caller, dry_run=request.dry_run), self._context.now()

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.DeleteNodeResponse]:
            node = state.find_node(request.name)
            self._check_removals(state, [request.name, *request.followed_by], force=request.force)
            return WriteIntent(
                command=RemoveNode(node_id=node.id, now=now) if node is not None else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.DeleteNodeResponse(changed=changed),
                summary=f"node {request.name} removed",
                prepare=lambda: self._remove_log_member(node),
            )

        await self._wait_other_managers(request.name)
        return await execute_write(self._context, options, decide)

    def _check_removals(self, state: ClusterState, names: Sequence[str], *, force: bool) -> None:
        """Raises FailedPrecondition unless the nodes can be removed one after the other."""
        voting, previous = self._context.manager_set(), None
        for name in names:
            if previous is not None:
                state = state_after(state, RemoveNode(node_id=previous.id, now=self._context.now()))
                voting = replace(voting, voters=voting.voters - {previous.id})
            previous = node = state.find_node(name)
            if node is not None:
                managers.check_removal(state, node, voting, force=force)
                if not force:
                    image_views.check_node_removal(state, node)

    async def _remove_log_member(self, node: Node | None) -> None:
        if node is not None and _is_manager(node.spec):
            await self._transfer_leadership_from(node)
            await self._context.store.remove_member(node.id)

    async def _transfer_leadership_from(self, node: Node) -> None:
        """Transfers leadership if the node leads, and raises LeaderMoved so that the call moves."""
        if node.id != self._context.membership.node_id or not self._context.is_leader():
            return
        await self._context.store.transfer_leadership()
        raise LeaderMoved(f"{node.spec.name} has transferred leadership; try again")

    def _viewer(self, state: ClusterState) -> Callable[[Node], warren_pb2.NodeView]:
        """Returns the function that builds the view of a node of this state."""
        context = self._context
        leader_id, reachable = context.leader_id(), context.reachable()
        sessions = self._sessions if context.is_leader() else None
        pulled = self._prepuller.pulled if self._prepuller is not None else None

        def view_of(node: Node) -> warren_pb2.NodeView:
            view = object_views.node_view(
                state, node, leader_id=leader_id, reachable=reachable, pulled=pulled
            )
            if sessions is not None:
                view = conditions.with_report(view, context.store, sessions.get(node.id))
            message: warren_pb2.NodeView = convert.to_message(view)
            return message

        return view_of


def _check(before: NodeSpec, after: NodeSpec) -> None:
    if not after.roles:
        raise InvalidInput("must include manager, worker, or both", path=f"{before.name}.roles")
    keepalive = after.mesh_keepalive
    if keepalive % timedelta(seconds=1) or keepalive > KEEPALIVE_MAX:
        message = "must be a whole number of seconds, at most 65535"
        raise InvalidInput(message, path=f"{before.name}.mesh_keepalive")


def _check_name(state: ClusterState, node: Node, after: NodeSpec) -> None:
    """Checks a rename. It updates all references in one command, which can change nothing else."""
    name = node.spec.name
    if replace(after, name=name) != node.spec:
        message = (
            f"cannot be changed together with other settings; update {name} first, then rename it"
        )
        raise InvalidInput(message, path=f"{name}.name")
    if state.node_named(after.name) is not None:
        raise AlreadyExists(f"a node named {after.name} already exists")


def _lease_needs_update(
    state: ClusterState, node: Node, after: NodeSpec, claim: LeaseClaim | None
) -> bool:
    """Returns whether the lease has yet to record that the node is drained.

    Raises FailedPrecondition if the caller no longer holds the lease.
    """
    if claim is None:
        return False
    if error := leases.claim_error(state, claim):
        raise FailedPrecondition(error)
    recorded = node.id in state.leases[claim.name].nodes
    return after.availability is Availability.DRAIN and not recorded


def _drain_deadline(
    node: Node, after: NodeSpec, request: warren_pb2.ApplyNodeRequest, now: datetime
) -> datetime | None:
    """Returns the time at which a draining node's last tasks are stopped.

    The deadline can only move earlier, so repeating a request changes nothing.
    """
    if after.availability is not Availability.DRAIN:
        if request.HasField("drain_deadline"):
            message = "applies only to drained nodes; also set availability to drain"
            raise InvalidInput(message, path=f"{after.name}.drain_deadline")
        return None
    if not request.HasField("drain_deadline"):
        return node.drain_deadline
    requested = now + request.drain_deadline.ToTimedelta()
    return min(requested, node.drain_deadline or requested)


def _moves_volumes(node: Node, after: NodeSpec, request: warren_pb2.ApplyNodeRequest) -> bool:
    """Returns whether the node's drain moves its volumes. The setting ends with the drain."""
    if after.availability is Availability.DRAIN:
        return request.move_volumes if request.HasField("move_volumes") else node.moves_volumes
    if request.move_volumes:
        message = "applies only to drained nodes; also set availability to drain"
        raise InvalidInput(message, path=f"{after.name}.move_volumes")
    return False


def _is_manager(spec: NodeSpec) -> bool:
    return NodeRole.MANAGER in spec.roles


def _format_changes(changes: tuple[Change, ...]) -> str:
    return ", ".join(f"{change.path} = {change.after}" for change in changes)
