"""Runs check.sh, the job for GitHub's runners, on a Debian 13 container with Docker.

The host has no internet access, so pip gets a directory of wheels and site.yml gets a bundle.
"""

import json
import re
import shlex
import shutil
import sys

import pytest
import yaml

from tests.harness import ROOT, debs
from tests.harness.cluster import Cluster
from tests.harness.commands import run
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
def cluster():
    cluster = Cluster(name="runner", managers=("m1",), variables={"warren_bundle": ""})
    with cluster.bare(boot=False):
        run("examples/hello/build.sh", cluster.registry)
        copy_software(cluster, cluster.root("m1"))
        configure(cluster, cluster.root("m1"))
        cluster.fleet("start", "m1")
        cluster.ssh("m1", PREPARE)
        yield cluster


def copy_software(cluster, root):
    for package in PACKAGES:
        shutil.copytree(debs.fetched(package), root / "srv/debs", dirs_exist_ok=True)
    release.copy_sources(root / "srv/checkout")
    shutil.copytree(ROOT / "collections", root / "srv/checkout/collections", symlinks=True)
    bundle = {"warren_bundle_dir": str(root / "srv/bundle"), "warren_bundle_releases": ["portable"]}
    cluster.play("bundle.yml", **bundle)
    run(
        *(sys.executable, "-m", "pip", "download", "--only-binary=:all:", "--python-version=3.13"),
        *("--dest", str(root / "srv/wheels"), "--requirement", "meta/ee-requirements.txt"),
        *("setuptools", *documented_packages()),
    )


def documented_packages():
    page = (ROOT / "docs/install/control-node.md").read_text()
    (packages,) = re.findall(r"^pip install (.*) \./agent$", page, re.MULTILINE)
    return shlex.split(packages)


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
    script = f"bash /srv/checkout/tests/hosts/runner/check.sh {cluster.registry}/hello:1"

    output = cluster.ssh("m1", f"sudo --user runner --login {script}")

    assert output.endswith("==> All checks passed")
