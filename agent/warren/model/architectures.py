"""The names of CPU architectures. The collection links to this file, so it runs on Python 3.9."""

from __future__ import annotations

MACHINES = {"amd64": "x86_64", "arm64": "aarch64", "386": "i686", "arm": "armv7l"}
"""The name in `uname -m`, by the name that images and Debian use."""
SUPPORTED = ("amd64", "arm64")
"""The architectures of the hosts that Warren can be installed on."""
_NAMES = {machine: name for name, machine in MACHINES.items()}
_ALSO_RUNS = {"amd64": ("386",), "arm64": ("arm",)}


def normalized(name: str) -> str:
    """Returns the name that images use, such as `amd64` for `x86_64`."""
    return _NAMES.get(name, name)


def runnable_on(name: str) -> tuple[str, ...]:
    """Returns the architectures of the images that a CPU can run, its own first."""
    own = normalized(name)
    return (own, *_ALSO_RUNS.get(own, ())) if own else ()
