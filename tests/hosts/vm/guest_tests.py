"""Runs a file of `guest/` with pytest in a virtual machine."""

import importlib.util
import shutil
from pathlib import Path

from tests.harness import ROOT
from tests.harness.cluster import Cluster

KERNELS = {"bookworm": "6.1.", "trixie": "6.12."}
GUEST_DIRECTORY = "opt/checks"
# Hosts have no package index. These packages are pure Python, so they work with either release.
PYTEST_PACKAGES = (
    *("_pytest", "iniconfig", "packaging", "pluggy", "py", "pygments", "pytest", "pytest_asyncio"),
    "typing_extensions",
)
PYTEST = (
    f"cd /{GUEST_DIRECTORY} && /opt/warren/venv/bin/python -m pytest -q --noconftest"
    " -p pytest_asyncio.plugin -o asyncio_mode=auto -o asyncio_default_fixture_loop_scope=function"
)


def run(name, release):
    """Returns the kernel's version and pytest's output. It raises if a test fails."""
    command = f"{PYTEST} tests/hosts/vm/guest/{name}"
    cluster = Cluster(name="vm-drivers", managers=("m1",), vms=("m1",), release=release)
    with cluster.bare(boot=False):
        copy_tests(cluster.root("m1") / GUEST_DIRECTORY)
        with cluster.booted_as_container("m1"):
            cluster.play("tests/hosts/vm/install_drivers.yml")
            cluster.ssh("m1", f"{command} --collect-only")  # compiles the tests natively
        cluster.fleet("start", "m1")

        output = cluster.ssh("m1", f"uname -r && {command} --durations=5")

    print(output)
    return output


def copy_tests(directory):
    without_bytecode = shutil.ignore_patterns("__pycache__")
    shutil.rmtree(directory, ignore_errors=True)
    shutil.copytree(ROOT / "tests", directory / "tests", ignore=without_bytecode)
    for name in PYTEST_PACKAGES:
        origin = Path(importlib.util.find_spec(name).origin)
        if origin.name == "__init__.py":
            shutil.copytree(origin.parent, directory / name, ignore=without_bytecode)
        else:
            shutil.copy(origin, directory)
    # pytest-asyncio reads its own version from there.
    (metadata,) = origin.parent.glob("pytest_asyncio-*.dist-info")
    shutil.copytree(metadata, directory / metadata.name, ignore=shutil.ignore_patterns("entry_*"))
