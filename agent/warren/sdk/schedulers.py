"""Runs a custom scheduler: calls its function when the cluster changes, and stores the ranking.

A ranking is renewed only while the function succeeds. That of a broken or stopped scheduler
expires, and the built-in scheduler then proceeds without it.
"""

import logging
import math
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta

from warren.client import Client
from warren.model.errors import WarrenError
from warren.model.leases import LeaseClaim
from warren.model.rankings import RankingSpec
from warren.model.usages import NodeUsage
from warren.sdk import inventory
from warren.sdk.inventory import Cluster
from warren.sdk.session import POLL_SECONDS, Session, lease_name

logger = logging.getLogger("warren.sdk")

INTERVAL_SECONDS = 1.0
"""The shortest time between two calls of the function."""
MEASURE_SECONDS = 10.0
"""The time between measurements of the usage. Each counts as a change."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Ranking:
    """The result of a custom scheduler."""

    scores: Mapping[str, float] = field(default_factory=dict)
    """The scores by node name. Higher is better, and a node that is not listed has 0."""
    exclude: Mapping[str, str] = field(default_factory=dict)
    """The nodes that must not get new tasks, each with a one-line reason."""


def rank(
    name: str,
    function: Callable[[Cluster], Ranking],
    *,
    valid: timedelta = timedelta(minutes=5),
    context: str = "",
    stop: threading.Event | None = None,
) -> None:
    """Keeps a ranking up to date until SIGTERM or SIGINT arrives, or `stop` is set.

    `function` is called in the calling thread when nodes or tasks change, but at most once a
    second, and at least every ten seconds with new usage. The ranking expires after `valid`, and is
    renewed after a third of that. An exception is logged, and leaves the ranking to expire.

    Of all copies that run, only the one that holds the lease `ranking-NAME` acts. `context` selects
    the cluster as for the CLI. Raises a WarrenError if the cluster rejects `name`, `valid` or the
    credential.
    """
    empty = RankingSpec(name=name, valid=valid)
    with Session(context, stop) as session:
        if not session.retry(lambda: session.client.apply_ranking(empty, dry_run=True)):
            return
        session.compete_for(lease_name("ranking", name))
        while session.is_running():
            if (claim := session.claim()) is None:
                session.pause(POLL_SECONDS)
                continue
            scheduler = Scheduler(session.client, claim, empty, function)
            while session.is_running() and session.claim() == claim:
                scheduler.step(time.monotonic())
                session.pause(INTERVAL_SECONDS)


class Scheduler:
    """Updates one ranking for as long as one claim on the lease is valid."""

    def __init__(
        self,
        client: Client,
        claim: LeaseClaim,
        empty: RankingSpec,
        function: Callable[[Cluster], Ranking],
    ) -> None:
        self._client = client
        self._claim = claim
        self._empty = empty
        self._function = function
        self._index = -1
        self._cluster = Cluster()
        self._usages: tuple[Mapping[str, NodeUsage], Mapping[str, NodeUsage]] = ({}, {})
        self._measure_at = -math.inf
        self._wanted: RankingSpec | None = None
        """The function's latest result, or None if it failed."""
        self._stored: RankingSpec | None = None
        self._renew_at = -math.inf
        self._error = ""

    def step(self, now: float) -> None:
        """Calls the function if its input has changed, and stores or renews the ranking."""
        try:
            if self._observe(now) or self._wanted is None:
                self._wanted = self._call_function()
            if self._wanted != self._stored or now >= self._renew_at:
                self._store(self._wanted, now)
        except Exception as error:
            self._wanted = None
            if repr(error) != self._error:  # The same error would otherwise appear every second.
                trace = None if isinstance(error, WarrenError) else error
                logger.warning("ranking %s: %s", self._empty.name, error, exc_info=trace)
            self._error = repr(error)
        else:
            self._error = ""

    def _observe(self, now: float) -> bool:
        """Reads what may have changed, and returns True if anything has."""
        before, is_measured = self._cluster, now >= self._measure_at
        if is_measured:
            usages = {each.node: each for each in self._client.measure_usage()}
            self._usages, self._measure_at = (self._usages[1], usages), now + MEASURE_SECONDS
        index = self._client.get_cluster().index
        if index != self._index:
            self._cluster, self._index = inventory.read(self._client), index
        return is_measured or self._cluster != before

    def _call_function(self) -> RankingSpec:
        ranking = self._function(inventory.with_usage(self._cluster, *self._usages))
        if not isinstance(ranking, Ranking):
            raise TypeError(f"the function must return a Ranking, not {type(ranking).__name__}")
        return RankingSpec(
            name=self._empty.name,
            valid=self._empty.valid,
            scores=dict(ranking.scores),
            exclude=dict(ranking.exclude),
        )

    def _store(self, spec: RankingSpec, now: float) -> None:
        applied = self._client.apply_ranking(spec, lease=self._claim)
        self._stored, self._renew_at = spec, now + spec.valid.total_seconds() / 3
        for warning in applied.warnings if applied.changed else ():
            logger.warning("ranking %s: %s", spec.name, warning)
