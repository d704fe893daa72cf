"""Temporarily stops tasks from writing to a volume, and restores them afterwards.

One method scales the volume's services to zero. Their replica counts are first saved in the
volume's labels, so that if a run is interrupted, the next run can restore them. The other method
runs a command in each task before the operation, and another after it.

backup-volume.yml and restore-volume.yml use these steps through the warren_volume_hold module.
"""

import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from enum import Enum
from typing import TYPE_CHECKING

from warren.client import waits
from warren.model.errors import FailedPrecondition, NotFound, WaitFailed, WarrenError
from warren.model.services import ServiceSpec
from warren.model.units import format_duration
from warren.model.views import ServiceView, VolumeView
from warren.model.volumes import HOLD_LABEL, LOCAL

if TYPE_CHECKING:
    from warren.client import Client

LABEL = HOLD_LABEL
"""The prefix of the volume labels that store each stopped service's original replica count."""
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

    @property
    def stopped(self) -> Mapping[str, int]:
        """Returns the services that `stop` scales down, with their replica counts."""
        return {name: number for name, number in self.replicas.items() if number}


def find(client: "Client", name: str) -> Holding:
    """Returns the current state of a volume and its services, without changing anything."""
    view = client.get_volume(name)
    services = [client.get_service(service) for service in view.services]
    replicas = {each.service.spec.name: _replicas(each, view) for each in services}
    return Holding(view=view, services=tuple(services), replicas=replicas)


def check(holding: Holding, quiesce: Quiesce, *, exclusive: bool = False) -> None:
    """Raises FailedPrecondition if the volume's tasks cannot be quiesced with this method.

    With `exclusive`, the method must also leave no task with the volume mounted.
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
    if quiesce is Quiesce.STOP:
        for service in holding.services:
            _check_stoppable(service, name)
    elif exclusive and view.tasks:
        have = f"{', '.join(view.tasks)} {'has' if len(view.tasks) == 1 else 'have'}"
        raise FailedPrecondition(
            f"{have} volume {name} mounted: use quiesce stop, or stop them first"
        )
    elif quiesce is Quiesce.EXEC and not view.tasks:
        raise FailedPrecondition(f"volume {name} has no task in which to run a command")


def stop(client: "Client", holding: Holding, *, timeout: timedelta) -> None:
    """Stops all tasks that use the volume. Raises WaitFailed if they do not stop in time."""
    name = holding.view.volume.spec.name
    replica_labels = {f"{LABEL}{service}": str(count) for service, count in holding.stopped.items()}
    _set_replica_labels(client, name, replica_labels)
    for service in holding.stopped:
        _scale(client, service, 0)
    deadline = time.monotonic() + timeout.total_seconds()
    while tasks := client.get_volume(name, usage=False).tasks:
        if time.monotonic() > deadline:
            after = format_duration(timeout)
            raise WaitFailed(f"volume {name}: {', '.join(tasks)} did not stop within {after}")
        time.sleep(_POLL_INTERVAL)


def start(client: "Client", holding: Holding, *, timeout: timedelta) -> tuple[str, ...]:
    """Restores the replica counts that `stop` saved, and returns the services that it scaled up.

    A service that has been scaled or removed in the meantime is left as it is. Raises WaitFailed if
    the services do not converge; the volume's labels are already cleared by then.
    """
    started, errors = [], []
    for service, count in holding.stopped.items():
        try:
            if client.get_service(service).service.spec.replicas == 0:
                _scale(client, service, count)
                started.append(service)
        except NotFound:
            continue
        except WarrenError as error:
            errors.append(f"cannot scale {service} back to {count} replicas: {error}")
    if errors:
        raise FailedPrecondition("; ".join(errors))
    _set_replica_labels(client, holding.view.volume.spec.name, {})
    for service in started:
        waits.wait_service(client, service, timeout=timeout)
    return tuple(started)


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


def _check_stoppable(view: ServiceView, volume: str) -> None:
    spec = view.service.spec
    if spec.is_global:
        raise FailedPrecondition(
            f"volume {volume} is used by the global service {spec.name}, which cannot be scaled "
            "to zero: use quiesce exec, or remove the service"
        )
    if view.rollout is not None and view.rollout.rollout.live:
        raise FailedPrecondition(
            f"service {spec.name}, which uses volume {volume}, is being rolled out: wait for the "
            "rollout to finish, or abort it"
        )


def _replicas(service: ServiceView, view: VolumeView) -> int:
    """Returns the replica count or, if that is 0, the count that an interrupted run saved."""
    spec = service.service.spec
    if spec.is_global or spec.replicas:
        return spec.replicas
    marked = view.volume.spec.labels.get(f"{LABEL}{spec.name}", "")
    return int(marked) if marked.isdecimal() else 0


def _set_replica_labels(client: "Client", name: str, replica_labels: Mapping[str, str]) -> None:
    """Replaces the volume's replica count labels with `replica_labels`, keeping its other
    labels.
    """
    volume = client.get_volume(name, usage=False).volume
    kept = {key: text for key, text in volume.spec.labels.items() if not key.startswith(LABEL)}
    labels = {**kept, **replica_labels}
    if labels != dict(volume.spec.labels):
        spec = replace(volume.spec, labels=labels)
        client.apply_volume(spec, ("labels",), expected_version=volume.version)


def _scale(client: "Client", service: str, replicas: int) -> None:
    spec = ServiceSpec(name=service, image="", replicas=replicas)
    client.apply_service(spec, ("replicas",))
