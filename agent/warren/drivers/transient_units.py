"""Builds the command line that runs a program on a volume's files, in a transient systemd unit.

The worker's own unit may not create what a volume can contain: set-user-ID and set-group-ID bits,
file capabilities, trusted attributes and devices. The transient unit may, but only below the
directory that the caller names.
"""

import os
from collections.abc import Sequence
from pathlib import Path

EVERYWHERE = Path("/")
_SYSTEMD = Path("/run/systemd/system")
_PROPERTIES = (
    "Description=Transfer of a Warren volume",
    "NoNewPrivileges=yes",
    "RestrictAddressFamilies=AF_UNIX AF_INET",
    "RestrictNamespaces=yes",
    "SystemCallArchitectures=native",
    "SystemCallFilter=@system-service",
    "SystemCallErrorNumber=EPERM",
    "CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_FSETID CAP_MKNOD CAP_SETFCAP "
    "CAP_SYS_ADMIN",
)
_INHERITED_VARIABLES = ("PATH", "OPENSSL_CONF")
"""The variables by which the worker's unit selects the portable runtime."""


def command(
    program: Sequence[str], writable: Path | None, *, systemd: bool | None = None
) -> Sequence[str]:
    """Returns the command line, which is the program's own on a host without systemd."""
    if not (_SYSTEMD.exists() if systemd is None else systemd):
        return program
    properties = list(_PROPERTIES)
    if writable != EVERYWHERE:
        properties.append("ProtectSystem=strict")
    if writable not in (None, EVERYWHERE):
        escaped = str(writable).replace("\\", "\\\\").replace('"', '\\"')
        properties.append(f'ReadWritePaths="{escaped}"')
    return (
        *("systemd-run", "--quiet", "--wait", "--collect", "--pipe"),
        *(f"--property={each}" for each in properties),
        *(f"--setenv={n}={os.environ[n]}" for n in _INHERITED_VARIABLES if n in os.environ),
        "--",
        *(each.replace("$", "$$") for each in program),  # systemd expands variables.
    )
