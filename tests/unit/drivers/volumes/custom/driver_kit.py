"""Builds driver programs that need no privileges: a file named `mounted` stands for a mount."""

from dataclasses import replace
from pathlib import Path
from typing import Any

from warren.drivers.volumes.custom.programs import ProgramHost
from warren.model.volume_drivers import DriverTraits
from warren.model.volumes import Volume
from warren.testing.builders import a_volume

DESCRIPTION = """echo '{"protocol": 1, "local": true}'"""
MARK = 'touch "$WARREN_VOLUME_DIRECTORY/mounted"'
RESPOND = r'echo "{\"path\": \"$WARREN_VOLUME_DIRECTORY\"}"'
MOUNT = f"{MARK}; {RESPOND}"
TRAITS = DriverTraits(local=True)


def a_program(path: Path, **calls: str) -> Path:
    """Writes a shell script with the given code for each call."""
    cases = {"describe": DESCRIPTION, "mount": MOUNT, **calls}
    body = "".join(f"{call}) {code}\n;;\n" for call, code in cases.items())
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\ncase $1 in\n{body}esac\n")
    path.chmod(0o755)
    return path


def a_host(directory: Path, **values: Any) -> ProgramHost:
    return ProgramHost(
        mounts_dir=directory / "run",
        volumes_dir=directory / "data",
        mount_points=lambda: [str(each.parent) for each in directory.glob("run/*/*/*/mounted")],
        **values,
    )


def a_driven_volume(name: str = "data", traits: DriverTraits = TRAITS, **spec: Any) -> Volume:
    return replace(a_volume(name, driver="lvm", **spec), traits=traits)
