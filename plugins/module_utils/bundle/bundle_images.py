# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes a bundle's images as OCI archives for `ctr images import`.

The sandbox image is built here from Debian's static catatonit, so that no node needs a registry to
start a task. The archives are reproducible: the same input yields the same bytes.
"""

from __future__ import annotations

import hashlib
import io
import json
import tarfile
from pathlib import Path
from typing import Any

LAYER = "application/vnd.oci.image.layer.v1.tar"
CONFIG = "application/vnd.oci.image.config.v1+json"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
INDEX = "application/vnd.oci.image.index.v1+json"


def write_sandbox(archive: Path, name: str, catatonit: Path, architecture: str) -> None:
    """Writes the sandbox image. `catatonit -P` only waits and reaps child processes."""
    write_single_program(
        archive, name=name, program=catatonit, arguments=["-P"], architecture=architecture
    )


def write_single_program(
    archive: Path, *, name: str, program: Path, arguments: list[str], architecture: str
) -> None:
    """Writes an image whose only file and entrypoint is a static binary."""
    layer = _tar({program.name: (program.read_bytes(), 0o755)})
    config = {
        "architecture": architecture,
        "os": "linux",
        "config": {"Entrypoint": [f"/{program.name}", *arguments]},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{_digest(layer)}"]},
        "history": [{"created_by": "warren bundle"}],
    }
    blobs = [layer, _json(config)]
    manifest = _json(
        {
            "schemaVersion": 2,
            "mediaType": MANIFEST,
            "config": _descriptor(CONFIG, blobs[1]),
            "layers": [_descriptor(LAYER, layer)],
        }
    )
    entry = _descriptor(MANIFEST, manifest)
    entry["platform"] = {"architecture": architecture, "os": "linux"}
    entry["annotations"] = {
        "io.containerd.image.name": name,
        "org.opencontainers.image.ref.name": name.rpartition(":")[2],
    }
    index = _json({"schemaVersion": 2, "mediaType": INDEX, "manifests": [entry]})
    files = {f"blobs/sha256/{_digest(blob)}": (blob, 0o644) for blob in [*blobs, manifest]}
    files["index.json"] = (index, 0o644)
    files["oci-layout"] = (_json({"imageLayoutVersion": "1.0.0"}), 0o644)
    archive.write_bytes(_tar(files))


def set_name(archive: Path, name: str) -> None:
    """Sets the annotation from which containerd takes the image name when it imports the
    archive.
    """
    files: dict[str, tuple[bytes, int]] = {}
    with tarfile.open(archive) as tar:
        for member in tar:
            content = tar.extractfile(member)
            if content is not None:
                files[member.name.removeprefix("./")] = (content.read(), 0o644)
    index = json.loads(files["index.json"][0])
    for entry in index["manifests"]:
        entry.setdefault("annotations", {})["io.containerd.image.name"] = name
    files["index.json"] = (_json(index), 0o644)
    archive.write_bytes(_tar(files))


def architecture(archive: Path) -> str:
    """Returns the architecture of the image in an OCI archive, or an empty string if
    unspecified.
    """
    with tarfile.open(archive) as tar:

        def read(name: str) -> dict[str, Any]:
            content = tar.extractfile(name)
            found: dict[str, Any] = json.load(content) if content else {}
            return found

        def blob(descriptor: dict[str, Any]) -> dict[str, Any]:
            return read(f"blobs/{descriptor['digest'].replace(':', '/')}")

        manifest = blob(read("index.json")["manifests"][0])
        return str(blob(manifest["config"]).get("architecture", "")) if "config" in manifest else ""


def _tar(files: dict[str, tuple[bytes, int]]) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, (content, mode) in sorted(files.items()):
            member = tarfile.TarInfo(name)
            member.size, member.mode, member.mtime = len(content), mode, 0
            tar.addfile(member, io.BytesIO(content))
    return out.getvalue()


def _descriptor(media_type: str, blob: bytes) -> dict[str, Any]:
    return {"mediaType": media_type, "digest": f"sha256:{_digest(blob)}", "size": len(blob)}


def _json(value: dict[str, Any]) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def _digest(blob: bytes) -> str:
    return hashlib.sha256(blob).hexdigest()
