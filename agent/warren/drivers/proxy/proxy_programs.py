"""Finds the host's programs that a task's proxy container runs.

The container has no image of its own. It uses the sandbox's image, with the directories of these
programs and their libraries mounted read-only, so the host's package updates also reach proxies.
"""

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from warren.drivers.host.protocols import Mount

_HAPROXY = "/usr/sbin/haproxy"
_DIRECTORIES = ("/usr", "/bin", "/sbin", "/lib", "/lib64")
_SEARCH_PATH = ("/usr/sbin", "/usr/bin", "/sbin", "/bin")


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyPrograms:
    """The paths of the programs inside the container, and what they need to run there."""

    shell: str = "/usr/bin/sh"
    nft: str = "/usr/sbin/nft"
    haproxy: str = _HAPROXY
    mounts: tuple[Mount, ...] = ()
    env: Mapping[str, str] = field(default_factory=dict)


def find(runtime_dir: str, root: Path = Path("/")) -> ProxyPrograms | None:
    """Returns the programs, or None if the host lacks one. It is called every few seconds.

    `runtime_dir` is the link to the portable runtime, or empty for the system runtime. The portable
    runtime has no shell and no nft, so these are always the host's.
    """
    shell = _first_program(root, *(f"{each}/sh" for each in _SEARCH_PATH))
    nft = _first_program(root, *(f"{each}/nft" for each in _SEARCH_PATH))
    haproxy = _first_program(root, f"{runtime_dir}/bin/haproxy" if runtime_dir else _HAPROXY)
    if not (shell and nft and haproxy):
        return None
    return ProxyPrograms(
        shell=shell,
        nft=nft,
        haproxy=haproxy,
        mounts=host_directories(runtime_dir, root),
        # The host's OpenSSL configuration could make the portable HAProxy load a host library.
        env={"OPENSSL_CONF": os.devnull},
    )


def host_directories(runtime_dir: str, root: Path) -> tuple[Mount, ...]:
    """Returns the mounts with which a container can run the host's programs."""
    # A reload executes HAProxy's path again, possibly after an upgrade has deleted the runtime that
    # the proxy started from. So the container gets the link with all runtimes next to it.
    directories = (*_DIRECTORIES, str(Path(runtime_dir).parent)) if runtime_dir else _DIRECTORIES
    sources = {each: root / each.lstrip("/") for each in directories}
    return tuple(
        Mount(source=source.resolve(), target=target)
        for target, source in sources.items()
        if source.exists()
    )


def _first_program(root: Path, *paths: str) -> str:
    return next((each for each in paths if os.access(root / each.lstrip("/"), os.X_OK)), "")
