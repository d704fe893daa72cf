"""Installs Debian's docker.io on offline hosts, from packages that this machine downloads."""

import json
import shutil
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

from tests.bench import hosts
from tests.harness import debs
from tests.harness.fleet import fleets

SETTINGS = {"insecure-registries": [hosts.REGISTRY], "log-opts": {"max-size": "1m"}}


def install() -> None:
    """Installs Docker on all Swarm hosts, which must be running."""
    packages = debs.fetched("docker.io")
    with ThreadPoolExecutor(max_workers=len(hosts.OF_SWARM)) as pool:
        list(pool.map(lambda name: _install(name, packages), hosts.OF_SWARM))


@cache
def cli() -> str:
    """Returns the path of the same release's `docker` command, which runs on this machine."""
    directory = hosts.CLUSTER.directory / "docker-cli"
    directory.mkdir(parents=True, exist_ok=True)
    return str(debs.program("docker-cli", directory, "usr/bin/docker"))


def _install(name: str, packages: Path) -> None:
    root = fleets.existing(hosts.FLEET).host(name).root
    shutil.copytree(packages, root / "opt/docker", dirs_exist_ok=True)
    (root / "etc/docker").mkdir(exist_ok=True)
    (root / "etc/docker/daemon.json").write_text(json.dumps(SETTINGS))
    hosts.CLUSTER.ssh(name, "DEBIAN_FRONTEND=noninteractive dpkg --install /opt/docker/*.deb")
