"""Serves the dashboard's files. Each view has its own URL, and all of them return the same page.

Asset URLs contain a digest of all files, so browsers can cache them until the files change.
"""

import gzip
import hashlib
import mimetypes
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

FILES = Path(__file__).parent / "files"
PAGE = "index.html"
VIEWS = (
    "/",
    "/nodes",
    "/services",
    "/services/{name}",
    "/services/{name}/rollout",
    "/traffic",
    "/federation",
    "/events",
    "/logs",
)
CACHE_FOREVER = "public, max-age=31536000, immutable"
REVALIDATE = "no-cache"
"""The cache policy that makes browsers revalidate on each request."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StaticFile:
    """A static file, ready to be sent."""

    kind: str
    etag: str
    data: bytes
    gzipped: bytes


def routes() -> tuple[BaseRoute, ...]:
    """Returns the routes of all views and their assets."""
    return (
        *(Route(path, _page, methods=["GET"]) for path in VIEWS),
        Route("/assets/{digest}/{name}", _asset, methods=["GET"]),
    )


async def _page(request: Request) -> Response:
    return _response(files()[PAGE], request, REVALIDATE)


async def _asset(request: Request) -> Response:
    found = files().get(request.path_params["name"])
    if found is None:
        raise HTTPException(404)
    is_newest = request.path_params["digest"] == digest()
    return _response(found, request, CACHE_FOREVER if is_newest else REVALIDATE)


def _response(file: StaticFile, request: Request, cache_control: str) -> Response:
    headers = {"etag": file.etag, "cache-control": cache_control, "vary": "accept-encoding"}
    if file.etag in request.headers.get("if-none-match", ""):
        return Response(status_code=304, headers=headers)
    if "gzip" in request.headers.get("accept-encoding", ""):
        headers["content-encoding"] = "gzip"
        return Response(file.gzipped, media_type=file.kind, headers=headers)
    return Response(file.data, media_type=file.kind, headers=headers)


@cache
def digest() -> str:
    """Returns a digest of all files, which changes the asset URLs when a file changes."""
    found = hashlib.sha256()
    for path in sorted(FILES.iterdir()):
        found.update(path.name.encode() + path.read_bytes())
    return found.hexdigest()[:16]


@cache
def files() -> dict[str, StaticFile]:
    """Returns the files by name. They are read once."""
    return {path.name: _read(path) for path in FILES.iterdir()}


def _read(path: Path) -> StaticFile:
    data = path.read_bytes()
    if path.name == PAGE:
        data = data.replace(b"{assets}", f"/assets/{digest()}".encode())
    return StaticFile(
        kind=mimetypes.types_map[path.suffix],
        etag=f'"{hashlib.sha256(data).hexdigest()[:16]}"',
        data=data,
        gzipped=gzip.compress(data, mtime=0),
    )
