"""Prepares an in-memory cluster for sign-ins, and provides the environment of pipeline jobs.

The tokens have the claims that GitHub and GitLab document. The rules are those of the guide.
"""

import json
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any
from urllib.parse import parse_qsl

import pytest
import yaml
from warren.client import connect, contexts
from warren.model import manifest
from warren.model.clusters import ClusterSpec

from tests.harness.documented import blocks_in
from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.token_issuer import TokenIssuer, token_issuer
from tests.harness.waiting import wait_listening

GATEWAY_PORT = 7442
GUIDE = yaml.safe_load(blocks_in("deploy/pipelines.md")[0])
MAIN = "refs/heads/main"


@dataclass
class Cluster:
    """A cluster whose context without a key is the current one, with the name `production`."""

    manager: InMemoryManager
    socket: str
    context: contexts.Context
    directory: Path

    def configure(self, *providers: dict[str, Any], **settings: Any) -> None:
        """Replaces the identity providers, and waits for the gateway."""
        values = {
            "gateway_port": GATEWAY_PORT,
            "stacks": GUIDE["warren_stacks"],
            "identity_providers": list(providers),
            **settings,
        }
        with connect(endpoints=[self.socket]) as client:
            client.apply_cluster(manifest.parse(ClusterSpec, values, "cluster")[0], tuple(values))
        wait_listening(self.manager.config.listen_address, GATEWAY_PORT)

    def sign_ins(self) -> list[tuple[str, str]]:
        """Returns the name and the role of each credential from a sign-in."""
        accesses = self.manager.state.accesses.values()
        return sorted((each.name, each.role.value) for each in accesses if each.login)


@dataclass
class Pipelines:
    """GitHub and GitLab, as a job sees them."""

    github: TokenIssuer
    gitlab: TokenIssuer
    token_url: str = ""
    status: int = 200
    """The status with which GitHub responds to a request for a token."""
    _claims: dict[str, dict[str, str]] = field(default_factory=dict)

    def providers(self, **settings: Any) -> list[dict[str, Any]]:
        """Returns the guide's providers. GitLab's is first, and has an audience of its own."""
        github, gitlab = GUIDE["warren_identity_providers"]
        return [
            {**gitlab, "issuer": self.gitlab.url, "audience": "for-gitlab", **settings},
            {**github, "issuer": self.github.url, **settings},
        ]

    def github_job(self, ref: str = MAIN, event: str = "push") -> dict[str, str]:
        """Returns the variables of a new job that has the permission `id-token: write`."""
        secret = secrets.token_hex(16)
        self._claims[f"Bearer {secret}"] = {
            "sub": f"repo:acme/shop:ref:{ref}",
            "repository": "acme/shop",
            "repository_id": "4711",
            "ref": ref,
            "event_name": event,
        }
        return {
            "ACTIONS_ID_TOKEN_REQUEST_URL": self.token_url,
            "ACTIONS_ID_TOKEN_REQUEST_TOKEN": secret,
        }

    def gitlab_job(self, branch: str = "main", project_id: str = "4711") -> dict[str, str]:
        """Returns the variables of a new job that has `id_tokens`."""
        token = self.gitlab.token(
            aud="for-gitlab",
            sub=f"project_path:acme/shop:ref_type:branch:ref:{branch}",
            project_path="acme/shop",
            project_id=project_id,
            ref=branch,
            ref_path=f"refs/heads/{branch}",
            ref_protected=str(branch == "main").lower(),
        )
        return {"WARREN_ID_TOKEN": token}

    def respond(self, path: str, authorization: str) -> tuple[int, dict[str, str]]:
        """Responds to a job's request for a token."""
        query = dict(parse_qsl(path.partition("?")[2]))
        if authorization not in self._claims or query["api-version"] != "2.0":
            return 401, {}
        token = self.github.token(aud=query["audience"], **self._claims[authorization])
        return self.status, {"value": token}


@pytest.fixture
def cluster(manager: InMemoryManager, config_dir: Path) -> Cluster:
    """Returns a cluster that has no identity provider yet."""
    context = contexts.Context(
        cluster="demo",
        endpoints=(manager.listen_tls(),),
        ca_cert=manager.authority.certificate,
        gateways=(f"https://{manager.config.listen_address}:{GATEWAY_PORT}",),
    )
    contexts.save("production", context)
    contexts.use("production")
    return Cluster(manager, manager.listen_unix(config_dir.parent / "root"), context, config_dir)


@pytest.fixture
def pipelines(cluster: Cluster) -> Iterator[Pipelines]:
    """Makes the cluster accept the jobs of both services."""
    with token_issuer() as github, token_issuer() as gitlab:
        services = Pipelines(github, gitlab)
        with _token_service(services):
            cluster.configure(*services.providers())
            yield services


@contextmanager
def _token_service(services: Pipelines) -> Iterator[None]:
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status, body = services.respond(self.path, self.headers["Authorization"])
            self.send_response(status)
            self.send_header("Location", services.github.url + "/elsewhere")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        services.token_url = f"http://127.0.0.1:{server.server_port}/idtoken?api-version=2.0"
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
