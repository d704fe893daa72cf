"""Builds a Debian package of the CLI, for users who do not run Ansible.

Debian's gRPC is too old for Warren, so the package bundles its libraries in a private directory.
They are built for the Python version of one Debian release.
"""

import shutil
import subprocess
import sys
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.architectures import MACHINES
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_wheels

NUMBERS = {"bookworm": 12, "trixie": 13}
LIBRARY = "usr/lib/warren-cluster"
PROGRAM = f"""#!/usr/bin/python3 -I
import sys

sys.path.insert(0, "/{LIBRARY}")
from warren.cli.main import main

sys.exit(main())
"""
COMPLETION = "usr/share/bash-completion/completions"


def build(wheel: Path, version: str, release: str, work: Path, place: Path) -> Path:
    """Build the package for `release` in `work`, and put it into `place`."""
    architecture = _output(["dpkg", "--print-architecture"])
    python, glibc = bundle_wheels.RELEASES[release]
    tree = work / "tree"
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
    _write(tree / "DEBIAN/control", _control(tree, version, release, architecture))
    name = f"warren-cluster_{version}+deb{NUMBERS[release]}_{architecture}.deb"
    subprocess.run(
        ["dpkg-deb", "--root-owner-group", "--build", str(tree), str(place / name)],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    return place / name


def _control(tree: Path, version: str, release: str, architecture: str) -> str:
    python = bundle_wheels.RELEASES[release][0]
    major, minor = python.split(".")
    size = sum(path.stat().st_size for path in tree.rglob("*") if path.is_file()) // 1024
    return f"""Package: warren-cluster
Version: {version}+deb{NUMBERS[release]}
Architecture: {architecture}
Maintainer: The Warren authors
Installed-Size: {size}
Depends: python3 (>= {python}), python3 (<< {major}.{int(minor) + 1})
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


def _output(argv: list[str]) -> str:
    return subprocess.run(argv, check=True, capture_output=True, text=True).stdout.strip()
