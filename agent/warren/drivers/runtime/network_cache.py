"""Lets a sandbox be removed when a power failure has damaged its cached CNI result.

The runtime does not sync that file, so it can be empty after a reboot. containerd 1.6 and 1.7 then
refuse to stop the sandbox, although the network plugins do not need the result to remove a network.
"""

import json
import logging
from pathlib import Path

from warren.drivers.host.host_errors import as_driver_error

log = logging.getLogger(__name__)

DIRECTORY = Path("/var/lib/cni/results")
"""The CNI library's cache. Its files are named `<network>-<sandbox ID>-<interface>`."""


def discard_damaged(sandbox_id: str) -> bool:
    """Deletes the sandbox's cached results that are not JSON. Returns True if there were any."""
    with as_driver_error("discard the sandbox's damaged network cache"):
        damaged = [path for path in DIRECTORY.glob(f"*-{sandbox_id}-*") if _is_damaged(path)]
        for path in damaged:
            log.warning("deleting %s, which is damaged", path)
            path.unlink(missing_ok=True)
    return bool(damaged)


def _is_damaged(path: Path) -> bool:
    try:
        json.loads(path.read_bytes())
    except ValueError:
        return True
    return False
