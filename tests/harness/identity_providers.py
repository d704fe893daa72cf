"""Runs two real OpenID Connect providers on loopback: oidc-provider and Glewlwyd.

Both have the public client `warren`, with the code flow and the device flow. Their users are anna
in the group platform, vera in the group shop, and nina, who has no groups. Each is downloaded on
first use. oidc-provider needs `node` and `npm` in PATH.
"""

import json
import shutil
import socket
import sqlite3
import subprocess
import tempfile
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import requests
from cryptography.hazmat.primitives.asymmetric import rsa
from jwt.algorithms import RSAAlgorithm
from playwright.async_api import Page

from tests.harness import debs
from tests.harness.fleet import base, commands, locks
from tests.harness.waiting import wait_listening

OIDC_PROVIDER = "oidc-provider@9.17.0"
PASSWORD = "a long password"
GROUPS = {"anna": ["platform"], "vera": ["shop"], "nina": []}


@dataclass(frozen=True, slots=True, kw_only=True)
class RealProvider:
    """A running provider."""

    issuer: str
    scopes: tuple[str, ...]
    user_claim: str
    """A claim whose value is `<user>@shop.example`."""
    sign_in: Callable[[Page, str], Awaitable[None]]
    """Signs the user in and consents, on a page that is at or on its way to the provider."""

    def settings(self, *rules: dict[str, Any], **more: Any) -> dict[str, Any]:
        """Returns an entry for `identity_providers`."""
        client = {"client_id": "warren", "scopes": list(self.scopes), "user_claim": self.user_claim}
        return {"name": "staff", "issuer": self.issuer, **client, "rules": list(rules), **more}


@contextmanager
def oidc_provider(redirect_uris: Sequence[str] = ()) -> Iterator[RealProvider]:
    """Runs oidc-provider, which has the e-mail address and the groups only in UserInfo.

    It also accepts the redirect URI `http://127.0.0.1:<any port>/callback`.
    """

    async def sign_in(page: Page, user: str) -> None:
        await page.locator("input[name=login]").fill(user)
        await page.locator("input[name=password]").fill(PASSWORD)
        await page.get_by_role("button", name="Sign-in").click()
        await page.get_by_role("button", name="Continue").click()

    port = _free_port()
    with tempfile.TemporaryDirectory() as name:
        Path(name, "node_modules").symlink_to(_node_modules())
        script = shutil.copy(Path(__file__).with_name("oidc_provider.mjs"), name)
        with _serving(["node", script, str(port), *redirect_uris], port):
            yield RealProvider(
                issuer=f"http://127.0.0.1:{port}",
                scopes=("email", "groups"),
                user_claim="email",
                sign_in=sign_in,
            )


@contextmanager
def glewlwyd(redirect_uris: Sequence[str] = ()) -> Iterator[RealProvider]:
    """Runs Glewlwyd, which accepts exactly these redirect URIs, and never verifies an address.

    It is unpacked and not installed, because the package enables a service with a known password.
    """

    async def sign_in(page: Page, user: str) -> None:
        await page.locator("#username").fill(user)
        await page.locator("#password").fill(PASSWORD)
        await page.locator("#loginbut").click()
        await page.get_by_role("button", name="Continue").click()

    port = _free_port()
    api = f"http://127.0.0.1:{port}/api"
    with tempfile.TemporaryDirectory() as name:
        root = Path(name)
        config = _unpack_glewlwyd(root, port)
        libraries = ":".join(map(str, root.glob("usr/lib/*-gnu")))
        words = ["env", f"LD_LIBRARY_PATH={libraries}", f"{root}/usr/bin/glewlwyd", f"-c{config}"]
        with _serving(words, port):
            _configure_glewlwyd(api, redirect_uris)
            yield RealProvider(issuer=f"{api}/oidc", scopes=(), user_claim="name", sign_in=sign_in)


def _node_modules() -> Path:
    place = base.cache() / OIDC_PROVIDER
    with locks.held("oidc-provider"):
        if not place.is_dir():
            place.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=place.parent) as work:
                options = [
                    "--prefix",
                    f"{work}/part",
                    "--ignore-scripts",
                    "--no-audit",
                    "--no-fund",
                ]
                commands.run(["npm", "install", *options, OIDC_PROVIDER])
                Path(work, "part").rename(place)
    return place / "node_modules"


def _unpack_glewlwyd(root: Path, port: int) -> Path:
    """Unpacks the program, creates its database, and returns its configuration file."""
    for deb in debs.fetched("glewlwyd", "bookworm").glob("*.deb"):
        if not any(word in deb.name for word in ("perl", "client")):
            commands.run(["dpkg-deb", "--extract", str(deb), str(root)])
    webapp = root / "usr/share/glewlwyd/webapp"
    (webapp / "config.json").unlink()
    shutil.copy(root / "usr/share/glewlwyd/templates/config.json", webapp)
    shutil.copytree(webapp, root / "webapp")  # It serves no symbolic links.
    with closing(sqlite3.connect(root / "db")) as database:
        schema = root / "usr/share/dbconfig-common/data/glewlwyd/install/sqlite3"
        database.executescript(f"PRAGMA synchronous = OFF; {schema.read_text()}")
    modules = root / "usr/lib/glewlwyd"
    (modules / "user_middleware").mkdir()
    kinds = {".html": "text/html", ".css": "text/css", ".js": "text/javascript"}
    kinds[".json"] = "application/json"
    types = ", ".join(f'{{extension="{end}" mime_type="{kind}"}}' for end, kind in kinds.items())
    (root / "config").write_text(f"""
        port={port}
        bind_address="127.0.0.1"
        external_url="http://127.0.0.1:{port}"
        login_url="login.html"
        api_prefix="api"
        static_files_path="{root}/webapp/"
        static_files_mime_types=({types})
        log_mode="console"
        log_level="ERROR"
        cookie_secure=0
        user_module_path="{modules}/user"
        user_middleware_module_path="{modules}/user_middleware"
        client_module_path="{modules}/client"
        user_auth_scheme_module_path="{modules}/scheme"
        plugin_module_path="{modules}/plugin"
        database={{type="sqlite3" path="{root}/db"}}
    """)
    return root / "config"


def _configure_glewlwyd(api: str, redirect_uris: Sequence[str]) -> None:
    key = RSAAlgorithm.to_jwk(rsa.generate_private_key(65537, 2048), as_dict=True)
    del key["key_ops"]
    plugin = {
        "iss": f"{api}/oidc",
        "jwks-private": json.dumps({"keys": [{**key, "kid": "first", "alg": "RS256"}]}),
        "default-kid": "first",
        "jwks-show": True,
        "access-token-duration": 3600,  # Without it, UserInfo refuses every token.
        "auth-type-code-enabled": True,
        "auth-type-device-enabled": True,
        "auth-type-refresh-enabled": True,
        "device-authorization-interval": 1,
        "pkce-allowed": True,
        "pkce-required": True,
        "name-claim": "mandatory",
        "claims": [{"name": "groups", "user-property": "groups", "mandatory": True}],
    }
    client = {
        "client_id": "warren",
        "confidential": False,
        "redirect_uri": list(redirect_uris),
        "authorization_type": ["code", "device_authorization"],
    }
    with requests.Session() as admin:
        admin.trust_env = False

        def call(verb: str, path: str, body: Any = None, session: requests.Session = admin) -> Any:
            response = session.request(verb, api + path, json=body, timeout=30)
            assert response.ok, f"{path}: {response.status_code} {response.text}"
            return response

        call("POST", "/auth/", {"username": "admin", "password": "password"})
        users = call("GET", "/mod/user/database").json()
        users["parameters"]["data-format"]["groups"] = {
            "multiple": True,
            "read": True,
            "write": True,
        }
        call("PUT", "/mod/user/database", users)
        call("PUT", "/mod/user/database/reset")
        call("PUT", "/scope/openid", {"password_required": True, "scheme": {}})
        call("POST", "/mod/plugin/", {"module": "oidc", "name": "oidc", "parameters": plugin})
        call("POST", "/client/", client)
        for user, groups in GROUPS.items():
            account = {"username": user, "password": PASSWORD}
            profile = {"name": f"{user}@shop.example", "scope": ["openid"], "groups": groups}
            call("POST", "/user/", {**account, **profile})
            with requests.Session() as own:
                own.trust_env = False
                call("POST", "/auth/", account, own)
                call("PUT", "/auth/grant/warren", {"scope": "openid"}, own)


def _free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


@contextmanager
def _serving(words: list[str], port: int) -> Iterator[None]:
    with subprocess.Popen(words) as process:
        try:
            wait_listening("127.0.0.1", port)
            yield
        finally:
            process.kill()
