"""Converts objects to plain data for `-o json`, the results of Ansible modules and the REST API.

The keys are a stable interface, and secret values are never included. This package performs no I/O.
"""

from collections.abc import Callable
from importlib import import_module
from typing import Any

from warren.model.kinds import Kind


def of_kind(kind: Kind) -> Callable[[Any], dict[str, Any]]:
    """Returns the function that converts a view of this kind."""
    report: Callable[[Any], dict[str, Any]] = import_module(
        f"{__name__}.{kind.field}_reports"
    ).report
    return report
