#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_packages
short_description: Install Debian packages from a host's part of a bundle, or from the distribution
version_added: 0.1.0
description:
  - With O(source), apt resolves among the packages in that directory alone, whatever repositories
    the host knows. Sources, lists and keys of the host's own apt are not touched.
  - Packages that are installed in this or a newer version are left alone, and so are held ones, and
    names that another package provides, as Docker's C(containerd.io) does C(containerd).
  - Without O(source), the host's own repositories are used, as C(apt-get install) would.
  - Recommended packages are not installed.
  - No package is ever removed. What cannot be had otherwise is refused by name, in check mode too.
author:
  - The Warren authors (@warren)
options:
  names:
    description: Packages to have.
    type: list
    elements: str
    required: true
  source:
    description: Directory with .deb files and their index C(Packages).
    type: path
  lock_timeout:
    description:
      - For how many seconds to wait while others install packages on the host, such as cloud-init
        and unattended-upgrades.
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
- name: Containerd is installed
  warren.core.warren_packages:
    names: [containerd, containernetworking-plugins]
    source: /opt/warren/bundle/debs/trixie
"""

RETURN = r"""
installed:
  description: The packages of O(names) that were installed or upgraded, or would be.
  returned: success
  type: list
  elements: str
versions:
  description:
    - Version of each of O(names) that is installed at the end, or of the package that provides it.
  returned: success
  type: dict
"""

import contextlib
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import apt, dpkg


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "names": {"type": "list", "elements": "str", "required": True},
            "source": {"type": "path"},
            "lock_timeout": {"type": "int", "default": 600},
        },
        supports_check_mode=True,
    )
    names = module.params["names"]
    source = Path(module.params["source"]) if module.params["source"] else None
    deadline = time.monotonic() + module.params["lock_timeout"]
    try:
        wanted = missing(names, dpkg.packages(), dpkg.offers(source) if source else {})
        if wanted:
            wanted = have(wanted, source, deadline, act=not module.check_mode)
    except (apt.AptError, apt.WouldRemove) as error:
        module.fail_json(msg=f"packages {', '.join(names)}: {error}")
    there = dpkg.find(names, dpkg.packages())
    versions = {name: package.version for name, package in there.items()}
    module.exit_json(changed=bool(wanted), installed=wanted, versions=versions)


def missing(names: list[str], there: list[dpkg.Installed], offered: dict[str, str]) -> list[str]:
    """Those that are not installed, or older than what is offered and free to be upgraded."""
    found = dpkg.find(names, there)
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


def have(names: list[str], source: Path | None, deadline: float, *, act: bool) -> list[str]:
    """Those that are installed or upgraded, or would be."""
    if act:
        apt.wait_cloud_init(deadline)
        finish_interrupted(deadline)
    elif source and not (source / "Packages").exists():
        return names  # a check run before the first copy
    with sources(source, deadline) as ours:
        do = ours.install if act else ours.plan
        try:
            plan = do(names)
        except apt.AptError:
            if source:
                raise
            if not act:
                return names  # without lists it cannot tell
            ours.update()
            plan = do(names)
    # Apt may leave a package as it is, for example because the host pins its version.
    return [name for name in names if name in plan.installs]


def finish_interrupted(deadline: float) -> None:
    """Let dpkg finish what a crash of the host interrupted; without that it refuses all else."""
    if any(Path("/var/lib/dpkg/updates").glob("[0-9]*")):
        with contextlib.suppress(apt.AptError):  # apt says what is wrong
            apt.run(["dpkg", "--configure", "--pending", "--force-confold"], deadline)


@contextlib.contextmanager
def sources(directory: Path | None, deadline: float) -> Iterator[apt.Apt]:
    """The host's apt with its own sources, or with a directory as the only one."""
    if directory is None:
        yield apt.Apt((), deadline)
        return
    with tempfile.TemporaryDirectory(prefix="warren-apt-") as work:
        (Path(work) / "lists" / "partial").mkdir(parents=True)
        listed = Path(work) / "sources.list"
        # What is in the directory was verified when it was copied here.
        listed.write_text(f"deb [trusted=yes] file:{directory} ./\n", encoding="utf-8")
        own = (
            f"Dir::Etc::sourcelist={listed}",
            "Dir::Etc::sourceparts=/dev/null",
            f"Dir::State::lists={work}/lists",
            f"Dir::Cache={work}",
            "APT::Sandbox::User=root",
            "Acquire::Languages=none",
        )
        ours = apt.Apt(own, deadline)
        ours.update()
        yield ours


if __name__ == "__main__":
    main()
