"""Defines the security settings of a service's containers, and the node policy that limits them.

Users write `Security`. If it requests more than a container's default privileges, the tasks run
only on nodes whose `Allowances`, from the host's configuration, permit that. `model/hardening.py`
expands `hardened`.
"""

from collections.abc import Mapping
from dataclasses import field
from typing import Annotated

from warren.model import ulimits
from warren.model.constraints import (
    DNS_LABEL,
    ONE_LINE,
    Capability,
    Group,
    OrNothing,
    Pattern,
    Sysctl,
)
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass

DEFAULT, UNCONFINED = "default", "unconfined"
"""The values that `seccomp` and `apparmor` accept besides a profile name."""
APPARMOR_PROFILE = Pattern(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,127}", "the name of an AppArmor profile")
_DEVICE = Pattern(r"/dev(/(?!\.{1,2}(/|$))[^/]+)+", "a normalized path under /dev")

_ULIMIT = Pattern("|".join(ulimits.NAMES), f"one of {', '.join(ulimits.NAMES)}")
_LIMIT = Pattern(ulimits.VALUE, "a limit such as 65536, unlimited, or 1024:4096 for soft and hard")


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """The changes to the default capabilities. `drop: [ALL]` leaves only those in `add`."""

    add: Annotated[
        tuple[Annotated[str, Capability()], ...],
        FieldDoc("capabilities to add to the defaults, such as NET_ADMIN"),
    ] = ()
    drop: Annotated[
        tuple[Annotated[str, Capability()], ...],
        FieldDoc("default capabilities to remove; ALL leaves only those in add"),
    ] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Device:
    """A device of the node, or a directory of devices, that is exposed in a container."""

    path: Annotated[
        str,
        _DEVICE,
        ONE_LINE,
        FieldDoc("path of the device on the node, or of a directory of devices such as /dev/dri"),
    ]
    target: Annotated[
        str,
        OrNothing(_DEVICE),
        ONE_LINE,
        FieldDoc("path of the device in the container; defaults to the path on the node"),
    ] = ""
    read_only: Annotated[bool, FieldDoc("prevent tasks from writing to the device")] = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Security:
    """The security settings of a container. None means the default, which `hardened` may change."""

    hardened: Annotated[
        bool,
        FieldDoc(
            "apply hardening that suits most services: a read-only root file system and minimal "
            "capabilities"
        ),
    ] = False
    read_only: Annotated[
        bool | None,
        FieldDoc(
            "make the root file system read-only, so that tasks can write only to their mounts"
        ),
    ] = None
    no_new_privileges: Annotated[
        bool | None,
        FieldDoc(
            "prevent programs such as sudo from gaining privileges; enabled unless set to false"
        ),
    ] = None
    capabilities: Annotated[
        Capabilities, FieldDoc("capabilities to add to or drop from the tasks' processes")
    ] = Capabilities()
    seccomp: Annotated[
        str,
        OrNothing(DNS_LABEL),
        FieldDoc("seccomp profile: default, unconfined, or the name of a config"),
    ] = ""
    sysctls: Annotated[
        Mapping[Annotated[str, Sysctl()], Annotated[str, ONE_LINE]],
        FieldDoc("kernel parameters to set in the task's own namespaces"),
    ] = field(default_factory=dict)
    ulimits: Annotated[
        Mapping[Annotated[str, _ULIMIT], Annotated[str, _LIMIT]],
        FieldDoc(
            "per-process resource limits, such as nofile: 65536, or 1024:4096 for soft and hard"
        ),
    ] = field(default_factory=dict)
    devices: Annotated[tuple[Device, ...], FieldDoc("devices of the node to expose to tasks")] = ()
    privileged: Annotated[bool, FieldDoc("give tasks the privileges of root on their node")] = False
    apparmor: Annotated[
        str,
        OrNothing(APPARMOR_PROFILE),
        FieldDoc(
            "name of the AppArmor profile: default, unconfined, or one that is loaded on the node"
        ),
    ] = ""
    groups: Annotated[
        tuple[Annotated[str, Group()], ...],
        FieldDoc("additional groups of the tasks' processes, as numbers or as names in the image"),
    ] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Allowances:
    """The extra privileges that a node allows its tasks. By default there are none."""

    privileged: bool = False
    """True to allow privileged tasks. This implies all capabilities and sysctls, which they can
    take.
    """
    capabilities: tuple[str, ...] = ()
    devices: tuple[str, ...] = ()
    """The allowed device paths, including everything below them."""
    sysctls: tuple[str, ...] = ()
    apparmor_profiles: tuple[str, ...] = ()
    """The allowed profiles besides the default one, which may include `unconfined`.

    `privileged` does not imply any, because older workers report it too but would ignore a task's
    profile.
    """
    host_network: bool = False
    """True to allow tasks with `network_mode: host`."""
