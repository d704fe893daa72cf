"""Paths of a host that a service mounts, directly or through the options of a volume."""

import posixpath
from collections.abc import Iterable, Mapping

from warren.swarm.clusters import Data, Swarm, part

HOMES = ("/home", "/root")
"""The agent cannot mount paths below these."""
_SYSTEM = ("/dev", "/etc", "/proc", "/run", "/sys", "/tmp", "/var/lib/docker", "/var/run")
"""Every host has these, and they hold no data of a service."""


def of(swarm: Swarm, mount: Data) -> str:
    """Returns the path on the host, or an empty string for other mounts."""
    if mount.get("Type") == "bind":
        path = str(mount.get("Source") or "")
    else:
        path = device_of(options_of(swarm, mount))
    return path and posixpath.normpath(path)


def options_of(swarm: Swarm, mount: Data) -> Mapping[str, str]:
    """Returns the driver options of the mounted volume."""
    known = swarm.volumes.get(str(mount.get("Source")))
    given = part(mount, "VolumeOptions", "DriverConfig", "Options")
    return given or (known.options if known else {})


def device_of(options: Mapping[str, str]) -> str:
    """Returns the directory of a volume that has the option `o: bind`."""
    return options.get("device", "") if "bind" in options.get("o", "").split(",") else ""


def may_hold_data(path: str) -> bool:
    return path not in ("", "/") and not is_within(path, _SYSTEM)


def is_within(path: str, roots: Iterable[str]) -> bool:
    return any(f"{path}/".startswith(f"{root}/") for root in roots)
