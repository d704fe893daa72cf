"""Reports this node's counted devices, and gives each of them to at most one task at a time.

The managers only count devices. They may consider a task gone while it still runs here, for example
after a network partition, so the node keeps its own record in `worker/devices.json`. A claim is on
disk before the task's container is created, and is dropped when the task has ended.
"""

import asyncio
import json
import logging
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import Path

from warren.core.tasks import devices
from warren.core.tasks.devices import Identity, Inventory
from warren.daemon_log import about_task
from warren.drivers.host import polling
from warren.drivers.runtime.protocols import Runtime
from warren.files import write_atomic
from warren.model.cdi import CdiDevice, CdiSpecs, ContainerEdits
from warren.model.devices import NodeDevices
from warren.model.errors import Unavailable, WarrenError
from warren.model.tasks import Task
from warren.worker.notify import LatestValue, Notifier

log = logging.getLogger(__name__)

INTERVAL_SECONDS = 2.0
_RUNTIME_TIMEOUT_SECONDS = 2.0

_Claims = Mapping[str, tuple[Identity, ...]]


class DeviceManager:
    """Tracks the node's devices and the tasks that have them."""

    def __init__(
        self,
        runtime: Runtime,
        *,
        read_specs: Callable[[], CdiSpecs] | None = None,
        spec_dirs: Collection[Path] = (),
        allowed_kinds: Collection[str] = (),
        path: Path | None = None,
        running: Callable[[], Iterable[Task]] = tuple,
    ) -> None:
        """Without `read_specs`, the node has no devices. `running` returns the running tasks."""
        self._runtime = runtime
        self._read_specs = read_specs
        self._spec_dirs = spec_dirs
        self._has_specs = False
        self._allowed_kinds = allowed_kinds
        self._path = path
        self._running = running
        self._claims = _load(path) if path is not None else {}
        self._inventory = Inventory()
        self._can_apply: bool | None = None
        self._changed = Notifier()
        self.updates = LatestValue[NodeDevices]()

    async def run(self) -> None:
        """Follows the specs until canceled. Existing ones are polled, as they name other files."""
        with polling.FileWatch() as watch:
            while self._read_specs is not None:
                watch.add(*self._spec_dirs)
                await self.scan()
                if self._has_specs:
                    await polling.wait_tick(INTERVAL_SECONDS)
                else:
                    await watch.wait(INTERVAL_SECONDS)

    async def scan(self) -> NodeDevices:
        """Returns the current devices, and queues them for the manager if they have changed."""
        if self._read_specs is None:
            return self._inventory.report
        specs = await asyncio.to_thread(self._read_specs)
        self._has_specs = bool(specs.devices or specs.problems)
        can_apply = not specs.devices or await self._runtime_can_apply()
        before = self._inventory.report
        self._inventory = devices.inventory(specs, self._allowed_kinds, can_apply=can_apply)
        report = self._inventory.report
        if report != before:
            for problem in report.problems:
                if problem not in before.problems:
                    log.warning("%s", problem)
            self.updates.put(report)
        self._changed.notify_all()
        return report

    async def acquire(
        self, task: Task, report: Callable[[str], None]
    ) -> tuple[ContainerEdits, ...]:
        """Waits until the task has its devices, and returns the edits for its container."""
        if not task.template.resources.reservations.device_amounts:
            return ()
        await self.scan()
        reported = ""
        while isinstance(chosen := self._choose(task), str):
            if chosen != reported:
                report(reported := chosen)
            # After a reboot has renumbered the devices, two old claims could block each other.
            self.release(task.id)
            await self._changed.wait()
        claim = tuple(map(devices.identity, chosen))
        if claim != self._claims.get(task.id):
            claims = {**self._claims, task.id: claim}
            try:
                self._save(claims)
            except OSError as error:
                raise Unavailable(f"cannot record the task's devices: {error}") from error
            self._claims = claims
            names = ", ".join(f"{each.kind}={each.name}" for each in chosen)
            log.info("task %s (%s) gets %s", task.name, task.id, names, extra=about_task(task.id))
        return devices.edits_of(chosen)

    def release(self, task_id: str) -> None:
        """Frees the devices of a task whose own container is not running."""
        if task_id not in self._claims:
            return
        self._claims = {key: held for key, held in self._claims.items() if key != task_id}
        self._changed.notify_all()
        try:
            self._save(self._claims)
        except OSError as error:  # The next worker finds the task ended, and releases it again.
            log.warning(
                "cannot record that task %s has released its devices: %s",
                task_id,
                error,
                extra=about_task(task_id),
            )

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have devices."""
        return frozenset(self._claims)

    def _choose(self, task: Task) -> tuple[CdiDevice, ...] | str:
        for other in self._running():
            is_unrecorded = other.id != task.id and other.id not in self._claims
            if is_unrecorded and other.template.resources.reservations.device_amounts:
                return f"waiting for {other.name} to stop: the record of its devices is lost"
        amounts = task.template.resources.reservations.device_amounts
        return devices.choose(self._inventory, amounts, self._claims, task.id)

    async def _runtime_can_apply(self) -> bool:
        """Asks the runtime once. While it does not answer, the node starts no tasks anyway."""
        if self._can_apply is None:
            try:
                async with asyncio.timeout(_RUNTIME_TIMEOUT_SECONDS):
                    self._can_apply = await self._runtime.attaches_devices()
            except (WarrenError, TimeoutError):
                return True
        return self._can_apply

    def _save(self, claims: _Claims) -> None:
        if self._path is not None:
            plain = {key: [sorted(each) for each in held] for key, held in claims.items()}
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomic(self._path, f"{json.dumps(plain)}\n".encode())


def _load(path: Path) -> _Claims:
    try:
        stored = json.loads(path.read_text())
        return {key: tuple(map(frozenset, held)) for key, held in stored.items()}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, TypeError, AttributeError) as error:
        log.warning("cannot read %s: %s", path, error)
        return {}
