"""Restores the usual spelling of common HTTP/1 header names.

HAProxy converts all names to lowercase. HTTP allows that, but some applications compare names
case-sensitively, and HAProxy can restore only the names that it is given.
"""

from collections.abc import Iterator

from warren.model.proxies import CALLER_HEADER

_NAMES = """
    Accept Accept-Charset Accept-Encoding Accept-Language Accept-Ranges Age Allow Authorization
    Cache-Control Connection Content-Disposition Content-Encoding Content-Language Content-Length
    Content-Range Content-Type Cookie Date ETag Expect Expires Forwarded Host If-Match
    If-Modified-Since If-None-Match If-Range If-Unmodified-Since Keep-Alive Last-Modified Link
    Location Origin Pragma Range Referer Retry-After Sec-WebSocket-Accept Sec-WebSocket-Extensions
    Sec-WebSocket-Key Sec-WebSocket-Protocol Sec-WebSocket-Version Server Set-Cookie SOAPAction TE
    Trailer Transfer-Encoding Upgrade User-Agent Vary Via WWW-Authenticate X-Forwarded-For
    X-Forwarded-Host X-Forwarded-Proto X-Requested-With
"""


def directives() -> Iterator[str]:
    """Yields the lines for the global section."""
    return (f"h1-case-adjust {name.lower()} {name}" for name in (*_NAMES.split(), CALLER_HEADER))
