"""Calls the validating webhooks of one API call, all at once.

Only a user's write waits here, and it must hold no lock while it does. No control loop calls a
webhook. `core/admission/webhooks.py` makes the decisions, and a `WebhookSender` sends the requests.
"""

import asyncio
import logging
import random
import time
from collections import Counter, defaultdict
from collections.abc import Sequence

from warren.core.admission import webhooks
from warren.drivers.outbound.protocols import WebhookSender
from warren.drivers.outbound.webhooks import HttpWebhookSender
from warren.manager.time_slices import map_sliced
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.webhooks import DEFAULT_TIMEOUT, WebhookCall, WebhookResponse, WebhookVerdict
from warren.state.cluster import ClusterState
from warren.state.commands import SetWebhookProblem
from warren.store.store import Store
from warren.telemetry.exposition import Metric, Sample, metric_family

logger = logging.getLogger(__name__)


class WebhookCaller:
    """Calls webhooks. Tests can replace `sender`."""

    def __init__(self) -> None:
        self.sender: WebhookSender = HttpWebhookSender()
        self._calls: defaultdict[str, Counter[str]] = defaultdict(Counter)
        """The number of calls by policy and result."""
        self._seconds: defaultdict[str, float] = defaultdict(float)

    async def evaluate(
        self,
        store: Store,
        state: ClusterState,
        calls: Sequence[WebhookCall],
        *,
        user: str,
        role: str = "",
        owner: str = "",
        dry_run: bool,
    ) -> tuple[WebhookVerdict, ...]:
        """Returns a verdict for each call, in order. A webhook's failure is part of its verdict.

        `state` supplies the tasks and CA configs of the webhooks.
        """
        stored = (each.spec.webhook for each in store.state.admission_policies.values())
        services = {each.service for each in (*stored, *(call.webhook for call in calls)) if each}

        async def evaluate_one(call: WebhookCall) -> WebhookVerdict:
            if not call.changes:
                return WebhookVerdict(policy=call.policy)
            changes = await map_sliced(webhooks.encode_change, call.changes)
            body = webhooks.encode_request(
                call.policy, changes, user=user, role=role, owner=owner, dry_run=dry_run
            )
            began = time.monotonic()
            verdict = webhooks.verdict_of(call, await self._post(state, call, body))
            self._count(store.state, verdict, time.monotonic() - began)
            if not dry_run:
                await _record(store, call, verdict.problem)
            return verdict

        filtered = (webhooks.without_services(call, services) for call in calls)
        return tuple(await asyncio.gather(*map(evaluate_one, filtered)))

    def metrics(self, state: ClusterState) -> tuple[Metric, ...]:
        """Returns the state of each webhook, and the calls that this manager has made."""
        policies = sorted(item for item in state.admission_policies.items() if item[1].spec.webhook)
        return (
            metric_family(
                "admission_webhook_failing",
                "1 if the last call of a policy's webhook failed, not counting dry runs.",
                [Sample(labels={"policy": n}, value=bool(p.webhook_problem)) for n, p in policies],
            ),
            metric_family(
                "admission_webhook_calls_total",
                "Number of calls of a policy's webhook by this manager.",
                [
                    Sample(labels={"policy": name, "result": each}, value=self._calls[name][each])
                    for name, _ in policies
                    for each in ("admitted", "denied", "failed")
                ],
                kind="counter",
            ),
            metric_family(
                "admission_webhook_seconds_total",
                "Time that this manager has waited for a policy's webhook, in seconds.",
                [Sample(labels={"policy": n}, value=self._seconds[n]) for n, _ in policies],
                kind="counter",
            ),
        )

    def _count(self, state: ClusterState, verdict: WebhookVerdict, seconds: float) -> None:
        if verdict.problem:
            logger.warning("the webhook of %s failed: %s", verdict.policy, verdict.problem)
        if verdict.policy in state.admission_policies:
            result = "failed" if verdict.problem else "denied" if verdict.denials else "admitted"
            self._calls[verdict.policy][result] += 1
            self._seconds[verdict.policy] += seconds

    async def _post(self, state: ClusterState, call: WebhookCall, body: bytes) -> WebhookResponse:
        try:
            target = webhooks.target_of(state, call.webhook, random.random())
        except FailedPrecondition as error:
            return WebhookResponse(problem=str(error))
        return await self.sender.post(target, body, call.webhook.timeout or DEFAULT_TIMEOUT)


async def _record(store: Store, call: WebhookCall, problem: str) -> None:
    """Stores that the webhook has begun or ceased to fail, so that every manager has the event."""
    policy = store.state.admission_policies.get(call.policy)
    if policy is None or policy.spec.webhook != call.webhook:
        return
    if bool(problem) != bool(policy.webhook_problem):
        try:
            await store.commit(SetWebhookProblem(policy=call.policy, problem=problem))
        except WarrenError as error:
            logger.warning("cannot record the state of the webhook of %s: %s", call.policy, error)
