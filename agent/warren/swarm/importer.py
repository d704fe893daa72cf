"""Generates all output files of an import, keyed by their path in the output directory."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from warren.model.errors import FailedPrecondition, NotFound
from warren.swarm import (
    checks,
    manifests,
    placements,
    plan_text,
    plans,
    proxies,
    secrets_template,
    stacks,
    volume_text,
)
from warren.swarm.clusters import Swarm
from warren.swarm.manifests import Manifests
from warren.swarm.plans import Step
from warren.swarm.stacks import SwarmStack


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportResult:
    """The result of converting a Swarm."""

    stacks: tuple[SwarmStack, ...]
    """The selected stacks."""
    steps: tuple[Step, ...]
    """The migration steps for the entire Swarm, regardless of which stacks were selected."""
    made: Mapping[str, Manifests]
    """The manifests of each stack, by its name in Warren."""
    files: Mapping[str, bytes]

    def step_of(self, stack: SwarmStack) -> int:
        """Returns the number of the step in which a stack is migrated."""
        return next(
            number
            for number, step in enumerate(self.steps, 1)
            if any(each is stack for move in step.moves for each in move.stacks)
        )


def convert_swarm(
    swarm: Swarm, directory: str, selected: Sequence[str] = (), *, keep_proxy: bool = False
) -> ImportResult:
    """Converts a Swarm to manifests and a migration plan.

    If `selected` is given, only those stacks get a directory, but the plan still covers all stacks.
    Raises NotFound for an unknown stack.
    """
    requirements = placements.from_swarm(swarm)
    routed = proxies.with_routes(stacks.from_swarm(swarm, directory), keep_proxy=keep_proxy)
    found = tuple(checks.with_notes(swarm, routed, requirements))
    known = {name for stack in found for name in (stack.name, stack.old) if name}
    for name in selected:
        if name not in known:
            there = ", ".join(stack.old or stack.name for stack in found)
            raise NotFound(f"stack {name} not found in the Swarm; available stacks: {there}")
    # The others contain only plugins or the proxy.
    running = [stack for stack in found if stack.project.services]
    steps = plans.steps(swarm, running, requirements)
    if not steps:
        raise FailedPrecondition("the Swarm has no node that is ready")
    places = plans.targets(steps)
    has_edges = proxies.needs_edges(found)
    made = {
        stack.name: manifests.generate(swarm, stack, requirements, places, has_edges=has_edges)
        for stack in found
    }
    chosen = tuple(
        each for each in running if not selected or {each.name, each.old} & set(selected)
    )
    files = {
        plan_text.NAME: plan_text.render(swarm, running, steps, made).encode(),
        volume_text.NAME: volume_text.render(swarm, running, steps, requirements).encode(),
        secrets_template.NAME: secrets_template.render(
            swarm, stacks.name_map(swarm), running
        ).encode(),
    }
    for stack in chosen:
        files |= {f"{stack.name}/{name}": each for name, each in made[stack.name].files.items()}
    return ImportResult(
        stacks=chosen,
        steps=steps,
        made=made,
        files={name: content for name, content in files.items() if content},
    )
