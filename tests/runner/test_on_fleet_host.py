"""Runs check.sh, the job for GitHub's runners, on a Debian 13 container with Docker.

The host has no internet access, so pip gets a directory of wheels and site.yml gets a bundle.
"""

import json
import shutil
import sys

import pytest
import yaml

from tests import debs
from tests.vm.cluster import ROOT, Cluster
from tools import release

pytestmark = pytest.mark.fleet

PACKAGES = ("curl", "docker-cli", "docker.io", "nftables", "python3-venv")
PREPARE = """\
set -e
DEBIAN_FRONTEND=noninteractive dpkg --install /srv/debs/*.deb
useradd --create-home --groups docker runner
echo 'runner ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/runner
chown -R runner /srv/checkout /srv/bundle
"""


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(name="runner", subnet="10.74.0.0/24", directory=tmp_path)
    cluster.fleet_command("down")
    try:
        cluster.create_host("m1")
        cluster.fleet_command("registry up")
        cluster.run("examples/hello/build.sh", cluster.registry)
        copy_software(cluster, cluster.fleet.host("m1").root)
        configure(cluster, cluster.fleet.host("m1").root)
        cluster.fleet_command("start", "m1")
        cluster.on_host("m1", PREPARE)
        yield cluster
    finally:
        cluster.fleet_command("down")


def copy_software(cluster, root):
    for package in PACKAGES:
        shutil.copytree(debs.fetched(package), root / "srv/debs", dirs_exist_ok=True)
    release.copy_sources(root / "srv/checkout")
    shutil.copytree(ROOT / "collections", root / "srv/checkout/collections", symlinks=True)
    bundle = {"warren_bundle_dir": str(root / "srv/bundle"), "warren_bundle_releases": ["portable"]}
    cluster.run("ansible-playbook", "bundle.yml", "-e", json.dumps(bundle))
    cluster.run(
        *(sys.executable, "-m", "pip", "download", "--only-binary=:all:", "--python-version=3.13"),
        *("--dest", str(root / "srv/wheels"), "--requirement", "meta/ee-requirements.txt"),
        *("ansible-core", "setuptools"),
    )


def configure(cluster, root):
    variables = {
        "warren_runtime": "portable",
        "warren_bundle": "/srv/bundle",
        "warren_containerd_registries": [{"host": cluster.registry, "insecure": True}],
    }
    files = {
        "srv/checkout/inventory/mine/group_vars/all.yml": yaml.safe_dump(variables),
        "etc/docker/daemon.json": json.dumps({"insecure-registries": [cluster.registry]}),
        "etc/pip.conf": "[global]\nno-index = true\nfind-links = /srv/wheels\n",
    }
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def test_the_job_for_runners_passes(cluster):
    script = f"bash /srv/checkout/tests/runner/check.sh {cluster.registry}/hello:1"

    output = cluster.on_host("m1", f"sudo --user runner --login {script}")

    assert output.endswith("==> All checks passed")
