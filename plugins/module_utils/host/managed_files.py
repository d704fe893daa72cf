# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes, links and removes the files that the roles manage on a host.

A function with `act` yields each change before it makes it, and makes none if `act` is false.
"""

from __future__ import annotations

import itertools
import os
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Change = tuple[str, Any, Any]
"""A changed path or other subject, with its text or its description before and after."""


def missing_parents(names: list[str]) -> list[str]:
    parents = {parent for name in names for parent in Path(name).parents}
    return sorted(str(parent) for parent in parents if not parent.exists())


def validation_error(path: Path, content: str, command: str) -> str:
    """Validates the new content of a file. Returns the error, or an empty string if there is
    none.
    """
    words = shlex.split(command)
    if shutil.which(words[0]) is None:
        return ""
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", suffix=path.suffix) as draft:
        draft.write(content)
        draft.flush()
        done = subprocess.run(
            [word.replace("%s", draft.name) for word in words],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            errors="replace",
            check=False,
        )
    if not done.returncode:
        return ""
    last_line = done.stderr.strip().rpartition("\n")[2].replace(draft.name, path.name)
    return last_line or f"{words[0]} exited with code {done.returncode}"


def write_files(params: dict[str, Any], *, act: bool) -> Iterator[Change]:
    mode = int(params["mode"], 8)
    for name, content in params["files"].items():
        before = read(Path(name))
        if before == content and Path(name).stat().st_mode & 0o7777 == mode:
            continue
        yield name, before or "", content
        if act:
            if params["backup"] and Path(name).is_file():
                back_up(Path(name))
            write(Path(name), content.encode(), mode)


def create_links(links: dict[str, str], *, act: bool) -> Iterator[Change]:
    for name, target in links.items():
        before = str(Path(name).readlink()) if Path(name).is_symlink() else ""
        if before == target:
            continue
        yield name, f"-> {before}\n" if before else "", f"-> {target}\n"
        if act:
            link(Path(name), target)


def remove_paths(params: dict[str, Any], *, act: bool) -> Iterator[Change]:
    for path in removable_paths(params, act=act):
        if os.path.lexists(path):  # It may have been inside an earlier one.
            yield str(path), "present\n", "absent\n"
            if act:
                remove(path)
    swept = params["swept"]
    for path in marked_files(Path(swept["directory"]), swept["mark"]) if swept else ():
        if str(path) in params["files"]:
            continue
        yield str(path), "present\n", "absent\n"
        if act:
            path.unlink()
            remove_empty(path.parent, within=Path(swept["directory"]))


def remove_directories(names: list[str], *, act: bool) -> Iterator[Change]:
    """Removes the directories that are empty."""
    for path in map(Path, names):
        is_plain = path.is_dir() and not path.is_symlink()
        if is_plain and str(location(path)) not in mount_points() and not any(path.iterdir()):
            yield str(path), "present\n", "absent\n"
            if act:
                path.rmdir()


def removable_paths(params: dict[str, Any], *, act: bool) -> list[Path]:
    """Returns the trees to remove. Raises OSError if one contains another file system."""
    mounts = [Path(name) for name in mount_points()] if params["absent"] else []
    wanted = [Path(name) for name in params.get("keep", ())]
    kept = [*map(location, wanted), *(each.resolve() for each in wanted)]
    paths: list[Path] = []
    for path in map(Path, filter(os.path.lexists, params["absent"])):
        is_link = params["follow"] and path.is_symlink() and path.is_dir()
        is_emptied = is_link or location(path) in mounts
        if is_emptied and path.resolve() in kept:
            raise OSError(f"cannot empty {path}, because {path.resolve()} must be kept")
        for each in sorted(path.iterdir()) if is_emptied else [path]:
            paths.extend(without(each, kept))
    gone = () if act else params.get("assume_unmounted", ())
    for path, mount in itertools.product(map(location, paths), mounts):
        if mount.is_relative_to(path) and not any(map(mount.is_relative_to, gone)):
            raise OSError(f"{mount} is a mount point, whose files would be deleted: unmount it")
    return paths


def without(path: Path, kept: list[Path]) -> Iterator[Path]:
    """Yields the largest parts of a tree that contain nothing that is kept."""
    real = location(path)
    if not any(each.is_relative_to(real) for each in kept):
        yield path
    elif real not in kept:
        for child in sorted(path.iterdir()):
            yield from without(child, kept)


def location(path: Path) -> Path:
    """Resolves the links in a path, except for its last component."""
    return path.parent.resolve() / path.name


def mount_points() -> list[str]:
    """Returns all mount points, including bind mounts within a filesystem, which `ismount`
    misses.
    """
    table = Path("/proc/self/mountinfo").read_text(encoding="utf-8")
    return [line.split(" ")[4] for line in table.splitlines()]


def restore_files(names: list[str], *, act: bool) -> Iterator[Change]:
    for name in names:
        if not backup_path(Path(name)).exists():
            continue
        yield name, read(Path(name)) or "", read(backup_path(Path(name))) or ""
        if act:
            backup_path(Path(name)).replace(name)


def read(path: Path) -> str | None:
    """Returns the content of a file, or None if the path is not a regular file."""
    if path.is_symlink() or not path.is_file():
        return None
    return path.read_text(encoding="utf-8", errors="replace")


def back_up(path: Path) -> None:
    """Backs up the original file. An existing backup is never overwritten."""
    if not backup_path(path).exists():
        shutil.copy2(path, backup_path(path))


def backup_path(path: Path) -> Path:
    """Returns the path of the file's backup."""
    return path.with_name(f"{path.name}.before-warren")


def write(path: Path, content: bytes, mode: int) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    handle, draft = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    with os.fdopen(handle, "wb") as file:
        file.write(content)
        os.fchmod(file.fileno(), mode)
    Path(draft).replace(path)


def link(path: Path, target: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_name(f".{path.name}.new")
    draft.unlink(missing_ok=True)
    draft.symlink_to(target)
    draft.replace(path)


def remove(path: Path) -> None:
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink()


def marked_files(directory: Path, mark: str) -> list[Path]:
    """Returns the files under `directory` whose content starts with `mark`."""
    return [path for path in sorted(directory.rglob("*")) if (read(path) or "").startswith(mark)]


def remove_empty(directory: Path, *, within: Path) -> None:
    while directory != within and not any(directory.iterdir()):
        directory.rmdir()
        directory = directory.parent


def build_diff(name: str, before: Any, after: Any) -> dict[str, Any]:
    return {"before": before, "after": after, "before_header": name, "after_header": name}
