"""Keeps one running proxy in its desired state, and tells its task whether it serves.

A change is applied at once. Without one, the state is applied again every few seconds, which is one
round trip and shows that the proxy still responds. `core/proxies/watchdog.py` decides when silence
means that it must be restarted. A proxy that rejects a change keeps serving what it has. One that
has nothing to serve yet becomes unhealthy, so that its task does not wait forever.
"""

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.core.proxies import watchdog
from warren.core.tasks.health import HealthResult
from warren.core.tasks.lifecycle import AttemptChecked
from warren.daemon_log import about_task
from warren.drivers.proxy import haproxy
from warren.drivers.proxy.protocols import Proxies
from warren.drivers.runtime.protocols import Runtime
from warren.model.assignments import Assignment
from warren.model.backoff import Backoff
from warren.model.errors import DriverError, ProxyUnreachable, WarrenError
from warren.model.identities import TaskIdentity
from warren.model.instances import Instance
from warren.model.proxy_plans import DesiredProxy
from warren.model.tasks import Task
from warren.retrying import RetryBackoff

log = logging.getLogger(__name__)

CHECK_SECONDS = 3.0
LAG_SECONDS_MAX = 10.0
"""The longest time for which a failing proxy holds back the node's applied index. Every rollout in
the cluster waits for that index.
"""
FROZEN = "HAProxy stopped responding"
_REJECTED_BACKOFF = Backoff(first=timedelta(seconds=0.2), longest=timedelta(seconds=10))
_UNREACHABLE_BACKOFF = Backoff(first=timedelta(milliseconds=5), longest=timedelta(milliseconds=40))
"""The polling of a proxy that does not listen yet. The task's next container waits for it."""
_RULES_TIMEOUT = timedelta(seconds=30)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyLoopContext:
    """The dependencies that the loops of all proxies share."""

    driver: Proxies
    runtime: Runtime
    nft: Callable[[], str]
    """Returns the path of nft in a proxy's container."""
    now: Callable[[], datetime]
    on_served: Callable[[str, TaskIdentity], None]
    on_applied: Callable[[], None]
    """Is called when a loop's `applied` or `has_timed_out` has changed."""
    may_restart: Callable[[], bool]


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyOwner:
    """A task, with the callbacks of its runner."""

    task: Task
    has_served: bool
    """True if this attempt of the proxy has ever served, also under an earlier agent."""
    on_checked: Callable[[AttemptChecked], None]
    on_problem: Callable[[], None]


class ProxyLoop:
    """Controls one attempt of a task's proxy. Assignments include the local task statuses."""

    def __init__(
        self,
        context: ProxyLoopContext,
        owner: ProxyOwner,
        instance: Instance,
        applied: Assignment | None,
    ) -> None:
        self._context = context
        self.owner = owner
        self.instance = instance
        self.applied = applied
        """The assignment that the proxy serves, or None while that is unknown."""
        self.has_timed_out = False
        """True if the proxy has been failing for so long that the node no longer waits for it."""
        self.problem = ""
        """The reason why the proxy is not up to date, or rejects connections."""
        self.desired: DesiredProxy | None = None
        self._assignment: Assignment | None = None
        self._served: DesiredProxy | None = None
        """The state of the process, or None while a change is unfinished."""
        self._succeeded_at = asyncio.get_running_loop().time()
        self._is_loading_rules = False
        self._changed = asyncio.Event()

    def set_desired(self, desired: DesiredProxy, assignment: Assignment) -> None:
        """Sets the desired state, and the assignment from which it was planned."""
        is_changed = desired != self.desired
        self.desired, self._assignment = desired, assignment
        if desired == self._served:
            self.applied = assignment
        elif is_changed:
            self._changed.set()

    async def run(self) -> None:
        """Keeps the proxy in sync until canceled."""
        retrying = RetryBackoff(_REJECTED_BACKOFF)
        await self._changed.wait()
        while True:
            if problem := await self._sync():
                self._record_problem(problem)
                if self.has_timed_out and not self.owner.has_served:
                    self._report(
                        HealthResult(healthy=False, output=problem, at=self._context.now())
                    )
                await retrying.wait(self._changed.wait())
                continue
            retrying.succeeded()
            with suppress(TimeoutError):
                async with asyncio.timeout(CHECK_SECONDS):
                    await self._changed.wait()

    async def _sync(self) -> str:
        """Applies the desired state as soon as the proxy responds. Returns the error, or ""."""
        watch = asyncio.create_task(self._watch_silence())
        retrying = RetryBackoff(_UNREACHABLE_BACKOFF)
        try:
            while True:
                with suppress(ProxyUnreachable):
                    await self._apply()
                    return ""
                await retrying.wait()
        except WarrenError as error:
            return str(error)
        except Exception as error:
            # A bug in the driver must not stop the other proxies.
            log.exception(
                "task %s: cannot update its proxy",
                self.instance.task_id,
                extra=about_task(self.instance.task_id),
            )
            return f"internal error: {error}"
        finally:
            watch.cancel()

    async def _apply(self) -> None:
        desired, assignment, task_id = self.desired, self._assignment, self.instance.task_id
        assert desired is not None, "the desired state is set before the change is signaled"
        self._changed.clear()
        if desired != self._served:
            self._served = None
        warning = await self._context.driver.apply(task_id, desired, self._load_rules)
        self._served, self.has_timed_out = desired, False
        self._succeeded_at = asyncio.get_running_loop().time()
        if desired == self.desired:  # Later assignments have changed nothing for this proxy.
            assignment = self._assignment
        if assignment is not self.applied:
            self.applied = assignment
            self._context.on_applied()
        self._context.on_served(task_id, desired.identity)
        self._record_problem(warning)
        self._report(HealthResult(healthy=True, at=self._context.now()))

    async def _load_rules(self) -> None:
        command = haproxy.rules_command(self._context.nft())
        self._is_loading_rules = True
        try:
            done = await self._context.runtime.execute(self.instance, command, _RULES_TIMEOUT)
        finally:
            self._is_loading_rules = False
        if done.exit_code:
            reason = done.stderr.decode(errors="replace").strip().partition("\n")[0]
            raise DriverError(f"cannot load the redirect rules: {reason or done.exit_code}")

    async def _watch_silence(self) -> None:
        """Reports the proxy as unhealthy if it is frozen. It is canceled by any response."""
        silence = watchdog.Silence()
        while not (silence.is_frozen and self._context.may_restart()):
            await asyncio.sleep(watchdog.SAMPLE_SECONDS)
            if self._is_loading_rules:  # A slow container runtime says nothing about the proxy.
                silence = watchdog.Silence()
            else:
                silence = watchdog.record(silence, await self._cpu_seconds())
            if self._is_overdue():
                self._record_problem("it is slow to apply changes")
        self._report(HealthResult(healthy=False, output=FROZEN, at=self._context.now()))

    async def _cpu_seconds(self) -> float | None:
        try:
            usages = await self._context.runtime.usages((self.instance,))
        except WarrenError:
            return None
        return next((each.cpu_seconds for each in usages.values()), None)

    def _is_overdue(self) -> bool:
        return asyncio.get_running_loop().time() - self._succeeded_at > LAG_SECONDS_MAX

    def _record_problem(self, problem: str) -> None:
        if problem != self.problem:
            self.problem = problem
            self.owner.on_problem()
        if self._is_overdue() and not self.has_timed_out:
            self.has_timed_out = True
            self._context.on_applied()

    def _report(self, result: HealthResult) -> None:
        started_at = self.instance.started_at or result.at
        self.owner.on_checked(
            AttemptChecked(attempt=self.instance.attempt, started_at=started_at, outcome=result)
        )
