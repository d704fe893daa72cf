"""Converts the short forms of a port in a manifest: `target: 8000-8100` and `protocol: http`."""

import re
from collections.abc import Mapping

from warren.model.errors import InvalidInput
from warren.model.proxies import AppProtocol

_RANGE = re.compile(r"\s*([0-9]{1,9})\s*-\s*([0-9]{1,9})\s*")
_NONE = (None, 0, "0")
_APP_PROTOCOLS = {
    **{each.value: each.value for each in AppProtocol},
    **dict.fromkeys(("h2", "h2c", "http/2", "kubernetes.io/h2c"), AppProtocol.HTTP2.value),
    **dict.fromkeys(("http1", "http/1", "http/1.1"), AppProtocol.HTTP.value),
}
PROTOCOLS = ("tcp", "udp", "http", "http2", "grpc")
"""The documented values of `protocol`. The last three mean TCP with that application protocol."""


def expand(entries: Mapping[str, object], path: str) -> dict[str, object]:
    """Returns the keys of a port with ranges written as `target`, `target_end` and `published`."""
    found = _with_protocols(entries, path)
    if found.get("address") == "0.0.0.0":  # Docker's spelling of the default.
        del found["address"]
    targets, published = (_range(found, key, path) for key in ("target", "published"))
    if targets and found.get("target_end"):
        raise InvalidInput("cannot be combined with a range in target", path=f"{path}.target_end")
    if published and len(published) != len(targets or range(1)):
        message = f"{found['published']} and target {found.get('target')} differ in size"
        raise InvalidInput(message, path=f"{path}.published")
    if targets and len(targets) > 1 and not published and found.get("published") not in _NONE:
        message = f"must be a range of {len(targets)} ports, like target, such as {found['target']}"
        raise InvalidInput(message, path=f"{path}.published")
    if targets:
        found |= {"target": targets[0], "target_end": targets[-1] if len(targets) > 1 else 0}
    if published:
        found["published"] = published[0]
    return found


def contract(written: dict[str, object]) -> dict[str, object]:
    """Returns the keys of a port with the application protocol written as its `protocol`."""
    found = dict(written)
    app = found.pop("app_protocol", "tcp")
    if app == "tcp":
        return found
    return {**found, "protocol": app} if found.get("protocol", "tcp") == "tcp" else written


def app_protocol(value: object) -> str | None:
    """Returns the name of the application protocol in any accepted spelling, or None."""
    return _APP_PROTOCOLS.get(_word(value))


def _with_protocols(entries: Mapping[str, object], path: str) -> dict[str, object]:
    """Splits `protocol: http` into the transport and the application protocol."""
    found = dict(entries)
    given, long_form = found.get("protocol"), app_protocol(found.get("app_protocol"))
    if long_form is not None:
        found["app_protocol"] = long_form
    if not isinstance(given, str) or _word(given) in ("tcp", "udp"):
        return found
    app = app_protocol(given)
    if app is None:
        hint = "; use tcp for a port with its own TLS" if _word(given) in ("https", "tls") else ""
        message = f"{given[:60]!r} is not one of {', '.join(PROTOCOLS)}{hint}"
        raise InvalidInput(message, path=f"{path}.protocol")
    if found.get("app_protocol") not in (None, app):
        raise InvalidInput(f"contradicts protocol {app}: remove it", path=f"{path}.app_protocol")
    return {**found, "protocol": "tcp", "app_protocol": app}


def _word(value: object) -> str:
    return value.strip().lower() if isinstance(value, str) else ""


def _range(entries: Mapping[str, object], key: str, path: str) -> range | None:
    text = entries.get(key)
    match = _RANGE.fullmatch(text) if isinstance(text, str) else None
    if match is None:
        return None
    first, last = int(match[1]), int(match[2])
    if not 1 <= first <= last <= 65535:
        message = f"{text} is not an ascending range between 1 and 65535, such as 8000-8100"
        raise InvalidInput(message, path=f"{path}.{key}")
    return range(first, last + 1)
