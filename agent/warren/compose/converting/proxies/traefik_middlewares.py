"""Converts Traefik's middlewares to route keys.

A middleware that is not known to be harmless counts as an access restriction, so its router is
refused.
"""

import math
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from urllib.parse import urlsplit

from warren.compose import quantities
from warren.compose.converting import names
from warren.compose.converting.proxies.containers import Container
from warren.compose.converting.proxies.routers import Router, Unconvertible
from warren.compose.converting.proxies.settings import Settings
from warren.model.records import dataclass

_HARMLESS = ("circuitbreaker", "contenttype", "errors", "grpcweb", "inflightconn", "inflightreq")
_DIVERTING = ("addprefix", "redirectregex", "replacepath", "replacepathregex", "stripprefixregex")
_CHAIN_MAX = 100
_FLAG_HEADERS = {
    "framedeny": ("X-Frame-Options", "DENY"),
    "contenttypenosniff": ("X-Content-Type-Options", "nosniff"),
    "browserxssfilter": ("X-XSS-Protection", "1; mode=block"),
}
_TEXT_HEADERS = {
    "customframeoptionsvalue": "X-Frame-Options",
    "custombrowserxssvalue": "X-XSS-Protection",
    "contentsecuritypolicy": "Content-Security-Policy",
    "contentsecuritypolicyreportonly": "Content-Security-Policy-Report-Only",
    "referrerpolicy": "Referrer-Policy",
    "featurepolicy": "Feature-Policy",
    "permissionspolicy": "Permissions-Policy",
}
_HOP_HEADERS = ("connection", "content-length", "keep-alive", "te", "transfer-encoding", "upgrade")
_OTHER_HEADER_KEYS = re.compile(r"custom(request|response)headers|sts|forcests|ssl|hostsproxy")


@dataclass(frozen=True, slots=True, kw_only=True)
class Middlewares:
    """The middlewares that routers can refer to."""

    defined: Mapping[str, Settings | None]
    """The definitions by name and provider, such as `auth@docker`. None if they differ."""
    containers: Sequence[Container]
    proxy: Container | None

    def apply(self, router: Router, references: Iterable[str], provider: str) -> None:
        """Adds the middlewares to the router. Raises Unconvertible for a lost restriction."""
        waiting = [qualified(name, provider) for name in references]
        for _ in range(_CHAIN_MAX):
            if not waiting:
                return
            reference = waiting.pop(0)
            name, _, origin = reference.partition("@")
            if reference not in self.defined:
                raise Unconvertible(
                    f"middleware {reference.removesuffix('@docker')} may restrict access, and is "
                    "not defined in this project: define it in the labels"
                )
            if (definition := self.defined[reference]) is None:
                raise Unconvertible(f"middleware {name} has several different definitions")
            for kind, options in definition.sections().items():
                if kind == "chain":
                    waiting[:0] = (qualified(n, origin) for n in options.listed("middlewares"))
                else:
                    self._apply(router, name, kind, options)
        raise Unconvertible("its chain of middlewares has no end")

    def _apply(self, router: Router, name: str, kind: str, options: Settings) -> None:
        if kind == "basicauth":
            self._basic_auth(router, name, options)
        elif kind == "forwardauth":
            self._forward_auth(router, name, options)
        elif kind == "redirectscheme" or _redirects_to_https(kind, options):
            if options.get("scheme") != "http":
                router.redirect_to_https()
        elif kind in _RULES:
            _RULES[kind](router, options)
        elif kind in (*_HARMLESS, *_DIVERTING):
            router.is_diverted |= kind in _DIVERTING
            router.notes.append(f"loses middleware {name}, because routes have no {kind}")
        elif kind != "retry":  # Edge nodes always retry.
            raise Unconvertible(f"middleware {name} may restrict access, and routes have no {kind}")

    def _basic_auth(self, router: Router, name: str, options: Settings) -> None:
        if options.get("headerfield"):
            raise Unconvertible(f"routes cannot pass the user in a header, as {name} does")
        lines = options.listed("users")
        if path := options.get("usersfile"):
            data = ((self.proxy and self.proxy.files(path)) or {}).get(path)
            if data is None:
                raise Unconvertible(f"the users of {name} are in {path}, which cannot be read here")
            lines += data.decode("utf-8-sig", errors="replace").splitlines()
        project = self.containers[0].project
        router.require_users(names.project_scoped(project, f"{name}-users"), lines)
        if options.flag("removeheader"):
            router.set_header("request_headers", "Authorization", None)

    def _forward_auth(self, router: Router, name: str, options: Settings) -> None:
        others = (each for each in self.containers if each != self.proxy)
        found = service_at(options.get("address", ""), others)
        if found is None or not options["address"].startswith("http://"):
            raise Unconvertible(f"{name} does not ask a service of this project over plain HTTP")
        if options.get("authresponseheadersregex") or "forward_auth" in router.options:
            raise Unconvertible(f"routes have one forward_auth, with a list of headers ({name})")
        (container, port), url = found, urlsplit(options["address"])
        headers = list({n.lower(): n for n in options.listed("authresponseheaders")}.values())
        router.auth_service = container.key
        router.options["forward_auth"] = {
            "service": names.project_scoped(container.project, container.key),
            "port": port,
            "path": f"{url.path or '/'}?{url.query}".removesuffix("?"),
            **({"headers": headers} if headers else {}),
        }


def qualified(reference: str, provider: str) -> str:
    """Returns a name with its provider. All labels count as the provider `docker`."""
    name, _, origin = reference.lower().partition("@")
    return f"{name}@{'docker' if origin == 'swarm' else origin or provider}"


def service_at(url: str, containers: Iterable[Container]) -> tuple[Container, int] | None:
    """Returns the service and port that a URL refers to, or None if it is not in the project."""
    try:
        parts = urlsplit(url)
        port = parts.port or (443 if parts.scheme == "https" else 80)
    except ValueError:
        return None
    return next(((each, port) for each in containers if parts.hostname in each.host_names), None)


def _redirects_to_https(kind: str, options: Settings) -> bool:
    is_any_url = re.fullmatch(r"\^?http:\\?/\\?/\(\.[*+]\)\$?", options.get("regex", ""))
    is_same_url = re.fullmatch(r"https://\$\{?1\}?", options.get("replacement", ""))
    return kind == "redirectregex" and bool(is_any_url and is_same_url)


def _allowlist(router: Router, options: Settings) -> None:
    if options.number("ipstrategy.depth") or options.listed("ipstrategy.excludedips"):
        raise Unconvertible(
            "its IP allowlist has an ipStrategy: remove that, and set the cluster's trusted_proxies"
        )
    router.allow(options.listed("sourcerange"))


def _strip_prefix(router: Router, options: Settings) -> None:
    router.stripped += options.listed("prefixes")


def _compress(router: Router, options: Settings) -> None:
    if options.flag("", default=True):
        router.options["compression"] = True


def _buffering(router: Router, options: Settings) -> None:
    if (size := options.number("maxrequestbodybytes")) > 0:
        router.options["max_body_size"] = f"{size}B"


def _rate_limit(router: Router, options: Settings) -> None:
    """Keeps the average rate, over a period that is long enough for one burst."""
    average, period = options.number("average"), options.get("period") or "1"
    if average <= 0:
        return
    try:
        seconds = int(period) if period.isdecimal() else quantities.nanoseconds(period) / 1e9
    except ValueError:
        raise Unconvertible(f"the period {period} of its rate limit is not a duration") from None
    rate = average / max(seconds, 0.001)
    per = min(math.ceil(max(average, options.number("burst")) / rate - 1e-9), 3600)
    requests = min(max(round(rate * per), 1), 1_000_000)
    router.options["rate_limit"] = {"requests": requests, "per": f"{per}s"}
    if options.under("sourcecriterion"):
        router.notes.append("limits the rate of each client address, not by sourceCriterion")


def _headers(router: Router, options: Settings) -> None:
    if options.listed("allowedhosts"):
        raise Unconvertible("routes have no allowedHosts: name the hosts in the rule")
    for key, (name, value) in _FLAG_HEADERS.items():
        if options.flag(key):
            router.set_header("response_headers", name, value)
    for key, name in _TEXT_HEADERS.items():
        if options.get(key):
            router.set_header("response_headers", name, " ".join(options[key].split()))
    for kind in ("request", "response"):
        for name, value in options.under(f"custom{kind}headers").items():
            if name and name not in _HOP_HEADERS:
                router.set_header(f"{kind}_headers", name, value or None)
    if (seconds := options.number("stsseconds")) > 0:
        flags = {"include_subdomains": "stsincludesubdomains", "preload": "stspreload"}
        chosen = {name: True for name, key in flags.items() if options.flag(key)}
        router.options["hsts"] = {"max_age": f"{seconds}s", **chosen}
    if options.flag("sslredirect"):
        router.redirect_to_https()
    keys = {key.partition("[")[0] for key in options.sections()} - {*_FLAG_HEADERS, *_TEXT_HEADERS}
    if lost := sorted(key for key in keys if not _OTHER_HEADER_KEYS.match(key)):
        router.notes.append(f"loses the header options {', '.join(lost)}")


_RULES: Mapping[str, Callable[[Router, Settings], None]] = {
    "buffering": _buffering,
    "compress": _compress,
    "headers": _headers,
    "ipallowlist": _allowlist,
    "ipwhitelist": _allowlist,
    "ratelimit": _rate_limit,
    "stripprefix": _strip_prefix,
}
