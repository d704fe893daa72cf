"""What the containers of a service may do, and what a node's owner lets them.

`Security` is written by users. Where it asks for more than a container usually has, only nodes take
its tasks whose owner allows that: `Allowances`, from the host's configuration. What `hardened`
stands for is in `model/hardening.py`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated

from warren.model import ulimits
from warren.model.constraints import DNS_LABEL, ONE_LINE, Capability, OrNothing, Pattern, Sysctl
from warren.model.meanings import Meaning

DEFAULT, UNCONFINED = "default", "unconfined"
"""What `seccomp` and `apparmor` may say besides the name of a profile."""
APPARMOR_PROFILE = Pattern(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,127}", "the name of an AppArmor profile")
_DEVICE = Pattern(r"/dev(/(?!\.{1,2}(/|$))[^/]+)+", "a plain path below /dev")

_ULIMIT = Pattern("|".join(ulimits.NAMES), f"one of {', '.join(ulimits.NAMES)}")
_LIMIT = Pattern(ulimits.VALUE, "a limit such as 65536, unlimited, or 1024:4096 for soft and hard")


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """Changes to what runtimes give. `drop: [ALL]` leaves those that `add` names."""

    add: Annotated[
        tuple[Annotated[str, Capability()], ...],
        Meaning("capabilities besides the usual ones, such as NET_ADMIN"),
    ] = ()
    drop: Annotated[
        tuple[Annotated[str, Capability()], ...],
        Meaning("usual capabilities that tasks do not get; ALL: none but those of add"),
    ] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Device:
    """A device of the node in a container."""

    path: Annotated[str, _DEVICE, ONE_LINE, Meaning("of the device on its node")]
    target: Annotated[
        str, OrNothing(_DEVICE), ONE_LINE, Meaning("its path in the container; empty: the same")
    ] = ""
    read_only: Annotated[bool, Meaning("tasks may not write to it")] = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Security:
    """What is None was not said: it is as usual, or as `hardened` has it."""

    hardened: Annotated[
        bool,
        Meaning("what suits most services: a read-only root, hardly any capabilities"),
    ] = False
    read_only: Annotated[bool | None, Meaning("tasks can write to their mounts only")] = None
    no_new_privileges: Annotated[
        bool | None,
        Meaning("no program gives rights that its caller lacks, as sudo does; unless false"),
    ] = None
    capabilities: Annotated[Capabilities, Meaning("of the processes of tasks")] = Capabilities()
    seccomp: Annotated[
        str,
        OrNothing(DNS_LABEL),
        Meaning("system calls that may be made: default, unconfined, or the name of a config"),
    ] = ""
    sysctls: Annotated[
        Mapping[Annotated[str, Sysctl()], Annotated[str, ONE_LINE]],
        Meaning("settings of the kernel, for the task alone"),
    ] = field(default_factory=dict)
    ulimits: Annotated[
        Mapping[Annotated[str, _ULIMIT], Annotated[str, _LIMIT]],
        Meaning("limits of each process, such as nofile: 65536, or 1024:4096 for soft and hard"),
    ] = field(default_factory=dict)
    devices: Annotated[tuple[Device, ...], Meaning("devices of the node")] = ()
    privileged: Annotated[bool, Meaning("tasks may do what root of their node may")] = False
    apparmor: Annotated[
        str,
        OrNothing(APPARMOR_PROFILE),
        Meaning("the AppArmor profile: default, unconfined, or one that is loaded on the node"),
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Allowances:
    """What a node's owner lets tasks have that others do not. By default nothing."""

    privileged: bool = False
    """Includes all capabilities and sysctls, as such a task can give them to itself."""
    capabilities: tuple[str, ...] = ()
    devices: tuple[str, ...] = ()
    """Paths, with all below."""
    sysctls: tuple[str, ...] = ()
    apparmor_profiles: tuple[str, ...] = ()
    """Profiles besides the default one, which may include `unconfined`. `privileged` does not imply
    any: older workers report it too, and would ignore a task's profile."""
