"""Serves the dashboard's files. Each view has its own URL, whose page preloads its modules.

Asset URLs contain a digest of all files, so browsers can cache them until the files change.
"""

import gzip
import hashlib
import json
import mimetypes
import re
from dataclasses import asdict, dataclass
from functools import cache, partial
from pathlib import Path

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from warren.manager.gateway.dashboard.views import GROUPS, VIEWS
from warren.manager.gateway.login_requests import CALLBACK_PATH
from warren.manager.gateway.rate_limit import ASSETS

FILES = Path(__file__).parent / "files"
PAGE = "index.html"
STYLES = "style.css"
"""The one style sheet that is served. It joins all CSS files, with `BASE_STYLES` first."""
BASE_STYLES = "base.css"
ENTRY_MODULE = "app.js"
CACHE_FOREVER = "public, max-age=31536000, immutable"
REVALIDATE = "no-cache"
"""The cache policy that makes browsers revalidate on each request."""
_IMPORT = re.compile(rb'from "\./([\w-]+\.js)";')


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
        *(Route(view.pattern, partial(_page, view.module), methods=["GET"]) for view in VIEWS),
        Route(CALLBACK_PATH, partial(_page, ENTRY_MODULE), methods=["GET"]),
        Route(ASSETS + "{digest}/{name}", _asset, methods=["GET"]),
    )


async def _page(module: str, request: Request) -> Response:
    return _response(page(module), request, REVALIDATE)


async def _asset(request: Request) -> Response:
    name = request.path_params["name"]
    if name not in asset_names():
        raise HTTPException(404)
    is_newest = request.path_params["digest"] == digest()
    return _response(asset(name), request, CACHE_FOREVER if is_newest else REVALIDATE)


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
def asset_names() -> frozenset[str]:
    """Returns the names of the files that are served as assets."""
    names = (path.name for path in FILES.iterdir() if path.suffix not in (".css", ".html"))
    return frozenset((*names, STYLES))


@cache
def asset(name: str) -> StaticFile:
    """Returns an asset, which is read when it is first requested."""
    if name != STYLES:
        return _static_file(name, (FILES / name).read_bytes())
    paths = sorted(FILES.glob("*.css"), key=lambda path: (path.name != BASE_STYLES, path.name))
    return _static_file(name, b"\n".join(path.read_bytes() for path in paths))


@cache
def page(module: str) -> StaticFile:
    """Returns the page for the views of a module, with the table of all views."""
    preloads = (
        f'<link rel="modulepreload" href="{{assets}}/{name}">' for name in modules_of(module)
    )
    views = [{**asdict(view), "group": group} for group, each in GROUPS.items() for view in each]
    text = (FILES / PAGE).read_text(encoding="utf-8")
    text = text.replace("{preloads}", "\n".join(preloads)).replace("{views}", json.dumps(views))
    return _static_file(PAGE, text.replace("{assets}", ASSETS + digest()).encode())


def modules_of(module: str) -> list[str]:
    """Returns all modules that a view needs, so that a browser can request them at once."""
    found = [ENTRY_MODULE, module]
    for name in found:
        imported = dict.fromkeys(each.decode() for each in _IMPORT.findall(asset(name).data))
        found.extend([each for each in imported if each not in found])
    return found


def _static_file(name: str, data: bytes) -> StaticFile:
    return StaticFile(
        kind=mimetypes.types_map[Path(name).suffix],
        etag=f'"{hashlib.sha256(data).hexdigest()[:16]}"',
        data=data,
        gzipped=gzip.compress(data, mtime=0),
    )
