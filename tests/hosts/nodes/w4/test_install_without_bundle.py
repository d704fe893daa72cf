"""Tests installing without a bundle, from a Debian archive and a Python package index.

The hosts have no internet access, so this module serves both. The archive is an unmodified proxy of
the one that this machine's apt uses. The index is a directory of wheels, as at an offline site.
"""

import http.server
import shutil
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest
from warren.client.client import Client, connect
from warren.client.waits import wait_service_gone
from warren.model.services import Placement, ServiceSpec

from tests.harness import ROOT
from tests.harness.commands import changed_hosts, run
from tests.harness.fleet import base
from tests.harness.shared import CLUSTER, FLEET, REGISTRY, inventory_with
from tests.harness.waiting import wait_until

HOST = "w4"
SERVED = (CLUSTER.gateway, 5100)
URL = f"http://{SERVED[0]}:{SERVED[1]}"


class Sources(http.server.BaseHTTPRequestHandler):
    """Serves the Debian archive at `/debian/` and the agent's dependencies at `/wheels/`.

    The Raft library is served as source, because a wheel that was built elsewhere has a different
    hash.
    """

    files: dict[str, Path]

    def do_GET(self) -> None:
        if self.path.startswith("/debian/"):
            self._pass_on(base.mirror() + self.path.removeprefix("/debian"))
        else:
            self._serve(self.path.removeprefix("/wheels/"))

    def _pass_on(self, url: str) -> None:
        try:
            with urllib.request.urlopen(url, timeout=60) as answer:
                self.send_response(200)
                self.send_header("Content-Length", answer.headers["Content-Length"])
                self.end_headers()
                shutil.copyfileobj(answer, self.wfile)
        except urllib.error.HTTPError as error:
            error.close()
            self.send_error(error.code)

    def _serve(self, name: str) -> None:
        if name in self.files:
            body = self.files[name].read_bytes()
        else:
            body = "".join(f'<a href="{file}">{file}</a>' for file in self.files).encode()
        self.send_response(200)
        self.send_header(
            "Content-Type", "application/octet-stream" if name in self.files else "text/html"
        )
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments: object) -> None:
        """Suppresses the request log."""


@pytest.fixture(scope="module")
def sources(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    fetched = tmp_path_factory.mktemp("fetched")
    pip = (sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--dest", str(fetched))
    run(*pip, "--require-hashes", "--requirement", "agent/pinned.txt")
    run(*pip, "setuptools")
    wheels = (ROOT / "bundle" / "wheels" / "trixie").glob("*.whl")
    ours = [path for path in wheels if not path.name.startswith(("warren_cluster-", "pysyncobj-"))]
    Sources.files = {path.name: path for path in (*ours, *fetched.iterdir())}
    server = http.server.ThreadingHTTPServer(SERVED, Sources)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield
    server.shutdown()
    server.server_close()


@pytest.fixture(scope="module")
def host(sources: None) -> Iterator[str]:
    """A bare host whose apt and pip are set up as an administrator would have done."""
    CLUSTER.boot(HOST)
    setup = (
        f"echo 'deb {URL}/debian trixie main' > /etc/apt/sources.list;"
        f"printf '[global]\\nno-index = true\\nfind-links = {URL}/wheels/\\n"
        f"trusted-host = {SERVED[0]}\\n' > /etc/pip.conf"
    )
    CLUSTER.ssh(HOST, setup)
    yield HOST
    CLUSTER.fleet("kill", HOST)
    with connect(context=FLEET) as client:
        client.delete_node(HOST, force=True)


def test_a_host_joins_and_runs_tasks_without_a_bundle(
    playbook: Callable[..., subprocess.CompletedProcess[str]],
    host: str,
    client: Client,
    tmp_path: Path,
) -> None:
    playbook = partial(playbook, *inventory_with(host, tmp_path))
    variables = ("-e", "warren_bundle=")

    looked = playbook("site.yml", "--limit", host, *variables, "--check")
    done = playbook("site.yml", "--limit", host, *variables)
    again = playbook("site.yml", "--limit", host, *variables)

    assert looked.returncode == 0, looked.stdout[-3000:]
    assert done.returncode == 0, done.stdout[-3000:]
    assert set(changed_hosts(again.stdout).values()) == {0}, again.stdout[-3000:]
    placement = Placement(constraints=(f"node.name == {host}",))
    spec = ServiceSpec(name="there", image=f"{REGISTRY}/hello:1", placement=placement)
    client.apply_service(spec, ("name", "image", "placement"))
    wait_until(lambda: client.get_service("there").status.converged, seconds=30)
    assert client.get_service("there").node_names[0] == host
    client.delete_service("there")
    wait_service_gone(client, "there", timeout=timedelta(seconds=30))


def test_a_host_that_leaves_the_ingress_keeps_nothing_of_it(
    playbook: Callable[..., subprocess.CompletedProcess[str]],
    host: str,
    fleet: Callable[..., str],
    tmp_path: Path,
) -> None:
    site = ("site.yml", "--limit", host, "--tags", "ingress", "-e", "warren_bundle=")
    leave = partial(
        playbook, *inventory_with(host, tmp_path), *site, "-e", "warren_ingress=false", "--diff"
    )
    look = "ls /var/lib/warren /run; ss -Hltn sport = :80; systemctl list-units --all '*edge*'"
    before = fleet("ssh", host, look)

    looked, left, again = leave("--check"), leave(), leave()

    assert "warren-edge" in before
    assert looked.returncode == 0, looked.stdout[-3000:]
    assert left.returncode == 0, left.stdout[-3000:]
    assert set(changed_hosts(again.stdout).values()) == {0}, again.stdout[-3000:]
    after = fleet("ssh", host, look)
    assert "edge" not in after
    assert ":80" not in after
