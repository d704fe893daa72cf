"""Handles CheckNodes: has each node run a throwaway task, and other nodes connect to it."""

import secrets
import time
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing
from dataclasses import replace
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.core.cluster import node_checks
from warren.manager.api import fan_out
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import InvalidInput, WarrenError
from warren.model.node_checks import (
    DEFAULT_TIMEOUT,
    TIMEOUT_MAX,
    NodeCheck,
    NodeCheckAction,
    NodeCheckOrder,
    NodeCheckOutcome,
    NodeCheckReport,
    NodeCheckResult,
    NodeCheckStep,
)
from warren.model.nodes import Node

_NOT_CONNECTED = (
    "its worker is not connected. Make sure that the host and warren-worker are running, and that "
    "the host can reach the managers' API port"
)
_NO_PEER = "no other node could try to reach the task"


class NodeChecksApi:
    """Handles the node check."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def check_nodes(
        self, request: warren_pb2.CheckNodesRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.NodeCheck, None]:
        timeout = request.step_timeout.ToTimedelta() or DEFAULT_TIMEOUT
        if not timedelta() < timeout <= TIMEOUT_MAX:
            raise InvalidInput("must be positive and at most 1h", path="step_timeout")
        state = await self._context.read(stale=False)

        async def check(node: Node) -> NodeCheck:
            order = NodeCheckOrder(
                action=NodeCheckAction.START,
                id=secrets.token_hex(6),
                timeout=timeout,
                skip_unchanged=request.skip_unchanged,
            )
            started = time.monotonic()
            result = await self._check(node, order, dry_run=request.dry_run)
            return replace(result, duration=timedelta(seconds=time.monotonic() - started))

        async for result in fan_out.query_nodes(fan_out.nodes_named(state, request.nodes), check):
            yield convert.to_message(result)

    async def _check(self, node: Node, order: NodeCheckOrder, *, dry_run: bool) -> NodeCheck:
        def without_task(outcome: NodeCheckOutcome, message: str) -> NodeCheck:
            return NodeCheck(node=node.spec.name, outcome=outcome, message=message)

        session = self._sessions.get(node.id)
        if session is None:
            return without_task(NodeCheckOutcome.FAILED, _NOT_CONNECTED)
        if not session.checks_node:
            message = "its agent is too old for the check; run upgrade.yml"
            return without_task(NodeCheckOutcome.UNSUPPORTED, message)
        if dry_run:
            return without_task(NodeCheckOutcome.SKIPPED, "a dry run starts no task")
        report = await _ask(session, order, NodeCheckStep.START)
        if not report.results:
            return without_task(NodeCheckOutcome.SKIPPED, "unchanged since it passed")
        results, note, passed = [*report.results], "", False
        try:
            if not any(each.error for each in results):
                results += (from_peers := await self._connect(node, order, report))
                note = _NO_PEER if not from_peers and self._has_peers() else ""
                passed = not note and not any(each.error for each in from_peers)
        finally:
            end = replace(order, action=NodeCheckAction.END, passed=passed)
            results += (await _ask(session, end, NodeCheckStep.CLEANUP)).results
        failure = node_checks.explain(results, session.conditions)
        return NodeCheck(
            node=node.spec.name,
            outcome=NodeCheckOutcome.FAILED if failure else NodeCheckOutcome.PASSED,
            results=tuple(results),
            message=failure or note,
        )

    async def _connect(
        self, node: Node, order: NodeCheckOrder, report: NodeCheckReport
    ) -> Sequence[NodeCheckResult]:
        """Has other nodes connect to the task. Returns no result if there is none that can."""
        step, nodes = NodeCheckStep.OTHER_NODE, self._context.store.state.nodes.values()
        able = {n.id: s for n in nodes if (s := self._sessions.get(n.id)) and s.checks_node}
        peers = node_checks.peers(node, (each for each in nodes if each.id in able))
        try:
            endpoints = node_checks.endpoints(node, report)
        except InvalidInput as invalid:
            return (NodeCheckResult(step=step, error=str(invalid)),)
        order = replace(order, action=NodeCheckAction.CONNECT, endpoints=endpoints)

        async def connect(peer: Node) -> str:
            results = (await _ask(able[peer.id], order, step)).results
            error = "".join(each.error for each in results)
            return error and f"from {peer.spec.name} to {error}"

        errors = []
        async with aclosing(fan_out.query_nodes(peers, connect)) as attempts:
            async for error in attempts:
                if not error:
                    return (NodeCheckResult(step=step),)
                errors.append(error)
        return (NodeCheckResult(step=step, error="; ".join(sorted(errors))),) if errors else ()

    def _has_peers(self) -> bool:
        return len(self._context.store.state.nodes) > 1


async def _ask(session: Session, order: NodeCheckOrder, step: NodeCheckStep) -> NodeCheckReport:
    """Returns the worker's report. If there is none, `step` has failed."""
    try:
        return await session.check(order)
    except WarrenError as error:
        return NodeCheckReport(results=(NodeCheckResult(step=step, error=str(error)),))
