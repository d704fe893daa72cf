"""Downloads the packages of any Debian release with this machine's apt."""

import tempfile
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_debs import PrivateApt

from tests.harness.fleet import base, commands, locks

RELEASE = "trixie"


def fetched(package: str, release: str = RELEASE) -> Path:
    """Returns a cached directory with the package and the dependencies that a minimal host
    lacks.
    """
    place = base.cache() / f"{package}-{release}"
    with locks.held(f"debs-{package}"):
        if not place.is_dir():
            place.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=place.parent) as work:
                architecture = commands.run(["dpkg", "--print-architecture"]).strip()
                apt = PrivateApt(Path(work) / "apt", release, architecture)
                apt.prepare()
                part = Path(work) / "debs"
                part.mkdir()
                apt.download(apt.closure([package]), part)
                part.rename(place)
    return place


def program(package: str, directory: Path, path: str = "", release: str = RELEASE) -> Path:
    """Creates a command in `directory` that runs the package's program with its release's
    libraries.

    `path` is the program's path in the package, and defaults to usr/bin/PACKAGE.
    """
    return unpacked(fetched(package, release), directory / package, path, release)


def unpacked(place: Path, command: Path, path: str, release: str) -> Path:
    """Does the same as `program`, for a directory that `fetched` has returned."""
    directory, package = command.parent, command.name
    for deb in place.glob("*.deb"):
        commands.run(["dpkg-deb", "--extract", str(deb), str(directory)])
    system = next(base.ready(release).glob("usr/lib/*-gnu"))
    own = directory / "usr/lib" / system.name
    (loader,) = system.glob("ld-linux*")
    # HAProxy's master reloads by executing its argv[0].
    options = f"--argv0 {command} --library-path {own}:{directory}/lib/{system.name}:{system}"
    words = f"{loader} {options} {directory}/{path or f'usr/bin/{package}'}"
    command.write_text(f'#!/bin/sh\nexec {words} "$@"\n')
    command.chmod(0o755)
    return command
