"""Builds the portable bundles of a release, and the source archives that their licenses require.

A bundle is built by bundle.yml, as a user's is. Its archive adds a notice and the copyright file of
the sandbox image's program. A package list is published beside it, with which the weekly workflow
compares a new build.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.filter.cache_directory import cache_directory
from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_debs,
    bundle_files,
    bundle_runtime,
    debian_archive,
)
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError

from tools import archives, debian_sources, wheel_licenses

ROOT = Path(__file__).resolve().parent.parent
ARCHITECTURES = architectures.SUPPORTED
SANDBOX_PACKAGE = "catatonit"
NOTICE = """\
This is the portable bundle of Warren {version} for {architecture}. To install from it, set
warren_bundle to this directory.

Warren's agent is licensed under Apache-2.0. The other programs have their own licenses, which
include the GPL and the LGPL:

- runtime/portable/runtime.tar.gz contains unmodified files of Debian packages. Their copyright
  files are in its directory licenses/. When a host installs the runtime, it changes the loader and
  library paths in its copies of the programs and of the loader.
- images/pause.tar contains Debian's catatonit. Its copyright file is licenses/catatonit.
- Each wheel in wheels/ contains its license.

licenses/common/ has the texts to which the copyright files refer as /usr/share/common-licenses.

The complete sources of the Debian packages, including those that they link statically, are
published beside this bundle as warren-sources-{version}-*.tar. {stem}.packages.json
names them.
"""

Packages = Mapping[str, Mapping[str, Any]]
"""The entries of packages.json, by the name of the binary package."""


def build(version: str, work: Path, place: Path, published: Path | None = None) -> list[str]:
    """Writes the bundles and their sources to `place`, and returns the changed packages.

    `published` has the package lists of an earlier build. If nothing changed, nothing is written.
    """
    before = {each: _published(published, each) for each in ARCHITECTURES} if published else {}
    cache, mirrors = Path(cache_directory("bundle")), _mirrors()
    archive = debian_archive.Archive(cache, *mirrors)
    packages, licenses = {}, {}
    for architecture in ARCHITECTURES:
        _build_bundle(work / architecture, architecture, mirrors)
        available = archive.packages(architecture)
        packages[architecture] = packages_of(work / architecture, available[SANDBOX_PACKAGE])
        licenses[architecture] = _licenses(archive, available)
    changed = [
        f"{architecture}: {line}"
        for architecture, old in before.items()
        for line in changes(old, packages[architecture])
    ]
    if published and not changed:
        return []
    if problems := [*filter(None, map(wheel_licenses.problem, sorted(work.glob("*/**/*.whl"))))]:
        raise BundleError("; ".join(problems))
    _write_sources(archive, packages, version, place)
    for each in ARCHITECTURES:
        stem = f"warren-bundle-{version}-{each}"
        notice = NOTICE.format(version=version, architecture=each, stem=stem).encode()
        files: dict[str, Path | bytes] = {**files_of(work / each), **licenses[each]}
        archives.write(place / f"{stem}.tar", stem, files | {"NOTICE": notice})
        content = {"architecture": each, "packages": packages[each]}
        listing = json.dumps(content, indent=1, sort_keys=True)
        (place / f"{stem}.packages.json").write_text(listing + "\n")
    return changed


def packages_of(bundle: Path, sandbox: debian_archive.Package) -> Packages:
    """Returns the packages of the bundle's runtime and of its sandbox image."""
    purpose = bundle_files.load_manifest(bundle)["files"]["images/pause.tar"]["purpose"]
    if not purpose.endswith(f"{sandbox.name}={sandbox.version}"):
        raise BundleError(f"Debian updated {sandbox.name} during the build: build again")
    packages = json.loads((bundle / "runtime/portable/packages.json").read_text())["packages"]
    return {**packages, sandbox.name: bundle_runtime.describe(sandbox)}


def changes(old: Packages, new: Packages) -> list[str]:
    """Returns one line for each package that was added, removed or updated."""
    before, after = ({name: each[name]["version"] for name in each} for each in (old, new))
    return [
        f"{name} {before.get(name, '(absent)')} -> {after.get(name, '(absent)')}"
        for name in sorted(before | after)
        if before.get(name) != after.get(name)
    ]


def files_of(bundle: Path) -> dict[str, Path]:
    names = [bundle_files.MANIFEST, *bundle_files.load_manifest(bundle)["files"]]
    return {name: bundle / name for name in names}


def _published(directory: Path, architecture: str) -> Packages:
    found = list(directory.glob(f"warren-bundle-*-{architecture}.packages.json"))
    if len(found) != 1:
        raise BundleError(f"{directory} has {len(found)} package lists for {architecture}, not 1")
    return dict(json.loads(found[0].read_text())["packages"])


def _mirrors() -> tuple[str, str]:
    """Returns apt's mirrors. The sources must come from the same ones as the programs."""
    found = {label: uri for label, uri in bundle_debs.mirrors().items() if uri.startswith("http")}
    return (
        found.get("Debian", debian_archive.MIRROR),
        found.get("Debian-Security", debian_archive.SECURITY_MIRROR),
    )


def _build_bundle(directory: Path, architecture: str, mirrors: tuple[str, str]) -> None:
    print(f"release: building the bundle for {architecture}", file=sys.stderr)
    variables = {
        "warren_bundle_dir": str(directory),
        "warren_bundle_releases": [bundle_files.PORTABLE],
        "warren_bundle_architectures": [architecture],
        "warren_bundle_mirror": mirrors[0],
        "warren_bundle_security_mirror": mirrors[1],
    }
    playbook = ["ansible-playbook", str(ROOT / "bundle.yml"), "-e", json.dumps(variables)]
    config = str(ROOT / "ansible.cfg")
    done = subprocess.run(
        playbook,
        env={**os.environ, "ANSIBLE_CONFIG": config},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise BundleError(f"bundle.yml failed for {architecture}:\n{done.stdout}{done.stderr}")


def _licenses(
    archive: debian_archive.Archive, available: Mapping[str, debian_archive.Package]
) -> dict[str, bytes]:
    """Returns the sandbox program's copyright file, and the texts that copyright files cite."""

    def read(package: str, directory: str) -> dict[str, bytes]:
        found = debian_archive.files(archive.download(available[package]), re.compile(directory))
        return {Path(path).name: content for path, content in found if isinstance(content, bytes)}

    common = read("base-files", "/usr/share/common-licenses/")
    return {
        f"licenses/{SANDBOX_PACKAGE}": read(SANDBOX_PACKAGE, "/usr/share/doc/")["copyright"],
        **{f"licenses/common/{name}": text for name, text in common.items()},
    }


def _write_sources(
    archive: debian_archive.Archive, packages: Mapping[str, Packages], version: str, place: Path
) -> None:
    entries = (entry for listing in packages.values() for entry in listing.values())
    sources = debian_sources.resolve(archive, debian_sources.required(entries))
    size = f"{debian_sources.size(sources) / 1e6:.0f} MB"
    print(f"release: collecting {len(sources)} source packages ({size})", file=sys.stderr)
    stem = f"warren-sources-{version}"
    for number, part in enumerate(debian_sources.split(sources), start=1):
        debian_sources.write(archive, part, place / f"{stem}-{number}.tar", stem)
