"""Converts outage plans to plain data, for the CLI, the module and REST."""

from typing import Any

from warren.model import units
from warren.model.outage_plans import Outage, OutageEffect, OutagePlan


def report(plan: OutagePlan) -> dict[str, Any]:
    """Returns a plan as plain data."""
    return {
        "survives": not plan.failure,
        "failure": plan.failure,
        "outages": [_outage(each) for each in plan.outages],
        "warnings": list(plan.warnings),
    }


def _outage(outage: Outage) -> dict[str, Any]:
    return {
        "name": outage.name,
        "nodes": list(outage.nodes),
        "survives": outage.survives,
        "replaced_tasks": outage.replaced_tasks,
        "intact": list(outage.intact),
        "effects": [_effect(each) for each in outage.effects],
    }


def _effect(effect: OutageEffect) -> dict[str, Any]:
    return {
        "impact": effect.impact.value,
        "kind": effect.kind,
        "name": effect.name,
        "message": effect.message,
        "remedy": effect.remedy,
        "ready_tasks": effect.ready_tasks,
        "backed_up_at": units.format_time(effect.backed_up_at) if effect.backed_up_at else None,
    }
