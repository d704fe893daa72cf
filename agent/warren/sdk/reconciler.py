"""Takes one step for one custom resource: reconciles it, checks its services, or cleans it up.

Each step starts by reading the resource, so it never acts on an outdated copy, and it never waits
for the cluster to converge. Objects are removed only for a resource that is marked as `removing`,
never because one is missing. What is remembered between steps can be lost without harm.
"""

import logging
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta

from warren.client import Client, declaration_files, declarations, stacks, waits
from warren.client.answers import DeclarationApplied
from warren.model import custom_resources, json_objects
from warren.model.backoff import Backoff
from warren.model.custom_resources import CustomResource, CustomResourceSpec, CustomResourceStatus
from warren.model.declarations import Declaration, Ownership
from warren.model.errors import FailedPrecondition, NotFound, WarrenError
from warren.model.json_objects import JsonObject
from warren.model.leases import LeaseClaim
from warren.model.provenance import ObjectKind
from warren.model.rollouts import RolloutState
from warren.model.views import ServiceView
from warren.sdk.resources import Resource, Result, declaration_of
from warren.sdk.session import UNREACHABLE

logger = logging.getLogger("warren.sdk")

FAILURES = Backoff(first=timedelta(seconds=1), longest=timedelta(minutes=1))
CHECKS = Backoff(first=timedelta(seconds=0.1), longest=timedelta(seconds=5), growth=1.3)
"""The delays between looks at services that have not converged, or are not gone yet."""
_REVERTED = (RolloutState.ROLLING_BACK, RolloutState.ROLLED_BACK)


@dataclass(frozen=True, slots=True, kw_only=True)
class Controller:
    """The arguments of `run`."""

    kind: str
    reconcile: Callable[[Resource], Result]
    cleanup: Callable[[Resource], None] | None
    resync: timedelta


@dataclass(slots=True, kw_only=True)
class _Progress:
    """What has been done for one version of a resource."""

    version: int
    data: JsonObject
    """The data for the status, from the last result whose manifests were accepted."""
    result: Result = field(default_factory=Result)
    due: float = 0.0
    """The time of the next call of the user's function."""
    services: Mapping[str, str] = field(default_factory=dict)
    """The services to wait for, each with the ID of the rollout that the apply started."""
    resources: tuple[CustomResourceSpec, ...] = ()
    """The custom resources to wait for."""
    reverted: Declaration | None = None
    """The declaration that the cluster rolled back. Applying it again would fail again."""
    declaration: Declaration | None = None
    converged: tuple[object, float] | None = None
    """The services' start times when they were first seen converged, and the time of that."""
    cleaned_up: bool = False
    failures: int = 0
    checks: int = 0


class Reconciler:
    """Works on the resources of one kind for as long as one claim on the lease is valid."""

    def __init__(self, controller: Controller, client: Client, claim: LeaseClaim) -> None:
        self._controller = controller
        self._client = client
        self._claim = claim
        self._progress: dict[str, _Progress] = {}

    def step(self, name: str) -> float | None:
        """Returns the seconds until the resource's next step, or None if it is gone."""
        try:
            stored = self._client.get_custom_resource(self._controller.kind, name)
        except NotFound:
            self._progress.pop(name, None)
            return None
        except UNREACHABLE as error:
            logger.warning("%s/%s: %s", self._controller.kind, name, error)
            return FAILURES.first.total_seconds()
        progress = self._progress_of(stored)
        try:
            delay = (self._remove if stored.removing else self._converge)(stored, progress)
        except Exception as error:  # noqa: BLE001 - the user's function may raise anything
            progress.failures, progress.due = progress.failures + 1, 0.0
            self._report(stored, error)
            return replace(FAILURES, failures=progress.failures).length.total_seconds()
        progress.failures = 0
        return delay

    def _progress_of(self, stored: CustomResource) -> _Progress:
        known = self._progress.get(stored.spec.name)
        if known is None or known.version != stored.version:
            known = self._progress[stored.spec.name] = _Progress(
                version=stored.version, data=stored.status.data
            )
        return known

    def _converge(self, stored: CustomResource, progress: _Progress) -> float:
        if time.monotonic() >= progress.due:
            self._reconcile(stored, progress)
        result, waiting_for = progress.result, self._waiting_for(stored, progress)
        status = CustomResourceStatus(
            ready=result.ready and not waiting_for,
            message=waiting_for if result.ready and waiting_for else result.message,
            observed_version=stored.version,
            data=progress.data,
        )
        self._set_status(stored, status)
        delay = progress.due - time.monotonic()
        if not waiting_for:
            progress.checks = 0
            return delay
        return min(delay, _next_check(progress))

    def _reconcile(self, stored: CustomResource, progress: _Progress) -> None:
        result = self._controller.reconcile(_resource_of(stored))
        if not isinstance(result, Result):
            raise TypeError(f"reconcile must return a Result, not {type(result).__name__}")
        data = progress.data if result.data is None else json_objects.encode(result.data)
        delay = min(self._controller.resync, result.requeue_after or timedelta.max)
        if result.manifests is None:
            progress.services, progress.resources = {}, ()
        else:
            declaration = declaration_of(result.manifests, declaration_files.read)
            if declaration != progress.reverted:
                applied = self._apply(stored, declaration)
                progress.declaration, progress.reverted = declaration, None
                progress.services = {each.after.name: each.rollout for each in applied.services}
                progress.resources = tuple(each.after for each in applied.custom_resources)
                if any(each.later for each in applied.pruned):
                    delay = min(delay, CHECKS.longest)
        progress.result, progress.data = result, data
        progress.due = time.monotonic() + delay.total_seconds()

    def _waiting_for(self, stored: CustomResource, progress: _Progress) -> str:
        """Returns the reason why the resource's objects are not ready, or "" if they are."""
        views = [self._client.get_service(name) for name in progress.services]
        reverted = [_reversal(view, progress.services[view.service.spec.name]) for view in views]
        progress.reverted = progress.declaration if any(reverted) else None
        owned = (self._client.get_custom_resource(e.kind, e.name) for e in progress.resources)
        reasons = (*reverted, *map(_delay, views), *map(_resource_delay, owned))
        if reason := next(filter(None, reasons), ""):
            progress.converged = None
            return reason
        if not views or stored.is_ready:
            return ""
        # A task that crashes repeatedly is ready for a moment after each start.
        started, now = [view.status.converged_since for view in views], time.monotonic()
        if progress.converged is None or progress.converged[0] != started:
            progress.converged = started, now
        is_stable = now - progress.converged[1] >= waits.STABLE_FOR.total_seconds()
        return "" if is_stable else "waiting for the tasks to keep running"

    def _remove(self, stored: CustomResource, progress: _Progress) -> float | None:
        if self._controller.cleanup is not None and not progress.cleaned_up:
            self._controller.cleanup(_resource_of(stored))
            progress.cleaned_up = True
        pruned = self._apply(stored, Declaration()).pruned
        removed = [each.key.name for each in pruned if each.key.kind is ObjectKind.SERVICE]
        # Another copy of the controller may have started the removal.
        known = (*progress.services, *removed) or self._services_of(stored)
        progress.services = dict.fromkeys(filter(self._is_stopping, known), "")
        left = [f"service {name}" for name in progress.services]
        left += [str(each.key) for each in pruned if each.later]
        if left:
            self._set_not_ready(stored, f"waiting for the removal of {', '.join(left)}")
            return _next_check(progress)
        kind, name = stored.spec.kind, stored.spec.name
        try:
            self._client.finish_custom_resource_deletion(
                kind, name, expected_version=stored.version, lease=self._claim
            )
        except FailedPrecondition as error:  # It owns custom resources that are being deleted.
            self._set_not_ready(stored, str(error))
            return _next_check(progress)
        for each in pruned:
            if each.stays:
                logger.warning("%s: %s remains: %s", stored.spec.key, each.key, each.stays)
        logger.info("%s: removed", stored.spec.key)
        del self._progress[stored.spec.name]
        return None

    def _services_of(self, stored: CustomResource) -> tuple[str, ...]:
        views = self._client.list_services(summary=True)
        return tuple(v.service.spec.name for v in views if stacks.owner_of(v) == stored.spec.key)

    def _is_stopping(self, service: str) -> bool:
        try:
            return self._client.get_service(service).service.removing
        except NotFound:
            return False

    def _apply(self, stored: CustomResource, declaration: Declaration) -> DeclarationApplied:
        ownership = Ownership(owner=stored.spec.key, prune=True, allow_empty=True, prune_keys=True)
        applied = self._client.apply_declaration(declaration, ownership, lease=self._claim)
        if applied.changed:
            logger.info("%s: applied version %d", stored.spec.key, stored.version)
            for outcome in declarations.outcomes(applied):
                for warning in getattr(outcome.answer, "warnings", ()):
                    logger.warning("%s: %s", stored.spec.key, warning)
        return applied

    def _report(self, stored: CustomResource, error: Exception) -> None:
        is_ours = isinstance(error, WarrenError)
        message = str(error) if is_ours else f"{type(error).__name__}: {error}".removesuffix(": ")
        logger.warning("%s: %s", stored.spec.key, message, exc_info=None if is_ours else error)
        if not isinstance(error, UNREACHABLE):  # A leader change says nothing about the resource.
            with suppress(WarrenError):  # The step is repeated, and its error has been logged.
                self._set_not_ready(stored, message)

    def _set_not_ready(self, stored: CustomResource, message: str) -> None:
        data = self._progress[stored.spec.name].data
        status = CustomResourceStatus(message=message, observed_version=stored.version, data=data)
        self._set_status(stored, status)

    def _set_status(self, stored: CustomResource, status: CustomResourceStatus) -> None:
        text = status.message.encode(errors="replace").decode()[: custom_resources.MESSAGE_MAX]
        status = replace(status, message=text)
        if status != stored.status:
            self._client.set_custom_resource_status(
                stored.spec.kind, stored.spec.name, status, lease=self._claim
            )


def _resource_of(stored: CustomResource) -> Resource:
    return Resource(
        kind=stored.spec.kind,
        name=stored.spec.name,
        spec=json_objects.decode(stored.spec.spec),
        version=stored.version,
        data=json_objects.decode(stored.status.data),
    )


def _next_check(progress: _Progress) -> float:
    progress.checks += 1
    return replace(CHECKS, failures=progress.checks).length.total_seconds()


def _reversal(view: ServiceView, rollout_id: str) -> str:
    """Describes the rollback of the given rollout, or returns "" if there is none."""
    rollout = view.rollout.rollout if view.rollout is not None else None
    if rollout is None or rollout.id != rollout_id or rollout.state not in _REVERTED:
        return ""
    return f"service {view.service.spec.name} was rolled back: {rollout.reason}".removesuffix(": ")


def _delay(view: ServiceView) -> str:
    """Describes what a service waits for, or returns "" if it has converged."""
    name = view.service.spec.name
    if view.rollout is not None and view.rollout.rollout.live:
        return f"service {name}: {view.rollout.waiting_for or 'a rollout is in progress'}"
    return "" if view.status.converged else f"service {name}: {view.status.reason or 'starting'}"


def _resource_delay(owned: CustomResource) -> str:
    """Describes what a custom resource waits for, or returns "" if it is ready or uncontrolled."""
    if owned.is_ready or not owned.controlled:
        return ""
    message = owned.status.message if owned.is_observed else ""
    return f"custom resource {owned.spec.key}: {message or 'waiting for its controller'}"
