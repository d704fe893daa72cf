# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Collects a bundle's Python wheels: the agent, built from source, and its dependencies.

The local pip resolves dependencies for the Python of the target release. It reads its usual
configuration, so it uses this machine's package index.
"""

from __future__ import annotations

import importlib.util
import re
import shutil
import sys
import tomllib
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_debs import run
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import (
    PORTABLE,
    BundleError,
    digest_of,
    sha256,
)

# Each supported release maps to its Python version and glibc minor version.
RELEASES = {"bookworm": ("3.11", 36), "trixie": ("3.13", 41), PORTABLE: ("3.13", 41)}

# This file in the agent's sources lists the packages that are pinned by hash. They are published
# only as source distributions and are pure Python, so one wheel works for every release.
PINNED = "pinned.txt"

WORKER = "warren-cluster[worker]"

EXCLUDED = re.compile(r"(^|/)(__pycache__|build|dist|[^/]*\.egg-info)(/|$)|\.pyc$|(^|/)\.")


def requirements(agent: Path) -> list[str]:
    """Returns the daemons' dependencies from agent/pyproject.toml, plus pip for the hosts."""
    project = _project(agent)
    extras = project["optional-dependencies"]
    listed = [*project["dependencies"], *extras.get("worker", ()), *extras["daemon"], "pip"]
    # pip evaluates markers for the control node, even when it downloads for another platform.
    return [each for each in listed if each != WORKER and "sys_platform == 'darwin'" not in each]


def manager_packages(agent: Path) -> list[str]:
    """Returns the names of the packages that a worker does not need. Older agents have none."""
    listed = _project(agent)["optional-dependencies"]["daemon"]
    names = [re.split(r"[^\w.-]", each)[0] for each in listed if each != WORKER]
    return names if WORKER in listed else []


def _project(agent: Path) -> Any:
    return tomllib.loads((agent / "pyproject.toml").read_text(encoding="utf-8"))["project"]


def sources(agent: Path) -> dict[str, str]:
    """Returns the digest of each source file of the agent."""
    files = (path for path in sorted(agent.rglob("*")) if path.is_file())
    named = ((path.relative_to(agent).as_posix(), path) for path in files)
    return {name: sha256(path) for name, path in named if not EXCLUDED.search(name)}


def sources_digest(agent: Path) -> str:
    return digest_of(sources(agent))


def pinned(agent: Path) -> str:
    """Returns the pip requirements file of the packages that are pinned by hash."""
    return (agent / PINNED).read_text(encoding="utf-8")


def build_agent(agent: Path, work: Path, target: Path) -> None:
    """Builds the agent's wheel from a copy, so that the checkout is not modified."""
    copy = work / "agent"
    for name in sources(agent):
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(agent / name, copy / name)
    _build(str(copy), target)


def download(agent: Path, release: str, architecture: str, work: Path, target: Path) -> None:
    """Downloads wheels for the Python of `release` into `target`."""
    python, glibc = RELEASES[release]
    packages = requirements(agent)
    _build(str(agent / PINNED), work, "--require-hashes", "--requirement")
    argv = _pip("download", "--quiet", "--only-binary=:all:", "--dest", str(target))
    argv += ["--find-links", str(work), "--implementation=cp", f"--python-version={python}"]
    for abi in (f"cp{python.replace('.', '')}", "abi3", "none"):
        argv.append(f"--abi={abi}")
    for platform in platforms(architectures.MACHINES[architecture], glibc):
        argv.append(f"--platform={platform}")
    try:
        run([*argv, *packages])
    except BundleError as error:
        raise BundleError(f"bundle: cannot download wheels for {release}: {error}") from None


def platforms(machine: str, glibc: int) -> list[str]:
    """Returns the platform tags that this minor version of glibc 2 supports, best first."""
    old = {17: "manylinux2014", 12: "manylinux2010", 5: "manylinux1"}
    tags = []
    for minor in range(glibc, 4, -1):
        tags.append(f"manylinux_2_{minor}_{machine}")
        if minor in old:
            tags.append(f"{old[minor]}_{machine}")
    return [*tags, f"linux_{machine}"]


def describe(path: Path) -> dict[str, Any]:
    """Returns the manifest entry for a wheel."""
    name, version = path.name.split("-")[:2]
    purposes = {
        "warren_cluster": "the agent: client, CLI and daemons",
        "pip": "installs the other wheels",
    }
    return {
        "sha256": sha256(path),
        "size": path.stat().st_size,
        "package": name.lower().replace("_", "-"),
        "version": version,
        "purpose": purposes.get(name, "imported by the agent"),
    }


def _build(what: str, target: Path, *options: str) -> None:
    argv = _pip("wheel", "--quiet", "--no-deps", "--wheel-dir", str(target))
    # Without --use-pep517, an old pip builds a project that has no pyproject.toml with the
    # installed tools, even if they cannot build wheels.
    argv.append("--no-build-isolation" if can_build() else "--use-pep517")
    try:
        run([*argv, *options, what], SOURCE_DATE_EPOCH="1577836800")
    except BundleError as error:
        raise BundleError(f"bundle: cannot build {what}: {error}") from None


def can_build() -> bool:
    """Returns True if this Python can build wheels. Otherwise, pip downloads the build tools.

    Old versions of setuptools need the `wheel` package. A Debian 12 virtual environment has such a
    version, but no `wheel`.
    """
    if not importlib.util.find_spec("setuptools"):
        return False
    builders = ("wheel", "setuptools.command.bdist_wheel")
    return any(importlib.util.find_spec(maker) for maker in builders)


def _pip(*arguments: str) -> list[str]:
    return [sys.executable, "-m", "pip", "--disable-pip-version-check", *arguments]
