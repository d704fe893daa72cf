"""Reads the facts for the security checks from the API, with calls that a viewer may make."""

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from itertools import islice
from typing import Any

from warren.client import Client
from warren.core.security.facts import ClusterFacts
from warren.model import audit
from warren.model.errors import DeadlineExceeded, Unavailable, WarrenError

AUDIT_WINDOW = timedelta(days=7)
"""The part of the audit trail that is verified. All of it can be a million entries."""
_AUDIT_TIMEOUT = 60.0


def read(client: Client, *, with_tasks: bool = False) -> ClusterFacts:
    """Returns the facts. Raises WarrenError only if not even the cluster's summary can be read.

    Without a leader, it reads the state of any manager.
    """
    try:
        cluster, stale = client.get_cluster(), False
    except (DeadlineExceeded, Unavailable):
        cluster, stale = replace(client.get_cluster(stale=True), leader=""), True
    values: dict[str, Any] = {}

    def services() -> Any:
        views = client.list_services(stale=stale, summary=not with_tasks)
        views = tuple(view for view in views if not view.service.removing)
        values["tasks"] = tuple(task for view in views for task in view.tasks)
        values["vips"] = {view.service.spec.name: view.service.vip for view in views}
        return tuple(view.service.spec for view in views)

    def breaches() -> tuple[str, ...]:
        lines = client.audit(since=AUDIT_WINDOW, timeout=_AUDIT_TIMEOUT)
        return tuple(islice(audit.breaches(lines), 1))

    readers: dict[str, Callable[[], Any]] = {
        "nodes": lambda: tuple(view.node for view in client.list_nodes(stale=stale)),
        "services": services,
        "routes": lambda: client.list_routes(stale=stale),
        "secrets": lambda: len(client.list_secrets(stale=stale)),
        "join_tokens": client.list_join_tokens,
        "accesses": client.list_accesses,
        "audit_trail": breaches,
    }
    errors = {}
    for source, reader in readers.items():
        try:
            values[source] = reader()
        except WarrenError as error:
            errors[source] = str(error)
    return ClusterFacts(now=datetime.now(UTC), cluster=cluster, errors=errors, **values)
