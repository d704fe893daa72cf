"""Removes directory trees that may still contain mounts after a crash.

An interrupted mmdebstrap leaves /proc and others mounted in its target. Deleting such a tree
without unmounting first would delete the mounted contents.
"""

import shutil
from contextlib import suppress
from pathlib import Path

from tests.harness.fleet import commands
from tests.harness.fleet.errors import FleetError


def remove_tree(directory: Path) -> None:
    """Unmounts everything below the directory, and removes the directory if it exists."""
    for point in below(directory):
        try:
            commands.run(["umount", point])
        except FleetError:  # the mount is busy and may stay so
            commands.run(["umount", "--lazy", point])
    while directory.exists():
        with suppress(FileNotFoundError):  # ssh removes its control socket when a host stops
            shutil.rmtree(directory)


def below(directory: Path) -> list[str]:
    """Returns the mount points below the directory, deepest first."""
    listing = Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines()
    points = [line.split(" ")[1].replace("\\040", " ") for line in listing]
    return [
        point for point in sorted(points, reverse=True) if Path(point).is_relative_to(directory)
    ]
