"""Temporarily stops tasks from writing to a volume, and restores them afterwards.

One method holds the volume: the leader stops its tasks, and places no others until the hold ends.
The other method runs a command in each task before the operation, and another after it.

While some manager is too old for holds, the volume's services are scaled to zero instead. Their
replica counts are first saved in the volume's labels, as earlier releases always did, and `start`
restores whatever these labels name.

The playbooks that back up and restore volumes and stacks use these steps through the
warren_volume_hold module.
"""

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from enum import Enum
from typing import TYPE_CHECKING

from warren.api import request_versions
from warren.client import waits
from warren.model import image_volumes
from warren.model.errors import FailedPrecondition, NotFound, WaitFailed, WarrenError
from warren.model.services import ServiceSpec
from warren.model.units import format_duration
from warren.model.views import ServiceView, VolumeView
from warren.model.volumes import HOLD_LABEL, LOCAL, Volume
from warren.state import versions

if TYPE_CHECKING:
    from warren.client import Client

LABEL = HOLD_LABEL
"""The prefix of the volume labels that store each stopped service's original replica count."""
_HOLDS_SINCE = versions.FIELDS_SINCE[Volume, "hold"]
_POLL_INTERVAL = 0.2
_OUTPUT_MAX = 300


class Quiesce(Enum):
    """The method that stops tasks from writing."""

    STOP = "stop"
    EXEC = "exec"
    NONE = "none"


@dataclass(frozen=True, slots=True, kw_only=True)
class Holding:
    """The state of a volume and its services before they are quiesced."""

    view: VolumeView
    services: tuple[ServiceView, ...] = ()
    """The services that use the volume."""
    replicas: Mapping[str, int] = field(default_factory=dict)
    """The normal replica count of each service."""
    scales: bool = False
    """True if the services must be scaled to zero, because some manager is too old for holds."""

    @property
    def is_held(self) -> bool:
        """True if `start` has something to reverse."""
        return self.view.volume.hold is not None or bool(self.view.volume.scaled_down)

    @property
    def name(self) -> str:
        """The volume's name."""
        return self.view.volume.spec.name

    @property
    def is_restoring(self) -> bool:
        """True if a restore may have replaced only some of the volumes that belong together."""
        hold = self.view.volume.hold
        return hold is not None and hold.restoring

    @property
    def stopped(self) -> Mapping[str, int]:
        """Returns the services that `stop` affects, with their replica counts."""
        return {name: number for name, number in self.replicas.items() if number}


def find(client: "Client", name: str) -> Holding:
    """Returns the current state of a volume and its services, without changing anything."""
    view = client.get_volume(name)
    services = []
    # A service at zero replicas is no user of its per-slot volumes, so only a label names it.
    for service in sorted({*view.services, *view.volume.scaled_down}):
        with suppress(NotFound):
            services.append(client.get_service(service))
    return Holding(
        view=view,
        services=tuple(services),
        replicas={each.service.spec.name: _replicas(each, view) for each in services},
        scales=request_versions.supported_by(client.get_cluster()) < _HOLDS_SINCE,
    )


def check(holding: Holding, quiesce: Quiesce, *, exclusive: bool = False) -> None:
    """Raises FailedPrecondition if the volume's tasks cannot be quiesced with this method.

    With `exclusive`, the method must also leave no task with the volume mounted. That is for a
    restore, which may replace missing data. A backup fails without the data.
    """
    view, volume = holding.view, holding.view.volume
    name = volume.spec.name
    if volume.spec.driver != LOCAL:
        raise FailedPrecondition(
            f"volume {name} uses driver {volume.spec.driver}: only volumes of driver local can "
            "be backed up and restored; use warren cp, or the volume's own storage system"
        )
    if volume.removing:
        raise FailedPrecondition(f"volume {name} is being removed")
    if volume.move is not None and volume.move.live:
        raise FailedPrecondition(f"volume {name} {volume.move.summary}; wait for the move to end")
    if (view.data_missing or holding.is_restoring) and not exclusive:
        raise FailedPrecondition(view.trouble)
    if quiesce is Quiesce.STOP:
        for service in holding.services:
            _check_stoppable(holding, service)
    elif exclusive and view.tasks:
        have = f"{', '.join(view.tasks)} {'has' if len(view.tasks) == 1 else 'have'}"
        raise FailedPrecondition(
            f"{have} volume {name} mounted: use quiesce stop, or stop them first"
        )
    elif quiesce is Quiesce.EXEC and not view.tasks:
        raise FailedPrecondition(f"volume {name} has no task in which to run a command")


def check_stored(holding: Holding) -> None:
    """Raises FailedPrecondition if a running container has data that is not in the volume yet."""
    name = holding.view.volume.spec.name
    for service in holding.services:
        for task in service.tasks:
            for path, mount in image_volumes.unsaved(task):
                if mount.source == name and not task.status.state.terminal:
                    raise FailedPrecondition(
                        f"{task.name} still keeps {path} in its container, and not in volume "
                        f"{name}: use quiesce stop, or run warren restart {task.service}"
                    )


def stop(
    client: "Client", holding: Holding, *, timeout: timedelta, hold_timeout: timedelta = timedelta()
) -> None:
    """Stops all tasks that use the volume. Raises WaitFailed if they do not stop in time.

    With a `hold_timeout`, the tasks start again if no node copies the volume within that time.
    """
    stop_all(client, (holding,), timeout=timeout, hold_timeout=hold_timeout)


def stop_all(
    client: "Client",
    holdings: Sequence[Holding],
    *,
    timeout: timedelta,
    hold_timeout: timedelta = timedelta(),
    group: str = "",
    restoring: bool = False,
) -> None:
    """Is `stop` for several volumes, whose tasks stop at the same time.

    The holds of a `group` last while any of its volumes is copied. With `restoring`, they never end
    by themselves.
    """
    lasts = timeout + hold_timeout if hold_timeout else hold_timeout
    for each in holdings:
        if each.scales:
            _set_replica_labels(client, each.name, each.stopped)
            for service in each.stopped:
                _scale(client, service, 0)
        else:
            client.hold_volume(each.name, timeout=lasts, group=group, restoring=restoring)
    deadline = time.monotonic() + timeout.total_seconds()
    for each in holdings:
        while tasks := client.get_volume(each.name, usage=False).tasks:
            if time.monotonic() > deadline:
                after = format_duration(timeout)
                message = f"volume {each.name}: {', '.join(tasks)} did not stop within {after}"
                raise WaitFailed(message)
            time.sleep(_POLL_INTERVAL)


def check_still_held(holding: Holding) -> None:
    """Raises FailedPrecondition if anything may have changed the volume since `stop`."""
    if holding.view.tasks or holding.is_restoring or not (holding.scales or holding.is_held):
        raise FailedPrecondition(
            f"the hold of volume {holding.name} has ended too early, so the copies may be from "
            "different moments: run the backup again"
        )


def start(client: "Client", holding: Holding, *, timeout: timedelta) -> tuple[str, ...]:
    """Reverses `stop`, waits for the services that it starts, and returns their names.

    Raises WaitFailed if they do not converge; the volume is no longer held by then. It does not
    wait for a service that another volume or a missing image keeps from starting.
    """
    return start_all(client, (holding,), timeout=timeout)


def start_all(
    client: "Client",
    holdings: Sequence[Holding],
    *,
    timeout: timedelta,
    warn: Callable[[str], object] = lambda _: None,
) -> tuple[str, ...]:
    """Is `start` for several volumes. `warn` gets a line for each service that cannot start yet."""
    names = [each.name for each in holdings]
    started = resume_all(client, names)
    obstacles = _obstacles(client, names)
    specs = {view.service.spec.name: view.service.spec for e in holdings for view in e.services}
    group = waits.WaitGroup(client, timeout=timeout)
    for name, spec in sorted(specs.items()):
        if name not in started or spec.is_job:
            continue
        if obstacle := obstacles.get(f"service {name}"):
            warn(f"{name} cannot start yet: {obstacle}")
        elif spec.is_global:  # Its tasks on other nodes can never have the volume.
            _wait_one_ready(client, name, timeout)
        else:
            group.restart_timeout()
            group.wait_converged(name)
    group.wait_stable()
    return started


def group_of(client: "Client", holding: Holding) -> tuple[str, ...]:
    """Returns the names of the volume and of those that are held together with it."""
    own = holding.view.volume.hold
    if own is None or not own.group:
        return (holding.name,)
    volumes = (view.volume for view in client.list_volumes(usage=False))
    return tuple(each.spec.name for each in volumes if each.hold and each.hold.group == own.group)


def resume_all(client: "Client", names: Sequence[str]) -> tuple[str, ...]:
    """Is `resume` for several volumes. It raises the first error after it has tried them all."""
    started, errors = set[str](), []
    for name in names:
        try:
            started.update(resume(client, name))
        except WarrenError as error:
            errors.append(error)
    if errors:
        raise errors[0]
    return tuple(sorted(started))


def resume(client: "Client", name: str) -> tuple[str, ...]:
    """Ends the volume's hold, in either form, and returns the services that start again.

    The work follows from what `stop` has stored, never from the volume's users, which it changes.
    A service that has been scaled or removed in the meantime is left as it is.
    """
    view = client.get_volume(name, usage=False)
    started, errors = set[str](), []
    if view.volume.hold is not None:
        client.resume_volume(name)
        started.update(view.services)
    for service, count in view.volume.scaled_down.items():
        try:
            if count and client.get_service(service).service.spec.replicas == 0:
                _scale(client, service, count)
                started.add(service)
        except NotFound:
            continue
        except WarrenError as error:
            errors.append(f"cannot scale {service} back to {count} replicas: {error}")
    if errors:
        raise FailedPrecondition("; ".join(errors))
    _set_replica_labels(client, name, {})
    return tuple(sorted(started))


def run(
    client: "Client", holding: Holding, command: Sequence[str], *, timeout: timedelta
) -> dict[str, str]:
    """Runs a command in each task that uses the volume, and returns each task's output.

    All tasks are tried. FailedPrecondition then lists those in which the command failed.
    """
    outputs, errors = {}, []
    for task in holding.view.tasks:
        try:
            done = client.execute(task, command, timeout=timeout)
        except WarrenError as error:
            errors.append(f"{task}: {error}")
            continue
        outputs[task] = done.stdout.decode(errors="replace").strip()
        if done.exit_code:
            stderr = done.stderr.decode(errors="replace").strip() or outputs[task]
            errors.append(f"{task}: exit code {done.exit_code}: {stderr[-_OUTPUT_MAX:]}")
    if errors:
        raise FailedPrecondition(f"{' '.join(command)}: {'; '.join(errors)}")
    return outputs


def _obstacles(client: "Client", resumed: Sequence[str]) -> dict[str, str]:
    """Returns what keeps services from starting until a person acts, by `service NAME`."""
    found: dict[str, str] = {}
    with suppress(WarrenError):  # The first releases have no pushed images.
        for image in (each for each in client.list_pushed_images() if not each.nodes):
            found |= dict.fromkeys(image.used_by, "no node has its image: deploy or push it again")
    for view in client.list_volumes(usage=False):
        if view.volume.spec.name not in resumed and (view.volume.hold or view.data_missing):
            found |= {f"service {name}": view.trouble for name in view.services}
    return found


def _wait_one_ready(client: "Client", service: str, timeout: timedelta) -> None:
    deadline = time.monotonic() + timeout.total_seconds()
    while True:
        view = client.get_service(service)
        if not view.status.desired or any(task.ready or task.done for task in view.tasks):
            return
        if time.monotonic() > deadline:
            after = format_duration(timeout)
            raise WaitFailed(f"{service}: not running after {after}: {view.status.reason}")
        time.sleep(_POLL_INTERVAL)


def _check_stoppable(holding: Holding, view: ServiceView) -> None:
    spec, volume = view.service.spec, holding.view.volume.spec.name
    if holding.scales and (spec.is_global or spec.autoscale is not None):
        kind = "global" if spec.is_global else "autoscaled"
        raise FailedPrecondition(
            f"volume {volume} is used by the {kind} service {spec.name}, which cannot be stopped "
            "until all managers are upgraded: run upgrade.yml, or use quiesce exec"
        )
    if view.rollout is not None and view.rollout.rollout.live and holding.view.tasks:
        raise FailedPrecondition(
            f"service {spec.name}, which uses volume {volume}, is being rolled out: wait for the "
            "rollout to finish, or abort it"
        )


def _replicas(service: ServiceView, view: VolumeView) -> int:
    """Returns the replica count or, if that is 0, the count that an interrupted run saved."""
    spec = service.service.spec
    if spec.is_global or spec.replicas:
        return spec.replicas
    return view.volume.scaled_down.get(spec.name, 0)


def _set_replica_labels(client: "Client", name: str, replicas: Mapping[str, int]) -> None:
    """Replaces the volume's replica count labels, keeping its other labels."""
    volume = client.get_volume(name, usage=False).volume
    kept = {key: text for key, text in volume.spec.labels.items() if not key.startswith(LABEL)}
    labels = kept | {f"{LABEL}{service}": str(count) for service, count in replicas.items()}
    if labels != dict(volume.spec.labels):
        spec = replace(volume.spec, labels=labels)
        client.apply_volume(spec, ("labels",), expected_version=volume.version)


def _scale(client: "Client", service: str, replicas: int) -> None:
    spec = ServiceSpec(name=service, image="", replicas=replicas)
    client.apply_service(spec, ("replicas",))
