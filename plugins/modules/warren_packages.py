#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_packages
short_description: Install Debian packages from an offline bundle or the host's repositories
version_added: 0.1.0
description:
  - With O(source), apt installs only from that directory and ignores the host's repositories. The
    host's apt sources, package lists and keys are not modified.
  - A package is skipped if it is installed in the same or a newer version, is on hold, or is
    provided by another package. For example, Docker's C(containerd.io) provides C(containerd).
  - Without O(source), the host's repositories are used, as with C(apt-get install).
  - Recommended packages are not installed.
  - The module never removes a package. If the installation would require that, it fails and names
    the packages, also in check mode.
author:
  - The Warren authors (@warren)
options:
  names:
    description: Names of the packages to install.
    type: list
    elements: str
    required: true
  optional:
    description:
      - Packages to install in the same transaction if possible. If that fails, only O(names) are
        installed, and the module warns.
      - The keys are the package names. A value tells the user what it means to lack the package.
    type: dict
    default: {}
    version_added: 0.3.0
  source:
    description: Directory that contains C(.deb) files and their C(Packages) index.
    type: path
  lock_timeout:
    description:
      - Maximum time to wait for other package installations on the host, such as those of
        cloud-init or unattended-upgrades, in seconds.
    type: int
    default: 600
    version_added: 0.2.0
attributes:
  check_mode:
    description: Can run in check mode and return changed status without installing.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Install containerd from the bundle
  warren.core.warren_packages:
    names: [containerd, containernetworking-plugins]
    source: /opt/warren/bundle/debs/trixie
"""

RETURN = r"""
installed:
  description: The requested packages that were installed or upgraded, or would be in check mode.
  returned: success
  type: list
  elements: str
versions:
  description:
    - The resulting installed version of each package in O(names), or of the package that provides
      it.
  returned: success
  type: dict
"""

import contextlib
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import apt, dpkg


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "names": {"type": "list", "elements": "str", "required": True},
            "optional": {"type": "dict", "default": {}},
            "source": {"type": "path"},
            "lock_timeout": {"type": "int", "default": 600},
        },
        supports_check_mode=True,
    )
    names, optional = module.params["names"], module.params["optional"]
    source = Path(module.params["source"]) if module.params["source"] else None
    deadline = time.monotonic() + module.params["lock_timeout"]
    offered = dpkg.available_versions(source) if source else {}
    attempt = partial(install, source=source, deadline=deadline, act=not module.check_mode)
    try:
        pending = missing([*names, *optional], dpkg.packages(), offered)
        pending = install_with_fallback(pending, optional, attempt, module.warn)
    except (apt.AptError, apt.RemovalRequired) as error:
        module.fail_json(msg=f"packages {', '.join(names)}: {error}")
    installed_packages = dpkg.find(names, dpkg.packages())
    versions = {name: package.version for name, package in installed_packages.items()}
    module.exit_json(changed=bool(pending), installed=pending, versions=versions)


def missing(
    names: list[str], installed_packages: list[dpkg.InstalledPackage], offered: dict[str, str]
) -> list[str]:
    """Returns the packages that are not installed, or are older than the offered version and not
    held.
    """
    found = dpkg.find(names, installed_packages)
    return [
        name
        for name in names
        if name not in found
        or (
            name in offered
            and name == found[name].name
            and not found[name].held
            and found[name].older_than(offered[name])
        )
    ]


def install_with_fallback(
    names: list[str],
    optional: Mapping[str, str],
    attempt: Callable[[list[str]], list[str]],
    warn: Callable[[str], None],
) -> list[str]:
    """Installs all packages, or else those that are not optional. Returns the changed ones."""
    required = [name for name in names if name not in optional]
    try:
        return attempt(names) if names else []
    except (apt.AptError, apt.RemovalRequired) as error:
        if required == names:
            raise
        changed = attempt(required) if required else []
        for name in names:
            if name in optional:
                warn(f"could not install {name} ({error}); {optional[name]}")
        return changed


def install(names: list[str], source: Path | None, deadline: float, *, act: bool) -> list[str]:
    """Installs or upgrades the packages, and returns those that changed or would change."""
    if act:
        apt.wait_cloud_init(deadline)
        finish_interrupted(deadline)
    elif source and not (source / "Packages").exists():
        return names  # In check mode, the bundle may not have been copied yet.
    with sources(source, deadline) as client:
        operation = client.install if act else client.plan
        try:
            plan = operation(names)
        except apt.AptError:
            if source:
                raise
            if not act:
                return names  # Without package lists, apt cannot plan the installation.
            client.update()
            plan = operation(names)
    # Apt may leave a package as it is, for example because the host pins its version.
    return [name for name in names if name in plan.installs]


def finish_interrupted(deadline: float) -> None:
    """Finishes a dpkg run that a crash interrupted. Until then, dpkg rejects all other
    operations.
    """
    if any(Path("/var/lib/dpkg/updates").glob("[0-9]*")):
        with contextlib.suppress(apt.AptError):  # The next apt command reports the error.
            apt.run(["dpkg", "--configure", "--pending", "--force-confold"], deadline)


@contextlib.contextmanager
def sources(directory: Path | None, deadline: float) -> Iterator[apt.Apt]:
    """Yields an apt that uses the host's sources, or `directory` as its only source."""
    if directory is None:
        yield apt.Apt((), deadline)
        return
    with tempfile.TemporaryDirectory(prefix="warren-apt-") as work:
        (Path(work) / "lists" / "partial").mkdir(parents=True)
        sources_list = Path(work) / "sources.list"
        # The source can be trusted because its files were verified when they were copied here.
        sources_list.write_text(f"deb [trusted=yes] file:{directory} ./\n", encoding="utf-8")
        apt_options = (
            f"Dir::Etc::sourcelist={sources_list}",
            "Dir::Etc::sourceparts=/dev/null",
            f"Dir::State::lists={work}/lists",
            f"Dir::Cache={work}",
            "APT::Sandbox::User=root",
            "Acquire::Languages=none",
        )
        client = apt.Apt(apt_options, deadline)
        client.update()
        yield client


if __name__ == "__main__":
    main()
