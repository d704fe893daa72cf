"""Applies the autoscaler's commands, and protects its replica count from users' changes."""

from warren.model.records import replace
from warren.model.services import Service
from warren.state import commands as c
from warren.state.rejections import Rejection, expect_version


def scale(before: Service, command: c.ScaleService) -> Service:
    """Returns the service after a step of the autoscaler."""
    name, step, policy = command.name, command.step, before.spec.autoscale
    expect_version(before, command.expected_version, f"service {name}")
    if before.spec.replicas != step.from_replicas:
        raise Rejection("Conflict", f"service {name} has {before.spec.replicas} replicas")
    if policy is None or policy.bounded(step.to_replicas) != step.to_replicas:
        message = f"service {name} cannot be autoscaled to {step.to_replicas} replicas"
        raise Rejection("FailedPrecondition", message)
    return replace(before, spec=replace(before.spec, replicas=step.to_replicas), last_scaling=step)


def set_problem(before: Service, command: c.SetAutoscaleProblem) -> Service:
    """Returns the service with the reason why a metric is missing."""
    if before.spec.autoscale is None:
        raise Rejection("FailedPrecondition", f"service {command.name} is not autoscaled")
    return replace(before, autoscale_problem=command.problem)


def after_user_change(before: Service | None, after: Service) -> Service:
    """Returns the service that a user's change leaves.

    The change carries the replica count from when it was decided. It must not undo a step that the
    autoscaler has taken since. A count of 0, which suspends autoscaling, is the user's decision.
    """
    if before is None or before.spec.autoscale is None:
        return after
    policy = after.spec.autoscale
    if policy is None:
        return replace(after, last_scaling=None, autoscale_problem="")
    if not before.spec.replicas or not after.spec.replicas:
        return after
    return replace(after, spec=replace(after.spec, replicas=policy.bounded(before.spec.replicas)))
