"""Finds the host's programs that a task's proxy container runs.

The container has no image of its own. It uses the sandbox's image, with the directories of these
programs and their libraries mounted read-only, so the host's package updates also reach proxies.
"""

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from warren.drivers.ports import Mount

_HAPROXY = "/usr/sbin/haproxy"
_NFT = "/usr/sbin/nft"
_DIRECTORIES = ("/usr", "/lib", "/lib64")


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyPrograms:
    """The paths of the programs inside the container, and what they need to run there."""

    shell: str = "/usr/bin/sh"
    nft: str = _NFT
    haproxy: str = _HAPROXY
    mounts: tuple[Mount, ...] = ()
    env: Mapping[str, str] = field(default_factory=dict)


def find(runtime_dir: str) -> ProxyPrograms | None:
    """Returns the programs, or None if the host lacks one. It is called every few seconds.

    `runtime_dir` is the directory of the portable runtime, or empty for the system runtime.
    """
    if runtime_dir or not all(os.access(each, os.X_OK) for each in (_HAPROXY, _NFT)):
        return None
    present = (each for each in map(Path, _DIRECTORIES) if each.exists())
    return ProxyPrograms(
        mounts=tuple(Mount(source=each.resolve(), target=str(each)) for each in present)
    )
