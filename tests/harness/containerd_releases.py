"""Builds the newest containerd, which no supported Debian release has, from the Go module proxy.

The first build needs Go and takes some minutes. The result is cached.
"""

import os
import shutil
import tempfile
from pathlib import Path

from tests.harness.cluster import Cluster
from tests.harness.fleet import base, commands, locks

NEWEST = "2.4.3"
_MODULE = "github.com/containerd/containerd/v2"
_PROGRAMS = ("containerd", "containerd-shim-runc-v2", "ctr")
_CONTROL = """\
Package: containerd.io
Version: {version}-1
Architecture: {architecture}
Maintainer: The Warren authors
Provides: containerd, runc
Conflicts: containerd, runc
Replaces: containerd, runc
Description: containerd for tests, under the name of Docker's package
"""
_POSTINST = """\
#!/bin/sh -e
systemctl daemon-reload
systemctl unmask containerd.service
systemctl enable containerd.service
systemctl restart containerd.service
"""
_UNIT = """\
[Unit]
After=network.target local-fs.target

[Service]
Type=notify
ExecStart=/usr/bin/containerd
Restart=always
Delegate=yes
KillMode=process
TasksMax=infinity

[Install]
WantedBy=multi-user.target
"""


def selected() -> str:
    """Returns the version in WARREN_TEST_CONTAINERD, which is `newest` or a version of 2.x.

    It is empty if the tests are to use Debian's containerd.
    """
    choice = os.environ.get("WARREN_TEST_CONTAINERD", "")
    return NEWEST if choice == "newest" else choice


def programs(version: str) -> Path:
    """Returns the directory with the static programs of a version of containerd 2."""
    place = base.cache() / f"containerd-{version}"
    with locks.held("containerd"):
        if not place.is_dir():
            place.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=place.parent) as work:
                part = Path(work) / "bin"
                options = ("-trimpath", "-ldflags=-s -w", "-tags=no_btrfs,no_devmapper,no_zfs")
                packages = (f"{_MODULE}/cmd/{name}@v{version}" for name in _PROGRAMS)
                environment = {**os.environ, "CGO_ENABLED": "0", "GOBIN": str(part)}
                commands.run(["go", "install", *options, *packages], environment=environment)
                part.rename(place)
    return place


def install(cluster: Cluster, host: str, version: str) -> None:
    """Installs a package that replaces Debian's containerd and runc, as Docker's package does."""
    _write_package(cluster.root(host) / "opt/containerd.io.deb", version)
    cluster.ssh(host, "DEBIAN_FRONTEND=noninteractive apt-get install --yes /opt/containerd.io.deb")
    assert version in cluster.ssh(host, "ctr version").partition("Server:")[2]


def _write_package(path: Path, version: str) -> None:
    architecture = commands.run(["dpkg", "--print-architecture"]).strip()
    files = {
        "DEBIAN/control": _CONTROL.format(version=version, architecture=architecture),
        "DEBIAN/postinst": _POSTINST,
        "usr/lib/systemd/system/containerd.service": _UNIT,
    }
    with tempfile.TemporaryDirectory() as work:
        root = Path(work) / "root"
        shutil.copytree(programs(version), root / "usr/bin")
        shutil.copy(str(shutil.which("runc")), root / "usr/bin")
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        (root / "DEBIAN/postinst").chmod(0o755)
        commands.run(["dpkg-deb", "-Znone", "--build", str(root), str(path)])
