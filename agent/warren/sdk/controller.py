"""Runs a controller: watches a kind, and passes its resources to the reconciler one at a time.

The watch only says which resources have changed. When it is reopened, it continues where it ended
or starts again with a complete list. A copy that takes over the lease reconciles every resource.
"""

import logging
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from datetime import timedelta

from warren.client import Client
from warren.model.custom_resources import CustomResourceChanges
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.leases import LeaseClaim
from warren.sdk.reconciler import Controller, Reconciler
from warren.sdk.resources import Resource, Result
from warren.sdk.session import POLL_SECONDS, UNREACHABLE, Session, lease_name
from warren.sdk.work_queue import WorkQueue

logger = logging.getLogger("warren.sdk")

_REOPEN_SECONDS = 0.2


def run(
    kind: str,
    reconcile: Callable[[Resource], Result],
    *,
    cleanup: Callable[[Resource], None] | None = None,
    resync: timedelta = timedelta(minutes=1),
    context: str = "",
    stop: threading.Event | None = None,
) -> None:
    """Runs the controller of a kind until SIGTERM or SIGINT arrives, or `stop` is set.

    `reconcile` is called for each resource at the start, after each change to its spec, and every
    `resync`. Its result is applied with the resource as the owner. When a resource is deleted,
    `cleanup` is called, and then the objects that the resource owns are removed, except volumes.
    If either function raises an exception, the status shows it and the call is repeated with a
    backoff. Both run in the calling thread, and must be safe to repeat.

    Of all copies that run, only the one that holds the lease `controller-KIND` acts. `context`
    selects the cluster as for the CLI. Raises a WarrenError if the kind is not defined or not
    controlled, or if the credential does not control it.
    """
    if resync <= timedelta():
        raise InvalidInput("must be positive", path="resync")
    controller = Controller(kind=kind, reconcile=reconcile, cleanup=cleanup, resync=resync)
    with Session(context, stop) as session:
        if not session.retry(lambda: _check_setup(session.client, kind)):
            return
        with closing(_Watch(session, kind)) as watch:
            session.compete_for(lease_name("controller", kind))
            while session.is_running():
                if (claim := session.claim()) is not None:
                    _act(session, watch, controller, claim)
                else:
                    watch.forget_reported()  # A standby must not accumulate changes.
                    session.pause(POLL_SECONDS)


def _check_setup(client: Client, kind: str) -> None:
    """Fails before a copy that cannot do the work takes the lease from one that can."""
    if not client.get_custom_resource_definition(kind).spec.controlled:
        raise FailedPrecondition(
            f"the kind {kind} is not controlled, so a deleted resource would leave its objects "
            "behind; set controlled: true in its definition"
        )
    # This only checks the permission. A resource that happens to have the name is not affected.
    with suppress(FailedPrecondition):
        client.finish_custom_resource_deletion(kind, "permission-check", dry_run=True)


def _act(session: Session, watch: "_Watch", controller: Controller, claim: LeaseClaim) -> None:
    """Reconciles for as long as the claim is valid."""
    reconciler, work = Reconciler(controller, session.client, claim), WorkQueue()
    watch.forget_reported()
    while session.is_running():
        watch.report(work, min(work.next_due() - time.monotonic(), POLL_SECONDS))
        if session.claim() != claim:
            return
        due = work.take(time.monotonic())
        if due is not None and (delay := reconciler.step(due)) is not None:
            work.add_at(due, time.monotonic() + delay)


class _Watch:
    """Follows the resources of a kind in a thread, and tells the caller which have changed."""

    def __init__(self, session: Session, kind: str) -> None:
        self._session = session
        self._kind = kind
        self._client = session.new_client()
        self._closed = threading.Event()
        self._lock = threading.Condition()
        self._versions: dict[str, int] | None = None
        """The version of each resource, or None until the first list has arrived."""
        self._changed: dict[str, None] = {}
        self._has_reported = False
        self._thread = session.start(self._follow)

    def forget_reported(self) -> None:
        """Makes `report` start again with every resource."""
        with self._lock:
            self._changed.clear()
            self._has_reported = False

    def report(self, work: WorkQueue, timeout: float) -> None:
        """Queues the resources that changed since the last call, or waits for some."""
        with self._lock:
            if not self._changed and timeout > 0:
                self._lock.wait(timeout)
            if self._versions is not None and not self._has_reported:
                # The newest versions come first, because they may not have been reconciled yet.
                for name, version in self._versions.items():
                    work.add_at(name, -version)
                self._has_reported = True
            for name in self._changed:
                work.add_changed(name)
            self._changed.clear()

    def close(self) -> None:
        self._closed.set()
        self._client.close()
        self._thread.join(POLL_SECONDS)

    def _follow(self) -> None:
        cursor = ""
        with closing(self._client):
            while not self._closed.is_set():
                self._session.refresh(self._client)
                try:
                    for changes in self._client.watch_custom_resources(self._kind, after=cursor):
                        if self._closed.is_set():
                            return
                        self._record(changes)
                        cursor = changes.cursor
                except UNREACHABLE as error:
                    logger.debug("reopening the watch of %s: %s", self._kind, error)
                self._closed.wait(_REOPEN_SECONDS)

    def _record(self, changes: CustomResourceChanges) -> None:
        listed = {each.spec.name: each.version for each in changes.resources}
        with self._lock:
            if self._versions is None:
                self._versions = dict(listed)
            for name in (self._versions.keys() - listed) if changes.reset else changes.removed:
                # The reconciler reads the resource once more, and then forgets it.
                self._versions.pop(name, None)
                self._changed[name] = None
            for name, version in listed.items():
                if self._versions.get(name) != version:
                    self._versions[name], self._changed[name] = version, None
            self._lock.notify()
