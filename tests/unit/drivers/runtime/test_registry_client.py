"""Tests token authentication and redirects in the registry client."""

import hashlib
import http.server
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import ClassVar
from unittest import mock
from urllib.error import HTTPError
from urllib.parse import parse_qs, urlsplit

import pytest
from warren.drivers.runtime import registry_client
from warren.drivers.runtime.registry_client import RegistryClient
from warren.drivers.runtime.registry_hosts import RegistryHost
from warren.model.errors import ImageUnavailable
from warren.model.image_settings import ImageSettings
from warren.model.images import ImageFindings
from warren.model.services import RegistryAuth, Secret
from warren.pki.certificates import create_ca
from warren.testing.builders import at

from tests.unit.http_servers import serving

AUTH = RegistryAuth(username="deploy", password=Secret("marker"))
BASIC = "Basic ZGVwbG95Om1hcmtlcg=="
TOKEN = "Bearer repository:web:pull"


def _blob(value: object) -> tuple[str, bytes]:
    data = json.dumps(value).encode()
    return f"sha256:{hashlib.sha256(data).hexdigest()}", data


CONFIG_DIGEST, CONFIG = _blob(
    {
        "architecture": "arm64",
        "config": {"Volumes": {"/data": {}}, "User": "web", "ExposedPorts": {"80/tcp": {}}},
    }
)
MANIFEST_DIGEST, MANIFEST = _blob({"config": {"digest": CONFIG_DIGEST}})


class Registry(http.server.BaseHTTPRequestHandler):
    """A registry that serves tokens and content from different places, as public registries do."""

    asked: ClassVar[list[tuple[str, str, str | None]]] = []
    manifest: ClassVar[bytes] = MANIFEST
    other: ClassVar[str] = ""
    """The URL of a second server with the same content."""

    def do_GET(self) -> None:
        path, authorization = self.path.partition("?")[0], self.headers.get("Authorization")
        self.asked.append((self.command, path, authorization))
        repository = path.removeprefix("/v2/").partition("/")[0]
        if path == "/token":
            token = "+".join(parse_qs(urlsplit(self.path).query)["scope"])
            self._answer(200, json.dumps({"token": token}).encode())
        elif path == "/contents":
            self._answer(200, CONFIG)
        elif repository == "moved":
            self._answer(307, b"", ("Location", self.other + path.replace("/moved/", "/web/")))
        elif (scope := f"repository:{repository}:pull") not in (authorization or ""):
            realm = f"http://{self.headers['Host']}/token"
            challenge = f'Bearer realm="{realm}",service="s",scope="{scope}"'
            self._answer(401, b"", ("WWW-Authenticate", challenge))
        elif repository == "renamed":
            self._answer(307, b"", ("Location", path.replace("/renamed/", "/web/")))
        elif "/blobs/" in path:
            self._answer(307, b"", ("Location", f"{self.other}/contents"))
        else:
            self._answer(200, self.manifest, ("Docker-Content-Digest", MANIFEST_DIGEST))

    def do_HEAD(self) -> None:
        self.do_GET()

    def _answer(self, status: int, data: bytes, *headers: tuple[str, str]) -> None:
        self.send_response(status)
        for name, value in (*headers, ("Content-Length", str(len(data)))):
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(data)

    def log_message(self, *arguments: object) -> None:
        """Logs nothing."""


@pytest.fixture
def address() -> Iterator[str]:
    with serving(Registry) as own, serving(Registry) as other:
        Registry.asked, Registry.manifest, Registry.other = [], MANIFEST, f"http://{other}"
        yield own


def examine(client: RegistryClient, address: str, image: str = "web:1") -> ImageFindings:
    hosts = [RegistryHost(url=f"http://{address}/v2")]
    return client.examine(f"{address}/{image}", hosts, AUTH, "amd64")


def test_a_token_is_fetched_once_and_not_sent_to_a_redirect_target(address: str) -> None:
    found = examine(RegistryClient(), address)

    assert found == ImageFindings(
        digest=MANIFEST_DIGEST,
        architectures=("arm64",),
        volumes=("/data",),
        user="web",
        settings=ImageSettings(ports=("80/tcp",)),
    )
    assert Registry.asked == [
        ("HEAD", "/v2/web/manifests/1", None),
        ("GET", "/token", BASIC),
        ("HEAD", "/v2/web/manifests/1", TOKEN),
        ("GET", f"/v2/web/manifests/{MANIFEST_DIGEST}", TOKEN),
        ("GET", f"/v2/web/blobs/{CONFIG_DIGEST}", TOKEN),
        ("GET", "/contents", None),
    ]


def test_a_redirect_within_the_registry_keeps_the_token_and_the_method(address: str) -> None:
    found = examine(RegistryClient(), address, "renamed:1")

    both = "Bearer repository:renamed:pull+repository:web:pull"
    assert found.digest == MANIFEST_DIGEST
    assert ("HEAD", "/v2/web/manifests/1", both) in Registry.asked


def test_a_redirect_to_another_registry_gets_a_token_without_the_credentials(address: str) -> None:
    found = examine(RegistryClient(), address, "moved:1")

    assert found.digest == MANIFEST_DIGEST
    assert [sent for _, path, sent in Registry.asked if path == "/token"] == [None]


def test_an_https_registry_cannot_make_the_client_send_credentials_over_http(address):
    challenge = {"WWW-Authenticate": f'Bearer realm="http://{address}/token"'}
    refusal = HTTPError(f"https://{address}/v2/web/manifests/1", 401, "", challenge, None)
    hosts = [RegistryHost(url=f"https://{address}/v2")]

    with (
        mock.patch.object(registry_client.http_requests, "send", side_effect=refusal) as send,
        pytest.raises(ImageUnavailable),
    ):
        RegistryClient().examine(f"{address}/web:1", hosts, AUTH, "amd64")

    assert [call.args[0].full_url for call in send.call_args_list] == [refusal.url]


def test_metadata_is_cached_by_digest(address: str) -> None:
    client = RegistryClient()
    first = examine(client, address)
    Registry.asked.clear()

    second = examine(client, address)

    assert second == first
    assert [method for method, path, _ in Registry.asked if path != "/token"] == ["HEAD", "HEAD"]


def test_a_manifest_that_does_not_match_its_digest_is_rejected(address: str) -> None:
    Registry.manifest = b"{}"

    with pytest.raises(ImageUnavailable) as refused:
        examine(RegistryClient(), address)

    assert f"instead of {MANIFEST_DIGEST}" in str(refused.value)


def test_ca_certificates_are_reloaded_only_when_they_change(tmp_path: Path) -> None:
    file = tmp_path / "ca.crt"
    file.write_text(create_ca("c1", "test", at(0)).certificate)
    host = RegistryHost(url="https://registry.example", ca_files=(str(file),))

    first, second = registry_client._tls_context(host), registry_client._tls_context(host)
    os.utime(file, ns=(1, 1))
    third = registry_client._tls_context(host)

    assert first is second
    assert third is not first


def test_an_inspection_uses_one_connection_for_each_server_and_names_its_client() -> None:
    seen = set()

    class Persistent(Registry):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            seen.add((self.client_address, self.headers["User-Agent"]))
            super().do_GET()

    with serving(Persistent) as own, serving(Persistent) as other:
        Registry.manifest, Registry.other = MANIFEST, f"http://{other}"
        examine(RegistryClient(), own)

    assert [agent.partition("/")[0] for _, agent in seen] == ["warren", "warren"]
