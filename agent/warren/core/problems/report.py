"""Lists all problems of a cluster, most severe first, for the dashboard's overview.

It covers the warnings of `warren cluster info`, and the rules in `extensions/monitoring/alerts.yml`
that need neither a history nor the metrics of workers. The messages come from the views that the
CLI shows, so both give the same reason. Any manager can compute the list, also without a quorum.
"""

from datetime import datetime

from warren.core.problems import (
    backups,
    control_plane,
    extensions,
    federation,
    floating_addresses,
    jobs,
    nodes,
    notifications,
    routes,
    services,
    volumes,
)
from warren.core.problems.control_plane import ManagerFacts
from warren.core.problems.problem import Kind, Problem, Severity
from warren.state.cluster import ClusterState

_SEVERITY_ORDER = {severity: place for place, severity in enumerate(Severity)}
_KIND_ORDER = {kind: place for place, kind in enumerate(Kind)}


def find(state: ClusterState, facts: ManagerFacts, now: datetime) -> tuple[Problem, ...]:
    """Returns the distinct problems, sorted by severity, kind and name."""
    found = (
        *control_plane.find(state, facts, now),
        *nodes.find(state, now),
        *floating_addresses.find(state, now),
        *volumes.find(state, now),
        *backups.find(state, now),
        *services.find(state, now),
        *jobs.find(state, now),
        *routes.find(state, now),
        *federation.find(state, now),
        *extensions.find(state, now),
        *notifications.find(state),
    )
    return tuple(sorted(dict.fromkeys(found), key=_order))


def _order(problem: Problem) -> tuple[int, int, str]:
    return _SEVERITY_ORDER[problem.severity], _KIND_ORDER[problem.kind], problem.name
