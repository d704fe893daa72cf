"""Reads the routers that Traefik would create from a project's labels and from its own files."""

import re
from collections.abc import Iterator, Mapping, Sequence

from warren.compose.converting import names
from warren.compose.converting.proxies import traefik_rules, traefik_v1
from warren.compose.converting.proxies.containers import Container
from warren.compose.converting.proxies.routers import (
    LOOPBACK,
    LOOPBACK_NOTE,
    RESTRICTIONS,
    Match,
    Router,
    Unconvertible,
)
from warren.compose.converting.proxies.settings import Settings
from warren.compose.converting.proxies.traefik_middlewares import (
    Middlewares,
    qualified,
    service_at,
)
from warren.compose.converting.proxies.traefik_proxy import EntryPoint, Traefik
from warren.model import port_spans
from warren.model.records import dataclass
from warren.model.web_addresses import ANY_HOST

_KINDS = ("http", "tcp", "udp")
_NO_SERVICE = "noop@internal"
_PROTOCOLS = {"https": "https", "h2c": "h2"}


@dataclass(frozen=True, slots=True, kw_only=True)
class _Source:
    """The labels of one service, or the proxy's files."""

    container: Container
    settings: Settings
    provider: str = "docker"


def routers(
    proxy: Traefik, containers: Sequence[Container], neighbors: Sequence[Container] = ()
) -> list[Router]:
    """Returns the routers for the containers. `neighbors` only contribute middlewares."""
    sources = [_Source(container=each, settings=_labels(proxy, each)) for each in containers]
    shared = [_Source(container=each, settings=_labels(proxy, each)) for each in neighbors]
    if proxy.container is not None:
        files = _Source(container=proxy.container, settings=proxy.dynamic, provider="file")
        sources.append(files)
    reader = _Reader(proxy, containers, [*shared, *sources])
    return [router for source in sources for router in reader.read(source)]


def _labels(proxy: Traefik, container: Container) -> Settings:
    """Returns the labels below `traefik`, or nothing if Traefik does not expose the service."""
    labels = container.labels.under("traefik")
    is_default = proxy.provider.flag("exposedbydefault", default=True)
    if not labels.flag("enable", default=is_default) or not _meets_constraints(proxy, container):
        return Settings()
    has_sections = any(labels.under(kind) for kind in _KINDS)
    if traefik_v1.has_labels(labels) and (proxy.is_v1 or not has_sections):
        labels = traefik_v1.labels(labels, container.key)
    elif proxy.is_v1:
        labels = Settings({key: value for key, value in labels.items() if key == "enable"})
    has_routers = any(labels.under(f"{kind}.routers") for kind in _KINDS)
    is_meant = labels.under("http.services") or container.tcp_ports or labels.flag("enable")
    if not has_routers and is_meant and proxy.provider.get("defaultrule"):
        labels[f"http.routers.{names.label(container.key)}.rule"] = ""
    return labels


def _meets_constraints(proxy: Traefik, container: Container) -> bool:
    """Evaluates the provider's constraints. A condition other than `Label` is never met."""
    if not (constraints := proxy.provider.get("constraints")):
        return True
    labels = container.labels
    if proxy.is_v1:
        return constraints.removeprefix("tag==") in labels.listed("traefik.tags")
    try:
        alternatives = traefik_rules.parse(constraints)
    except Unconvertible:
        return False
    return any(
        all(
            each.name == "label"
            and (labels.get(each.values[0].lower()) == each.values[-1]) is not each.is_negated
            for each in conditions
        )
        for conditions in alternatives
    )


class _Reader:
    """Converts routers, with the services and middlewares that any source defines."""

    def __init__(
        self, proxy: Traefik, containers: Sequence[Container], sources: Sequence[_Source]
    ) -> None:
        self._proxy = proxy
        self._containers = containers
        self._sources = sources
        self._middlewares = {
            kind: Middlewares(
                defined=self._unambiguous(f"{kind}.middlewares"),
                containers=containers,
                proxy=proxy.container,
            )
            for kind in _KINDS
        }
        self._services = {kind: self._defined(f"{kind}.services") for kind in _KINDS}

    def _defined(self, section: str) -> Mapping[str, tuple[_Source, Settings]]:
        return {
            f"{name}@{source.provider}": (source, each)
            for source in self._sources
            for name, each in source.settings.sections(section).items()
        }

    def _unambiguous(self, section: str) -> Mapping[str, Settings | None]:
        found: dict[str, Settings | None] = {}
        for source in self._sources:
            for name, each in source.settings.sections(section).items():
                if found.setdefault(f"{name}@{source.provider}", each) != each:
                    found[f"{name}@{source.provider}"] = None
        return found

    def read(self, source: _Source) -> Iterator[Router]:
        """Yields the source's routers, except those for the proxy's dashboard and API."""
        container, is_file = source.container, source.provider == "file"
        for kind in _KINDS:
            for name, options in source.settings.sections(f"{kind}.routers").items():
                reference = options.get("service", "").lower()
                if reference.endswith("@internal") and reference != _NO_SERVICE:
                    continue
                router = Router(
                    title=f"router {name}{'@file' * is_file}",
                    source=f"services.{container.key}" if is_file else container.labels_path,
                    service=container.key,
                    matches=[Match()],
                    serves_https=True,  # Until that is known, a refusal also protects HTTPS.
                    is_guard=bool(options.listed("middlewares")),
                )
                try:
                    self._fill(router, kind, options, source)
                except Unconvertible as error:
                    router.refusal = str(error)
                is_own = self._proxy.container == container and router.service == container.key
                if not is_own or is_file or reference == _NO_SERVICE:
                    yield router

    def _fill(self, router: Router, kind: str, options: Settings, source: _Source) -> None:
        rule = options.get("rule") or (self._default_rule(source) if kind == "http" else "")
        alternatives = traefik_rules.parse(rule if kind != "udp" else "HostSNI(`*`)")
        router.matches = traefik_rules.outline(alternatives)
        router.priority = options.number("priority") or len(rule)
        entry_points = self._proxy.entry_points(options.listed("entrypoints"))
        reachable = [each for each in entry_points if each.published is not None]
        web = [each for each in reachable if each.is_web]
        _set_schemes(router, options, web)
        has_service = options.get("service", "").lower() != _NO_SERVICE
        if has_service:
            self._set_service(router, kind, options.get("service", ""), source)
        if kind == "http":
            self._restrict_by_entry_points(router, options, web)
        self._middlewares[kind].apply(router, options.listed("middlewares"), source.provider)
        router.is_guard = router.is_diverted or any(key in router.options for key in RESTRICTIONS)
        if not has_service:
            _drop(router, alternatives)
            return
        router.matches = traefik_rules.matches(alternatives)
        if kind == "http" and web:
            return
        if options.flag("tls.passthrough") and any(443 in each.ports for each in web):
            _restrict_to_address(router, web)
            router.options["tls"] = "passthrough"
            router.serves_http, router.serves_https = False, True
        elif kind != "http" and reachable and not web:
            _publish(
                router, options, [e for e in reachable if (e.protocol == "udp") is (kind == "udp")]
            )
        elif web:
            raise Unconvertible("routes carry plain TCP only with tls.passthrough on port 443")
        else:
            listed = ", ".join(each.name for each in entry_points)
            raise Unconvertible(
                f"its entry point {listed} is not known to be published on port 80 or 443, and a "
                "route would be open to every client"
            )

    def _default_rule(self, source: _Source) -> str:
        container = source.container
        project, key = container.project.name, container.key
        labels = container.labels | {
            "com.docker.compose.service": key,
            "com.docker.compose.project": project,
        }
        values = {
            ".Name": f"{key}-{project}",
            ".V1Name": f"{key}.{project}".replace("_", "-"),
            ".ContainerName": container.compose.get("container_name") or f"{project}-{key}-1",
        }

        def expand(found: re.Match[str]) -> str:
            label = re.fullmatch(r'index \.Labels \\?"(.*?)\\?"', found[2])
            value = labels.get(label[1].lower(), "") if label else values.get(found[2])
            if value is None:
                raise Unconvertible("it has no rule, and the proxy's defaultRule is too complex")
            return names.label(value) if found[1] else value

        template = self._proxy.provider.get("defaultrule")
        if not template:
            raise Unconvertible("it has no rule: add one, such as Host(`shop.example`)")
        return re.sub(r"\{\{\s*(normalize\s+)?\(?(.*?)\)?\s*\}\}", expand, template)

    def _set_service(self, router: Router, kind: str, reference: str, source: _Source) -> None:
        own = source.settings.sections(f"{kind}.services")
        if not reference and len(own) > 1:
            raise Unconvertible("it does not say which of its container's services it uses")
        name = qualified(reference or next(iter(own), ""), source.provider)
        container, balancer = source.container, Settings()
        if name.endswith(f"@{source.provider}") and name.partition("@")[0] in own:
            balancer = own[name.partition("@")[0]].under("loadbalancer")
        elif name in self._services[kind]:
            defining, service = self._services[kind][name]
            container, balancer = defining.container, service.under("loadbalancer")
        elif reference:  # Traefik names the service of a container without such labels itself.
            container = self._implicit_service(router, name)
        scheme = balancer.get("server.scheme", "")
        router.port = balancer.number("server.port")
        if url := balancer.get("servers[0].url") or balancer.get("server.url"):
            found = service_at(url, self._containers)
            if found is None or "servers[1].url" in balancer:
                raise Unconvertible("it does not lead to one service of this project")
            (container, router.port), scheme = found, url.partition(":")[0]
        if container not in self._containers or (name.endswith("@file") and not url):
            raise Unconvertible("it does not lead to one service of this project")
        router.service = container.key
        router.port = router.port or next(iter(container.tcp_ports), 0)
        if not router.port:
            container.guess_port(router, "loadbalancer.server.port")
        _set_balancer(router, balancer, scheme)

    def _implicit_service(self, router: Router, name: str) -> Container:
        for each in self._containers:
            if name == f"{names.label(f'{each.key}-{each.project.name}')}@docker":
                return each
        router.is_guard = True
        raise Unconvertible(f"its service {name.removesuffix('@docker')} is not in this project")

    def _restrict_by_entry_points(
        self, router: Router, options: Settings, web: Sequence[EntryPoint]
    ) -> None:
        was_guard, router.is_guard = router.is_guard, True
        _restrict_to_address(router, web)
        if router.serves_https:
            inherited = (each.options.get("http.tls.options") for each in web)
            self._check_tls_options(options.get("tls.options") or next(filter(None, inherited), ""))
        shared = dict.fromkeys(n for each in web for n in each.options.listed("http.middlewares"))
        self._middlewares["http"].apply(router, shared, "docker")
        router.is_guard = was_guard

    def _check_tls_options(self, reference: str) -> None:
        name = reference.lower().partition("@")[0] or "default"
        options = self._proxy.dynamic.under(f"tls.options.{name}")
        if options.under("clientauth") or not (options or name == "default"):
            raise Unconvertible(
                f"its TLS options {name} may require client certificates, for which routes have "
                "client_ca_secret"
            )


def _set_schemes(router: Router, options: Settings, web: Sequence[EntryPoint]) -> None:
    secure = [each for each in web if 443 in each.ports or each.options.is_enabled("http.tls")]
    plain = [each for each in web if each not in secure and not options.is_enabled("tls")]
    router.serves_https = bool(secure) or not plain
    router.serves_http = bool(plain)
    if plain and all(map(_redirects, plain)):
        router.redirect_to_https()


def _redirects(entry_point: EntryPoint) -> bool:
    return entry_point.options.is_enabled("http.redirections")


def _drop(router: Router, alternatives: traefik_rules.Alternatives) -> None:
    """Handles a router without a service, which redirects or blocks its requests."""
    is_whole = all(each.name.startswith("host") for found in alternatives for each in found)
    if not router.is_redirect and not (is_whole and router.is_diverted):
        router.is_guard = True
        raise Unconvertible("it keeps requests from every service, which a route cannot do")
    router.matches = []
    if not router.is_redirect:
        router.notes = ["is lost: create the redirect with warren route create --redirect"]


def _set_balancer(router: Router, balancer: Settings, scheme: str) -> None:
    if scheme.lower() in _PROTOCOLS:
        router.options["protocol"] = _PROTOCOLS[scheme.lower()]
    if balancer.is_enabled("sticky") and balancer.flag("sticky.cookie", default=True):
        router.options["affinity"] = "cookie"
    if version := balancer.number("proxyprotocol.version"):
        router.options["proxy_protocol"] = f"v{version}"
    if not balancer.flag("passhostheader", default=True):
        router.notes.append("passes the client's Host header, despite passHostHeader")
    if balancer.under("healthcheck"):
        router.notes.append("loses its health check: give the service a healthcheck")
    if balancer.get("serverstransport"):
        router.notes.append("loses its serversTransport: see task_ca_secret and timeout of routes")


def _restrict_to_address(router: Router, web: Sequence[EntryPoint]) -> None:
    """Keeps the restriction of entry points that are published on one address only."""
    addresses = {str((each.published or {}).get("host_ip") or "").strip("[]") for each in web}
    if not addresses or addresses & {"", "0.0.0.0", "::"}:
        return
    if not all(each == "::1" or port_spans.is_loopback(each) for each in addresses):
        raise Unconvertible(
            f"the proxy listens only on {', '.join(sorted(addresses))}, but edge nodes listen on "
            "all addresses"
        )
    router.allow(LOOPBACK)
    router.notes.append(LOOPBACK_NOTE)


def _publish(router: Router, options: Settings, entry_points: Sequence[EntryPoint]) -> None:
    """Publishes the service's port in place of a router that forwards all connections."""
    is_terminated = options.is_enabled("tls") and not options.flag("tls.passthrough")
    if is_terminated or router.options or router.matches != [Match(host=ANY_HOST)]:
        raise Unconvertible("a port other than 80 and 443 can only be published as a whole")
    router.matches = []
    router.published = [{**(each.published or {}), "target": router.port} for each in entry_points]
