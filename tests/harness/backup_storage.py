"""Runs real servers for restic's repositories on this machine, and provides Warren's restic."""

import socket
import subprocess
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_runtime,
    bundle_sections,
)

from tests.harness import commands, debs
from tests.harness.fleet import base, locks
from tests.harness.waiting import wait_listening

S3_PORT = 5480
"""The hosts of a fleet can reach only the ports 5000 to 5999 of this machine."""
S3_KEYS = {
    "AWS_ACCESS_KEY_ID": "s3-id-of-the-tests",
    "AWS_SECRET_ACCESS_KEY": "s3-secret-of-the-tests",
}
PASSWORD = "password-of-the-volumes"


def restic(directory: Path) -> Path:
    """Unpacks the archive that hosts get, and returns its program."""
    architecture = commands.run("dpkg", "--print-architecture").stdout.strip()
    built = base.cache() / "restic"
    with locks.held("restic"):
        stamp = built / "script"
        if not stamp.exists() or stamp.read_bytes() != bundle_runtime.RESTIC_SCRIPT:
            params = {
                "cache": str(base.cache().parent / "bundle"),
                "mirror": "",
                "security_mirror": "",
            }
            (section,) = bundle_sections.Builder(params, architecture, "").runtimes(["restic"])
            section.build(built)
            stamp.write_bytes(bundle_runtime.RESTIC_SCRIPT)
        with tarfile.open(built / "runtime/restic/runtime.tar.gz") as archive:
            archive.extractall(directory)
    return directory / "bin/restic"


@contextmanager
def s3(directory: Path, address: str, port: int = S3_PORT) -> Iterator[str]:
    """Serves the bucket `directory`/bucket with rclone, and yields its repository."""
    (directory / "bucket").mkdir(parents=True, exist_ok=True)
    options = ("--config=/dev/null", f"--addr={address}:{port}", "--dir-cache-time=1s")
    keys = ",".join(S3_KEYS.values())
    with _serving(
        ("rclone", "serve", "s3", *options, f"--auth-key={keys}", directory), address, port
    ):
        yield f"s3:http://{address}:{port}/bucket"


@contextmanager
def rest(directory: Path, *options: str) -> Iterator[int]:
    """Serves `directory`/data with restic's own server on loopback, and yields the port."""
    for deb in debs.fetched("restic-rest-server").glob("restic*.deb"):
        commands.run("dpkg-deb", "--extract", deb, directory)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    (directory / "data").mkdir()
    program = directory / "usr/bin/restic-rest-server"
    place = (f"--listen=127.0.0.1:{port}", f"--path={directory}/data")
    with _serving((program, *place, *options), "127.0.0.1", port):
        yield port


@contextmanager
def _serving(command: Sequence[str | Path], address: str, port: int) -> Iterator[None]:
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            wait_listening(address, port)
            yield
        finally:
            server.kill()
