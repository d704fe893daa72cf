# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads Debian's archive without apt, so that any control node can build the portable runtime.

The mirror is not trusted. A suite's release file must be signed by one of the keys below, an index
must match its checksum in the release file, and a package must match its checksum in the index.
"""

from __future__ import annotations

import contextlib
import hashlib
import http.client
import io
import lzma
import re
import tarfile
import tempfile
import threading
import time
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from email.utils import parsedate_to_datetime
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote

from ansible.module_utils.urls import open_url
from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_files,
    bundle_progress,
    bundle_tools,
)
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError

RELEASE = "trixie"
MIRROR = "https://deb.debian.org/debian"
SECURITY_MIRROR = "https://deb.debian.org/debian-security"
TRUSTED_KEYS = (
    "04b54c3cdca79751b16bc6b5225629df75b188bd",  # The archive key of Debian 13.
    "5e04a1e3223a19a20706e20f9904613d4cce68c6",  # The security archive key of Debian 13.
)
"""The fingerprints from https://ftp-master.debian.org/keys.html."""
KEYRING_PACKAGE = "debian-archive-keyring"
ATTEMPTS = 3


@dataclass(frozen=True)
class Suite:
    """A suite whose release file has been verified."""

    mirror: str
    name: str
    date: datetime
    checksums: Mapping[str, str]
    """The SHA-256 of each index, by its path in the suite."""


@dataclass(frozen=True)
class Package:
    """An entry of a package index."""

    mirror: str
    fields: Mapping[str, str]

    @property
    def name(self) -> str:
        return self.fields["Package"]

    @property
    def version(self) -> str:
        return self.fields["Version"]


class Archive:
    """Downloads verified files from Debian's archive, and keeps them in a cache directory."""

    def __init__(self, cache: Path, mirror: str = "", security_mirror: str = "") -> None:
        bundle_tools.activate(cache)
        self.cache = cache / "archive"
        self._lock = threading.Lock()
        self._packages: dict[str, dict[str, Package]] = {}
        mirror = (mirror or MIRROR).rstrip("/")
        security_mirror = (security_mirror or SECURITY_MIRROR).rstrip("/")
        keys = self._keys(mirror)
        self.suites = (
            read_suite(mirror, RELEASE, keys),
            read_suite(mirror, f"{RELEASE}-updates", keys),
            read_suite(security_mirror, f"{RELEASE}-security", keys),
        )

    @property
    def updated(self) -> datetime:
        """The signed date of the security updates. A mirror that lags behind cannot hide it."""
        return self.suites[-1].date

    def packages(self, architecture: str) -> dict[str, Package]:
        """Returns the newest version of each binary package."""
        with self._lock:
            if architecture not in self._packages:
                bundle_progress.report(f"reading Debian's package lists for {architecture}")
                self._packages[architecture] = newest(
                    Package(suite.mirror, fields)
                    for suite in self.suites
                    for fields in stanzas(
                        self.index(suite, f"main/binary-{architecture}/Packages.xz")
                    )
                )
            return self._packages[architecture]

    def index(self, suite: Suite, path: str) -> str:
        """Returns the text of a compressed index, such as main/source/Sources.xz."""
        if path not in suite.checksums:
            raise BundleError(f"bundle: {suite.mirror} has no {path} for {suite.name}")
        checksum, base = suite.checksums[path], f"{suite.mirror}/dists/{suite.name}"
        try:
            # This name stays valid while the mirror is being updated, but not every mirror has it.
            file = self.fetch(f"{base}/{Path(path).parent}/by-hash/SHA256/{checksum}", checksum)
        except BundleError:
            file = self.fetch(f"{base}/{path}", checksum)
        return lzma.decompress(file.read_bytes()).decode("utf-8", "replace")

    def download(self, package: Package) -> Path:
        """Returns the path of the package's file in the cache."""
        url = f"{package.mirror}/{quote(package.fields['Filename'], safe='/+~')}"
        return self.fetch(url, package.fields["SHA256"])

    def fetch(self, url: str, checksum: str) -> Path:
        """Returns the path in the cache of the file with this SHA-256."""
        path = self.cache / checksum
        if not (path.is_file() and bundle_files.sha256(path) == checksum):
            content = get(url)
            actual = hashlib.sha256(content).hexdigest()
            if actual != checksum:
                raise BundleError(f"bundle: {url} has SHA-256 {actual}, expected {checksum}")
            _write(path, content)
        return path

    def _keys(self, mirror: str) -> list[Any]:
        """Returns the trusted keys. Only their fingerprints authenticate them, so the package that
        contains them needs no verification.
        """
        path = self.cache / f"{RELEASE}.keyring"
        with contextlib.suppress(OSError, RuntimeError, BundleError):
            return trusted_keys(path.read_bytes())
        url = f"{mirror}/dists/{RELEASE}/main/binary-all/Packages.xz"
        try:
            listing = stanzas(lzma.decompress(get(url)).decode("utf-8", "replace"))
            entry = next(each for each in listing if each["Package"] == KEYRING_PACKAGE)
            with contents(get(f"{mirror}/{entry['Filename']}")) as tar:
                keyring = next(
                    _read(tar, member)
                    for member in tar
                    if member.isfile() and Path(member.name).stem == KEYRING_PACKAGE
                )
            keys = trusted_keys(keyring)
        except (KeyError, StopIteration, RuntimeError, lzma.LZMAError, tarfile.TarError):
            raise BundleError(
                f"bundle: {mirror} has no usable package {KEYRING_PACKAGE}: set "
                "warren_bundle_mirror to a mirror of Debian's archive"
            ) from None
        _write(path, keyring)
        return keys


def trusted_keys(keyring: bytes) -> list[Any]:
    """Returns the certificates in a keyring that have the trusted fingerprints."""
    from pysequoia import Cert

    keys = [each for each in Cert.split_bytes(keyring) if each.fingerprint in TRUSTED_KEYS]
    if not keys:
        raise BundleError(f"bundle: the mirror's {KEYRING_PACKAGE} lacks the keys of {RELEASE}")
    return keys


def read_suite(mirror: str, name: str, keys: list[Any]) -> Suite:
    """Downloads and verifies a suite's release file. Only its signed text is read."""
    from pysequoia import verify

    url = f"{mirror}/dists/{name}/InRelease"
    content = get(url)
    try:
        text = verify(bytes=content, store=lambda _key_ids: keys).bytes.decode()
    except RuntimeError:
        raise BundleError(f"bundle: {url} has no valid signature from Debian") from None
    fields = next(stanzas(text))
    if fields["Codename"] != name:
        raise BundleError(f"bundle: {url} is the release file of {fields['Codename']}")
    rows = (line.split() for line in fields["SHA256"].splitlines())
    checksums = {row[2]: row[0] for row in rows}
    return Suite(mirror, name, parsedate_to_datetime(fields["Date"]), checksums)


def newest(packages: Iterable[Package]) -> dict[str, Package]:
    """Returns the highest version of each package, whichever suite it is in."""
    from debian.debian_support import Version

    found: dict[str, Package] = {}
    for package in packages:
        known = found.get(package.name)
        if known is None or Version(package.version) > Version(known.version):
            found[package.name] = package
    return found


def stanzas(text: str) -> Iterator[dict[str, str]]:
    """Yields the fields of each stanza. The parser of python-debian is too slow for an index."""
    field = re.compile(r"^([^\s:]+):\s*(.*(?:\n .*)*)", re.MULTILINE)
    for stanza in text.split("\n\n"):
        if stanza.strip():
            yield dict(field.findall(stanza))


def contents(deb: bytes) -> tarfile.TarFile:
    """Returns the files of a package, as an archive that can be read once from start to end."""
    from debian.arfile import ArFile

    members = ArFile(fileobj=io.BytesIO(deb)).getmembers()
    data = next(each for each in members if each.name.startswith("data.tar"))
    return tarfile.open(fileobj=io.BytesIO(data.read()), mode="r|*")


def files(deb: Path, wanted: re.Pattern[str]) -> Iterator[tuple[str, bytes | str]]:
    """Yields the absolute path of each wanted file, with its content or its link target."""
    with contents(deb.read_bytes()) as tar:
        for member in tar:
            path = member.name.removeprefix(".")
            if member.issym() and wanted.match(path):
                yield path, member.linkname
            elif member.isfile() and wanted.match(path):
                yield path, _read(tar, member)


def get(url: str) -> bytes:
    """Downloads a file, through the proxy in the environment if there is one."""
    reason = ""
    for attempt in range(1, ATTEMPTS + 1):
        try:
            with open_url(url, timeout=60) as response:
                return bytes(response.read())
        except (OSError, ValueError, http.client.HTTPException) as error:
            reason = str(getattr(error, "reason", error))
            if isinstance(error, HTTPError):
                error.close()
            if isinstance(error, ValueError) or (isinstance(error, HTTPError) and error.code < 500):
                break
            time.sleep(attempt if attempt < ATTEMPTS else 0)
    raise BundleError(
        f"bundle: cannot download {url}: {reason}; the portable runtime is built from Debian's "
        "archive, so set https_proxy, or warren_bundle_mirror and warren_bundle_security_mirror, "
        "or set warren_bundle to a bundle that was built elsewhere"
    )


def _read(tar: tarfile.TarFile, member: tarfile.TarInfo) -> bytes:
    file = tar.extractfile(member)
    return file.read() if file else b""


def _write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile(dir=path.parent, prefix=".part-", delete=False) as part:
        part.write(content)
    Path(part.name).replace(path)
