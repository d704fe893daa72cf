"""Tests the Homebrew formula with Ruby and the stand-in in homebrew.rb, but without Homebrew."""

import json
import platform
import shutil
import sys
import zipfile
from email import message_from_bytes
from email.message import Message
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import sha256
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests.harness import commands
from tests.packaging.conftest import ROOT, command_output
from tools.homebrew_formula import PLATFORMS, PYTHON
from tools.release import version_of

HOMEBREW = ("ruby", Path(__file__).with_name("homebrew.rb"))
MARKERS = {
    ("macos", "arm"): {"sys_platform": "darwin", "platform_machine": "arm64"},
    ("macos", "intel"): {"sys_platform": "darwin", "platform_machine": "x86_64"},
    ("linux", "arm"): {"sys_platform": "linux", "platform_machine": "aarch64"},
    ("linux", "intel"): {"sys_platform": "linux", "platform_machine": "x86_64"},
}


def checksums(release: Path, system: str, cpu: str) -> dict[str, str]:
    """Returns the checksum of each URL of the formula. The first one is Warren's own wheel."""
    return json.loads(command_output(*HOMEBREW, release / "warren.rb", system, cpu))


def download(release: Path, system: str, cpu: str, target: Path) -> None:
    """Downloads the formula's wheels with pip, which checks their checksums and platforms."""
    _, *resources = checksums(release, system, cpu).items()
    command_output(
        *(sys.executable, "-m", "pip", "download", "--no-deps", "--dest", target),
        f"--python-version={PYTHON}",
        *(f"--platform={tag}" for tag in PLATFORMS[system][cpu]),
        *(f"{url}#sha256={digest}" for url, digest in resources),
    )
    shutil.copy(next(release.glob("warren_ansible-*.whl")), target)


def metadata(wheel: Path) -> Message:
    with zipfile.ZipFile(wheel) as archive:
        name = "-".join(wheel.name.split("-")[:2])
        return message_from_bytes(archive.read(f"{name}.dist-info/METADATA"))


def test_the_formula_names_the_wheel_of_the_release(release: Path) -> None:
    (wheel,) = release.glob("warren_ansible-*.whl")
    files = f"https://github.com/cuemby/warren-ansible/releases/download/v{version_of(ROOT)}"

    own, *_ = checksums(release, "macos", "arm").items()

    assert own == (f"{files}/{wheel.name}", sha256(wheel))


@pytest.mark.parametrize(("system", "cpu"), MARKERS)
def test_the_formula_has_every_dependency_of_a_platform(
    release: Path, tmp_path: Path, system: str, cpu: str
) -> None:
    """pip evaluates markers for the machine that builds the formula, so it could miss one."""
    download(release, system, cpu, tmp_path)
    wheels = [metadata(path) for path in tmp_path.iterdir()]
    versions = {canonicalize_name(each["Name"]): each["Version"] for each in wheels}
    markers = {
        **MARKERS[system, cpu],
        "platform_system": MARKERS[system, cpu]["sys_platform"].title(),
        "python_version": PYTHON,
        "python_full_version": f"{PYTHON}.0",
    }

    declared = [Requirement(text) for each in wheels for text in each.get_all("Requires-Dist", [])]
    needed = [each for each in declared if not each.marker or each.marker.evaluate(markers)]

    assert {canonicalize_name(each.name) for each in needed} == set(versions) - {"warren-ansible"}
    assert [
        each for each in needed if versions[canonicalize_name(each.name)] not in each.specifier
    ] == []


def test_the_formula_installs_warren_and_passes_its_own_test(release: Path, tmp_path: Path) -> None:
    cpu = {"x86_64": "intel", "aarch64": "arm"}[platform.machine()]
    download(release, "linux", cpu, tmp_path / "downloads")
    # Homebrew's Python has pip, and Debian's has it only in a virtual environment.
    python = commands.run("tools/find-python", PYTHON).stdout.strip()
    command_output(python, "-m", "venv", tmp_path / "python")
    path = f"PATH={tmp_path}/python/bin:/usr/bin"
    alone = ("env", "-i", f"HOME={tmp_path}", path, "LC_ALL=C.UTF-8")

    command_output(
        *(*alone, *HOMEBREW, release / "warren.rb", "linux", cpu, tmp_path), directory=tmp_path
    )

    assert sorted(each.name for each in (tmp_path / "bin").iterdir()) == ["warren", "wrn"]
