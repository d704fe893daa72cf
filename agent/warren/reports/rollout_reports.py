"""Converts rollouts, their plans and the history of a service to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.rollouts import Rollout
from warren.model.views import (
    PlanStep,
    RolloutPlan,
    RolloutView,
    ServiceHistory,
)


def rollout(view: RolloutView) -> dict[str, Any]:
    """Returns a rollout with its current progress."""
    return {
        **rollout_record(view.rollout),
        "service": view.service,
        "image_before": view.image_before,
        "image_after": view.image_after,
        "weight": view.weight,
        "replicas": view.replicas,
        "tasks_new": view.tasks_new,
        "ready_new": view.ready_new,
        "tasks_old": view.tasks_old,
        "ready_old": view.ready_old,
        "served": view.served,
        "min_healthy": view.min_healthy,
        "waiting_for": view.waiting_for,
        "until": units.format_time(view.until) if view.until else None,
        "deadline": units.format_time(view.deadline) if view.deadline else None,
        "failing": [
            {
                "name": each.name,
                "id": each.task_id,
                "node": each.node,
                "message": each.message,
                "last_log": each.last_log,
            }
            for each in view.failing
        ],
    }


def rollout_record(value: Rollout) -> dict[str, Any]:
    """Returns the stored fields of a rollout."""
    return {
        "id": value.id,
        "state": value.state.value,
        "ended": value.state.ended,
        "decided": value.decided,
        "reason": value.reason,
        "failed": value.failed,
        "from_revision": value.from_revision,
        "to_revision": value.to_revision,
        "rollback": value.rollback,
        "strategy": value.policy.strategy.value,
        "phase": value.phase.value,
        "step": value.step,
        "steps": [manifest.to_dict(step) for step in value.policy.steps],
        "weight": value.weight,
        "held_weight": value.held_weight,
        "pinned": list(value.pin.sources) if value.pin is not None else [],
        "pinned_clients": list(value.pin.clients) if value.pin is not None else [],
        "started_at": units.format_time(value.started_at),
        "started_by": value.started_by,
        "started_because": value.started_because,
        "progress_at": units.format_time(value.progress_at),
        "ended_at": units.format_time(value.ended_at) if value.ended_at else None,
        "analyses": [
            {
                "name": each.name,
                "checked_at": units.format_time(each.checked_at),
                "good": each.good,
                "bad": each.bad,
                "output": each.output,
            }
            for each in value.analyses
        ],
    }


def rollout_plan(plan: RolloutPlan) -> dict[str, Any]:
    """Returns the planned steps of a rollout."""
    return {
        "mode": plan.mode.value,
        "strategy": plan.strategy.value,
        "from_revision": plan.from_revision,
        "to_revision": plan.to_revision,
        "replicas": plan.replicas,
        "steps": [_plan_step(step) for step in plan.steps],
        "lowest": plan.lowest,
        "min_healthy": plan.min_healthy,
        "room": plan.room,
        "enough": plan.enough,
        "blocks": list(plan.blocks),
        "pinned": list(plan.pin.sources) if plan.pin is not None else [],
        "job_before": plan.job_before,
        "job_after": plan.job_after,
    }


def _plan_step(step: PlanStep) -> dict[str, Any]:
    return {
        "title": step.title,
        "weight": step.weight,
        "moves": [
            {
                "slot": move.slot,
                "action": move.action,
                "node": move.node,
                "from_node": move.from_node,
                "message": move.message,
            }
            for move in step.moves
        ],
        "served": step.served,
        "waits_for": step.waits_for,
    }


def history(view: ServiceHistory) -> dict[str, Any]:
    """Returns the retained revisions, with default values omitted, and the rollouts."""
    return {
        "service": view.service,
        "revisions": [
            {
                "revision": each.revision.number,
                "current": each.current,
                "tasks": each.tasks,
                "created_at": units.format_time(each.revision.created_at),
                "completed_at": units.format_time(each.revision.completed_at)
                if each.revision.completed_at
                else None,
                "reason": each.revision.reason,
                "template": manifest.to_dict(each.revision.template, omit_defaults=True),
            }
            for each in view.revisions
        ],
        "rollouts": [rollout_record(each) for each in view.rollouts],
    }
