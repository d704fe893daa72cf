#!/usr/bin/env python3
"""Builds a signed APT repository from the Debian packages of one release.

APT_SIGNING_KEY holds the private key, and APT_FINGERPRINT names the key that users trust. The
repository appears only when it is complete and signed with that key. The release workflow runs
this file without a virtual environment, so it must not import a package from PyPI.
"""

import argparse
import gzip
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT), str(ROOT / "collections")]

from ansible_collections.warren.core.plugins.module_utils.architectures import SUPPORTED  # noqa: E402

from tools import command_deb  # noqa: E402

Gpg = Callable[..., str]


def main() -> int:
    parser = argparse.ArgumentParser(description="Build a signed APT repository.")
    parser.add_argument("packages", type=Path, help="the directory with the release's packages")
    parser.add_argument("repository", type=Path, help="the directory to create")
    arguments = parser.parse_args()
    key, fingerprint = os.environ.pop("APT_SIGNING_KEY", ""), os.environ.get("APT_FINGERPRINT", "")
    try:
        if arguments.repository.exists():
            raise ValueError(f"{arguments.repository} exists; remove it first")
        with _keyring(key, fingerprint) as gpg, tempfile.TemporaryDirectory() as work:
            tree = Path(work, "apt")
            for release in command_deb.NUMBERS:
                _add_suite(arguments.packages, release, tree, gpg)
            (tree / "warren.asc").write_text(gpg("--armor", "--export", fingerprint))
            shutil.copytree(tree, arguments.repository)
    except (OSError, ValueError) as error:
        print(f"apt_repository: {error}", file=sys.stderr)
        return 1
    print(f"{arguments.repository}, signed with {fingerprint}")
    return 0


@contextmanager
def _keyring(key: str, fingerprint: str) -> Iterator[Gpg]:
    """Yields a gpg that signs with the key, in a temporary home directory."""
    if not key:
        raise ValueError("APT_SIGNING_KEY is not set; set it to the armored private key")
    if not re.fullmatch(r"[0-9A-F]{40}", fingerprint):
        raise ValueError("set APT_FINGERPRINT to the key's 40 digits, in uppercase without spaces")
    with tempfile.TemporaryDirectory() as home:
        gpg = partial(_run, "gpg", "--homedir", home, "--batch", "--pinentry-mode=error")
        try:
            gpg("--import", stdin=key)
            if f":{fingerprint}:" not in gpg("--with-colons", "--list-secret-keys"):
                raise ValueError(f"APT_SIGNING_KEY is not the private key of {fingerprint}")
            yield partial(gpg, "--local-user", fingerprint, "--digest-algo=SHA512")
        finally:
            _run("gpgconf", "--homedir", home, "--kill", "gpg-agent")


def _add_suite(packages: Path, release: str, tree: Path, gpg: Gpg) -> None:
    """Adds the packages of one Debian release, with their indexes and the signature."""
    pool, suite = Path("pool", release), tree / "dists" / release
    (tree / pool).mkdir(parents=True)
    for architecture in SUPPORTED:
        shutil.copy(_package(packages, release, architecture), tree / pool)
        index = _run("apt-ftparchive", "--arch", architecture, "packages", pool, directory=tree)
        if not index:
            raise ValueError(f"the package for {release} on {architecture} is damaged")
        directory = suite / f"main/binary-{architecture}"
        directory.mkdir(parents=True)
        (directory / "Packages").write_text(index)
        (directory / "Packages.gz").write_bytes(gzip.compress(index.encode()))
    # If Origin, Label or Codename changes, apt stops updating until the user accepts the change.
    fields = {
        "Origin": "Warren",
        "Label": "Warren",
        "Suite": release,
        "Codename": release,
        "Components": "main",
        "Architectures": " ".join(SUPPORTED),
    }
    options = [f"-oAPT::FTPArchive::Release::{name}={value}" for name, value in fields.items()]
    checksums = _run("apt-ftparchive", *options, "release", suite)
    (suite / "InRelease").write_text(gpg("--clearsign", stdin=checksums))


def _package(packages: Path, release: str, architecture: str) -> Path:
    pattern = command_deb.file_name("*", release, architecture)
    found = list(packages.glob(pattern))
    if len(found) != 1:
        raise ValueError(f"{packages} needs one file {pattern}, but has {len(found)}")
    return found[0]


def _run(*argv: str | Path, stdin: str = "", directory: Path | None = None) -> str:
    done = subprocess.run(argv, input=stdin, cwd=directory, capture_output=True, text=True)
    if done.returncode:
        raise ValueError(f"{argv[0]} failed: {done.stderr.strip()}")
    return done.stdout


if __name__ == "__main__":
    sys.exit(main())
