"""Builds the AWX execution environment image and runs jobs in it.

It uses no registry. The base image is a minimal Debian of the same release, built locally.
"""

import json
import os
import shutil
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest
import yaml
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_debs, bundle_wheels

from tests.harness.fleet import base
from tests.harness.in_memory.fixtures import endpoint, manager, start_manager
from tests.packaging.conftest import ROOT, command_output

__all__ = ["endpoint", "manager", "start_manager"]

DEFINITION = ROOT / "extensions/awx/execution-environment.yml"
BASE = yaml.safe_load(DEFINITION.read_text())["images"]["base_image"]["name"]
RELEASE = BASE.removeprefix("docker.io/library/debian:").removesuffix("-slim")
TRUSTED = "/etc/ssl/certs/ca-certificates.crt"
Run = Callable[..., str]


@pytest.fixture(scope="module")
def buildah(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Run]:
    """Yields a buildah runner with private storage."""
    store = tmp_path_factory.mktemp("store")
    options = ("--root", store / "images", "--runroot", store / "run", "--storage-driver", "vfs")
    yield partial(command_output, "buildah", *options, BUILDAH_ISOLATION="chroot")
    shutil.rmtree(store)


@pytest.fixture(scope="module")
def container(release: Path, buildah: Run, tmp_path_factory: pytest.TempPathFactory) -> str:
    """Builds the image and returns a container of it."""
    work = tmp_path_factory.mktemp("image")
    (archive,) = release.glob("warren-core-*.tar.gz")
    shutil.copy(archive, work / "warren-core.tar.gz")
    shutil.copy(DEFINITION, work)
    make_base(buildah)
    command_output(
        "ansible-builder", "create", "--output-filename", "Containerfile", directory=work
    )
    buildah("build", "--pull-never", "--tag", "jobs", work / "context")
    return buildah("from", "--pull-never", "jobs").strip()


def make_base(buildah: Run) -> None:
    """Builds the base image, with this machine's apt and pip sources."""
    empty = buildah("from", "scratch").strip()
    root = Path(buildah("mount", empty).strip())
    command_output(
        "mmdebstrap", "--variant=minbase", "--format=directory", RELEASE, root, base.mirror()
    )
    shutil.copy(TRUSTED, root / "etc/trusted.crt")
    index = os.environ.get("PIP_INDEX_URL", "https://pypi.org/simple")
    (root / "etc/pip.conf").write_text(f"[global]\ncert = /etc/trusted.crt\nindex-url = {index}\n")
    buildah("config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", empty)
    buildah("commit", "--quiet", "--rm", empty, BASE)


@pytest.fixture
def inside(buildah: Run, container: str, endpoint: str, tmp_path: Path) -> Run:
    """Runs a command as AWX does: in /runner, as a user that does not exist in the image."""
    for path in (tmp_path, Path(endpoint.removeprefix("unix://"))):
        path.chmod(0o777)
    image = json.loads(buildah("inspect", container))["OCIv1"]["config"]
    return partial(
        buildah,
        *("run", "--user", "1234:0", "--volume", f"{tmp_path}:/runner"),
        *("--env", "WARREN_ENDPOINTS=unix:///runner/warren.sock"),
        *(container, "--", *image["Entrypoint"]),
    )


def test_a_job_deploys_a_service_once(inside: Run, tmp_path: Path) -> None:
    service = {"service": {"name": "web", "image": "registry.example/web:1"}}
    (tmp_path / "web.json").write_text(json.dumps(service))
    job = ("ansible-runner", "run", "/runner", "--playbook", "warren.core.deploy_service")

    first, second = (inside(*job, "--cmdline", "-e @/runner/web.json") for _ in range(2))

    assert "changed=1" in first
    assert "changed=0" in second
    assert inside("warren", "service", "ls", "-q").split() == ["web"]


def test_an_inventory_is_read_from_the_cluster(inside: Run, tmp_path: Path) -> None:
    (tmp_path / "cluster.warren.yml").write_text("plugin: warren.core.cluster\n")

    inside("ansible-inventory", "-i", "cluster.warren.yml", "--list", "--output", "found.json")

    found = json.loads((tmp_path / "found.json").read_text())
    assert sorted(found["_meta"]["hostvars"]) == inside("warren", "node", "ls", "-q").split() != []


def test_the_check_of_the_release_workflow_passes(inside: Run) -> None:
    checked = inside("warren", "playbook", "site", "-i", "localhost,", "--syntax-check")

    assert "playbook: " in checked


def test_arm64_has_every_package_of_the_image(inside: Run, tmp_path: Path) -> None:
    """The image has no compiler, so every Python package needs a wheel."""
    debian = inside("apt-mark", "showmanual").split()
    listed = inside("pip", "list", "--format=freeze", "--exclude=warren-cluster")
    python, glibc = bundle_wheels.RELEASES[RELEASE]
    apt = bundle_debs.PrivateApt(tmp_path / "apt", RELEASE, "arm64")
    apt.prepare()

    missing_in_base = apt.closure(debian)
    command_output(
        *(sys.executable, "-m", "pip", "download", "--no-deps", "--dest", tmp_path / "wheels"),
        *("--only-binary=:all:", f"--python-version={python}", *listed.split()),
        *(f"--platform={tag}" for tag in bundle_wheels.platforms("aarch64", glibc)),
    )

    assert any(each.startswith("python3-pip=") for each in missing_in_base)
    assert list((tmp_path / "wheels").glob("grpcio-*aarch64.whl")) != []


def test_hosts_can_be_reached_by_ssh(inside: Run) -> None:
    assert inside("ssh", "-V").startswith("OpenSSH")


def test_a_job_builds_the_portable_runtime_in_its_own_cache(inside: Run, tmp_path: Path) -> None:
    """site.yml runs the same build if no bundle is set."""
    mirrors = bundle_debs.mirrors()
    variables = {
        "warren_bundle_dir": "/runner/bundle",
        "warren_bundle_releases": ["portable"],
        "warren_bundle_mirror": mirrors["Debian"],
        "warren_bundle_security_mirror": mirrors["Debian-Security"],
    }
    (tmp_path / "bundle.json").write_text(json.dumps(variables))
    job = ("ansible-runner", "run", "/runner", "--playbook", "warren.core.bundle")

    inside(*job, "--cmdline", "-e @/runner/bundle.json")

    assert (tmp_path / "bundle/runtime/portable/runtime.tar.gz").is_file()
    assert list((tmp_path / "bundle/wheels/portable").glob("warren_cluster-*.whl")) != []
