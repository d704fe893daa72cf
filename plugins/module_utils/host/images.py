# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Imports the images of a bundle, or the sandbox image, into containerd."""

from __future__ import annotations

import json
import platform
import shutil
import tarfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_images
from ansible_collections.warren.core.plugins.module_utils.bundle.image_names import full_name

NAME = "io.containerd.image.name"
PIN = "io.cri-containerd.pinned=pinned"
SANDBOX_PROGRAM = Path("/usr/bin/catatonit")


class ImageError(Exception):
    """Raised when an image cannot be built or imported. The message is for the user."""


def import_images(module: AnsibleModule, options: Mapping[str, Any], *, act: bool) -> list[str]:
    """Returns the names of the images that were missing. `options` are those of `warren_images`."""
    program, address, sandbox = options["ctr"], options["address"], options.get("sandbox_image")
    if sandbox and not SANDBOX_PROGRAM.exists():
        if not act:
            return [full_name(sandbox)]
        raise ImageError(
            f"cannot build the sandbox image, because {SANDBOX_PROGRAM} is missing: "
            "reinstall the package catatonit"
        )
    directory = Path(module.tmpdir) / "sandbox" if sandbox else Path(options["directory"])
    if sandbox:
        directory.mkdir(exist_ok=True)
        machine = architectures.normalized(platform.machine())
        bundle_images.write_sandbox(directory / "pause.tar", sandbox, SANDBOX_PROGRAM, machine)
    desired = {
        full_name(archive_name): (archive, archive_name, digest)
        for archive in sorted(directory.glob("*.tar"))
        for archive_name, digest in archive_images(archive).items()
    }
    is_running = shutil.which(program) and (not address or Path(address).exists())
    if not act and not is_running:
        return sorted(desired)
    socket = ["--address", address] if address else []
    ctr = [program, *socket, "--namespace", options.get("namespace", "k8s.io"), "images"]
    return _import_missing(module, ctr, desired, act=act)


def _import_missing(
    module: AnsibleModule, ctr: list[str], desired: dict[str, tuple[Path, str, str]], *, act: bool
) -> list[str]:
    listing = _run(module, [*ctr, "ls"])
    rows = [row for line in listing.splitlines()[1:] if len(row := line.split()) > 2]
    existing = {row[0]: row[2] for row in rows}
    # Only an image that was pulled can be pruned. A pull also names it by its digest.
    pulled = {digest for name, digest in existing.items() if "@" in name}
    prunable = {row[0] for row in rows if row[2] in pulled and PIN not in row[-1].split(",")}
    # A name that moves to another image in this run cannot be the source of a tag.
    names = {
        digest: name
        for name, digest in existing.items()
        if full_name(name) not in desired or desired[full_name(name)][2] == digest
    }
    missing = sorted(
        name for name in desired if existing.get(name) != desired[name][2] or name in prunable
    )
    if act:
        for name in missing:
            archive, archive_name, digest = desired[name]
            if digest not in names:
                _run(module, [*ctr, "import", str(archive)])
            source = names.get(digest, archive_name)
            if source != name and existing.get(name) != digest:
                _run(module, [*ctr, "tag", "--force", source, name])
            _run(module, [*ctr, "label", name, PIN])
    return missing


def _run(module: AnsibleModule, argv: list[str]) -> str:
    code, output, error = module.run_command(argv)
    if code:
        raise ImageError(f"{' '.join(argv)}: {error.strip()}")
    return str(output)


def archive_images(archive: Path) -> dict[str, str]:
    """Returns the digest of each image in an OCI archive, by image name."""
    with tarfile.open(archive) as tar:
        content = tar.extractfile("index.json")
        manifests = json.load(content)["manifests"] if content else []
    return {entry["annotations"][NAME]: entry["digest"] for entry in manifests}
