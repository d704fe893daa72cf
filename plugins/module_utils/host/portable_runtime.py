# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Unpacks the portable runtime on a host, and makes its programs use only its own libraries.

Each program names its loader, and the loader names the directories that it searches. These paths
are overwritten with paths of the same length, so nothing else in the files moves. patchelf makes
some of the programs crash; see docs/internals/decisions/0068-portable-runtime.md.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import tarfile
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import (
    runtimes,
    selinux,
    versioned_directories,
)

USERS = (runtimes.TABLE["portable"]["dns_user"], runtimes.TABLE["portable"]["edge_user"])
DESCRIPTION = "runtime.json"
"""The file that is written last, and so marks a directory as complete."""
INTERPRETER = re.compile(rb"/lib(64)?/ld-linux-[\w.-]+(?=\0)")
HEADER_BYTES = 8192
"""The length of the start of a program, which contains the path of its loader."""
LOADER_FILES = (rb"/etc/ld\.so\.cache\0", rb"/etc/ld\.so\.preload\0")
LOADER_DIRECTORIES = rb"(/lib/([\w-]+)/\0)(/usr/lib/\2/)(\0/lib/\0/usr/lib/\0)"
SELF_TESTS = (
    ("python3", "-I", "-c", "import ctypes, sqlite3, ssl"),
    *((name, "--version") for name in ("containerd", "crun", "runc", "wg", "wireguard-go")),
    *(("haproxy", "-v"), ("ip", "-V"), ("unbound", "-V")),
)


class InstallError(Exception):
    """Raised when the runtime cannot be installed. The message is a single user-facing line."""


def desired(installed: dict[str, Any], offered: dict[str, Any], *, update: bool) -> dict[str, Any]:
    """Returns the description of the runtime that the host should have."""
    is_usable = installed.get("layout") == offered["layout"]
    return installed if is_usable and not update else offered


def install(description: dict[str, Any], archive: Path | None, entry: dict[str, Any]) -> str:
    """Makes the runtime the current one, and returns a warning if it could not be labeled.

    A complete directory is reused, because daemons may be running from it.
    """
    directory = Path(description["directory"])
    with bundle_files.locked(versioned_directories.LOCK):
        versioned_directories.prepare(runtimes.LINK)
        present = runtimes.installed_portable(directory).get("id")
        if present not in (None, description["id"]):
            raise InstallError(
                f"runtime {present} has the same directory as {description['id']}: drain the node, "
                f"remove {directory}, and run the playbook again"
            )
        if archive and not present:
            if problem := bundle_files.problem(archive.parent, archive.name, entry):
                raise InstallError(problem)
            create(archive, directory)
        describe(directory, description)
        warning = selinux.relabel([directory], recursive=True)
        if runtimes.LINK.resolve() != directory.resolve():
            versioned_directories.activate(runtimes.LINK, directory)
    return warning


def create(
    archive: Path, directory: Path, self_tests: Iterable[tuple[str, ...]] = SELF_TESTS
) -> None:
    """Creates a runtime in `directory`, and checks that its programs start on this host."""
    shutil.rmtree(directory, ignore_errors=True)
    try:
        unpack(archive, directory)
        relocate(directory)
        for name, *arguments in self_tests:
            _run([str(directory / "bin" / name), *arguments])
    except (InstallError, OSError, tarfile.TarError) as error:
        shutil.rmtree(directory, ignore_errors=True)
        raise InstallError(f"cannot install the portable runtime in {directory}: {error}") from None


def unpack(archive: Path, directory: Path) -> None:
    """Extracts the archive. A minimal host has no tar, and its Python has no extraction filters."""
    with tarfile.open(archive, "r|gz", bufsize=1 << 16) as tar:
        for member in tar:
            content = tar.extractfile(member) if member.isfile() else None
            if content is None or member.name.startswith("/") or ".." in member.name.split("/"):
                raise InstallError(f"{member.name} is not a file of a runtime")
            target = directory / member.name
            target.parent.mkdir(parents=True, exist_ok=True)
            with target.open("wb") as file:
                shutil.copyfileobj(content, file, 1 << 16)
            target.chmod(member.mode & 0o755)


def relocate(directory: Path) -> None:
    """Points the programs at the runtime's loader, and the loader at the runtime's libraries."""
    (loader,) = directory.glob("lib/ld-linux-*")
    loader.write_bytes(isolated_loader(loader.read_bytes(), directory))
    (directory / "ld").symlink_to(loader.relative_to(directory))
    paths = (*directory.glob("bin/*"), *directory.glob("libexec/cni/*"))
    for program in (each for each in paths if each.suffix != ".config-opts"):
        with program.open("r+b") as file:
            found = INTERPRETER.search(file.read(HEADER_BYTES))
            if not found:
                raise InstallError(f"{program.name} does not name a loader")
            file.seek(found.start())
            file.write(_fitted(f"{directory}/ld", found[0]).ljust(len(found[0]), b"\0"))


def isolated_loader(loader: bytes, directory: Path) -> bytes:
    """Returns a loader that searches only the runtime, and reads none of the host's settings."""

    def directories(found: re.Match[bytes]) -> bytes:
        own = _fitted(f"{directory}/lib/", found[3]).rjust(len(found[3]), b"/")
        return _nonexistent(found[1]) + own + _nonexistent(found[4])

    replacements = dict.fromkeys(LOADER_FILES, lambda found: _nonexistent(found[0]))
    for pattern, replacement in {**replacements, LOADER_DIRECTORIES: directories}.items():
        loader, count = re.subn(pattern, replacement, loader)
        if not count:
            raise InstallError(f"the loader does not contain {pattern.decode()}")
    return loader


def describe(directory: Path, description: Mapping[str, Any]) -> None:
    """Writes the runtime's description, after its other files have reached the disk."""
    draft = directory / f".{DESCRIPTION}.new"
    draft.write_text(json.dumps(description, indent=1, sort_keys=True) + "\n", encoding="utf-8")
    _run(["sync", "--file-system", str(directory)])
    draft.replace(directory / DESCRIPTION)


def _nonexistent(paths: bytes) -> bytes:
    """Returns paths of the same lengths, in directories that only root could create."""
    return re.sub(rb"[^/\0]", b"-", paths)


def _fitted(path: str, replaced: bytes) -> bytes:
    if len(path) > len(replaced):
        raise InstallError(f"{path} is longer than {replaced.decode()}, which it must replace")
    return path.encode()


def _run(argv: list[str]) -> None:
    done = subprocess.run(
        argv,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
        env={"PATH": os.defpath, "OPENSSL_CONF": os.devnull},
    )
    if done.returncode:
        reason = done.stderr.strip().rpartition("\n")[2] or f"exit code {done.returncode}"
        raise InstallError(f"{Path(argv[0]).name} failed: {reason}")
