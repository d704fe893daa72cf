"""Installs Debian's Docker on a host of a local fleet."""

import json
import shutil

from tests.harness import debs
from tests.harness.cluster import Cluster


def install(cluster: Cluster, host: str, *more_packages: str) -> None:
    """Installs and starts Docker, with access to the fleet's registry."""
    root = cluster.root(host)
    for package in ("docker.io", "docker-cli", *more_packages):
        shutil.copytree(debs.fetched(package), root / "opt/docker", dirs_exist_ok=True)
    (root / "etc/docker").mkdir(exist_ok=True)
    settings = {"insecure-registries": [cluster.registry]}
    (root / "etc/docker/daemon.json").write_text(json.dumps(settings))
    cluster.ssh(host, "DEBIAN_FRONTEND=noninteractive dpkg --install /opt/docker/*.deb")
