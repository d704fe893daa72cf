"""Adds `depends_on`, and the waits for imported secrets and configs, to plans.

A plan assumes that everything succeeds, so its tasks are simulated as if the dependencies were met.
The waits are described separately, from the state after the whole change, because a declaration may
list a dependency after the service that needs it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.core.base import imported_files
from warren.core.placement import dependencies
from warren.core.specs import assumptions
from warren.model.records import replace
from warren.state import maps, references
from warren.state.cluster import ClusterState

NO_RUN = "no run starts now"
"""The start of the line in a job's plan that a dependent service can make untrue."""


def assume_met(state: ClusterState, name: str) -> ClusterState:
    """Returns the state in which the service does not wait for anything."""
    service = state.services[name]
    state = assumptions.assume_arrived(state, service)
    if not service.spec.depends_on:
        return state
    free = replace(service, spec=replace(service.spec, depends_on=()))
    return replace(state, services=maps.put(state.services, name, free))


def annotate(lines: tuple[str, ...], state: ClusterState, name: str) -> tuple[str, ...]:
    """Returns a service's plan with its waits, or a job's plan with the run that others start."""
    service = state.services[name]
    if service.spec.is_job:
        dependent = _job_starters(state).get(name)
        if dependent is None:
            return lines
        kept = (line for line in lines if not line.startswith(NO_RUN))
        return (*kept, f"a run starts, because {dependent} depends on {name}")
    awaited = references.awaited(state, service.spec) if lines else ()
    lines = (*(f"wait for {imported_files.first_version(state, key)}" for key in awaited), *lines)
    if not dependencies.is_waiting(state, service):
        return lines
    started = {job.spec.name for job in dependencies.jobs_to_run(state, service)}
    waits = []
    for dependency in service.spec.depends_on:
        line = f"wait for {dependencies.goal(dependency)}"
        if dependency.service in started:
            line += " (a run starts)"
        elif blocker := dependencies.blocker(state, dependency, name):
            line += f" (now: {blocker})"
        waits.append(line)
    return (*waits, *lines)


@dataclass(frozen=True, slots=True)
class _JobStarters:
    """A service that starts each job. It is cached, because a declaration asks for every job."""

    state: ClusterState | None = None
    by_job: Mapping[str, str] = field(default_factory=dict)


def _job_starters(state: ClusterState) -> Mapping[str, str]:
    known = state.cache.newest(_JobStarters)
    if known.state is state:
        return known.by_job
    by_job = {
        job.spec.name: service.spec.name
        for service in state.services.values()
        for job in dependencies.jobs_to_run(state, service)
    }
    return state.cache.keep(_JobStarters(state, by_job)).by_job
