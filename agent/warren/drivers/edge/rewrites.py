"""Renders the backend rules that modify an admitted request or its response.

User-supplied text is stored in `texts.map`, where no character is special, and is looked up by a
generated key.
"""

from collections.abc import Iterator, Mapping

from warren.drivers.haproxy.syntax import quote
from warren.model.ingress import Site
from warren.model.routes import Hsts

_COMPRESSED_TYPES = (
    "text/html text/plain text/css text/csv text/javascript text/markdown text/xml image/svg+xml"
    " application/javascript application/json application/ld+json application/manifest+json"
    " application/xml application/xhtml+xml application/rss+xml application/atom+xml"
    " application/wasm"
)


def for_tasks(site: Site) -> Iterator[str]:
    """Returns the rules of a route that forwards to a service."""
    route = site.route.route
    yield from _hsts(route.hsts)
    if length := _stripped_length(site):
        # Relative links in the page at /app would resolve against /.
        exact = f"METH_GET {{ path -m len {length} }} !{{ req.hdr(upgrade) -m found }}"
        location = "http-request redirect location %[path]/"
        yield f"{location}?%[query] code 308 if {exact} {{ query -m found }}"
        yield f"{location} code 308 if {exact}"
        yield from _strip(length)
        yield f"http-request set-header X-Forwarded-Prefix {_text(f'{site.name}:prefix')}"
    yield from _headers("http-request", f"{site.name}:q", route.request_headers)
    yield from _headers("http-response", f"{site.name}:s", route.response_headers)
    if route.compression:
        yield "filter compression"
        yield "compression algo gzip"
        yield f"compression type {_COMPRESSED_TYPES}"


def for_redirect(site: Site) -> Iterator[str]:
    """Returns the rules of a route that redirects."""
    route, target = site.route.route, site.route.redirect
    yield from _hsts(route.hsts)
    yield from _headers("http-after-response", f"{site.name}:s", route.response_headers)
    if "?" in target or "#" in target:
        yield f"http-request redirect location {quote(target.replace('%', '%%'))} code 308"
        return
    if length := _stripped_length(site):
        yield from _strip(length)
    yield f"http-request redirect prefix {quote(target.rstrip('/').replace('%', '%%'))} code 308"


def map_values(site: Site) -> Iterator[tuple[str, str]]:
    """Returns the entries of `texts.map` that the rules read."""
    route = site.route.route
    if _stripped_length(site):
        yield f"{site.name}:prefix", route.path
    for kind, headers in (("q", route.request_headers), ("s", route.response_headers)):
        for key, _, value in _keyed(f"{site.name}:{kind}", headers):
            if value:
                yield key, value


def _stripped_length(site: Site) -> int:
    route = site.route.route
    return len(route.path.rstrip("/")) if route.strip_path else 0


def _strip(length: int) -> Iterator[str]:
    """Strips the prefix. The conditions read `txn.path`, because the first rule changes `path`."""
    yield f"http-request set-path %[path,bytes({length})] if {{ var(txn.path) -m len gt {length} }}"
    yield f"http-request set-path / if {{ var(txn.path) -m len {length} }}"


def _hsts(hsts: Hsts | None) -> Iterator[str]:
    if hsts is None:
        return
    value = f"max-age={round(hsts.max_age.total_seconds())}"
    value += "; includeSubDomains" * hsts.include_subdomains + "; preload" * hsts.preload
    yield (
        f"http-after-response set-header Strict-Transport-Security '{value}'"
        " if { var(txn.scheme) -m str https } || { ssl_fc }"
    )


def _headers(rule: str, prefix: str, headers: Mapping[str, str | None]) -> Iterator[str]:
    for key, name, value in _keyed(prefix, headers):
        if value is None:
            yield f"{rule} del-header {quote(name)}"
        else:
            text = _text(key) if value else "%[var(txn.nothing)]"
            yield f"{rule} set-header {quote(name)} {text}"


def _keyed(prefix: str, headers: Mapping[str, str | None]) -> Iterator[tuple[str, str, str | None]]:
    """Yields the map key, name and value of each header. A value of None removes the header."""
    for number, (name, value) in enumerate(sorted(headers.items())):
        yield f"{prefix}{number}", name, value.strip(" \t") if value is not None else None


def _text(key: str) -> str:
    return f"%[str({key}),map(texts.map)]"
