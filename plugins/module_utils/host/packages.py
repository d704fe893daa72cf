# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Installs Debian packages from a bundle or from the host's repositories."""

from __future__ import annotations

import contextlib
import tempfile
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.host import apt, dpkg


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
