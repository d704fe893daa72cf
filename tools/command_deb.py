"""Builds the Debian packages of the CLI, for users who do not run Ansible.

Debian's gRPC is too old for Warren, so the package bundles its libraries in a private directory.
They are built for the Python version of one Debian release, and for one architecture.
"""

import shutil
import subprocess
import sys
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.architectures import MACHINES, SUPPORTED
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_wheels

NUMBERS = {"bookworm": 12, "trixie": 13}
TARGETS = [(release, architecture) for release in NUMBERS for architecture in SUPPORTED]
LIBRARY = "usr/lib/warren-cluster"
PROGRAM = f"""#!/usr/bin/python3 -I
import sys

sys.path.insert(0, "/{LIBRARY}")
from warren.cli.main import main

sys.exit(main())
"""
COMPLETION = "usr/share/bash-completion/completions"
# A user cannot write bytecode below /usr, and dpkg would not remove the bytecode that root writes.
SCRIPTS = {
    "postinst": f"py3compile --package warren-cluster /{LIBRARY}",
    "prerm": "py3clean --package warren-cluster",
}


def build(wheel: Path, version: str, work: Path, place: Path) -> None:
    """Builds the package of every target in `work`, and puts it into `place`."""
    for release, architecture in TARGETS:
        package = place / file_name(version, release, architecture)
        tree = work / package.stem
        _install(wheel, release, architecture, tree)
        _write(tree / "DEBIAN/control", _control(tree, version, release, architecture))
        for name, command in SCRIPTS.items():
            _write(tree / "DEBIAN" / name, f"#!/bin/sh\nset -e\n{command}\n", mode=0o755)
        subprocess.run(  # The default level of compression takes several times as long.
            ["dpkg-deb", "--root-owner-group", "-z1", "--build", str(tree), str(package)],
            check=True,
            stdout=subprocess.DEVNULL,
        )


def file_name(version: str, release: str, architecture: str) -> str:
    return f"warren-cluster_{version}+deb{NUMBERS[release]}_{architecture}.deb"


def _install(wheel: Path, release: str, architecture: str, tree: Path) -> None:
    python, glibc = bundle_wheels.RELEASES[release]
    argv = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    argv += ["--target", str(tree / LIBRARY), "--only-binary=:all:", "--no-compile"]
    argv += ["--no-warn-conflicts"]  # pip would check the environment that it runs in.
    argv += ["--implementation=cp", f"--python-version={python}"]
    argv += [f"--abi={abi}" for abi in (f"cp{python.replace('.', '')}", "abi3", "none")]
    machine = MACHINES[architecture]
    argv += [f"--platform={tag}" for tag in bundle_wheels.platforms(machine, glibc)]
    subprocess.run([*argv, str(wheel)], check=True)
    shutil.rmtree(tree / LIBRARY / "bin", ignore_errors=True)
    _write(tree / "usr/bin/warren", PROGRAM, mode=0o755)
    (tree / "usr/bin/wrn").symlink_to("warren")
    root = Path(__file__).resolve().parent.parent
    _write(tree / "usr/share/doc/warren-cluster/copyright", (root / "LICENSE").read_text())
    _write(tree / COMPLETION / "warren", 'eval "$(warren completion bash)"\n')
    (tree / COMPLETION / "wrn").symlink_to("warren")


def _control(tree: Path, version: str, release: str, architecture: str) -> str:
    python = bundle_wheels.RELEASES[release][0]
    major, minor = python.split(".")
    size = sum(path.stat().st_size for path in tree.rglob("*") if path.is_file()) // 1024
    return f"""Package: warren-cluster
Version: {version}+deb{NUMBERS[release]}
Architecture: {architecture}
Maintainer: The Warren authors
Installed-Size: {size}
Depends: python3 (>= {python}), python3 (<< {major}.{int(minor) + 1}), libstdc++6
Section: admin
Priority: optional
Homepage: https://github.com/cuemby/warren-ansible
Description: command line of Warren container clusters
 Runs services on a cluster of Linux hosts, and shows what they do. The hosts
 themselves are set up by the Ansible collection warren.core.
"""


def _write(path: Path, text: str, mode: int = 0o644) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)
