"""Tests that only files which Debian's keys vouch for are taken from a mirror.

The mirror is a directory behind a local HTTP server, and its key is generated for the test.
"""

import hashlib
import http.server
import io
import lzma
import re
import tarfile
import threading
from functools import partial
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.filter.cache_directory import cache_directory
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_tools, debian_archive
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError

VERSIONS = {"trixie": "1.10-1", "trixie-updates": "1.9-1", "trixie-security": "1.10-1~deb13u1"}
INDEX = "main/binary-arm64/Packages.xz"


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *arguments):
        """Suppresses the request log."""


def a_deb(path, content):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:xz") as tar:
        member = tarfile.TarInfo(f".{path}")
        member.size = len(content)
        tar.addfile(member, io.BytesIO(content))
    body = data.getvalue()
    header = f"{'data.tar.xz':16}{0:<12}{0:<6}{0:<6}{644:<8}{len(body):<10}`\n"
    return b"!<arch>\n" + header.encode() + body + b"\n" * (len(body) % 2)


def put(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return hashlib.sha256(content).hexdigest()


def publish(root, key):
    """Writes a mirror with one version of the package `tool` in each suite."""
    import pysequoia

    keyring = bytes(key.extract_certificate())
    put(root / "keys.deb", a_deb("/usr/share/keyrings/debian-archive-keyring.pgp", keyring))
    listing = b"Package: debian-archive-keyring\nFilename: keys.deb\n"
    put(root / "dists/trixie/main/binary-all/Packages.xz", lzma.compress(listing))
    for day, (suite, version) in enumerate(VERSIONS.items(), start=1):
        deb = put(root / f"{suite}.deb", a_deb("/usr/bin/tool", version.encode()))
        stanza = f"Package: tool\nVersion: {version}\nFilename: {suite}.deb\nSHA256: {deb}\n"
        index = put(root / "dists" / suite / INDEX, lzma.compress(stanza.encode()))
        text = (
            f"Codename: {suite}\nDate: {day} Jan 2026 00:00:00 UTC\nSHA256:\n {index} 1 {INDEX}\n"
        )
        signed = pysequoia.sign(key.signer(), text.encode(), mode=pysequoia.SignatureMode.CLEAR)
        put(root / "dists" / suite / "InRelease", signed)


@pytest.fixture
def new_key():
    bundle_tools.activate(Path(cache_directory("bundle")))
    import pysequoia

    return partial(pysequoia.Tsk.generate, "archive")


@pytest.fixture
def mirror(tmp_path, new_key, monkeypatch):
    key = new_key()
    monkeypatch.setattr(debian_archive, "TRUSTED_KEYS", (key.extract_certificate().fingerprint,))
    monkeypatch.setattr(bundle_tools, "activate", lambda cache: None)
    publish(tmp_path / "mirror", key)
    return tmp_path / "mirror"


@pytest.fixture
def download(tmp_path, mirror):
    """Returns a function that opens the archive, and returns its date and the newest `tool`."""
    server = http.server.HTTPServer(("127.0.0.1", 0), partial(QuietHandler, directory=mirror))
    threading.Thread(target=server.serve_forever, args=(0.01,)).start()
    url = f"http://127.0.0.1:{server.server_port}/"

    def call():
        archive = debian_archive.Archive(tmp_path / "cache", url, url)
        deb = archive.download(archive.packages("arm64")["tool"])
        return archive.updated.isoformat(), dict(debian_archive.files(deb, re.compile("/usr/")))

    yield call
    server.shutdown()
    server.server_close()


def test_the_highest_version_and_the_date_of_the_security_updates_are_used(download):
    assert download() == ("2026-01-03T00:00:00+00:00", {"/usr/bin/tool": b"1.10-1"})


def test_a_corrupted_file_in_the_cache_is_downloaded_again(download, tmp_path):
    expected = download()
    for path in (tmp_path / "cache/archive").iterdir():
        path.write_bytes(b"corrupted")

    assert download() == expected


def test_a_mirror_with_its_own_key_is_rejected(download, mirror, new_key):
    publish(mirror, new_key())

    with pytest.raises(BundleError, match="debian-archive-keyring lacks the keys of trixie"):
        download()


def test_a_changed_release_file_is_rejected(download, mirror):
    path = mirror / "dists/trixie-security/InRelease"
    path.write_bytes(path.read_bytes().replace(b"2026", b"2027"))

    with pytest.raises(BundleError, match="InRelease has no valid signature from Debian"):
        download()


def test_the_release_file_of_another_suite_is_rejected(download, mirror):
    put(
        mirror / "dists/trixie-security/InRelease", (mirror / "dists/trixie/InRelease").read_bytes()
    )

    with pytest.raises(BundleError, match=r"InRelease is the release file of trixie$"):
        download()


@pytest.mark.parametrize("path", [f"dists/trixie/{INDEX}", "trixie.deb"])
def test_a_changed_index_or_package_is_rejected(download, mirror, path):
    put(mirror / path, b"changed")

    with pytest.raises(BundleError, match=rf"{path} has SHA-256 \w+, expected"):
        download()


def test_a_missing_file_is_reported_with_the_settings_that_may_help(download, mirror):
    (mirror / "dists/trixie-security/InRelease").unlink()

    with pytest.raises(BundleError, match=r"cannot download .*warren_bundle_security_mirror"):
        download()
