"""Renders the responses that the proxy generates: a line of text, or a custom error page."""

import hashlib
from collections.abc import Mapping

from warren.drivers.haproxy.syntax import quote
from warren.model.ingress import ProxyConfig, Site

Pages = Mapping[str, str]
"""The HTML of each error page, by status code."""

_MAINTENANCE = (
    "<!doctype html><html lang=en><meta charset=utf-8><title>Maintenance</title>"
    "<h1>We will be back soon.</h1><p>This page is closed for maintenance.</p></html>"
)


def pages_of(config: ProxyConfig, site: Site) -> Pages:
    """Returns the error pages of a route, with the cluster's pages as defaults."""
    return {**config.settings.error_pages, **site.route.route.error_pages}


def reply(status: int, text: str, pages: Pages, kind: str = "text/plain") -> str:
    """Returns the arguments of `http-request return` and `http-error`."""
    if page := pages.get(str(status)):
        return f"status {status} content-type 'text/html; charset=utf-8' file {_file_name(page)}"
    return f"status {status} content-type {kind} string {quote(text)}"


def respond(status: int, text: str, pages: Pages) -> str:
    """Returns a rule that responds to the request. The caller appends headers and a condition."""
    return f"http-request return {reply(status, text, pages)}"


def maintenance(pages: Pages) -> str:
    """Returns the rule that responds while a route is in maintenance mode."""
    return (
        f"http-request return {reply(503, _MAINTENANCE, pages, 'text/html')}"
        " hdr Retry-After 60 hdr Cache-Control no-store if { var(txn.state) -m beg closed }"
    )


def files(config: ProxyConfig) -> Mapping[str, str]:
    """Returns all error pages by file name."""
    every = [site.route.route.error_pages for site in config.sites.values()]
    every.append(config.settings.error_pages)
    return {_file_name(page): page for pages in every for page in pages.values()}


def _file_name(page: str) -> str:
    return f"page-{hashlib.sha256(page.encode()).hexdigest()[:16]}.html"
