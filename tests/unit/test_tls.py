"""Clients of servers outside the cluster accept the private CAs that containerd and curl accept.

The root CA lacks the key usage extension, which only Python 3.13 and later refuse by default.
"""

import http.server
import json
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from warren.drivers.checks.analysis import HttpAnalysisRunner
from warren.drivers.checks.protocols import ProbeResult
from warren.drivers.runtime.registry_client import RegistryClient
from warren.drivers.runtime.registry_hosts import RegistryHost
from warren.model.errors import ImageUnavailable
from warren.model.rollouts import Analysis, PrometheusQuery
from warren.swarm.addresses import DockerAddress, DockerTls
from warren.swarm.docker_client import DockerClient

from tests.unit.http_servers import serving

_ANSWER = {"data": {"resultType": "scalar", "result": [0, "1"]}}
_NEW_KEY = "-nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
_CA = "-addext basicConstraints=critical,CA:TRUE"
_SERVER = "-addext subjectAltName=IP:127.0.0.1"


class Server(http.server.BaseHTTPRequestHandler):
    """Acts as a registry, as Prometheus, and as a Docker daemon without objects."""

    def do_GET(self) -> None:
        moved = self.path.startswith("/moved/")
        refused = self.path.startswith("/private/") and "Authorization" not in self.headers
        self.send_response(307 if moved else 401 if refused else 200)
        self.send_header("Location", self.path.replace("/moved/", "/private/"))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(json.dumps(self._answer()).encode())

    def _answer(self) -> object:
        lists = ("services", "tasks", "nodes", "networks", "secrets", "configs")
        return [] if self.path.partition("?")[0].endswith(lists) else _ANSWER

    def do_HEAD(self) -> None:
        self.do_GET()

    def log_message(self, *arguments: object) -> None:
        """Logs nothing."""


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("certificates")
    for name, options in (
        ("root", _CA),
        ("unrelated", _CA),
        ("intermediate", f"{_CA} -addext keyUsage=keyCertSign -CA root.pem -CAkey root.key"),
        ("of-root", f"{_SERVER} -CA root.pem -CAkey root.key"),
        ("of-intermediate", f"{_SERVER} -CA intermediate.pem -CAkey intermediate.key"),
    ):
        command = (
            f"openssl req -x509 -config /dev/null {_NEW_KEY} -subj /CN={name} {options}"
            f" -keyout {name}.key -out {name}.pem"
        )
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
    return directory


@pytest.fixture(params=["root", "intermediate"])
def ca(request: pytest.FixtureRequest, certificates: Path) -> Path:
    return certificates / f"{request.param}.pem"


@pytest.fixture
def address(ca: Path) -> Iterator[str]:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(ca.with_name(f"of-{ca.name}"), ca.with_name(f"of-{ca.stem}.key"))
    with serving(Server, tls) as found:
        yield found


def digest_at(address: str, ca: Path) -> str:
    host = RegistryHost(url=f"https://{address}/v2", ca_files=(str(ca),))
    return RegistryClient().examine(f"{address}/web:1", [host], None, "amd64").digest


def test_a_registry_is_trusted_with_its_ca(address: str, ca: Path) -> None:
    assert digest_at(address, ca).startswith("sha256:")


def test_a_registry_is_not_trusted_with_another_ca(address: str, certificates: Path) -> None:
    with pytest.raises(ImageUnavailable, match="CERTIFICATE_VERIFY_FAILED"):
        digest_at(address, certificates / "unrelated.pem")


@pytest.mark.parametrize("path", ["", "/moved"])
async def test_prometheus_is_trusted_with_a_ca_of_the_host_and_may_redirect(
    address: str, ca: Path, path: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", str(ca))
    query = PrometheusQuery(url=f"https://anna:secret@{address}{path}", query="up", max=1.0)

    result = await HttpAnalysisRunner().examine(Analysis(prometheus=query), "", 0)

    assert result == ProbeResult(healthy=True)


def test_docker_is_trusted_with_its_ca(address: str, ca: Path) -> None:
    host, _, port = address.partition(":")
    files = DockerTls(authority=ca)

    with DockerClient(
        DockerAddress(scheme="tcp", host=host, port=int(port), certificates=files)
    ) as engine:
        found = engine.read(lambda _section: None)

    assert found["nodes"] == []
