"""Renders the last rules of a frontend, which choose among the pools of the selected site."""

import re
from collections.abc import Iterator

from warren.drivers.haproxy.syntax import quote, source_acl
from warren.model.assignments import PinnedSources
from warren.model.ingress import NEW, WAITING, ProxyConfig
from warren.model.routes import RouteTls

_PLAIN = re.compile(r"[0-9A-Za-z_.-]+")
_IN_SPLIT = "{ var(txn.share) -m found }"


def backend_choice(config: ProxyConfig, *, is_http: bool) -> Iterator[str]:
    """Sends the request or connection to the pool of `txn.to` that `txn.state` selects."""
    if any(pool.endswith(NEW) for pool in config.pools):
        yield from _traffic_splits(config, is_http=is_http)
    if any(pool.endswith(WAITING) for pool in config.pools):
        yield f"use_backend %[var(txn.to)]{WAITING} if {{ var(txn.state) -m sub :wait: }}"
    yield "use_backend %[var(txn.to)]"


def _traffic_splits(config: ProxyConfig, *, is_http: bool) -> Iterator[str]:
    """Sends pinned clients, and a share of the others, to the new tasks."""
    rule = "http-request" if is_http else "tcp-request content"
    share = "var(txn.state),field(3,:) if { var(txn.state) -m sub :trial: }"
    yield f"{rule} set-var(txn.share) {share}"
    yield f'{rule} set-var-fmt(txn.draw) "%[src] %[var(txn.state),field(4,:)]" if {_IN_SPLIT}'
    for number, site in enumerate(config.sites.values()):
        is_here = is_http is (site.route.route.tls is not RouteTls.PASSTHROUGH)
        if site.pin is None or not is_here or site.name + NEW not in config.pools:
            continue
        acl = f"pin{number}"
        conditions = list(source_acl(acl, site.pin.networks))
        conditions += _pinned_requests(site.pin, acl) if is_http else ()
        if conditions:
            yield from conditions
            yield (
                f"use_backend {site.name}{NEW} if {_IN_SPLIT}"
                f" {{ var(txn.to) -m str {site.name} }} {acl}"
            )
    yield (
        f"use_backend %[var(txn.to)]{NEW} if {_IN_SPLIT}"
        " { var(txn.draw),xxh32,mod(10000),sub(txn.share) lt 0 }"
    )


def _pinned_requests(pin: PinnedSources, acl: str) -> Iterator[str]:
    """Matches pinned headers and cookies, except names with HAProxy's special characters."""
    for fetch, values in (("req.fhdr", pin.headers), ("req.cook", pin.cookies)):
        for name, value in sorted(values.items()):
            if _PLAIN.fullmatch(name):
                match = f"str -- {quote(value)}" if value else "len 0"
                yield f"acl {acl} {fetch}({name}) -m {match}"
