"""Tests the APT repository with this machine's apt, in private root directories."""

import os
import platform
import shutil
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.architectures import MACHINES

from tests.harness import apt_repositories, commands
from tests.harness.apt_repositories import Key, a_key
from tests.harness.fleet import base
from tests.harness.in_memory.fixtures import endpoint, manager, start_manager
from tests.packaging.conftest import ROOT, command_output
from tools import command_deb
from tools.release import version_of

__all__ = ["endpoint", "manager", "start_manager"]

VERSION = version_of(ROOT)
PACKAGE = command_deb.file_name(VERSION, "trixie", "arm64")
CPUS = {"amd64": "max", "arm64": "cortex-a72"}
"""qemu's models. A newer Arm CPU has pointer authentication, which is slow to emulate."""


@pytest.fixture(scope="module")
def key() -> Key:
    return a_key()


@pytest.fixture(scope="module")
def built(release: Path, key: Key, tmp_path_factory: pytest.TempPathFactory) -> Path:
    repository = tmp_path_factory.mktemp("built") / "apt"
    commands.checked(apt_repositories.build(release, repository, key))
    return repository


@pytest.fixture
def repository(built: Path, tmp_path: Path) -> Path:
    """Returns a copy that the test can change."""
    return shutil.copytree(built, tmp_path / "served")


@pytest.fixture
def source(repository: Path) -> Iterator[str]:
    """Serves the repository, and yields its line for sources.list up to the suite."""
    handler = partial(SimpleHTTPRequestHandler, directory=str(repository))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"deb [signed-by={repository}/warren.asc] http://127.0.0.1:{server.server_port}"
        server.shutdown()


def download(source: str, root: Path) -> subprocess.CompletedProcess[str]:
    """Downloads `PACKAGE` into `root`."""
    for name in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt", "var/cache/apt"):
        (root / name).mkdir(parents=True)
    (root / "etc/apt/sources.list").write_text(f"{source} trixie main\n")
    (root / "apt.conf").write_text(
        f'Dir "{root}"; Dir::State::status "/dev/null"; APT::Sandbox::User "root";\n'
        'APT::Architecture "arm64"; APT::Architectures "arm64";\n'
    )
    script = 'cd "$0" && apt-get update --error-on=any && apt-get download warren-cluster'
    environment = {"PATH": os.environ["PATH"], "APT_CONFIG": str(root / "apt.conf")}
    return commands.attempt("sh", "-c", script, root, environment=environment)


@pytest.mark.parametrize(("suite", "architecture"), command_deb.TARGETS)
def test_apt_selects_a_package_that_runs_with_only_its_dependencies(
    source: str, endpoint: str, tmp_path: Path, suite: str, architecture: str
) -> None:
    """Unpacks the package and its dependencies, and calls a manager. qemu runs a foreign CPU."""
    root = tmp_path / "root"
    command_output(
        *("mmdebstrap", "--variant=extract", f"--architectures={architecture}"),
        "--include=base-files,warren-cluster",  # Debian 13 has the link /lib in base-files.
        '--aptopt=Acquire::http::Proxy::127.0.0.1 "DIRECT"',
        *(suite, root, base.mirror(), f"{source} {suite} main"),
    )
    emulator = []
    if (machine := MACHINES[architecture]) != platform.machine():
        shutil.copy(f"/usr/bin/qemu-{machine}-static", root / "qemu")
        emulator = ["/qemu", "-cpu", CPUS[architecture]]
    (root / "warren.sock").hardlink_to(endpoint.removeprefix("unix://"))
    python = partial(
        command_output,
        *("chroot", root, *emulator, "/usr/bin/python3", "-I"),
        WARREN_ENDPOINTS="unix:///warren.sock",
    )
    libraries = (
        f"import sys; sys.path.insert(0, '/{command_deb.LIBRARY}'); "
        "import _cffi_backend, cryptography.x509, google._upb._message, yaml._yaml"
    )

    assert python("/usr/bin/warren", "--version") == f"warren {VERSION}\n"
    assert "ready" in python("/usr/bin/warren", "node", "ls")
    assert python("-c", libraries) == ""


def test_apt_downloads_the_file_of_the_release(release: Path, source: str, tmp_path: Path) -> None:
    done = download(source, tmp_path)

    assert (done.returncode, done.stderr) == (0, "")
    assert (tmp_path / PACKAGE).read_bytes() == (release / PACKAGE).read_bytes()


@pytest.mark.parametrize(
    ("name", "old", "new", "reason"),
    [
        ("dists/trixie/InRelease", b"Label: Warren", b"Label: Warden", "is not signed"),
        (
            "dists/trixie/main/binary-arm64/Packages.gz",
            b"\x1f\x8b",
            b"\x1f\x8c",
            "Hash Sum mismatch",
        ),
        (f"pool/trixie/{PACKAGE}", b"debian-binary", b"debian-binarx", "Hash Sum mismatch"),
    ],
    ids=["release", "index", "package"],
)
def test_apt_refuses_a_changed_file(
    repository: Path, source: str, tmp_path: Path, name: str, old: bytes, new: bytes, reason: str
) -> None:
    (repository / name).write_bytes((repository / name).read_bytes().replace(old, new, 1))

    done = download(source, tmp_path)

    assert reason in done.stderr
    assert (done.returncode, list(tmp_path.glob("*.deb"))) == (100, [])


def test_apt_refuses_the_signature_of_another_key(
    repository: Path, source: str, tmp_path: Path
) -> None:
    (repository / "warren.asc").write_text(a_key().public)

    done = download(source, tmp_path)

    assert "is not signed" in done.stderr
    assert (done.returncode, list(tmp_path.glob("*.deb"))) == (100, [])


def test_the_repository_has_only_the_public_key(built: Path, key: Key) -> None:
    assert sorted(path.name for path in built.iterdir()) == ["dists", "pool", "warren.asc"]
    assert (built / "warren.asc").read_text() == key.public


def test_nothing_is_built_without_the_trusted_key(release: Path, key: Key, tmp_path: Path) -> None:
    unusable = [
        (replace(key, private=""), "APT_SIGNING_KEY is not set"),
        (replace(key, fingerprint=""), "set APT_FINGERPRINT"),
        (replace(key, private=a_key().private), "is not the private key of"),
        (replace(key, private=key.public), "is not the private key of"),
        (replace(key, private="text"), "no valid OpenPGP data"),
        (a_key(passphrase="correct horse battery"), "signing failed"),
    ]

    for each, reason in unusable:
        done = apt_repositories.build(release, tmp_path / "apt", each)

        assert reason in done.stderr
        assert (done.returncode, list(tmp_path.iterdir())) == (1, [])


def test_nothing_is_built_if_a_package_is_missing_or_damaged(
    release: Path, key: Key, tmp_path: Path
) -> None:
    packages = shutil.copytree(release, tmp_path / "packages")

    (packages / PACKAGE).write_text("damaged")
    damaged = apt_repositories.build(packages, tmp_path / "apt", key)
    (packages / PACKAGE).unlink()
    missing = apt_repositories.build(packages, tmp_path / "apt", key)

    assert "trixie on arm64 is damaged" in damaged.stderr
    assert "needs one file warren-cluster_*+deb13_arm64.deb" in missing.stderr
    assert (damaged.returncode, missing.returncode, list(tmp_path.iterdir())) == (1, 1, [packages])
