# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Packs a host's part of a bundle on the control node, and receives it on the host."""

from __future__ import annotations

import platform
import shutil
import tarfile
from pathlib import Path
from typing import IO, Any

from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError


def pack(bundle: Path, names: list[str], into: IO[bytes]) -> None:
    """Writes a GNU tar archive, because wheel names can exceed ustar's 100 characters."""
    with tarfile.open(fileobj=into, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for name in names:
            tar.add(bundle / name, arcname=name)


def missing(directory: Path, part: dict[str, Any], *, manager: bool = True) -> list[str]:
    """Returns the files of the part that the host needs and lacks."""
    present = local_state(directory)["files"]
    return sorted(
        name
        for name, entry in part["files"].items()
        if present.get(name) != entry["sha256"] and (manager or not entry.get("managers_only"))
    )


def stored(directory: Path) -> dict[str, Any]:
    """Returns the manifest of the part that the host has, which may be empty."""
    try:
        return bundle_files.load_manifest(directory)
    except BundleError:
        return {"digest": "", "files": {}}


def local_state(directory: Path) -> dict[str, Any]:
    """Returns the digest of the host's part of the bundle and the checksum of each file in it."""
    part = stored(directory)
    absent = [name for name in part["files"] if not (directory / name).is_file()]
    files = {name: entry["sha256"] for name, entry in part["files"].items() if name not in absent}
    return {"digest": "" if absent else part["digest"], "files": files}


def receive(
    directory: Path, part: dict[str, Any], archive: Path | None, *, manager: bool = True
) -> None:
    """Unpacks and verifies the transferred files, and deletes obsolete ones of earlier parts."""
    if architectures.MACHINES.get(part["architecture"]) != platform.machine():
        raise BundleError(
            f"bundle: built for {part['architecture']}, but this host is {platform.machine()}"
        )
    directory.mkdir(parents=True, exist_ok=True)
    omitted = {*missing(directory, part)} - {*missing(directory, part, manager=manager)}
    wanted = {name: entry for name, entry in part["files"].items() if name not in omitted}
    # Until the part is complete, the manifest vouches for no file, but lists all that are Warren's.
    own = {*local_state(directory)["files"], *part["files"]}
    unverified = {name: {"sha256": ""} for name in own}
    bundle_files.save_manifest(directory, {**part, "digest": "", "files": unverified})
    if archive:
        _unpack(archive, directory, part)
    found = bundle_files.problems(directory, wanted)
    if found:
        raise BundleError("\n".join(found))
    for name in own - wanted.keys():
        (directory / name).unlink(missing_ok=True)
    bundle_files.save_manifest(directory, part)


def _unpack(archive: Path, directory: Path, part: dict[str, Any]) -> None:
    with tarfile.open(archive) as tar:
        for member in tar:
            if member.name not in part["files"]:
                raise BundleError(f"bundle: received {member.name}, which is not in the manifest")
            target = directory / member.name
            target.parent.mkdir(parents=True, exist_ok=True)
            content = tar.extractfile(member)
            if content is not None:
                with target.open("wb") as file:
                    shutil.copyfileobj(content, file, 1 << 20)
