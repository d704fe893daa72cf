"""Provides etcd's programs without installing a package, which would start a system service.

`WARREN_TEST_ETCD` selects the version. It is a Debian release, by default `bookworm` (etcd 3.4),
or the path of an `etcd` program that has `etcdutl` beside it.
"""

import atexit
import os
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path

VARIABLE = "WARREN_TEST_ETCD"


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdPrograms:
    """The commands of one etcd version."""

    etcd: Path
    etcdctl: Path
    etcdutl: Path
    """The command that restores snapshots. In etcd 3.4, this is etcdctl."""

    def version(self) -> str:
        """Returns the server's version, such as 3.4.23."""
        return subprocess.check_output([self.etcd, "--version"], text=True).split()[2]


@cache
def selected() -> EtcdPrograms:
    """Returns the selected programs. The first call may need to reach a Debian mirror."""
    choice = os.environ.get(VARIABLE) or "bookworm"
    release = choice if choice in ("bookworm", "trixie") else ""
    if not release and not Path(choice).is_file():
        raise ValueError(f"{VARIABLE} must be bookworm, trixie or the path of etcd, not {choice!r}")
    etcdctl = _unpack("etcd-client", "etcdctl", release or "trixie")
    if not release:
        etcd = Path(choice).resolve()
        return EtcdPrograms(etcd=etcd, etcdctl=etcdctl, etcdutl=etcd.with_name("etcdutl"))
    return EtcdPrograms(
        etcd=_unpack("etcd-server", "etcd", release),
        etcdctl=etcdctl,
        etcdutl=etcdctl if release == "bookworm" else _unpack("etcd-server", "etcdutl", release),
    )


def _unpack(package: str, name: str, release: str) -> Path:
    # This needs PYTHONPATH=collections, which the benchmarks without etcd do not set.
    from tests.harness import debs

    directory = Path(tempfile.mkdtemp(prefix=f"warren-test-{name}-"))
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    return debs.program(package, directory, f"usr/bin/{name}", release)
