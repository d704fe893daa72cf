"""Renders the rules that decide which requests may turn a connection into a tunnel.

No rule sees the bytes in a tunnel. If the application parsed them as requests, a client could pass
all access rules, and set the headers that only the proxy may set. HAProxy opens a tunnel after a
2xx response to CONNECT, and after a 101 response. It presents a WebSocket over HTTP/2 to the rules
as a GET with an `Upgrade` header.
"""

from collections.abc import Callable, Iterator

Refusal = Callable[[int, str], str]
"""Returns a rule that responds with a status and a cause, without its condition."""

_CARRIES_HTTP = "hdr(Upgrade) -m beg -i h2 http/ tls/"
"""The protocols that carry requests. A client offers them, and continues if they are ignored."""
_NOT_WEBSOCKET = "hdr(Upgrade) -m reg -i ^(?!websocket$)"


def rules(refuse: Refusal, *, only_websocket: str = "") -> Iterator[str]:
    """Returns the rules. `only_websocket` is the reason why other protocols are refused, if any."""
    yield f"{refuse(405, 'A proxy does not forward CONNECT on an HTTP port.')} if METH_CONNECT"
    yield f"http-request del-header Upgrade if {{ req.{_CARRIES_HTTP} }}"
    if only_websocket:
        refusal = refuse(403, f"Only an upgrade to WebSocket is allowed, because {only_websocket}.")
        yield f"{refusal} if {{ req.{_NOT_WEBSOCKET} }}"
    yield "http-request set-var(txn.may_upgrade) bool(1) if { req.hdr(Upgrade) -m found }"
    # HAProxy accepts a 101 if the request had the header when it arrived. Version 3.0 removes h2c
    # from that of the response.
    for is_invalid in (
        "!{ var(txn.may_upgrade) -m found }",
        "!{ res.hdr(Upgrade) -m found }",
        f"{{ res.{_NOT_WEBSOCKET if only_websocket else _CARRIES_HTTP} }}",
    ):
        yield f"http-response deny if {{ status 101 }} {is_invalid}"
