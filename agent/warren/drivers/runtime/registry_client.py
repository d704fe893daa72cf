"""Reads an image's digest and platforms from its registry, without pulling it.

Hosts are tried in the same order as containerd would (`registry_hosts.py`), mirrors first. HEAD
precedes GET, because some registries count each manifest GET as a pull. The calls block, so
`cri_images.py` runs them in a thread. Content is trusted only after its digest has been verified.
"""

import base64
import functools
import hashlib
import http.client
import json
import re
import ssl
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Mapping, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

from warren import tls
from warren.drivers.outbound import http_requests
from warren.drivers.outbound.http_requests import Origin, origin_of
from warren.drivers.runtime.registry_hosts import RegistryHost
from warren.model import image_settings, registries
from warren.model.errors import CredentialsRefused, ImageUnavailable
from warren.model.image_names import full_name, registry_of, repository_of
from warren.model.images import NO_RESPONSE, NOT_IN_REGISTRY, ImageFindings
from warren.model.services import RegistryAuth

_TIMEOUT = 5.0
_BYTES_MAX = 4 * 2**20
_CACHE_SIZE = 1000
_TLS_CONTEXTS_MAX = 8
_CHALLENGES_MAX = 3
_ACCEPT = ", ".join(
    (
        "application/vnd.oci.image.index.v1+json",
        "application/vnd.docker.distribution.manifest.list.v2+json",
        "application/vnd.oci.image.manifest.v1+json",
        "application/vnd.docker.distribution.manifest.v2+json",
    )
)
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_CHALLENGE = re.compile(r'(\w+)="([^"]*)"')
_AUTH_FAILURES = (401, 403)
_FAILURES = (OSError, http.client.HTTPException, ValueError, KeyError, TypeError, AttributeError)
"""The exceptions that indicate a network failure or a malformed response."""


class RegistryClient:
    """Inspects images, and caches the results by digest, because they are immutable."""

    def __init__(self) -> None:
        self._cache: dict[str, ImageFindings] = {}

    def examine(
        self,
        image: str,
        hosts: Sequence[RegistryHost],
        auth: RegistryAuth | None,
        architecture: str,
    ) -> ImageFindings:
        """Returns the metadata from the first host that has the image, or raises ImageUnavailable.

        `architecture` selects the build to inspect in a multi-platform image.
        """
        problem = ImageUnavailable(f"no registry is configured for image {image}")
        for host in hosts:
            try:
                with closing(_RegistrySession(host, image, auth)) as session:
                    return self._inspect(session, architecture)
            except urllib.error.HTTPError as error:
                error.close()
                problem = _http_error(image, error.code, anonymous=auth is None)
            except _FAILURES as error:
                reason = getattr(error, "reason", None) or error
                text = " ".join(str(reason).split()) or type(error).__name__
                problem = ImageUnavailable(f"{NO_RESPONSE} {image} at {host.url}: {text}")
        raise problem

    def _inspect(self, session: "_RegistrySession", architecture: str) -> ImageFindings:
        digest = session.digest()
        if digest in self._cache:
            return self._cache[digest]
        digest, manifest = session.manifest(digest)
        architectures: tuple[str, ...] = ()
        if "manifests" in manifest:
            builds = _builds(manifest)
            architectures = tuple(sorted(builds))
            chosen = builds.get(architecture) or next(iter(builds.values()), "")
            manifest = session.manifest(chosen)[1] if chosen else {}
        config = session.config(manifest["config"]["digest"]) if "config" in manifest else {}
        if not architectures and config.get("architecture"):
            architectures = (str(config["architecture"]),)
        runtime_config = config.get("config") or {}
        found = ImageFindings(
            digest=digest,
            architectures=architectures,
            volumes=tuple(sorted(map(str, runtime_config.get("Volumes") or {}))),
            user=str(runtime_config.get("User") or ""),
            settings=image_settings.from_config(runtime_config),
        )
        if len(self._cache) >= _CACHE_SIZE:
            self._cache.clear()
        self._cache[digest] = found
        return found


class _RegistrySession:
    """Sends requests about one image to one registry host."""

    def __init__(self, host: RegistryHost, image: str, auth: RegistryAuth | None) -> None:
        self._host = host
        registry, repository = registry_of(image), repository_of(image)
        self._path = repository.removeprefix(f"{registry}/")
        self._reference = full_name(image)[len(repository) + 1 :]
        netloc = urllib.parse.urlsplit(host.url).netloc
        own = urllib.parse.urlsplit(registries.server_address(image)).netloc
        self._auth = auth if netloc == own else None
        """The credentials, which are sent only to the registry itself and never to a mirror."""
        self._query = "" if netloc == own else f"?ns={urllib.parse.quote(registry)}"
        self._https_url = f"https://{netloc}"
        """The host's HTTPS URL, because an insecure registry may redirect to itself with TLS."""
        self._context = _tls_context(host)
        self._authorizations: dict[Origin, str] = {}
        self._scopes: dict[Origin, dict[str, None]] = {}
        self._pool = http_requests.ConnectionPool(self._context)

    def close(self) -> None:
        """Closes the session's connections."""
        self._pool.close()

    def digest(self) -> str:
        """Returns the digest from a HEAD request, or an empty string if the registry sends none."""
        _, headers = self._request(f"manifests/{self._reference}", method="HEAD")
        reported = headers.get("Docker-Content-Digest", "")
        return reported if _DIGEST.fullmatch(reported) else ""

    def manifest(self, digest: str) -> tuple[str, Mapping[str, Any]]:
        """Returns the digest and manifest. An empty `digest` selects the image's own reference."""
        data, _ = self._request(f"manifests/{digest or self._reference}")
        expected = digest or (self._reference if "sha256:" in self._reference else "")
        return _parse_verified(data, expected)

    def config(self, digest: str) -> Mapping[str, Any]:
        """Fetches and verifies an image config."""
        return _parse_verified(self._request(f"blobs/{digest}")[0], digest)[1]

    def _request(self, what: str, method: str = "GET") -> tuple[bytes, http.client.HTTPMessage]:
        url = f"{self._host.url}/{self._path}/{what}{self._query}"
        for _ in range(_CHALLENGES_MAX):
            try:
                return self._send(url, method, self._authorizations)
            except urllib.error.HTTPError as error:
                error.close()
                if error.code != http.HTTPStatus.UNAUTHORIZED or not self._authorize(error):
                    raise
        return self._send(url, method, self._authorizations)

    def _authorize(self, error: urllib.error.HTTPError) -> bool:
        """Responds to an authentication challenge, and returns True if a retry may succeed.

        After a redirect, the challenge can be for another repository or from another server.
        """
        origin = origin_of(error.url)
        kind, _, rest = error.headers.get("WWW-Authenticate", "").partition(" ")
        values = dict(_CHALLENGE.findall(rest))
        scope = values.get("scope") or f"repository:{self._path}:pull"
        scopes = self._scopes.setdefault(origin, {})
        if scope in scopes:
            return False
        scopes[scope] = None
        is_own = origin in (origin_of(self._host.url), origin_of(self._https_url))
        authorization = _basic(self._auth) if self._auth is not None and is_own else ""
        if kind.lower() == "bearer":
            authorization = self._token(values, list(scopes), authorization)
        elif kind.lower() != "basic":
            return False
        self._authorizations[origin] = authorization
        return bool(authorization)

    def _token(self, challenge: Mapping[str, str], scopes: Sequence[str], basic: str) -> str:
        """Returns the Authorization header's value, or an empty string if the realm is not safe."""
        realm = challenge.get("realm", "")
        if not self._is_safe_realm(realm):
            return ""
        values = {"service": challenge.get("service", ""), "scope": scopes}
        url = f"{realm}{'&' if '?' in realm else '?'}{urllib.parse.urlencode(values, doseq=True)}"
        response = json.loads(self._send(url, "GET", {origin_of(url): basic}, accept="*/*")[0])
        return f"Bearer {response.get('token') or response['access_token']}"

    def _is_safe_realm(self, realm: str) -> bool:
        """Returns True for an HTTPS realm, and for an HTTP realm only if the host uses HTTP too."""
        return realm.startswith("https://") or (
            realm.startswith("http://") and self._host.url.startswith("http://")
        )

    def _send(
        self, url: str, method: str, authorizations: Mapping[Origin, str], *, accept: str = _ACCEPT
    ) -> tuple[bytes, http.client.HTTPMessage]:
        request = urllib.request.Request(url, headers={"Accept": accept}, method=method)
        with http_requests.send(
            request, authorizations, self._context, _TIMEOUT, self._pool
        ) as response:
            data = response.read(_BYTES_MAX + 1)
            if len(data) > _BYTES_MAX:
                raise ValueError("the response is too large")
            return data, response.headers


def _tls_context(host: RegistryHost) -> ssl.SSLContext:
    """Returns a TLS context, cached until a CA file changes. Each costs 20 ms and megabytes."""
    system = ssl.get_default_verify_paths().cafile
    files = (*([system] if system else []), *host.ca_files)
    return _cached_tls_context(host, tuple(Path(each).stat().st_mtime_ns for each in files))


@functools.lru_cache(maxsize=_TLS_CONTEXTS_MAX)
def _cached_tls_context(host: RegistryHost, _changed: tuple[int, ...]) -> ssl.SSLContext:
    context = tls.client_context(system_cas=True)
    for path in host.ca_files:
        context.load_verify_locations(path)
    if host.skip_verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context


def _basic(auth: RegistryAuth) -> str:
    return f"Basic {base64.b64encode(f'{auth.username}:{auth.password}'.encode()).decode()}"


def _parse_verified(data: bytes, expected: str) -> tuple[str, Mapping[str, Any]]:
    digest = f"sha256:{hashlib.sha256(data).hexdigest()}"
    if expected and expected != digest:
        raise ValueError(f"the response has digest {digest} instead of {expected}")
    found = json.loads(data)
    if not isinstance(found, Mapping):
        raise ValueError("the response is not a JSON object")  # noqa: TRY004 - bad response
    return digest, found


def _builds(index: Mapping[str, Any]) -> dict[str, str]:
    """Returns the Linux manifest digests by architecture, skipping attestations (`unknown`)."""
    found: dict[str, str] = {}
    for entry in index["manifests"]:
        platform = entry.get("platform") or {}
        architecture = platform.get("architecture", "unknown")
        if architecture != "unknown" and platform.get("os", "linux") == "linux":
            found.setdefault(str(architecture), str(entry["digest"]))
    return found


def _http_error(image: str, code: int, *, anonymous: bool) -> ImageUnavailable:
    registry = registry_of(image)
    if code in _AUTH_FAILURES and anonymous:
        return ImageUnavailable(f"registry {registry} requires credentials for image {image}")
    if code in _AUTH_FAILURES:
        return CredentialsRefused(f"registry {registry} rejected the credentials for image {image}")
    if code == http.HTTPStatus.NOT_FOUND:
        return ImageUnavailable(f"image {image} {NOT_IN_REGISTRY}")
    return ImageUnavailable(f"registry {registry} returned HTTP {code} for image {image}")
