# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds the archives of the portable runtime, of etcd and of restic from Debian's packages.

An archive holds unmodified files: the programs, Python's standard library, the shared libraries
that they link, and the copyright files. The build runs none of them, so any control node can build
for any architecture. The same packages always give the same archive. The host relocates the
programs when it unpacks them; see portable_runtime.py.
"""

from __future__ import annotations

import gzip
import io
import json
import posixpath
import re
import tarfile
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_files,
    bundle_progress,
    debian_archive,
)
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError
from ansible_collections.warren.core.plugins.module_utils.bundle.debian_archive import (
    Archive,
    Package,
)

LAYOUT = 2
"""Increment this when the roles need something new from the runtime. Hosts then replace theirs."""

PYTHON = "python3.13"
PACKAGES = (
    *(f"{PYTHON}-minimal", f"lib{PYTHON}-stdlib", "containerd", "containernetworking-plugins"),
    *("runc", "crun", "conntrack", "iproute2", "unbound", "haproxy", "keepalived"),
    *("wireguard-go", "wireguard-tools"),
)
# The runtime has no nft, because the sets of a newer nft crash the host's older one.
PROGRAMS = {
    "bin/python3": f"/usr/bin/{PYTHON}",
    **{
        f"bin/{posixpath.basename(path)}": f"/usr/{path}"
        for path in (
            *("bin/containerd", "bin/containerd-shim-runc-v2", "bin/ctr", "bin/runc", "bin/crun"),
            *("sbin/conntrack", "bin/ip", "bin/ss", "sbin/unbound", "sbin/unbound-checkconf"),
            *("sbin/haproxy", "sbin/keepalived", "bin/wireguard-go", "bin/wg"),
        )
    },
    **{f"libexec/cni/{name}": f"/usr/lib/cni/{name}" for name in ("host-local", "loopback", "ptp")},
    # keepalived does not start without this file, which it also looks for next to itself.
    "bin/keepalived.config-opts": "/etc/keepalived/keepalived.config-opts",
}
WHEEL_LIBRARIES = (
    *("libdl.so.2", "libgcc_s.so.1", "libm.so.6", "libpthread.so.0", "libresolv.so.2"),
    *("librt.so.1", "libstdc++.so.6", "libutil.so.1", "libz.so.1"),
)
"""The libraries that a manylinux wheel may expect the system to have."""
ETCD_PACKAGES = ("etcd-server", "etcd-client", "openssl")
ETCD_PROGRAMS = ("bin/etcd", "bin/etcdctl", "bin/openssl")
RESTIC_SCRIPT = b"""#!/bin/sh
# Runs restic with the C library that it was built for, in any directory and on any system.
top=${0%/*}/..
GODEBUG=netdns=go exec "$top"/lib/ld-* --library-path "$top/lib" "$top/libexec/restic" "$@"
"""
TRIPLETS = {each: f"{architectures.MACHINES[each]}-linux-gnu" for each in architectures.SUPPORTED}

STANDARD_LIBRARY = f"/usr/lib/{PYTHON}/"
UNUSED_MODULES = re.compile(
    r"sitecustomize\.py|EXTERNALLY-MANAGED|test/|config-|"
    r"lib-dynload/(_curses|_dbm|_test|_xx|readline|xx)"
)
CANDIDATES = re.compile(
    rf"/usr/(s?bin/|lib/cni/(host-local|loopback|ptp)$|lib/{PYTHON}/|lib/[^/]+-gnu/[^/]+$|"
    r"share/doc/[^/]+(/copyright)?$)|/etc/keepalived/keepalived.config-opts$"
)
MODIFIED_AT = 1577836800


@dataclass(frozen=True)
class File:
    """A file of a package. The content of a symbolic link is its target."""

    package: str
    content: bytes | str


def build(archive: Archive, architecture: str, target: Path) -> dict[str, Any]:
    """Writes runtime.tar.gz and packages.json into `target`, and returns the description that hosts
    store as runtime.json.
    """
    packages = resolve(archive.packages(architecture), PACKAGES)
    files = _unpack(archive, packages.values())
    digest = write(select(files, TRIPLETS[architecture]), files, packages, architecture, target)
    return {
        "id": digest[:12],
        # The name is short because it must fit where the programs have the path of their loader.
        "directory": f"/opt/warren/rt-{digest[:6]}",
        "layout": LAYOUT,
        "updated": archive.updated.isoformat(),
        "versions": {name: packages[name].version for name in PACKAGES},
    }


def build_etcd(archive: Archive, architecture: str, target: Path) -> dict[str, Any]:
    """Does the same as `build` for the programs of etcd members, which other hosts do not need."""
    packages = resolve(archive.packages(architecture), ETCD_PACKAGES)
    files = _unpack(archive, packages.values())
    programs = {name: _follow(files, f"/usr/{name}") for name in ETCD_PROGRAMS}
    chosen = _with_libraries(programs, files, TRIPLETS[architecture])
    return {
        "id": write(chosen, files, packages, architecture, target)[:12],
        "versions": {name: packages[name].version for name in ETCD_PACKAGES},
    }


def build_restic(archive: Archive, architecture: str, target: Path) -> dict[str, Any]:
    """Does the same as `build` for restic, which needs no relocation."""
    packages = resolve(archive.packages(architecture), ("restic",))
    files = _unpack(archive, packages.values())
    programs = {
        "bin/restic": File("restic", RESTIC_SCRIPT),
        "libexec/restic": _follow(files, "/usr/bin/restic"),
    }
    chosen = _with_libraries(programs, files, TRIPLETS[architecture])
    return {
        "id": write(chosen, files, packages, architecture, target)[:12],
        "versions": {"restic": packages["restic"].version},
    }


def write(
    chosen: Mapping[str, File],
    files: Mapping[str, File],
    packages: Mapping[str, Package],
    architecture: str,
    target: Path,
) -> str:
    """Packs the chosen files with their licenses and package list, and returns their digest."""
    used = {name: packages[name] for name in sorted({each.package for each in chosen.values()})}
    listing = {
        "architecture": architecture,
        "packages": {name: describe(package) for name, package in used.items()},
    }
    tree = {name: each.content for name, each in chosen.items()}
    for name in used:
        tree[f"licenses/{name}"] = _follow(files, _copyright(files, name)).content
    tree["packages.json"] = (json.dumps(listing, indent=1, sort_keys=True) + "\n").encode()
    (target / "packages.json").write_bytes(tree["packages.json"])
    bundle_progress.report(f"compressing {sum(map(len, tree.values())) >> 20} MiB of programs")
    pack(tree, target / "runtime.tar.gz")
    return bundle_files.digest_of([LAYOUT, listing, sorted(tree)])


def resolve(available: Mapping[str, Package], names: Iterable[str]) -> dict[str, Package]:
    """Returns the named packages, with the library packages that they depend on."""
    found: dict[str, Package] = {}
    pending = list(names)
    while pending:
        name = pending.pop()
        if name in found:
            continue
        if name not in available:
            raise BundleError(f"bundle: Debian's archive has no package {name}")
        found[name] = available[name]
        relations = ",".join(found[name].fields.get(key, "") for key in ("Depends", "Pre-Depends"))
        needed = re.findall(r"(?:^|,)\s*((?:lib|zlib|gcc-)[^\s,:|]+)", relations)
        pending += [each for each in needed if each in available]
    return found


def select(files: Mapping[str, File], triplet: str) -> dict[str, File]:
    """Returns the files of the runtime, by their paths in it."""
    chosen = {name: _follow(files, path) for name, path in PROGRAMS.items()}
    for path in files:
        module = path.removeprefix(STANDARD_LIBRARY)
        if module != path and not UNUSED_MODULES.match(module):
            chosen[f"lib/{PYTHON}/{module}"] = _follow(files, path)
    return _with_libraries(chosen, files, triplet, WHEEL_LIBRARIES)


def _with_libraries(
    programs: Mapping[str, File], files: Mapping[str, File], triplet: str, extra: Iterable[str] = ()
) -> dict[str, File]:
    chosen = dict(programs)
    pending = [*extra, *(name for each in chosen.values() for name in _linked(each))]
    while pending:
        name = pending.pop()
        if f"lib/{name}" not in chosen:
            chosen[f"lib/{name}"] = _follow(files, f"/usr/lib/{triplet}/{name}")
            pending += _linked(chosen[f"lib/{name}"])
    return chosen


def describe(package: Package) -> dict[str, Any]:
    """Returns a package's entry in packages.json, which also names all of its sources."""
    source, _space, version = package.fields.get("Source", package.name).partition(" ")
    embedded = ",".join(
        package.fields.get(key, "") for key in ("Built-Using", "Static-Built-Using")
    )
    return {
        "version": package.version,
        "sha256": package.fields["SHA256"],
        "source": source,
        "source_version": version.strip("()") or package.version,
        "built_using": dict(re.findall(r"([^\s,]+) \(= ([^)]+)\)", embedded)),
    }


def pack(tree: Mapping[str, Any], path: Path) -> None:
    """Writes a compressed archive that depends only on the names and contents of the files."""
    with (
        path.open("wb") as file,
        gzip.GzipFile("", "wb", compresslevel=6, fileobj=file, mtime=0) as compressed,
        tarfile.open(fileobj=compressed, mode="w", format=tarfile.GNU_FORMAT) as tar,
    ):
        for name, content in sorted(tree.items()):
            member = tarfile.TarInfo(name)
            member.size, member.mtime = len(content), MODIFIED_AT
            member.mode = 0o755 if name.startswith(("bin/", "libexec/", "lib/ld-")) else 0o644
            tar.addfile(member, io.BytesIO(content))


def _unpack(archive: Archive, packages: Iterable[Package]) -> dict[str, File]:
    def read(package: Package) -> dict[str, File]:
        found = debian_archive.files(archive.download(package), CANDIDATES)
        return {path: File(package.name, content) for path, content in found}

    files: dict[str, File] = {}
    ordered = sorted(packages, key=lambda each: each.name)
    with ThreadPoolExecutor(max_workers=4) as pool:
        for done, unpacked in enumerate(pool.map(read, ordered), 1):
            files |= unpacked
            if done % 10 == 0 or done == len(ordered):
                bundle_progress.report(f"fetched {done} of {len(ordered)} packages")
    return files


def _follow(files: Mapping[str, File], path: str) -> File:
    """Returns the file at a path, following symbolic links."""
    if path not in files:
        raise BundleError(f"bundle: none of the runtime's Debian packages contains {path}")
    content = files[path].content
    return _follow(files, _target(path, content)) if isinstance(content, str) else files[path]


def _copyright(files: Mapping[str, File], package: str) -> str:
    """Returns the path of a package's copyright file. Its directory may link to another's."""
    directory = f"/usr/share/doc/{package}"
    while directory in files:
        directory = _target(directory, str(files[directory].content))
    return f"{directory}/copyright"


def _target(link: str, target: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(link), target))


def _linked(file: File) -> list[str]:
    """Returns the shared libraries that an ELF file links. Other files link none."""
    from elftools.elf.elffile import ELFFile

    if not isinstance(file.content, bytes) or not file.content.startswith(b"\x7fELF"):
        return []
    segments = ELFFile(io.BytesIO(file.content)).iter_segments("PT_DYNAMIC")
    return [tag.needed for segment in segments for tag in segment.iter_tags("DT_NEEDED")]
