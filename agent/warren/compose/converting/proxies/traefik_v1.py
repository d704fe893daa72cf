"""Translates the labels and settings of Traefik 1 to those of later versions."""

import re
from collections.abc import Iterator

from warren.compose.converting.proxies.settings import Settings

_OWN = re.compile(r"(?:([^.]+)\.)?(frontend\..+|port|protocol)")
_SECTIONS = ("http", "tcp", "udp", "backend", "docker", "frontend")
_MIDDLEWARES = {
    "auth.basic": "basicauth.users",
    "auth.basic.": "basicauth.",
    "auth.headerfield": "basicauth.headerfield",
    "auth.removeheader": "basicauth.removeheader",
    "auth.forward.": "forwardauth.",
    "auth.": "digestauth.",
    "whitelistsourcerange": "ipallowlist.sourcerange",
    "whitelist.sourcerange": "ipallowlist.sourcerange",
    "redirect.entrypoint": "redirectscheme.entrypoint",
    "redirect.regex": "redirectregex.regex",
    "redirect.replacement": "redirectregex.replacement",
    "headers.": "headers.",
    "errors.": "errors.",
    "passtls": "passtlsclientcert.",
}
"""The new key for each key, or start of a key, of a frontend or an entry point."""


def has_labels(labels: Settings) -> bool:
    """Returns True if any label below `traefik` is one of version 1."""
    return bool(_segments(labels))


def labels(old: Settings, key: str) -> Settings:
    """Returns the labels below `traefik` of the service `key`, with one router per segment."""
    found = Settings({"enable": old["enable"]} if "enable" in old else {})
    segments = _segments(old)
    default = segments.pop("", Settings())
    for segment, own in (segments or {"": default}).items():
        name = f"{key}-{segment}".rstrip("-").lower().replace(".", "-")
        found.update(_router(name, Settings(default | own), old.under("backend")))
    return found


def static(old: Settings) -> Settings:
    """Returns the static configuration. The middlewares of entry points are under `v1`."""
    found = Settings(
        {f"providers.docker.{k}".rstrip("."): v for k, v in old.under("docker").items()}
    )
    if domain := old.get("docker.domain"):
        found["providers.docker.defaultrule"] = f"Host(`{{{{ .V1Name }}}}.{domain}`)"
    defaults = old.listed("defaultentrypoints") or ["http"]
    for name, entry in (old.sections("entrypoints") or {"http": Settings(address=":80")}).items():
        found[f"entrypoints.{name}.address"] = entry.get("address", "")
        found[f"entrypoints.{name}.asdefault"] = str(name in defaults)
        if entry.under("tls"):
            found[f"entrypoints.{name}.http.tls"] = "true"
        if any(key.startswith(("tls.clientca", "ca")) for key in entry):
            found[f"entrypoints.{name}.http.tls.options"] = "clientCA"
        if options := dict(_middlewares(entry)):
            found[f"entrypoints.{name}.http.middlewares"] = f"{name}@file"
            found.update({f"v1.http.middlewares.{name}.{k}": v for k, v in options.items()})
    return found


def _segments(old: Settings) -> dict[str, Settings]:
    found: dict[str, Settings] = {}
    for key, value in old.items():
        if (own := _OWN.fullmatch(key)) and own[1] not in _SECTIONS:
            found.setdefault(own[1] or "", Settings())[own[2]] = value
    return found


def _router(name: str, own: Settings, backend: Settings) -> Iterator[tuple[str, str]]:
    router, balancer = f"http.routers.{name}", f"http.services.{name}.loadbalancer"
    frontend = own.under("frontend")
    rule, options = _rule(frontend.get("rule", ""))
    options.update(_middlewares(frontend))
    if size := backend.get("buffering.maxrequestbodybytes"):
        options["buffering.maxrequestbodybytes"] = size
    for rates in list(frontend.sections("ratelimit.rateset").values())[:1]:
        options.update({f"ratelimit.{key}": value for key, value in rates.items()})
    yield f"{router}.service", name
    yield f"{router}.rule", rule
    yield f"{router}.priority", frontend.get("priority", "")
    yield f"{router}.entrypoints", frontend.get("entrypoints", "")
    yield f"{balancer}.server.port", own.get("port", "")
    yield f"{balancer}.server.scheme", own.get("protocol", "")
    if backend.flag("loadbalancer.stickiness") or backend.flag("loadbalancer.sticky"):
        yield f"{balancer}.sticky", "true"
    if options:
        yield f"{router}.middlewares", name
        yield from ((f"http.middlewares.{name}.{key}", value) for key, value in options.items())


def _rule(old: str) -> tuple[str, dict[str, str]]:
    """Returns the rule for `Host:a,b;PathPrefixStrip:/c`, and the middlewares that it implies."""
    conditions, options = [], {}
    for part in filter(str.strip, old.split(";")):
        name, _, text = (each.strip() for each in part.partition(":"))
        if name.lower() in ("addprefix", "replacepath", "replacepathregex"):
            options[name.lower()] = text
            continue
        if name.lower().endswith("strip"):
            name, options["stripprefix.prefixes"] = name[: -len("strip")], text
        values = ",".join(f"`{value.strip()}`" for value in text.split(","))
        conditions.append(f"{name}({values})")
    return " && ".join(conditions), options


def _middlewares(old: Settings) -> Iterator[tuple[str, str]]:
    for key, value in old.items():
        if not value or value.lower() == "false":
            continue
        if custom := re.fullmatch(r"headers\.custom(request|response)headers", key):
            for name, _, text in (each.partition(":") for each in value.split("||")):
                yield f"{custom[0]}.{name.strip().lower()}", text.strip()
        elif key == "compress":
            yield key, value
        elif key in _MIDDLEWARES:
            yield _MIDDLEWARES[key], value
        elif start := next((s for s in _MIDDLEWARES if _starts(key, s)), ""):
            yield _MIDDLEWARES[start] + key.removeprefix(start), value


def _starts(key: str, start: str) -> bool:
    return key.startswith(start if _MIDDLEWARES[start].endswith(".") else f"{start}[")
