"""Renders the responses that a task's proxy generates. Each names its cause in one sentence.

The sentence is the body and the value of a header. The header tells these responses from the
application's own, and becomes the status message for gRPC clients.
"""

from collections.abc import Iterator

from warren.drivers.haproxy.syntax import quote
from warren.model.proxies import AppProtocol

ERROR_HEADER = "Warren-Error"
_GRPC_DEADLINE_EXCEEDED = 4
_GRPC_UNAVAILABLE = 14


def reply(status: int, text: str, protocol: AppProtocol = AppProtocol.HTTP) -> str:
    """Returns the arguments of `http-error`, `return` or `deny`. `text` is a log format."""
    header = f"hdr {ERROR_HEADER} {quote(text)}"
    if protocol is AppProtocol.GRPC:
        # A gRPC client would read a body as a malformed message.
        return f"status {status} {header}"
    return f'status {status} content-type text/plain lf-string {quote(text)}"\\n" {header}'


def grpc_statuses() -> Iterator[str]:
    """Turns the errors of both proxies into gRPC responses."""
    rule, is_error = "http-after-response", "if proxy_error { status 502:504 }"
    yield f"acl proxy_error res.fhdr({ERROR_HEADER}) -m found"
    yield f"{rule} set-header content-type application/grpc {is_error}"
    yield f"{rule} set-header grpc-message %[res.fhdr({ERROR_HEADER})] {is_error}"
    yield f"{rule} set-header grpc-status {_GRPC_UNAVAILABLE} {is_error}"
    yield f"{rule} set-header grpc-status {_GRPC_DEADLINE_EXCEEDED} if proxy_error {{ status 504 }}"
    yield f"{rule} set-status 200 {is_error}"
