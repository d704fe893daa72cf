# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defines the offline bundle format: a directory of files and a manifest that lists them.

The modules that build, verify and copy bundles share this code. It uses only the standard library,
because it runs under whichever Python the control node and the hosts have.
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import json
import os
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

FORMAT = 1
MANIFEST = "manifest.json"
PORTABLE = "portable"
"""The name under which a bundle lists the portable runtime among its Debian releases."""
RUNTIME = f"runtime/{PORTABLE}/runtime.tar.gz"
ETCD = "etcd"
"""The name under which a bundle lists the programs of etcd members among its releases."""
RESTIC = "restic"


class BundleError(Exception):
    """Raised when a bundle cannot be used or built. The message is a single user-facing line."""


@contextlib.contextmanager
def locked(path: Path) -> Iterator[None]:
    """Holds a file lock, because an interrupted run may still be active when the next one
    starts.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def sha256(path: Path) -> str:
    """Returns the SHA-256 of a file. It reads large chunks, so that I/O is not the bottleneck."""
    digest = hashlib.sha256()
    with path.open("rb", buffering=0) as file:
        while chunk := file.read(1 << 20):
            digest.update(chunk)
    return digest.hexdigest()


def digest_of(value: Any) -> str:
    """Returns a deterministic digest of JSON-serializable data."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()


def load_manifest(directory: Path) -> dict[str, Any]:
    """Loads the manifest of a bundle. Raises BundleError if it is missing or unusable."""
    path = directory / MANIFEST
    try:
        manifest = json.loads(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        raise BundleError(f"bundle: {path} is missing: build the bundle with bundle.yml") from None
    except ValueError as error:
        raise BundleError(f"bundle: {path} is corrupted: {error}") from None
    if not isinstance(manifest, dict):
        raise BundleError(f"bundle: {path} is corrupted: it is not a JSON object")
    if manifest.get("format") != FORMAT:
        raise BundleError(
            f"bundle: {path} has format {manifest.get('format')}, but this version of Warren "
            f"requires format {FORMAT}"
        )
    return manifest


def save_manifest(directory: Path, manifest: dict[str, Any]) -> None:
    """Writes the manifest atomically, because its presence marks the bundle as complete."""
    handle, name = tempfile.mkstemp(dir=directory, prefix=".manifest-")
    with os.fdopen(handle, "w", encoding="utf-8") as file:
        json.dump(manifest, file, indent=1, sort_keys=True)
        file.write("\n")
        file.flush()
        os.fsync(file.fileno())
    Path(name).chmod(0o644)
    Path(name).replace(directory / MANIFEST)


def problems(directory: Path, files: dict[str, dict[str, Any]]) -> list[str]:
    """Returns one line for each file that is missing or does not match the manifest."""
    with ThreadPoolExecutor(max_workers=os.cpu_count() or 1) as pool:  # Hashing releases the GIL.
        found = pool.map(lambda name: problem(directory, name, files[name]), sorted(files))
        return [line for line in found if line]


def problem(directory: Path, name: str, expected: dict[str, Any]) -> str:
    """Returns the problem with a file, or an empty string if it is intact."""
    path = directory / name
    try:
        size = path.stat().st_size
    except OSError:
        return f"bundle: {name} is missing"
    if size != expected["size"]:
        return f"bundle: {name} is corrupted: {size} bytes, expected {expected['size']}"
    actual = sha256(path)
    if actual != expected["sha256"]:
        return f"bundle: {name} is corrupted: SHA-256 {actual}, expected {expected['sha256']}"
    return ""


def architectures(manifest: dict[str, Any]) -> list[str]:
    """Returns the bundle's architectures. Bundles of earlier versions have only one."""
    return list(manifest.get("architectures", [manifest["architecture"]]))


def prefix(manifest: dict[str, Any], release: str, architecture: str) -> str:
    """Returns the directory of the files for a host, and fails if the bundle has none.

    The files of the first architecture are at the top, and each other one has a subdirectory.
    """
    if release not in manifest["releases"]:
        known = ", ".join(sorted(manifest["releases"]))
        raise BundleError(
            f"bundle: built for {known}, but not for {release}: add {release} to "
            "warren_bundle_releases and rebuild it"
        )
    if architecture not in architectures(manifest):
        known = ", ".join(architectures(manifest))
        raise BundleError(
            f"bundle: built for {known}, but not for {architecture}: add {architecture} to "
            "warren_bundle_architectures and rebuild it"
        )
    return "" if architecture == manifest["architecture"] else f"{architecture}/"


def programs(directory: Path, release: str, architecture: str) -> Path:
    """Returns a bundle's archive with the programs of a release such as `restic`."""
    top = prefix(load_manifest(directory), release, architecture)
    return directory / f"{top}runtime/{release}/runtime.tar.gz"


def part(manifest: dict[str, Any], release: str, architecture: str = "") -> dict[str, Any]:
    """Returns the subset of a bundle that such hosts store, with a content digest.

    The names of the files are relative to `prefix`. The portable runtime is not among them, because
    a host keeps it only in unpacked form.
    """
    architecture = architecture or manifest["architecture"]
    top = prefix(manifest, release, architecture)
    wanted = (f"{top}debs/{release}/", f"{top}wheels/{release}/", f"{top}images/")
    files = {
        name.removeprefix(top): entry
        for name, entry in manifest["files"].items()
        if name.startswith(wanted)
    }
    content = {name: entry["sha256"] for name, entry in files.items()}
    return {
        "format": FORMAT,
        "release": release,
        "architecture": architecture,
        "prefix": top,
        "digest": digest_of(content),
        "files": files,
    }
