"""Runs a fleet's package mirror, from which the hosts of a profile install without a bundle.

It listens on the bridge. It forwards /debian/ to the Debian archive that this machine's apt uses,
and to nothing else. Under /python/, it serves the agent's dependencies, which this machine's pip
has downloaded.
"""

import contextlib
import functools
import hashlib
import http.server
import shutil
import socket
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from http import HTTPStatus
from pathlib import Path

from tests.harness import ROOT
from tests.harness.fleet import base, cgroups, commands, locks, mounts, profiles
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Fleet

PORT = 5080
AGENT = ROOT / "agent"

# These are the wheels of a bundle, except that a host builds the pinned packages from source.
DOWNLOAD = """
import pathlib, subprocess, sys, tempfile
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_wheels

agent, release, architecture, part = sys.argv[1:]
target = pathlib.Path(part, "python")
with tempfile.TemporaryDirectory() as work:
    bundle_wheels.download(pathlib.Path(agent), release, architecture, pathlib.Path(work), target)
    for built in pathlib.Path(work).iterdir():
        (target / built.name).unlink()
for wanted in ["setuptools"], ["--no-deps", "--requirement", f"{agent}/pinned.txt"]:
    subprocess.run([sys.executable, "-m", "pip", "download", "--dest", target, *wanted], check=True)
"""


def configure(fleet: Fleet, root: Path) -> None:
    """Points apt and pip in a host's root directory to the mirror."""
    url = f"http://{fleet.gateway}:{PORT}"
    sources = f"deb {url}/debian {profiles.RELEASE} main\n"
    (root / "etc/apt/sources.list").write_text(sources, encoding="ascii")
    pip = f"[global]\nno-index = true\nfind-links = {url}/python/\ntrusted-host = {fleet.gateway}\n"
    (root / "etc/pip.conf").write_text(pip, encoding="ascii")


def start(fleet: Fleet) -> None:
    """Starts the mirror, unless it is running or no host uses it."""
    group, log = f"warren-{fleet.name}-mirror", fleet.directory / "mirror.log"
    if cgroups.processes(group) or not any(host.profile for host in fleet.hosts):
        return
    proxy = f"http_proxy={base.apt_environment().get('http_proxy', '')}"
    server = [sys.executable, "-m", __name__, fleet.gateway, base.mirror(), str(_downloads())]
    cgroups.start(group, ["env", f"--chdir={ROOT}", proxy, *server], log)
    deadline = time.monotonic() + 30
    while cgroups.processes(group) and time.monotonic() < deadline:
        with contextlib.suppress(OSError), socket.create_connection((fleet.gateway, PORT), 1):
            return
        time.sleep(0.05)
    cgroups.kill(group)
    raise FleetError(f"mirror at {fleet.gateway}:{PORT} failed to start; see {log}")


def _downloads() -> Path:
    """Returns a cached directory whose subdirectory `python` has the agent's dependencies."""
    recipe = b"".join((AGENT / name).read_bytes() for name in ("pyproject.toml", "pinned.txt"))
    directory = base.cache() / f"mirror-{hashlib.sha256(recipe).hexdigest()[:12]}"
    with locks.held("mirror"):
        if not directory.is_dir():
            print("fetching the agent's dependencies", flush=True)
            part = base.cache() / ".mirror.part"
            mounts.remove_tree(part)
            python = ["env", f"PYTHONPATH={ROOT / 'collections'}", sys.executable]
            architecture = commands.run(["dpkg", "--print-architecture"]).strip()
            arguments = [str(AGENT), profiles.RELEASE, architecture, str(part)]
            commands.run([*python, "-c", DOWNLOAD, *arguments], label="pip download")
            part.rename(directory)
    return directory


class Handler(http.server.SimpleHTTPRequestHandler):
    """Forwards requests for the Debian archive, and serves files for all others."""

    def __init__(self, *arguments, archive: str, directory: str) -> None:
        self._archive = archive
        super().__init__(*arguments, directory=directory)

    def do_GET(self) -> None:
        if not self.path.startswith("/debian/") or ".." in urllib.parse.unquote(self.path):
            super().do_GET()
            return
        url = self._archive + self.path.removeprefix("/debian")
        try:
            response = urllib.request.urlopen(url, timeout=60)
        except urllib.error.HTTPError as error:
            with error:
                self.send_error(error.code)
        except OSError as error:
            self.send_error(HTTPStatus.BAD_GATEWAY, explain=str(error))
        else:
            with response:
                self.send_response(HTTPStatus.OK)
                if length := response.headers["Content-Length"]:
                    self.send_header("Content-Length", length)
                self.end_headers()
                shutil.copyfileobj(response, self.wfile)


if __name__ == "__main__":
    address, archive, directory = sys.argv[1:]
    handler = functools.partial(Handler, archive=archive, directory=directory)
    http.server.ThreadingHTTPServer((address, PORT), handler).serve_forever()
