"""Stops, starts and restarts several services in the order of their dependencies.

The CLI and the Ansible modules share this. Each function makes a dry run for all services first, so
that a refusal changes nothing.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta

from warren.client import restarts, waits, watching
from warren.client.answers import ServiceRestarted, ServicesActed
from warren.client.client import Client
from warren.client.dry_run import plan_warnings
from warren.model.errors import NotFound, WarrenError
from warren.model.stops import start_order
from warren.model.units import format_duration
from warren.model.views import ServiceView
from warren.reports.stack_reports import owner_of


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """The user's choices for one action."""

    dry_run: bool = False
    wait: bool = True
    wait_timeout: timedelta = timedelta(minutes=5)
    """The time limit for each service."""
    stop_timeout: timedelta | None = None
    """The time that the current tasks get to exit, or None for their `stop_grace_period`."""
    on_progress: waits.Progress | None = None
    on_warning: Callable[[str], None] = lambda _: None


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """What happens to one service."""

    name: str
    done: str
    """`stopped`, `started` or `restarted`."""
    changed: bool
    plan: tuple[str, ...] = ()
    """The tasks that stop and start."""

    def line(self, settings: Settings) -> str:
        """Returns the outcome for people. It claims no more than the caller has waited for."""
        if not self.changed:
            return f"{self.name}: unchanged"
        tense = "would be " if settings.dry_run else "" if settings.wait else "is being "
        return f"{self.name}: {tense}{self.done}"

    def to_dict(self) -> dict[str, object]:
        return {"name": self.name, "changed": self.changed, "plan": list(self.plan)}


_Request = Callable[..., ServicesActed | ServiceRestarted]


def stop(client: Client, views: Iterable[ServiceView], settings: Settings) -> tuple[Outcome, ...]:
    """Stops the services, those that depend on others first."""
    order = _order(views)[::-1]
    planned = tuple(_plan(client.stop_service, name, "stopped", settings) for name in order)
    with timeouts(client, order, settings):
        if not settings.dry_run:
            for name in order:
                client.stop_service(name)
            for name in order if settings.wait else ():
                _wait_stopped(client, name, settings)
    return planned


def start(client: Client, views: Iterable[ServiceView], settings: Settings) -> tuple[Outcome, ...]:
    """Starts the services that are stopped, and the tasks that have exited."""
    order = _order(views)
    planned = tuple(_plan(client.start_service, name, "started", settings) for name in order)
    if not settings.dry_run:
        for name in order:
            client.start_service(name)
        if settings.wait:
            _wait_running(client, planned, settings)
    return planned


def restart(
    client: Client, views: Sequence[ServiceView], settings: Settings
) -> tuple[Outcome, ...]:
    """Restarts one service after another. One that is stopped is started instead."""
    stopped = {view.service.spec.name for view in views if view.service.stopped}

    def request(name: str, *, dry_run: bool = False) -> ServicesActed | ServiceRestarted:
        if name in stopped:
            return client.start_service(name, dry_run=dry_run)
        return restarts.request(client, name, dry_run=dry_run)

    order = _order(views)
    planned = tuple(
        _plan(request, name, "started" if name in stopped else "restarted", settings)
        for name in order
    )
    check_timeouts(client, order, settings.stop_timeout)
    for each in () if settings.dry_run else planned:
        with timeouts(client, (each.name,), settings):
            request(each.name)
            if settings.wait:
                _wait_running(client, [each], settings)
    return planned


def check_timeouts(client: Client, names: Iterable[str], timeout: timedelta | None) -> None:
    """Raises an error if the cluster would refuse this stop timeout for one of the services."""
    if timeout is not None:
        for name in names:
            client.set_stop_timeout(name, timeout, dry_run=True)


@contextmanager
def timeouts(client: Client, names: Sequence[str], settings: Settings) -> Iterator[None]:
    """Gives the current tasks of the services the stop timeout, for a block that ends them.

    If the block fails, the tasks that keep running get their `stop_grace_period` back, because a
    short timeout could cost them data when they stop later.
    """
    check_timeouts(client, names, settings.stop_timeout)
    periods: dict[str, timedelta] = {}
    try:
        if settings.stop_timeout is not None and not settings.dry_run:
            for name in names:
                # The period is noted first, because a request may take effect even if it fails.
                periods[name] = client.get_service(name).service.spec.stop_grace_period
                client.set_stop_timeout(name, settings.stop_timeout)
        yield
    except BaseException:
        _restore_periods(client, periods, settings.on_warning)
        raise


def stack_timeouts(client: Client, stack: str, settings: Settings) -> AbstractContextManager[None]:
    """Is `timeouts` for the services that a removal of the stack ends."""
    views = client.list_services(summary=True)
    own = (view for view in views if (owner_of(view) or view.service.spec.stack) == stack)
    return timeouts(client, [view.service.spec.name for view in own], settings)


def _restore_periods(
    client: Client, periods: dict[str, timedelta], warn: Callable[[str], None]
) -> None:
    for index, (name, period) in enumerate(periods.items()):
        try:
            with suppress(NotFound):
                service = client.get_service(name).service
                if not service.stopped and not service.removing:
                    # After a failed update, there may be tasks of both revisions.
                    client.set_stop_timeout(name, max(period, service.spec.stop_grace_period))
        except WarrenError as error:
            left = ", ".join(list(periods)[index:])
            warn(f"the current tasks of {left} may keep the stop timeout: {error}")
            return


def _order(views: Iterable[ServiceView]) -> tuple[str, ...]:
    return start_order(view.service.spec for view in views if not view.service.removing)


def _plan(request: _Request, name: str, done: str, settings: Settings) -> Outcome:
    planned = request(name, dry_run=True)
    for warning in () if settings.dry_run else plan_warnings(planned.plan):
        settings.on_warning(warning)
    return Outcome(name=name, done=done, changed=planned.changed, plan=planned.plan)


def _wait_running(client: Client, outcomes: Iterable[Outcome], settings: Settings) -> None:
    group = waits.WaitGroup(client, timeout=settings.wait_timeout, on_progress=settings.on_progress)
    for each in outcomes:
        group.restart_timeout()
        group.wait_converged(each.name, changed=each.changed)
    group.wait_stable()


def _wait_stopped(client: Client, name: str, settings: Settings) -> None:
    def failure(error: str, last: ServiceView | None) -> waits.ServiceWaitFailed:
        reason = error or (last.status.reason if last is not None else "")
        message = f"{name}: not stopped after {format_duration(settings.wait_timeout)}: {reason}"
        return waits.ServiceWaitFailed(message.removesuffix(": "), last)

    for view in watching.watch(
        lambda _, seconds: client.watch_service(name, timeout=seconds),
        lambda view: not view.service.removing,
        failure,
        timeout=settings.wait_timeout,
    ):
        if not view.service.stopped:
            raise waits.ServiceWaitFailed(f"{name}: was started again in the meantime", view)
        if all(task.status.state.terminal for task in view.tasks):
            return
        if settings.on_progress is not None:
            settings.on_progress(view)
