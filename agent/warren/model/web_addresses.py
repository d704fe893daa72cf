"""Normalizes and validates the hosts, paths and URLs of routes.

Users write `Shop.Example.` or `bücher.example`, while clients send `shop.example` or the ASCII
form, so each address is normalized to one spelling. Text that cannot be normalized is left
unchanged, so that the error quotes what the user wrote.
"""

import re
import unicodedata
from urllib.parse import quote, urlsplit

ANY_HOST = "*"
"""The host of a catch-all route."""
PATH_END = "?"
"""The text that marks the end of a path in a lookup. A path cannot contain a question mark."""
_LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
_HOST = re.compile(rf"(\*\.)?{_LABEL}(\.{_LABEL})*")
_HOST_MAX = 253
_PATH = re.compile(r"/([\w.~!$&'()*+,;=:@/-]|%[0-9A-Fa-f]{2})*", re.ASCII)
_NAMES = {
    "header": re.compile(r"[0-9A-Za-z-]+"),
    "response header": re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+"),
    "cookie": re.compile(r"[0-9A-Za-z_.-]+"),
}
"""The valid names for each kind of token.

Ingress nodes drop request headers with other characters, because programs confuse `X_A` with `X-A`.
"""
_SCHEMES = ("http", "https")


def clean_host(text: str) -> str:
    """Returns the host in lower case, without a trailing dot, in ASCII: `xn--bcher-kva.example`."""
    labels = unicodedata.normalize("NFKC", text.strip()).lower().removesuffix(".").split(".")
    try:
        host = ".".join(map(_ascii, labels))
    except UnicodeError:
        return text
    return host if host == ANY_HOST or _HOST.fullmatch(host) else text


def _ascii(label: str) -> str:
    return label if label.isascii() else f"xn--{label.encode('punycode').decode()}"


def patterns_for(host: str) -> tuple[str, ...]:
    """Returns the route hosts that can serve requests for `host`, in order of precedence."""
    if host == ANY_HOST:
        return (host,)
    if host.startswith("*.") or "." not in host:
        return (host, ANY_HOST)
    return (host, f"*.{host.partition('.')[2]}", ANY_HOST)


def refuse_host(text: str) -> str | None:
    """Returns an error message with a suggestion for an invalid host, or None."""
    host = clean_host(text)
    if host == ANY_HOST or (_HOST.fullmatch(host) and len(host) <= _HOST_MAX):
        return None
    host = text.strip().lower()
    if "{{" in text:
        return f"{text!r} is a template; deploy it with warren playbook deploy-service"
    if "://" in text or "/" in text:
        return _url_as_host_error(text)
    names = re.split(r"[,;\s]+", host)
    if len(names) > 1 and all(_HOST.fullmatch(clean_host(name)) for name in names):
        return f"{text!r} contains several host names; add a route for each"
    name, colon, port = host.rpartition(":")
    if colon and port.isdecimal() and _HOST.fullmatch(name):
        return f"{text!r} has a port, but routes always use ports 80 and 443; use {name}"
    return f"{text!r} is not a host name, such as shop.example or *.shop.example"


def _url_as_host_error(text: str) -> str:
    try:
        parts = urlsplit(text if "://" in text else f"//{text}")
        host, path = clean_host(parts.hostname or ""), parts.path
    except ValueError:
        host, path = "", ""
    if not _HOST.fullmatch(host):
        return f"{text!r} is not a host name, such as shop.example"
    more = f" and path: {clean_path(path)}" if path.strip("/") else ""
    return f"{text!r} is a URL; use host: {host}{more}"


def clean_path(text: str) -> str:
    """Returns the path without a trailing /, which does not affect matching by segment."""
    return text.rstrip("/") or "/" if text.startswith("/") else text


def refuse_path(text: str) -> str | None:
    """Returns an error message with a suggestion for an invalid path, or None."""
    if not text.startswith("/"):
        return f"{text!r} does not start with /; use /{text}"
    if "?" in text or "#" in text:
        return f"{text!r} contains a query or fragment; use {re.split('[?#]', text)[0]}"
    if "//" in text or {".", ".."} & set(text.split("/")):
        return f"{text!r} has empty or dot segments, which clients do not send"
    if "*" in text:
        return (
            f"{text!r} contains a *; use {clean_path(text.partition('*')[0])} to match all paths "
            "below it"
        )
    if not _PATH.fullmatch(text):
        return (
            f"{text!r} has characters that must be percent-encoded; use "
            f"{quote(text, safe='/%:@+,;=')}"
        )
    return None


def parts_of(url: str) -> tuple[str, str, str]:
    """Returns the normalized scheme, host and path of a URL that has passed validation."""
    parts = urlsplit(url)
    return parts.scheme, clean_host(parts.hostname or ""), clean_path(parts.path or "/")


def refuse_url(text: str) -> str | None:
    """Returns an error message for an invalid redirect URL, or None."""
    try:
        parts = urlsplit(text)
        host, _ = parts.hostname or "", parts.port
    except ValueError:
        host, parts = "", urlsplit("")
    is_host = refuse_host(host) is None and not host.startswith("*")
    if parts.scheme in _SCHEMES and is_host and re.fullmatch(r"[!-~]+", text):
        return None
    return f"{text!r} is not a valid URL, such as https://shop.example"


def refuse_token(text: str, what: str) -> str | None:
    """Returns an error message for an invalid header or cookie name, or None."""
    if _NAMES[what].fullmatch(text):
        return None
    instead = re.sub(r"[^0-9A-Za-z]+", "-", text).strip("-") or "X-Canary"
    return f"{text!r} is not a valid {what} name; use letters, digits and hyphens ({instead})"


def segment_prefixes(path: str) -> tuple[str, str]:
    """Returns the prefixes that match `/api/x` and `/api`, but not `/apix`."""
    return f"{path.rstrip('/')}/", path.rstrip("/") + PATH_END
