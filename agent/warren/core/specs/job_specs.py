"""Which jobs make sense. Pure; called by `core/plans/services.py` at an Apply.

The types have ruled out what one value alone can be wrong in, but for schedules, whose lines and
zones are read here. Each refusal names the field by its path.
"""

from datetime import timedelta

from warren.core.jobs import schedules
from warren.core.jobs.schedules import Schedule
from warren.model.errors import InvalidInput
from warren.model.services import ServiceSpec
from warren.model.units import format_duration

_LONGEST = timedelta(days=365)


def check(spec: ServiceSpec, before: ServiceSpec | None = None) -> None:
    """InvalidInput if the service is a job that makes no sense, or no job that has what jobs do."""
    policy = spec.job
    if policy is None:
        return
    path = f"{spec.name}.job"
    if not spec.is_job:
        raise InvalidInput(f"is for mode job, not {spec.mode.value}", path=path)
    for name in ("ports", "aliases", "open_ports"):
        if getattr(spec, name):
            message = "are not for mode job: nobody calls a job"
            raise InvalidInput(message, path=f"{spec.name}.{name}")
    if spec.update is not None:
        message = "is not for mode job: a change is for later runs"
        raise InvalidInput(message, path=f"{spec.name}.update")
    for name in ("deadline", "keep_for", "starting_deadline"):
        value = getattr(policy, name)
        if not timedelta() <= value <= _LONGEST:
            message = f"{format_duration(value)} is not between 0s and {format_duration(_LONGEST)}"
            raise InvalidInput(message, path=f"{path}.{name}")
    if policy.schedule:
        schedules.check(Schedule(line=policy.schedule, time_zone=policy.time_zone), path)
        # Earlier releases accepted any step, and a job that has one can still be changed.
        if before is None or before.job is None or before.job.schedule != policy.schedule:
            schedules.check_steps(policy.schedule, path)
    elif policy.paused:
        raise InvalidInput("needs a schedule that it could pause", path=f"{path}.paused")
