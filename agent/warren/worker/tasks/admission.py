"""Enforces the node policy, which says what the host's owner allows tasks to use.

The policy is reported to the managers and checked again before each start, because an older manager
does not check it and the configuration may have changed since the task was placed.
"""

import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from warren.core.placement import permissions
from warren.model import containers
from warren.model.errors import FailedPrecondition
from warren.model.security import Allowances, Device
from warren.model.services import TaskTemplate


class Admission:
    """Checks a task's privileges and devices against this node's policy."""

    def __init__(self, node_name: str, allows: Allowances) -> None:
        self._node_name = node_name
        self._allows = allows

    @property
    def allows(self) -> Allowances:
        """The configured policy, without the devices that do not currently exist."""
        present = (path for path in self._allows.devices if Path(path).exists())
        return replace(self._allows, devices=tuple(present))

    def require(self, template: TaskTemplate) -> None:
        """Raises FailedPrecondition if tasks with this template may not run on this node."""
        for each in permissions.required_permissions(template):
            if not each.granted(self._allows):
                raise FailedPrecondition(each.rejection_message(self._node_name))
        for view in containers.containers_of(template):
            self._require_present(view.security.devices)

    def _require_present(self, devices: Sequence[Device]) -> None:
        for device in devices:
            path = Path(device.path)
            if path.is_dir():
                if not _contains_device(path):
                    raise FailedPrecondition(f"{device.path} has no devices on {self._node_name}")
            elif not path.is_char_device() and not path.is_block_device():
                what = "is not a device" if path.exists() else "does not exist"
                raise FailedPrecondition(f"{device.path} {what} on {self._node_name}")


def _contains_device(directory: Path) -> bool:
    """Returns True if a device is below the directory. The runtime skips symbolic links there."""
    paths = (Path(parent, name) for parent, _, names in os.walk(directory) for name in names)
    return any(
        not path.is_symlink() and (path.is_char_device() or path.is_block_device())
        for path in paths
    )
