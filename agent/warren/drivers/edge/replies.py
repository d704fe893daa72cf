"""Responses that an edge node sends by itself: one line of text, or a user's error page."""

import hashlib
from collections.abc import Mapping

from warren.drivers.edge.syntax import quote
from warren.model.ingress import Served, Site

Pages = Mapping[str, str]
"""HTML by status."""

_MAINTENANCE = (
    "<!doctype html><html lang=en><meta charset=utf-8><title>Maintenance</title>"
    "<h1>We will be back soon.</h1><p>This page is closed for maintenance.</p></html>"
)


def pages_of(served: Served, site: Site) -> Pages:
    """Return the error pages of a route: its own, else those of the cluster."""
    return {**served.settings.error_pages, **site.route.route.error_pages}


def reply(status: int, text: str, pages: Pages, kind: str = "text/plain") -> str:
    """Return the arguments of `http-request return` and `http-error`."""
    if page := pages.get(str(status)):
        return f"status {status} content-type 'text/html; charset=utf-8' file {_file_name(page)}"
    return f"status {status} content-type {kind} string {quote(text)}"


def respond(status: int, text: str, pages: Pages) -> str:
    """Return a rule that answers the request. The caller appends headers and a condition."""
    return f"http-request return {reply(status, text, pages)}"


def maintenance(pages: Pages) -> str:
    """Return the rule that answers while a route is in maintenance."""
    return (
        f"http-request return {reply(503, _MAINTENANCE, pages, 'text/html')}"
        " hdr Retry-After 60 hdr Cache-Control no-store if { var(txn.state) -m beg closed }"
    )


def files(served: Served) -> Mapping[str, str]:
    """Return all error pages by file name."""
    every = [site.route.route.error_pages for site in served.sites.values()]
    every.append(served.settings.error_pages)
    return {_file_name(page): page for pages in every for page in pages.values()}


def _file_name(page: str) -> str:
    return f"page-{hashlib.sha256(page.encode()).hexdigest()[:16]}.html"
