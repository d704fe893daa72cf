"""Runs Pebble, the Let's Encrypt test server, locally with the services that it validates
against.
"""

import json
import os
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from warren.model.certificates import AcmeSettings

from tests.contract.support import namespaces, self_signed
from tests.harness.waiting import wait_listening

API, MANAGEMENT, HTTP, TLS, DNS, DNS_API = 14000, 15000, 5002, 5001, 8053, 8055
BINDING = "kid-1 zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"

HOOK = f"""#!/bin/sh
# Records of pebble-challtestsrv; each call is noted.
echo "$1 $2" >> "$0.calls"
case $1 in
  set) verb=set-txt ;;
  unset) verb=clear-txt ;;
esac
curl -sf -d "{{\\"host\\": \\"$2.\\", \\"value\\": \\"$3\\"}}" http://127.0.0.1:{DNS_API}/$verb
"""


@dataclass
class EdgeNode:
    """Responds to HTTP challenges as an edge node does, using only the account thumbprint."""

    thumbprint: str = ""
    asked: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class AcmeServer:
    """A running Pebble server."""

    settings: AcmeSettings
    edge: EdgeNode

    def hook_calls(self) -> list[str]:
        """Returns the verb and name of each DNS hook call."""
        return Path(f"{self.settings.dns_hook}.calls").read_text().splitlines()


@contextmanager
def running(directory: Path, *, binds: bool = False, edge_port: int = 0) -> Iterator[AcmeServer]:
    """Runs Pebble and its DNS server.

    With `binds`, new accounts require the external account binding `BINDING`. `edge_port` is the
    port of a real edge node; by default, a stub responds to challenges.
    """
    namespaces.require("pebble", "pebble-challtestsrv", "curl")
    self_signed.write(directory, "127.0.0.1")
    hook = directory / "dns hook"
    hook.write_text(HOOK)
    hook.chmod(0o755)
    # The DNS server listens on port 8053. The name of the option differs between releases.
    names = ["pebble-challtestsrv", "-defaultIPv6", ""]
    names += ["-management", f"127.0.0.1:{DNS_API}", "-http01", "", "-https01", ""]
    names += ["-tlsalpn01", ""]
    pebble = _pebble(directory, 0, binds=binds, edge_port=edge_port or HTTP)
    edge = EdgeNode()
    with _process(names, directory), _process(pebble, directory), _answering(edge):
        settings = AcmeSettings(
            email="ops@shop.example",
            directory=f"https://127.0.0.1:{API}/dir",
            ca=(directory / "certificate.pem").read_text(),
            dns_hook=str(hook),
        )
        wait_listening("127.0.0.1", API, DNS, DNS_API)
        yield AcmeServer(settings=settings, edge=edge)


@contextmanager
def another(server: AcmeServer, directory: Path) -> Iterator[AcmeSettings]:
    """Runs a second CA that validates through the same DNS server and edge node."""
    if not (directory / "certificate.pem").exists():
        self_signed.write(directory, "127.0.0.1")
    with _process(_pebble(directory, 1, binds=False, edge_port=HTTP), directory):
        wait_listening("127.0.0.1", API + 1)
        yield replace(
            server.settings,
            directory=f"https://127.0.0.1:{API + 1}/dir",
            ca=(directory / "certificate.pem").read_text(),
        )


@contextmanager
def with_resolver(directory: Path, resolver: str) -> Iterator[AcmeSettings]:
    """Runs a CA that validates every order through this resolver. No edge node responds to it."""
    namespaces.require("pebble")
    self_signed.write(directory, "127.0.0.1")
    command = _pebble(directory, 2, binds=False, edge_port=HTTP + 1, dns=f"{resolver}:53")
    with _process(["env", "PEBBLE_AUTHZREUSE=0", *command], directory):
        wait_listening("127.0.0.1", API + 2)
        yield AcmeSettings(
            email="ops@corp.example",
            directory=f"https://127.0.0.1:{API + 2}/dir",
            ca=(directory / "certificate.pem").read_text(),
        )


def _pebble(
    directory: Path, offset: int, *, binds: bool, edge_port: int, dns: str = f"127.0.0.1:{DNS}"
) -> list[str]:
    """Writes the configuration and returns the command. `offset` is added to its ports."""
    name, secret = BINDING.split()
    config = {
        "listenAddress": f"127.0.0.1:{API + offset}",
        "managementListenAddress": f"127.0.0.1:{MANAGEMENT + offset}",
        "certificate": str(directory / "certificate.pem"),
        "privateKey": str(directory / "key.pem"),
        "httpPort": edge_port,
        "tlsPort": TLS,
        "externalAccountBindingRequired": binds,
        "externalAccountMACKeys": {name: secret},
    }
    path = directory / "pebble.json"
    path.write_text(json.dumps({"pebble": config}))
    return ["pebble", "-config", str(path), "-dnsserver", dns]


@contextmanager
def _process(command: list[str], directory: Path) -> Iterator[None]:
    # Pebble must neither sleep between validations nor reject nonces at random.
    quick = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}
    with (directory / f"{command[0]}.log").open("w") as log:
        process = subprocess.Popen(
            command, stdout=log, stderr=subprocess.STDOUT, env={**os.environ, **quick}
        )
        try:
            yield
        finally:
            process.kill()
            process.wait()


@contextmanager
def _answering(edge: EdgeNode) -> Iterator[None]:
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            edge.asked.append(self.headers["Host"].partition(":")[0])
            token = self.path.rpartition("/")[2]
            self.send_response(200)
            self.end_headers()
            self.wfile.write(f"{token}.{edge.thumbprint}".encode())

        def log_message(self, *_: object) -> None:
            return

    server = ThreadingHTTPServer(("127.0.0.1", HTTP), Handler)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    try:
        yield
    finally:
        server.shutdown()
        server.server_close()
        thread.join()
