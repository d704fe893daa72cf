"""Reads the sites that caddy-docker-proxy would create from labels, if they only forward."""

import re
from collections.abc import Iterator, Sequence

from warren.compose.converting import names
from warren.compose.converting.proxies.containers import Container
from warren.compose.converting.proxies.routers import Match, Router, Unconvertible
from warren.compose.converting.proxies.settings import Settings
from warren.model.web_addresses import ANY_HOST, clean_host

_UPSTREAMS = re.compile(r"\{\{\s*upstreams\s*(https?|h2c)?\s*([0-9]+)?\s*\}\}")
_ADDRESS = re.compile(r"(?:(https?)://)?([^:/]*)(?::(80|443))?")
_PROTOCOLS = {"https": "https", "h2c": "h2"}
_HARMLESS = ("header", "log", "tls", "reverse_proxy")


def is_proxy(container: Container) -> bool:
    """Returns True for caddy-docker-proxy."""
    return container.image == "caddy-docker-proxy" or container.words[-1:] == ["docker-proxy"]


def routers(proxy: Container | None, containers: Sequence[Container]) -> Iterator[Router]:
    """Yields a router for each address of each site."""
    for container in containers:
        for name, site in container.labels.sections().items():
            is_site = re.fullmatch(r"caddy(_[0-9]+)?", name) and not site.get("", "").startswith(
                "("
            )
            for address in site.get("", "").replace(",", " ").split() if is_site else ():
                router = Router(
                    title=f"site {address}", source=container.labels_path, service=container.key
                )
                try:
                    _fill(router, address, site, container)
                    _read_proxy(router, proxy)
                except Unconvertible as error:
                    router.refusal, router.is_guard = str(error), True
                yield router


def _fill(router: Router, address: str, site: Settings, container: Container) -> None:
    found = _ADDRESS.fullmatch(address)
    router.matches = [Match(host=clean_host(found[2]) if found and found[2] else ANY_HOST)]
    if found is None:
        raise Unconvertible("its address is not a host name on port 80 or 443")
    router.serves_http = found[1] == "http" or found[3] == "80"
    router.serves_https = not router.serves_http
    directives = {re.sub(r"^[0-9]+_", "", name): each for name, each in site.sections().items()}
    upstreams = _UPSTREAMS.fullmatch(directives.get("reverse_proxy", Settings()).get("", ""))
    if upstreams is None or len(directives) != len(site.sections()):
        raise Unconvertible("only a site with one reverse_proxy: {{upstreams PORT}} is converted")
    router.port = int(upstreams[2] or (443 if upstreams[1] == "https" else 80))
    if upstreams[1] in _PROTOCOLS:
        router.options["protocol"] = _PROTOCOLS[upstreams[1]]
    for name, options in directives.items():
        if name == "encode":
            router.options["compression"] = True
        elif name in ("basicauth", "basic_auth") and not options.get(""):
            secret = names.project_scoped(container.project, f"{container.key}-users")
            router.require_users(secret, _users(container, options))
        elif name not in _HARMLESS or options.under("client_auth"):
            raise Unconvertible(f"its directive {name} may restrict access")
        elif name != "reverse_proxy" or len(options) > 1:
            router.notes.append(f"loses the options of its directive {name}")


def _read_proxy(router: Router, proxy: Container | None) -> None:
    if proxy is None:
        return
    proxy.restrict_to_own_addresses(router)
    if "caddyfile" in " ".join((*proxy.environment, *proxy.words)).lower():
        raise Unconvertible(f"the Caddyfile of {proxy.key} is not converted")


def _users(container: Container, options: Settings) -> Iterator[str]:
    """Yields htpasswd lines. The names come from the labels as written, to keep their case."""
    deployed = (container.compose.get("deploy") or {}).get("labels") or {}
    written = [*(container.compose.get("labels") or {}), *deployed]
    for user, value in options.items():
        keys = (key for key in written if key.lower().endswith(f"auth.{user}"))
        if user:
            yield f"{next(keys, user)[-len(user) :]}:{value}"
