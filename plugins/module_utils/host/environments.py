# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Creates the agent's Python environments, one for each set of packages."""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import (
    agent_packages,
    selinux,
    versioned_directories,
    wheel_files,
)

COMPLETE = ".complete"
WORKER_ONLY = ".worker-only"
"""The file that marks an environment without the libraries that only a manager uses."""


class InstallError(Exception):
    """The environment could not be created. The message is a single line for the user."""


@dataclass(frozen=True)
class Recipe:
    """What determines the content of an environment. See the options of `warren_venv`."""

    package: str
    wheels: Path | None = None
    pinned: str = ""
    python: str = ""
    use_index: bool = False
    imports: tuple[str, ...] = ()
    extra_packages: tuple[str, ...] = ()
    checksums: Mapping[str, str] = field(default_factory=dict)
    """The SHA-256 of each wheel by its name, if `wheels` is part of a bundle."""
    manager_wheels: tuple[str, ...] = ()
    """The names of the wheels that only a manager needs."""
    worker_only: bool = False
    variables: Mapping[str, str] = field(default_factory=dict)
    """The environment variables for Python and pip."""


def resolve_package_name(package: str, wheels: Path | None) -> str:
    """Replaces the agent's package name with the name that the installation source uses.

    Playbooks and bundles of version 0.1.0 call it `warren`. On the public index, that name belongs
    to an unrelated project.
    """
    old = wheels and any(wheels.glob("warren-*.whl"))
    name = "warren" if old else "warren-cluster"
    return re.sub(r"^warren(-cluster)?(?=\s*([\[<>=~!;]|$))", name, package)


def check_extra_packages(link: Path, recipe: Recipe, discarded: list[str]) -> None:
    """Raises InstallError if a package cannot be found offline, or a driver would be lost."""
    for package in recipe.extra_packages:
        name = agent_packages.name_of(package)
        if not re.match(r"[a-z0-9]", name):
            raise InstallError(f"warren_agent_packages: {package!r} is not a package or a wheel")
        if recipe.wheels and not recipe.use_index and not agent_packages.is_wheel(package):
            raise InstallError(
                f"warren_agent_packages: {package} cannot be downloaded when installing from a "
                "bundle: list the paths of its wheel and of the wheels that it needs"
            )
    kept = (*recipe.extra_packages, *discarded)
    if lost := ", ".join(agent_packages.installed_by_hand(link, besides=kept)):
        raise InstallError(
            f"the new environment would lack the volume drivers of {lost}, which was installed "
            f"by hand in {link}: add it to warren_agent_packages, or to "
            "warren_agent_discard_packages if it is no longer needed"
        )


def is_current(link: Path, environment: Path) -> bool:
    """Returns True if the link points to this environment and the environment is complete."""
    return (environment / COMPLETE).exists() and link.resolve() == environment.resolve()


def suffices(environment: Path, recipe: Recipe) -> bool:
    """Returns False if the host is to be a manager, but the environment lacks its libraries."""
    return recipe.worker_only or not (environment / WORKER_ONLY).exists()


def directory_of(link: Path, recipe: Recipe) -> Path:
    return link.with_name(f"{link.name}-{content_digest(recipe)}")


def content_digest(recipe: Recipe) -> str:
    """Returns a digest of the requirements, the content of the wheels and the interpreter.

    It does not depend on the host's role, so a promotion only adds to the environment.
    """
    python = recipe.python or sys.version_info[:2]
    digest = hashlib.sha256(f"{python} {recipe.package} {recipe.pinned}".encode())
    wheels = sorted(recipe.wheels.glob("*.whl")) if recipe.wheels else ()
    checksums = recipe.checksums or {wheel.name: bundle_files.sha256(wheel) for wheel in wheels}
    for name in sorted(checksums):
        digest.update(name.encode() + bytes.fromhex(checksums[name]))
    for package in sorted(recipe.extra_packages):
        digest.update(f" {package}".encode())
        # In check mode, a new wheel has not been copied yet.
        if agent_packages.is_wheel(package) and Path(package).exists():
            digest.update(bytes.fromhex(bundle_files.sha256(Path(package))))
    return digest.hexdigest()[:12]


def install(link: Path, recipe: Recipe) -> str:
    """Makes the environment the current one, and returns a warning if it could not be labeled."""
    environment = directory_of(link, recipe)
    with bundle_files.locked(versioned_directories.LOCK):
        if not (environment / COMPLETE).exists():
            create_environment(environment, recipe)
        elif not suffices(environment, recipe):
            os.umask(0o022)
            _add_packages(environment, recipe)
            (environment / WORKER_ONLY).unlink()
        warning = selinux.relabel([environment], recursive=True)
        if not is_current(link, environment):
            versioned_directories.activate(link, environment)
    return warning


def create_environment(environment: Path, recipe: Recipe) -> None:
    """Creates the environment. The marker file that shows it is complete is written last."""
    shutil.rmtree(environment, ignore_errors=True)
    versioned_directories.prepare(environment)
    # Debian's minimal Python does not include pip.
    options = ["--without-pip"] if recipe.wheels else []
    _run([recipe.python or sys.executable, "-m", "venv", *options, str(environment)], recipe)
    python = str(environment / "bin" / "python")
    if recipe.pinned:
        hashes = environment / "pinned.txt"
        hashes.write_text(recipe.pinned, encoding="utf-8")
        pinned = ["--no-deps", "--require-hashes", "-r", str(hashes)]
        _run([python, "-m", "pip", "install", *pinned], recipe)
    _add_packages(environment, recipe)
    agent_packages.record(environment)
    if recipe.worker_only:
        (environment / WORKER_ONLY).touch()
    (environment / COMPLETE).touch()


def _add_packages(environment: Path, recipe: Recipe) -> None:
    """Installs the packages that the environment lacks."""
    python = str(environment / "bin" / "python")
    pip = [python, "-m", "pip", "install"]
    package = recipe.package
    if recipe.worker_only:
        package = re.sub(r"\[daemon\b(?=[^\[]*$)", "[worker", package)
    # One command installs them all, so that no extra package can replace what the agent needs.
    packages = [package, *recipe.extra_packages]
    if not recipe.wheels:
        _run([*pip, *packages], recipe)
    elif recipe.checksums and not (recipe.use_index or recipe.extra_packages):
        _unpack_wheels(environment, recipe.wheels, recipe)
    else:
        wheel = next(iter(sorted(recipe.wheels.glob("pip-*.whl"))), None)
        if wheel is None:
            raise InstallError(f"{recipe.wheels} does not contain a wheel of pip")
        index = [] if recipe.use_index else ["--no-index"]
        with tempfile.TemporaryDirectory(dir=environment) as unpacked:
            # Running pip from the ZIP file would compile all its modules twice.
            shutil.unpack_archive(wheel, unpacked, "zip")
            argv = [*pip, *index, f"--find-links={recipe.wheels}", *packages]
            _run(argv, recipe, PYTHONPATH=unpacked)
    if recipe.imports:
        # The daemons cannot write bytecode. This writes it for the libraries that they use.
        importing = f"import {', '.join(recipe.imports)}"
        _run([python, "-c", importing], recipe, PYTHONDONTWRITEBYTECODE="")


def _unpack_wheels(environment: Path, wheels: Path, recipe: Recipe) -> None:
    """Installs the wheels of a bundle without pip, which resolved them when it was built."""
    (site_packages,) = environment.glob("lib/python*/site-packages")
    names = [name for name in sorted(recipe.checksums) if not name.startswith("pip-")]
    if (environment / WORKER_ONLY).exists():
        names = [name for name in names if name in recipe.manager_wheels]
    elif recipe.worker_only:
        names = [name for name in names if name not in recipe.manager_wheels]
    for name in names:
        try:
            wheel_files.unpack(wheels / name, site_packages, environment / "bin")
        except (OSError, zipfile.BadZipFile) as error:
            raise InstallError(
                f"cannot install {name}: {error}; run the playbook without skipping the tag bundle"
            ) from None
    # Each notification starts a process that imports Apprise, and cannot store its bytecode.
    packages = (site_packages / "warren", *site_packages.glob("apprise"))
    compiling = ["-m", "compileall", "-q", "-j0", *map(str, packages)]
    _run([str(environment / "bin" / "python"), *compiling], recipe)


def _run(argv: list[str], recipe: Recipe, **variables: str) -> None:
    quiet = {"PIP_DISABLE_PIP_VERSION_CHECK": "1", "PIP_ROOT_USER_ACTION": "ignore"}
    quiet |= {"PIP_NO_INPUT": "1", "PIP_PROGRESS_BAR": "off"}
    done = subprocess.run(
        argv,
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, **quiet, **recipe.variables, **variables},
    )
    if done.returncode:
        lines = (done.stderr.strip() or done.stdout.strip() or "no output").splitlines()
        if "ERROR: Exception:" in lines:  # pip crashed; its last line has the cause.
            lines = lines[-1:]
        errors = [line for line in lines if line.startswith("ERROR:")] or lines[-1:]
        raise InstallError(f"{' '.join(argv[1:4])}: {' '.join(errors[:2])}")
