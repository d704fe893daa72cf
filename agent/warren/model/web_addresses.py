"""Hosts and paths as routes have them: cleaned, so that one address has one spelling, and refused.

Users write `Shop.Example.` or `bücher.example`; clients send `shop.example` and its ASCII form.
What cannot be cleaned stays as it was written, and is refused in its own words.
"""

import re
import unicodedata
from urllib.parse import quote, urlsplit

ANY_HOST = "*"
"""The host of a catch-all route."""
_LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
_HOST = re.compile(rf"(\*\.)?{_LABEL}(\.{_LABEL})*")
_HOST_MAX = 253
_PATH = re.compile(r"/([\w.~!$&'()*+,;=:@/-]|%[0-9A-Fa-f]{2})*", re.ASCII)
_NAMES = {
    "header": re.compile(r"[0-9A-Za-z-]+"),
    "response header": re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+"),
    "cookie": re.compile(r"[0-9A-Za-z_.-]+"),
}
"""Of requests, edge nodes drop headers with any other character: programs take `X_A` for `X-A`."""
_SCHEMES = ("http", "https")


def clean_host(text: str) -> str:
    """In lower case, without the dot of the root, and as DNS has it: `xn--bcher-kva.example`."""
    labels = unicodedata.normalize("NFKC", text.strip()).lower().removesuffix(".").split(".")
    try:
        host = ".".join(map(_ascii, labels))
    except UnicodeError:
        return text
    return host if host == ANY_HOST or _HOST.fullmatch(host) else text


def _ascii(label: str) -> str:
    return label if label.isascii() else f"xn--{label.encode('punycode').decode()}"


def patterns_for(host: str) -> tuple[str, ...]:
    """Return the route hosts that can serve requests for `host`, in order of precedence."""
    if host == ANY_HOST:
        return (host,)
    if host.startswith("*.") or "." not in host:
        return (host, ANY_HOST)
    return (host, f"*.{host.partition('.')[2]}", ANY_HOST)


def refuse_host(text: str) -> str | None:
    """Why no client can ask for it, and what to write instead; None: one can."""
    host = clean_host(text)
    if host == ANY_HOST or (_HOST.fullmatch(host) and len(host) <= _HOST_MAX):
        return None
    host = text.strip().lower()
    if "{{" in text:
        return f"{text!r} is a template: use ansible-playbook deploy-service.yml"
    if "://" in text or "/" in text:
        return _refuse_address(text)
    names = re.split(r"[,;\s]+", host)
    if len(names) > 1 and all(_HOST.fullmatch(clean_host(name)) for name in names):
        return f"{text!r} is more than one name: write a route for each"
    name, colon, port = host.rpartition(":")
    if colon and port.isdecimal() and _HOST.fullmatch(name):
        return f"{text!r} has a port, and routes are for 80 and 443: write {name}"
    return f"{text!r} is not the name of a host, such as shop.example or *.shop.example"


def _refuse_address(text: str) -> str:
    try:
        parts = urlsplit(text if "://" in text else f"//{text}")
        host, path = clean_host(parts.hostname or ""), parts.path
    except ValueError:
        host, path = "", ""
    if not _HOST.fullmatch(host):
        return f"{text!r} is not the name of a host, such as shop.example"
    more = f" and path: {clean_path(path)}" if path.strip("/") else ""
    return f"{text!r} is an address: write host: {host}{more}"


def clean_path(text: str) -> str:
    """Without the / at its end, which makes no difference to whole segments."""
    return text.rstrip("/") or "/" if text.startswith("/") else text


def refuse_path(text: str) -> str | None:
    """Why no request has it, and what to write instead; None: one can."""
    if not text.startswith("/"):
        return f"{text!r} does not begin with /: write /{text}"
    if "?" in text or "#" in text:
        return f"{text!r} has more than a path: write {re.split('[?#]', text)[0]}"
    if "//" in text or {".", ".."} & set(text.split("/")):
        return f"{text!r} has empty or dotted segments, which clients do not send"
    if "*" in text:
        return f"{text!r} has a *: write {clean_path(text.partition('*')[0])} for all below it"
    if not _PATH.fullmatch(text):
        return f"{text!r} is not a path as clients send it: write {quote(text, safe='/%:@+,;=')}"
    return None


def parts_of(url: str) -> tuple[str, str, str]:
    """Scheme, host and path, cleaned. Of one that was not refused."""
    parts = urlsplit(url)
    return parts.scheme, clean_host(parts.hostname or ""), clean_path(parts.path or "/")


def refuse_url(text: str) -> str | None:
    """Why a client cannot be sent there; None: it can."""
    try:
        parts = urlsplit(text)
        host, _ = parts.hostname or "", parts.port
    except ValueError:
        host, parts = "", urlsplit("")
    is_host = refuse_host(host) is None and not host.startswith("*")
    if parts.scheme in _SCHEMES and is_host and re.fullmatch(r"[!-~]+", text):
        return None
    return f"{text!r} is not an address, such as https://shop.example"


def refuse_token(text: str, what: str) -> str | None:
    """Why it is not the name of a header or a cookie; None: it is."""
    if _NAMES[what].fullmatch(text):
        return None
    instead = re.sub(r"[^0-9A-Za-z]+", "-", text).strip("-") or "X-Canary"
    return f"{text!r} is not the name of a {what}: write letters, digits and hyphens ({instead})"
