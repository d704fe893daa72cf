"""Runs Pebble, an ACME test server, on this machine for the clusters of a fleet."""

import json
import os
import ssl
import subprocess
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from warren.model.certificates import AcmeSettings

from tests.contract.support import self_signed
from tests.harness.waiting import wait_listening

_ACME, _MANAGEMENT, _DNS, _DNS_API = 5400, 5401, 5402, 5403
"""Hosts can reach only the ports 5000 to 5999 of this machine."""
_ENVIRONMENT = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}
"""Makes Pebble validate every order, at once."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Pebble:
    """A running CA, and the DNS server through which it finds hosts."""

    address: str
    directory: Path

    @property
    def settings(self) -> AcmeSettings:
        return AcmeSettings(
            email="ops@shop.example",
            directory=f"https://{self.address}:{_ACME}/dir",
            ca=(self.directory / "certificate.pem").read_text(),
        )

    def resolve_to(self, address: str) -> None:
        """Sends the challenges for all hosts to this address."""
        self._call(f"http://{self.address}:{_DNS_API}/set-default-ipv4", {"ip": address})

    def root(self) -> str:
        """Returns the certificate that clients must trust."""
        return self._call(f"https://{self.address}:{_MANAGEMENT}/roots/0")

    def _call(self, url: str, body: object = None) -> str:
        trust = urllib.request.HTTPSHandler(
            context=ssl.create_default_context(cadata=self.settings.ca)
        )
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), trust)
        with opener.open(url, json.dumps(body).encode() if body else None, timeout=30) as reply:
            return str(reply.read().decode())


@contextmanager
def running(directory: Path, address: str) -> Iterator[Pebble]:
    """Runs the servers at this machine's address in a fleet. Their output is in `pebble.log`."""
    self_signed.write(directory, address)
    config = {
        "listenAddress": f"{address}:{_ACME}",
        "managementListenAddress": f"{address}:{_MANAGEMENT}",
        "certificate": "certificate.pem",
        "privateKey": "key.pem",
        "httpPort": 80,
        "tlsPort": 443,
    }
    (directory / "pebble.json").write_text(json.dumps({"pebble": config}))
    dns = ["pebble-challtestsrv", "-defaultIPv4", "", "-defaultIPv6", ""]
    dns += ["-dns01", f"{address}:{_DNS}", "-management", f"{address}:{_DNS_API}"]
    dns += ["-http01", "", "-https01", "", "-tlsalpn01", ""]
    acme = ["pebble", "-config", "pebble.json", "-dnsserver", f"{address}:{_DNS}"]
    with ExitStack() as stack:
        log = stack.enter_context((directory / "pebble.log").open("w"))
        for command in dns, acme:
            environment = {**os.environ, **_ENVIRONMENT}
            server = subprocess.Popen(
                command, cwd=directory, env=environment, stdout=log, stderr=log
            )
            stack.enter_context(server)
            stack.callback(server.kill)
        wait_listening(address, _ACME, _MANAGEMENT, _DNS_API)
        yield Pebble(address=address, directory=directory)
