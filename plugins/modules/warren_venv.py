#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_venv
short_description: Install the agent into a dedicated virtual environment
version_added: 0.1.0
description:
  - Creates a separate environment for each set of packages next to O(path), which is a symbolic
    link to the current environment. An interrupted or failed run leaves the current environment
    unchanged.
  - With O(wheels), all packages are installed from that directory, and no package index is
    contacted unless O(use_index) is set.
  - All environments except the current and the previous one are removed.
author:
  - The Warren authors (@warren)
options:
  path:
    description: Path of the symbolic link to the current environment.
    type: path
    default: /opt/warren/venv
  wheels:
    description: Directory of wheels to install from. It must include a wheel of pip.
    type: path
  package:
    description:
      - Package to install, as a pip requirement specifier.
      - The agent's package was called C(warren) in version 0.1.0. Either name installs the agent.
    type: str
    default: warren-cluster[daemon]
  extra_packages:
    description:
      - Packages to install together with O(package), such as volume drivers. Each is a pip
        requirement specifier, or the absolute path of a wheel on the host.
      - If the current environment has a volume driver that was installed by hand, the module does
        not replace the environment unless its package is listed here or in O(discard_packages).
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  discard_packages:
    description:
      - Names of packages that were installed by hand, and that the new environment may lack.
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  python:
    description: Interpreter of the environment. Defaults to the one that runs the module.
    type: path
    version_added: 0.3.0
  imports:
    description:
      - Python modules that must be importable before the environment becomes the current one.
      - Importing them also caches the bytecode of the standard library modules that they use.
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  use_index:
    description: Whether packages that are not in O(wheels) may come from the host's package index.
    type: bool
    default: false
    version_added: 0.3.0
  pinned:
    description:
      - Requirements with hashes, in the format of a pip requirements file, to install before
        O(package). Ignored with O(wheels), because the hashes were verified when the bundle was
        built.
    type: str
    default: ""
attributes:
  check_mode:
    description: Can run in check mode and return changed status without installing.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Install the agent from the bundle
  warren.core.warren_venv:
    wheels: /opt/warren/bundle/wheels/trixie
"""

RETURN = r"""
environment:
  description: Directory of the environment that O(path) points to after the run.
  returned: success
  type: str
"""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import (
    agent_packages,
    selinux,
    versioned_directories,
)

COMPLETE = ".complete"


class InstallError(Exception):
    """The environment could not be created. The message is a single line for the user."""


@dataclass(frozen=True)
class Recipe:
    """The module's options that determine the content of an environment."""

    package: str
    wheels: Path | None = None
    pinned: str = ""
    python: str = ""
    use_index: bool = False
    imports: tuple[str, ...] = ()
    extra_packages: tuple[str, ...] = ()


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "path": {"type": "path", "default": "/opt/warren/venv"},
            "wheels": {"type": "path"},
            "package": {"type": "str", "default": "warren-cluster[daemon]"},
            "extra_packages": {"type": "list", "elements": "str", "default": []},
            "discard_packages": {"type": "list", "elements": "str", "default": []},
            "python": {"type": "path"},
            "imports": {"type": "list", "elements": "str", "default": []},
            "use_index": {"type": "bool", "default": False},
            "pinned": {"type": "str", "default": ""},
        },
        supports_check_mode=True,
    )
    link = Path(module.params["path"])
    wheels = Path(module.params["wheels"]) if module.params["wheels"] else None
    recipe = Recipe(
        package=resolve_package_name(module.params["package"], wheels),
        wheels=wheels,
        pinned="" if wheels else module.params["pinned"],
        python=module.params["python"] or "",
        use_index=module.params["use_index"],
        imports=tuple(module.params["imports"]),
        extra_packages=tuple(module.params["extra_packages"]),
    )
    environment = link.with_name(f"{link.name}-{content_digest(recipe)}")
    current = is_current(link, environment)
    try:
        if not current:
            check_extra_packages(link, recipe, module.params["discard_packages"])
        if not current and not module.check_mode:
            with bundle_files.locked(versioned_directories.LOCK):
                if not (environment / COMPLETE).exists():
                    create_environment(environment, recipe)
                if warning := selinux.relabel([environment], recursive=True):
                    module.warn(warning)
                versioned_directories.activate(link, environment)
    except InstallError as error:
        module.fail_json(msg=str(error))
    module.exit_json(changed=not current, environment=str(environment))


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


def content_digest(recipe: Recipe) -> str:
    """Returns a digest of the requirements, the content of the wheels and the interpreter."""
    python = recipe.python or sys.version_info[:2]
    digest = hashlib.sha256(f"{python} {recipe.package} {recipe.pinned}".encode())
    for wheel in sorted(recipe.wheels.glob("*.whl")) if recipe.wheels else ():
        digest.update(wheel.name.encode() + hashlib.sha256(wheel.read_bytes()).digest())
    for package in sorted(recipe.extra_packages):
        digest.update(f" {package}".encode())
        # In check mode, a new wheel has not been copied yet.
        if agent_packages.is_wheel(package) and Path(package).exists():
            digest.update(hashlib.sha256(Path(package).read_bytes()).digest())
    return digest.hexdigest()[:12]


def create_environment(environment: Path, recipe: Recipe) -> None:
    """Creates the environment. The marker file that shows it is complete is written last."""
    shutil.rmtree(environment, ignore_errors=True)
    versioned_directories.prepare(environment)
    venv = [recipe.python or sys.executable, "-m", "venv"]
    python = str(environment / "bin" / "python")
    # One command installs them all, so that no extra package can replace what the agent needs.
    packages = [recipe.package, *recipe.extra_packages]
    if recipe.wheels:
        # Debian's minimal Python does not include pip, so pip runs from its own wheel.
        pip = next(iter(sorted(recipe.wheels.glob("pip-*.whl"))), None)
        if pip is None:
            raise InstallError(f"{recipe.wheels} does not contain a wheel of pip")
        _run([*venv, "--without-pip", str(environment)])
        index = [] if recipe.use_index else ["--no-index"]
        install = [*index, f"--find-links={recipe.wheels}", *packages]
        with tempfile.TemporaryDirectory(dir=environment) as unpacked:
            # Running pip from the ZIP file would compile all its modules twice.
            shutil.unpack_archive(pip, unpacked, "zip")
            _run([python, "-m", "pip", "install", *install], PYTHONPATH=unpacked)
    else:
        _run([*venv, str(environment)])
        if recipe.pinned:
            hashes = environment / "pinned.txt"
            hashes.write_text(recipe.pinned, encoding="utf-8")
            install = ["--no-deps", "--require-hashes", "-r", str(hashes)]
            _run([python, "-m", "pip", "install", *install])
        _run([python, "-m", "pip", "install", *packages])
    if recipe.imports:
        _run([python, "-c", f"import {', '.join(recipe.imports)}"])
    agent_packages.record(environment)
    (environment / COMPLETE).touch()


def _run(argv: list[str], **environment: str) -> None:
    quiet = {"PIP_DISABLE_PIP_VERSION_CHECK": "1", "PIP_ROOT_USER_ACTION": "ignore"}
    done = subprocess.run(
        argv,
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, "PIP_NO_INPUT": "1", "PIP_PROGRESS_BAR": "off", **quiet, **environment},
    )
    if done.returncode:
        lines = (done.stderr.strip() or done.stdout.strip() or "no output").splitlines()
        if "ERROR: Exception:" in lines:  # pip crashed; its last line has the cause.
            lines = lines[-1:]
        errors = [line for line in lines if line.startswith("ERROR:")] or lines[-1:]
        raise InstallError(f"{' '.join(argv[1:4])}: {' '.join(errors[:2])}")


if __name__ == "__main__":
    main()
