# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defines the sections of a bundle, and builds each of them, for `warren_bundle`."""

from __future__ import annotations

import os
import re
import shutil
import threading
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_debs,
    bundle_files,
    bundle_images,
    bundle_runtime,
    bundle_wheels,
    debian_archive,
    image_names,
)
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import (
    ETCD,
    PORTABLE,
    RESTIC,
    BundleError,
)

# Increment this when the build procedure changes, so that existing bundles are rebuilt.
BUILD_VERSION = 2

Files = dict[str, dict[str, Any]]


@dataclass(frozen=True)
class Section:
    """A part of the bundle that is rebuilt as a unit when its key changes."""

    name: str
    key: str
    build: Callable[[Path], Files]
    """The function that writes the files under a directory and returns their manifest entries."""
    prefix: str
    """The directory of the section's architecture in the bundle."""


class Builder:
    """Builds the sections for one architecture, from the parameters of `warren_bundle`."""

    def __init__(self, params: Mapping[str, Any], architecture: str, prefix: str) -> None:
        self.params = params
        self.architecture = architecture
        self.prefix = prefix
        self.cache = Path(params["cache"]) / prefix
        self._lock = threading.Lock()
        self._opened: debian_archive.Archive | None = None

    def sections(self, releases: list[str]) -> list[Section]:
        """Returns all sections of a bundle for these releases."""
        nodes = [each for each in releases if each not in (ETCD, RESTIC)]
        return [*self.runtimes(releases), *(self._node_sections(nodes) if nodes else ())]

    def runtimes(self, releases: Collection[str]) -> list[Section]:
        """Returns the sections of the portable runtime, etcd and restic that the releases list."""
        recipes = {
            PORTABLE: (bundle_runtime.PACKAGES, bundle_runtime.PROGRAMS),
            ETCD: (bundle_runtime.ETCD_PACKAGES, bundle_runtime.ETCD_PROGRAMS),
            RESTIC: (bundle_runtime.RESTIC_SCRIPT.decode(),),
        }
        layout = bundle_runtime.LAYOUT
        return [
            self._section(f"runtime/{name}", partial(self._runtime, name), layout, *recipe)
            for name, recipe in recipes.items()
            if name in releases
        ]

    def _node_sections(self, releases: list[str]) -> list[Section]:
        agent, packages = Path(self.params["agent"]), sorted(self.params["packages"])
        wheels = bundle_wheels.requirements(agent), bundle_wheels.pinned(agent)
        for_managers = bundle_wheels.manager_packages(agent)
        images = [{"name": self.params["pause_image"]}, *self.params["images"]]
        archives = [_archive_checksum(each["archive"]) for each in images if each.get("archive")]
        debian = [each for each in releases if each != PORTABLE]
        found = []
        for release in debian:
            build = partial(self._debs, release, packages)
            found.append(self._section(f"debs/{release}", build, packages, bundle_debs.BASE))
        for release in releases:
            build, python = partial(self._wheels, release), bundle_wheels.RELEASES[release]
            found.append(self._section(f"wheels/{release}", build, *wheels, python, for_managers))
        sources = bundle_wheels.sources_digest(agent)
        return [
            *found,
            self._section("agent", partial(self._agent, releases), releases, sources),
            self._section("images", partial(self._images, debian), images, archives),
        ]

    def _section(self, name: str, build: Callable[[Path], Files], *inputs: object) -> Section:
        key = bundle_files.digest_of([BUILD_VERSION, self.architecture, *inputs])
        return Section(self.prefix + name, key, build, self.prefix)

    def _runtime(self, release: str, part: Path) -> Files:
        name = f"runtime/{release}"
        target = _directory(part, name)
        builds = {ETCD: bundle_runtime.build_etcd, RESTIC: bundle_runtime.build_restic}
        build = builds.get(release, bundle_runtime.build)
        description = build(self._archive(), self.architecture, target)
        archive = _entry(target / "runtime.tar.gz", f"the {release} runtime")
        return {
            f"{name}/runtime.tar.gz": {**archive, "runtime": description},
            f"{name}/packages.json": _entry(target / "packages.json", "the runtime's packages"),
        }

    def _debs(self, release: str, packages: list[str], part: Path) -> Files:
        apt = bundle_debs.PrivateApt(self.cache / release, release, self.architecture)
        apt.prepare()
        target = _directory(part, f"debs/{release}")
        entries = apt.download(apt.closure(packages), target)
        (target / "Packages").write_text(bundle_debs.index(target), encoding="utf-8")
        entries["Packages"] = _entry(target / "Packages", "makes debs a repository for apt")
        return {f"debs/{release}/{name}": entry for name, entry in entries.items()}

    def _wheels(self, release: str, part: Path) -> Files:
        work = _scratch(self.cache, f"wheels-{release}")
        fetched = _scratch(self.cache, f"fetched-{release}")
        bundle_wheels.download(
            Path(self.params["agent"]), release, self.architecture, work, fetched
        )
        entries = _publish(fetched, part, [f"wheels/{release}"])
        for entry in entries.values():
            if entry["package"] in bundle_wheels.manager_packages(Path(self.params["agent"])):
                entry["managers_only"] = True
        return entries

    def _agent(self, releases: list[str], part: Path) -> Files:
        work, built = _scratch(self.cache, "agent-sources"), _scratch(self.cache, "agent")
        bundle_wheels.build_agent(Path(self.params["agent"]), work, built)
        return _publish(built, part, [f"wheels/{release}" for release in releases])

    def _images(self, debian_releases: list[str], part: Path) -> Files:
        target, name = _directory(part, "images"), self.params["pause_image"]
        program = _scratch(self.cache, "image") / "usr/bin/catatonit"
        if debian_releases:
            version = self._catatonit_from_apt(debian_releases[-1], program)
        else:
            version = self._catatonit_from_archive(program)
        bundle_images.write_sandbox(target / "pause.tar", name, program, self.architecture)
        purpose = f"sandbox of every task: catatonit={version}"
        entries = {"images/pause.tar": _image_entry(target / "pause.tar", name, purpose)}
        for image in self.params["images"]:
            archive = target / f"{bundle_files.digest_of(image['name'])[:16]}.tar"
            if image.get("archive"):
                shutil.copyfile(image["archive"], archive)
            else:
                _pull(image["name"], archive, self.architecture)
            bundle_images.set_name(archive, image["name"])
            entries[f"images/{archive.name}"] = _image_entry(archive, image["name"], "asked for")
        return entries

    def _catatonit_from_apt(self, release: str, program: Path) -> str:
        apt = bundle_debs.PrivateApt(self.cache / "images", release, self.architecture)
        apt.prepare()
        (package,) = (each for each in apt.closure(["catatonit"]) if each.startswith("catatonit="))
        work = program.parents[2]
        for archive in apt.download([package], work):
            bundle_debs.run(["dpkg-deb", "--extract", str(work / archive), str(work)])
        return package.partition("=")[2]

    def _catatonit_from_archive(self, program: Path) -> str:
        archive = self._archive()
        package = archive.packages(self.architecture)["catatonit"]
        found = dict(debian_archive.files(archive.download(package), re.compile("/usr/bin/")))
        program.parent.mkdir(parents=True)
        program.write_bytes(found["/usr/bin/catatonit"])
        return package.version

    def _archive(self) -> debian_archive.Archive:
        """Opens Debian's archive once. On Debian, it uses the mirrors and proxies of apt."""
        with self._lock:
            if self._opened is None:
                for name, url in bundle_debs.proxies().items():
                    os.environ.setdefault(name, url)
                apt = {
                    label: uri
                    for label, uri in bundle_debs.mirrors().items()
                    if uri.startswith("http")
                }
                self._opened = debian_archive.Archive(
                    Path(self.params["cache"]),
                    self.params["mirror"] or apt.get("Debian", ""),
                    self.params["security_mirror"] or apt.get("Debian-Security", ""),
                )
            return self._opened


def with_full_names(images: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns the images with the fully qualified names that the container runtime looks up."""
    for image in images:
        if not image_names.is_name(image["name"]):
            raise BundleError(f"bundle: images: {image['name']} is not a valid image name")
    return [{**image, "name": image_names.full_name(image["name"])} for image in images]


def _pull(name: str, archive: Path, architecture: str) -> None:
    platform = ["--override-os", "linux", "--override-arch", architecture]
    source, target = f"docker://{name}", f"oci-archive:{archive}"
    try:
        bundle_debs.run(["skopeo", *platform, "copy", "--quiet", source, target])
    except BundleError as error:
        if "no image found in" not in str(error):
            raise
        raise BundleError(f"bundle: images: {name} is not available for {architecture}") from None


def _image_entry(path: Path, name: str, purpose: str) -> dict[str, Any]:
    architecture = bundle_images.architecture(path)
    return {**_entry(path, purpose), "image": name, "architecture": architecture}


def _entry(path: Path, purpose: str) -> dict[str, Any]:
    size, digest = path.stat().st_size, bundle_files.sha256(path)
    return {"sha256": digest, "size": size, "purpose": purpose}


def _publish(source: Path, part: Path, targets: list[str]) -> Files:
    entries: Files = {}
    for target in targets:
        directory = _directory(part, target)
        for wheel in sorted(source.glob("*.whl")):
            shutil.copyfile(wheel, directory / wheel.name)
            entries[f"{target}/{wheel.name}"] = bundle_wheels.describe(wheel)
    return entries


def _archive_checksum(archive: str) -> str:
    try:
        return bundle_files.sha256(Path(archive))
    except OSError as error:
        raise BundleError(f"bundle: images: {archive}: {error.strerror}") from None


def _directory(part: Path, name: str) -> Path:
    (part / name).mkdir(parents=True, exist_ok=True)
    return part / name


def _scratch(cache: Path, name: str) -> Path:
    shutil.rmtree(cache / "scratch" / name, ignore_errors=True)
    return _directory(cache / "scratch", name)
