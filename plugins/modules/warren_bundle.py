#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_bundle
short_description: Build and verify the offline bundle on the control node
version_added: 0.1.0
description:
  - A bundle contains everything needed to install a cluster on air-gapped hosts. It has the Debian
    packages and Python wheels for each Debian release, the portable runtime with its wheels, and
    container images.
  - The bundle's manifest lists every file with its SHA-256 checksum, size and purpose.
  - Building requires pip, but not root, and uses the Python package index that is configured for
    pip. The packages of a Debian release also require a Debian machine, and come from its mirror.
    The portable runtime does not require apt.
author:
  - The Warren authors (@warren)
options:
  path:
    description:
      - Directory of the bundle. A build replaces it, and fails if it contains any other file.
    type: path
    required: true
  state:
    description:
      - V(built) builds the parts that are missing, corrupted or out of date, and keeps the others.
      - V(refreshed) rebuilds only the portable runtime, etcd and restic in a bundle, from
        Debian's current packages.
      - V(verified) changes nothing, and fails unless every file matches the manifest.
    type: str
    choices: [built, refreshed, verified]
    default: built
  releases:
    description:
      - Codenames of the Debian releases to build or verify the bundle for.
      - V(portable) stands for all hosts that use the portable runtime.
      - V(etcd) stands for the hosts on which Warren installs etcd, whatever their system.
      - V(restic) adds the program for scheduled backups.
    type: list
    elements: str
    default: [bookworm, trixie]
  architecture:
    description:
      Debian architecture name of the hosts. Defaults to the architecture of the machine where the
      module runs.
    type: str
    choices: [amd64, arm64]
  architectures:
    description: Debian architecture names of the hosts. An alternative to O(architecture).
    type: list
    elements: str
    choices: [amd64, arm64]
    version_added: 0.3.0
  mirror:
    description:
      URL of the Debian archive from which the portable runtime is built. Defaults to the mirror of
      this machine's apt, and otherwise to C(https://deb.debian.org/debian).
    type: str
    default: ""
    version_added: 0.3.0
  security_mirror:
    description: URL of Debian's security archive. Its default is chosen like that of O(mirror).
    type: str
    default: ""
    version_added: 0.3.0
  packages:
    description: Debian packages to include, together with their dependencies.
    type: list
    elements: str
    default: []
  agent:
    description: Directory that contains the agent's sources. Required if O(state=built).
    type: path
  images:
    description: Additional container images to include.
    type: list
    elements: dict
    default: []
    suboptions:
      name:
        description: Name of the image, as services reference it.
        type: str
        required: true
      archive:
        description:
          - Path of an OCI archive on the control node that contains the image.
          - If omitted, the image is pulled with C(skopeo).
        type: path
  pause_image:
    description: Name of the sandbox (pause) image that is built for the bundle.
    type: str
    default: warren.local/pause:1
  cache:
    description: Directory for cached downloads. It is safe to delete at any time.
    type: path
  refresh:
    description:
      Whether to rebuild the bundle even if it is up to date, to get newer versions from the mirror
      and the package index.
    type: bool
    default: false
attributes:
  check_mode:
    description: Can run in check mode and return what would be built.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Build or update the bundle
  warren.core.warren_bundle:
    path: /srv/warren-bundle
    agent: /src/warren/agent
    packages: [containerd, containernetworking-plugins, nftables]
    cache: /var/cache/warren/bundle

- name: Verify the integrity of the bundle
  warren.core.warren_bundle:
    path: /srv/warren-bundle
    state: verified
    releases: []
"""

RETURN = r"""
path:
  description: Directory of the bundle.
  returned: always
  type: str
built:
  description: The parts of the bundle that were built, or would be in check mode.
  returned: unless O(state=verified)
  type: list
  elements: str
  sample: [agent, debs/trixie]
files:
  description: Number of files in the bundle.
  returned: success
  type: int
size:
  description: Total size of all files, in bytes.
  returned: success
  type: int
"""

import os
import platform
import re
import shutil
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.architectures import SUPPORTED, normalized
from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_files,
    bundle_progress,
    bundle_sections,
    bundle_wheels,
)
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import (
    ETCD,
    RESTIC,
    BundleError,
)
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_sections import (
    Builder,
    Files,
    Section,
)

RELEASES = {
    ETCD: {},
    RESTIC: {},
    **{name: {"python": row[0]} for name, row in bundle_wheels.RELEASES.items()},
}

_DIRECTORIES = ("debs", "wheels", "images", "runtime", "amd64", "arm64")
"""The top-level directories of a bundle."""


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "path": {"type": "path", "required": True},
            "state": {
                "type": "str",
                "choices": ["built", "refreshed", "verified"],
                "default": "built",
            },
            "releases": {"type": "list", "elements": "str", "default": ["bookworm", "trixie"]},
            "architecture": {"type": "str", "choices": ["amd64", "arm64"]},
            "architectures": {"type": "list", "elements": "str", "choices": ["amd64", "arm64"]},
            "mirror": {"type": "str", "default": ""},
            "security_mirror": {"type": "str", "default": ""},
            "packages": {"type": "list", "elements": "str", "default": []},
            "agent": {"type": "path"},
            "images": {
                "type": "list",
                "elements": "dict",
                "default": [],
                "options": {
                    "name": {"type": "str", "required": True},
                    "archive": {"type": "path"},
                },
            },
            "pause_image": {"type": "str", "default": "warren.local/pause:1"},
            "cache": {"type": "path"},
            "refresh": {"type": "bool", "default": False},
        },
        required_if=[("state", "built", ("agent", "cache")), ("state", "refreshed", ("cache",))],
        mutually_exclusive=[("architecture", "architectures")],
        supports_check_mode=True,
    )
    try:
        if module.params["state"] == "verified":
            result = verify(Path(module.params["path"]), module.params["releases"])
        else:
            result = build(module.params, check_mode=module.check_mode)
    except BundleError as error:
        without_passwords = re.sub(r"://[^/\s]*@", "://", str(error))
        module.fail_json(msg=without_passwords, path=module.params["path"])
    for line in result.pop("doubts", []):
        module.warn(line)
    module.exit_json(path=module.params["path"], **result)


def verify(directory: Path, releases: list[str]) -> dict[str, Any]:
    """Checks that the bundle covers `releases` and that all its files are present and intact."""
    manifest = bundle_files.load_manifest(directory)
    for release in releases:
        bundle_files.part(manifest, release)
    found = bundle_files.problems(directory, manifest["files"])
    if found:
        raise BundleError("\n".join(found))
    return {"changed": False, **_totals(manifest["files"])}


def build(params: dict[str, Any], *, check_mode: bool) -> dict[str, Any]:
    directory = Path(params["path"])
    params = {**params, "images": bundle_sections.with_full_names(params["images"])}
    operation = _refresh_runtime if params["state"] == "refreshed" else _build
    if check_mode:
        return operation(params, directory, check_mode=True)
    directory.parent.mkdir(parents=True, exist_ok=True)
    with bundle_files.locked(Path(params["cache"]) / "lock"):
        _recover(directory)
        return operation(params, directory, check_mode=False)


def _build(params: dict[str, Any], directory: Path, *, check_mode: bool) -> dict[str, Any]:
    architectures, releases = _architectures(params), _releases(params)
    sections = [
        section
        for builder in _builders(params, architectures)
        for section in builder.sections(releases)
    ]
    before = _load_if_usable(directory)
    reusable = {} if params["refresh"] else _usable_sections(directory, before)
    stale = [each for each in sections if reusable.get(each.name) != each.key]
    names = [each.name for each in stale]
    obsolete = set(before.get("sections", {})) - {each.name for each in sections}
    if stale or obsolete:
        _require_only_bundle(directory, before)
    if check_mode or not (stale or obsolete):
        return {"changed": bool(stale or obsolete), "built": names, **_summary(before)}
    header = {
        "format": bundle_files.FORMAT,
        "architecture": architectures[0],
        "architectures": architectures,
        "releases": {each: RELEASES[each] for each in releases},
        "sections": {each.name: each.key for each in sections},
    }
    manifest = _rebuild(directory, before, header, stale)
    return {"changed": True, "built": names, **_summary(manifest)}


def _refresh_runtime(
    params: dict[str, Any], directory: Path, *, check_mode: bool
) -> dict[str, Any]:
    """Rebuilds the portable runtime, etcd and restic in a bundle, and keeps everything else."""
    before = bundle_files.load_manifest(directory)
    builders = _builders(params, bundle_files.architectures(before))
    stale = [section for each in builders for section in each.runtimes(before["releases"])]
    names = [each.name for each in stale]
    if stale:
        _require_only_bundle(directory, before)
    if check_mode or not stale:
        return {"changed": bool(stale), "built": names, **_summary(before)}
    verify(directory, [])
    sections = {**before["sections"], **{each.name: each.key for each in stale}}
    manifest = _rebuild(directory, before, {**before, "sections": sections}, stale)
    return {"changed": manifest != before, "built": names, **_summary(manifest)}


def _builders(params: dict[str, Any], architectures: list[str]) -> list[Builder]:
    first, *others = architectures
    return [Builder(params, first, ""), *(Builder(params, each, f"{each}/") for each in others)]


def _rebuild(
    directory: Path, before: dict[str, Any], header: dict[str, Any], stale: list[Section]
) -> dict[str, Any]:
    """Replaces the bundle with one in which the stale sections are new. Returns its manifest."""
    part = directory.with_name(f".{directory.name}.part")
    shutil.rmtree(part, ignore_errors=True)
    unchanged = set(header["sections"]) - {each.name for each in stale}
    files = _link_unchanged(directory, part, before, unchanged)
    bundle_progress.report(f"building {', '.join(each.name for each in stale) or 'the manifest'}")
    with ThreadPoolExecutor(max_workers=4) as pool:
        builds = {pool.submit(each.build, part / each.prefix): each for each in stale}
        for done, finished in enumerate(as_completed(builds), 1):
            section = builds[finished]
            for name, entry in finished.result().items():
                files[section.prefix + name] = {**entry, "section": section.name}
            bundle_progress.report(f"built {section.name} ({done} of {len(stale)})")
    manifest = {**header, "files": files}
    bundle_files.save_manifest(part, manifest)
    _swap(part, directory)
    return manifest


def _require_only_bundle(directory: Path, manifest: dict[str, Any]) -> None:
    """Raises BundleError if replacing the directory would delete a file that no build wrote."""
    is_damaged = not manifest and (directory / bundle_files.MANIFEST).exists()
    listed = {bundle_files.MANIFEST, *manifest.get("files", ())}
    for path in directory.rglob("*"):
        name = path.relative_to(directory)
        is_own = name.as_posix() in listed or (is_damaged and name.parts[0] in _DIRECTORIES)
        if not is_own and (path.is_symlink() or not path.is_dir()):
            raise BundleError(
                f"bundle: {path} is not part of a bundle, and a build replaces all of {directory}: "
                "move the file, or choose another directory"
            )


def _load_if_usable(directory: Path) -> dict[str, Any]:
    try:
        return bundle_files.load_manifest(directory)
    except BundleError:
        return {}


def _usable_sections(directory: Path, manifest: dict[str, Any]) -> dict[str, str]:
    """Returns the keys of the sections whose files are all present and intact."""
    files = manifest.get("files", {})
    corrupted = {
        files[name]["section"]
        for name in files
        if bundle_files.problem(directory, name, files[name])
    }
    return {
        name: key for name, key in manifest.get("sections", {}).items() if name not in corrupted
    }


def _link_unchanged(
    directory: Path, part: Path, before: dict[str, Any], sections: set[str]
) -> Files:
    """Hard-links the files of unchanged sections from the old bundle into the new one."""
    part.mkdir(parents=True)
    files = {
        name: entry
        for name, entry in before.get("files", {}).items()
        if entry["section"] in sections
    }
    for name in files:
        (part / name).parent.mkdir(parents=True, exist_ok=True)
        os.link(directory / name, part / name)
    return files


def _swap(part: Path, directory: Path) -> None:
    old = directory.with_name(f".{directory.name}.old")
    shutil.rmtree(old, ignore_errors=True)
    if directory.exists():
        directory.rename(old)
    part.rename(directory)
    shutil.rmtree(old, ignore_errors=True)


def _recover(directory: Path) -> None:
    """Undoes a swap that was interrupted between its two renames."""
    old = directory.with_name(f".{directory.name}.old")
    if old.exists() and not directory.exists():
        old.rename(directory)


def _releases(params: dict[str, Any]) -> list[str]:
    for release in params["releases"]:
        if release not in RELEASES:
            known = ", ".join(sorted(RELEASES))
            raise BundleError(
                f"bundle: releases: unknown release {release}; supported releases: {known}"
            )
    if not params["releases"]:
        raise BundleError("bundle: releases: at least one release is required to build a bundle")
    return sorted(set(params["releases"]))


def _architectures(params: dict[str, Any]) -> list[str]:
    machine = platform.machine()
    if params["architectures"]:
        return sorted(set(params["architectures"]))
    if params["architecture"]:
        return [params["architecture"]]
    if normalized(machine) not in SUPPORTED:
        raise BundleError(f"bundle: architecture: {machine} is not supported")
    return [normalized(machine)]


def _summary(manifest: dict[str, Any]) -> dict[str, Any]:
    """Returns the bundle's file count and size, and warnings about images for other architectures.

    A mismatch is only a warning because the architecture label of an image is sometimes wrong.
    """
    files, doubts = manifest.get("files", {}), []
    for name, entry in files.items():
        wanted = name.partition("images/")[0].rstrip("/") or manifest["architecture"]
        if "image" in entry and entry.get("architecture", wanted) not in ("", wanted):
            doubts.append(
                f"image {entry['image']} is labeled for {entry['architecture']}, not {wanted}"
            )
    return {**_totals(files), "doubts": doubts}


def _totals(files: Files) -> dict[str, int]:
    return {"files": len(files), "size": sum(entry["size"] for entry in files.values())}


if __name__ == "__main__":
    main()
