"""Renders the frontend rules that determine the client's address and scheme for the tasks."""

from collections.abc import Iterator

from warren.drivers.haproxy.syntax import source_acl
from warren.model.ingress import ProxyConfig
from warren.model.proxies import CALLER_HEADER

HOPS_MAX = 8
"""The maximum length of a trusted proxy chain. HAProxy has no loops, so each hop takes two
rules.
"""


def proxy_protocol(config: ProxyConfig) -> Iterator[str]:
    """Requires a PROXY header from the listed load balancers. Other clients cannot send one."""
    if networks := config.settings.proxy_protocol_from:
        yield from source_acl("balancer", networks)
        yield "tcp-request connection expect-proxy layer4 if balancer"


def forwarded_headers(config: ProxyConfig) -> Iterator[str]:
    """Declares the ACL `https`, and replaces the headers that could spoof the client's origin."""
    if config.settings.allow_underscores:
        yield r"http-request del-header '[^0-9A-Za-z_-]' -m reg"
        # Many frameworks read X_Real_IP as X-Real-IP.
        yield r"http-request del-header '(?i)^(?=.*_)x.(forwarded.|real.ip$)' -m reg"
        yield f"http-request del-header {CALLER_HEADER.replace('-', '_')}"
    if config.trusted_proxies:
        yield from _behind_proxies(config.trusted_proxies)
        scheme = "var(txn.scheme)"
    else:
        yield "acl https ssl_fc"
        yield "http-request del-header X-Forwarded- -m beg"
        scheme = "ssl_fc,iif(https,http)"
    yield "http-request del-header Forwarded"
    # Applications take this header as proof of the calling service, which only a proxy can give.
    yield f"http-request del-header {CALLER_HEADER}"
    yield "http-request set-header X-Real-IP %[src]"
    yield "http-request add-header X-Forwarded-For %[src]"
    yield f"http-request add-header X-Forwarded-Proto %[{scheme}]"
    yield "http-request add-header X-Forwarded-Host %[req.fhdr(host)]"


def _behind_proxies(networks: tuple[str, ...]) -> Iterator[str]:
    yield from source_acl("trusted", networks)
    yield "acl proxied var(txn.hops) -m found"
    yield "acl https var(txn.scheme) -m str https"
    yield "http-request set-var(txn.hops) int(0) if trusted"
    yield "http-request set-var(txn.scheme) ssl_fc,iif(https,http)"
    yield (
        "http-request set-var(txn.scheme) req.hdr(x-forwarded-proto,1),lower"
        " if proxied { req.hdr(x-forwarded-proto,1) -m str -i http https }"
    )
    for with_port in (r"^\[(.+)\](:\d+)?$", r"^([\d.]+):\d+$"):
        yield rf"http-request replace-value X-Forwarded-For '{with_port}' '\1' if proxied"
    # The search stops at the first untrusted or invalid address, because a client may have forged
    # everything to the left of it.
    for hop in range(1, HOPS_MAX + 1):
        address = f"req.hdr_ip(x-forwarded-for,-{hop})"
        yield (
            f"http-request set-var(txn.hops) int({hop})"
            f" if {{ var(txn.hops) -m int {hop - 1} }} trusted {{ {address} -m found }}"
        )
        yield f"http-request set-src {address} if {{ var(txn.hops) -m int {hop} }}"
    yield "http-request del-header X-Forwarded- -m beg unless proxied"
    yield "http-request del-header '(?i)^x-forwarded-((for|proto|host)$|tls-)' -m reg if proxied"
