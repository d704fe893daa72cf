"""Builds, declares and writes to the etcd of docs/storage/stateful-services.md, for tests on real
hosts.
"""

import base64
import json
import shutil
import threading
import time
from collections.abc import Iterable
from datetime import timedelta
from http.client import HTTPException
from itertools import count
from pathlib import Path
from typing import Any

from warren.client.client import Client
from warren.model.errors import WarrenError

from tests.harness import debs, documented
from tests.harness.fleet import base, commands
from tests.harness.web import fetch

PORT = 12379
SLOTS = (1, 2, 3)


class Writer:
    """Writes one new key after another through the published port, and records the results."""

    def __init__(self, addresses: Iterable[str], interval: float = 0.02) -> None:
        self.acknowledged: dict[str, float] = {}
        """The time at which etcd acknowledged each key."""
        self.failures = 0
        self.stopped = threading.Event()
        self._addresses = list(addresses)
        self._interval = interval

    def run(self) -> None:
        for number in count():
            if self.stopped.wait(self._interval):
                return
            key = f"key-{number:07}"
            encoded = base64.b64encode(key.encode()).decode()
            body = json.dumps({"key": encoded, "value": encoded}).encode()
            url = f"http://{self._addresses[self.failures % len(self._addresses)]}:{PORT}/v3/kv/put"
            try:
                if "revision" in json.loads(fetch(url, body, timeout=2))["header"]:
                    self.acknowledged[key] = time.monotonic()
            except (OSError, HTTPException):
                self.failures += 1


def push_image(image: str, directory: Path) -> None:
    """Builds an image from Debian's etcd programs and the C library that they need."""
    root, unpacked = directory / "root", directory / "unpacked"
    for package in ("etcd-server", "etcd-client"):
        for deb in debs.fetched(package).glob(f"{package}_*.deb"):
            commands.run(["dpkg-deb", "--extract", str(deb), str(unpacked)])
    system = next(base.ready(debs.RELEASE).glob("usr/lib/*-gnu"))
    (loader,) = system.glob("ld-linux*")
    for target, files in {
        "usr/bin": (unpacked / "usr/bin/etcd", unpacked / "usr/bin/etcdctl"),
        "lib": (loader, system / "libc.so.6", system / "libresolv.so.2"),
        "lib64": (loader,),
    }.items():
        (root / target).mkdir(parents=True)
        for file in files:
            shutil.copy(file, root / target)
    (directory / "Containerfile").write_text('FROM scratch\nCOPY root /\nCMD ["/usr/bin/etcd"]\n')
    places = ("--root", str(directory / "storage"), "--runroot", str(directory / "run"))
    buildah = ("buildah", *places, "--storage-driver", "vfs")
    commands.run(
        [*buildah, "build", "--isolation=chroot", "--timestamp=0", "--tag", image, str(directory)]
    )
    commands.run([*buildah, "push", "--tls-verify=false", image])


def manifest(image: str, **env: str) -> dict[str, Any]:
    """Returns the guide's manifest with this image, and with a port for the writer."""
    service: dict[str, Any] = documented.services_in("storage/stateful-services.md")[0]
    service["image"] = image
    service["ports"][0]["published"] = PORT
    service["env"] |= env
    return service


def keys_of(client: Client, slot: int) -> set[str]:
    """Returns the writer's keys that one member has, or none if it does not respond."""
    # A linearizable read waits until this member has caught up, and then reads its own data.
    return set(etcdctl(client, slot, "get", "key-", "--prefix", "--keys-only").split())


def etcdctl(client: Client, slot: int, *arguments: str) -> str:
    """Returns the output of etcdctl for one member, or "" if the member does not respond."""
    command = ("/usr/bin/etcdctl", *arguments)
    try:
        done = client.execute(f"etcd.{slot}", command, timeout=timedelta(seconds=20))
    except WarrenError:
        return ""
    return "" if done.exit_code else done.stdout.decode()
