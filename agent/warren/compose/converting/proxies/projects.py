"""Rewrites a project so that routes do the work of its Traefik, nginx-proxy or Caddy.

The result is the project as its user would have to write it: without the proxy, and with
`x-warren.routes`. A router that cannot be converted is an error if the proxy is in the project.
Otherwise it is a warning, because such a project can be deployed without its routes.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from warren.compose.converting import modes
from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.converting.files import PathReader
from warren.compose.converting.proxies import (
    caddy,
    containers,
    edge_ports,
    nginx_proxy,
    removal,
    routes,
    traefik,
    traefik_proxy,
)
from warren.compose.converting.proxies.containers import Container
from warren.compose.converting.proxies.ingress import Ingress
from warren.compose.converting.proxies.routers import Router
from warren.compose.project import Project
from warren.model.records import dataclass

SWITCH = "convert_proxies"
"""The key of the top-level `x-warren` that turns this conversion off."""
_EXTENSION = "x-warren"
_CREDENTIALS = re.compile(
    r"(?i)(traefik|caddy)\b.*(basic_?auth|digestauth|auth\.(basic|digest))|caddy_.*auth"
)
_ADVICE = "or write the route under x-warren (docs/deploy/compose-proxies.md)"


@dataclass(frozen=True, slots=True, kw_only=True)
class Proxied:
    """A project whose proxy has been replaced."""

    project: Project
    left_out: tuple[str, ...] = ()
    """The keys of the proxies and their companions."""
    routed: frozenset[str] = frozenset()
    """The keys of the services that got routes."""
    hosts: tuple[str, ...] = ()
    """The hosts of all routers, including those that were refused."""


def needs_ingress(project: Project) -> bool:
    """Returns True if the conversion may depend on the cluster's ingress."""
    return any(
        traefik_proxy.is_traefik(each)
        or any(name.startswith(("traefik.", "caddy")) for name in each.labels)
        or any(name.startswith("VIRTUAL_HOST") for name in each.environment)
        or any(map(edge_ports.is_edge_port, each.compose.get("ports") or ()))
        for each in containers.of_project(project, lambda _path: None)
    )


def convert(
    project: Project,
    read_path: PathReader,
    ingress: Ingress,
    diagnostics: Diagnostics,
) -> Proxied:
    """Returns the rewritten project."""
    switch = project.extension.get(SWITCH, True)
    if not isinstance(switch, bool):
        diagnostics.rejected(f"{_EXTENSION}.{SWITCH}", f"is {switch!r}: use true or false")
    if switch is not True:
        return Proxied(project=project)
    if ingress.is_outdated:
        diagnostics.converted("services", "get no routes until all managers have been upgraded")
        return Proxied(project=project)
    members = containers.of_project(project, read_path)
    neighbors = [
        one for each in ingress.neighbors for one in containers.of_project(each, read_path)
    ]
    proxies = _proxies(members)
    gone = [*proxies, *removal.companions(proxies, members)] if proxies else []
    left_out = tuple(each.key for each in gone)
    routers = [
        each
        for each in _routers(members, neighbors, diagnostics)
        if _is_wanted(each, project, left_out)
    ]
    for router in routers:
        _check_own_ports(router, project)
    found = routes.convert(routers, ingress)
    _report(routers, found, diagnostics, is_strict=bool(proxies or _proxies(neighbors)))
    _report_proxies(proxies, gone, routers, diagnostics)
    _report_unrouted([each for each in members if each not in gone], routers, diagnostics)
    if found and ingress.has_edges is False:
        text = (
            "the routes are not served until the cluster has an edge node "
            "(docs/networking/ingress.md)"
        )
        diagnostics.converted(found[0][0].source, text)
    if gone and len(gone) == len(members) and not neighbors:
        text = "has nothing to deploy but the proxy: deploy the projects that use it instead"
        diagnostics.rejected("services", text)
    project = _with_routes(removal.without(project, left_out), routers, found)
    return Proxied(
        project=project,
        left_out=left_out,
        hosts=tuple(sorted({m.host for r in routers if not r.is_redirect for m in r.matches})),
        routed=frozenset(_network_owner(project, router.service) for router, _ in found),
    )


def _proxies(members: Sequence[Container]) -> list[Container]:
    return [
        each
        for each in members
        if traefik_proxy.find(each) or nginx_proxy.is_proxy(each, members) or caddy.is_proxy(each)
    ]


def _routers(
    members: Sequence[Container], neighbors: Sequence[Container], diagnostics: Diagnostics
) -> Iterator[Router]:
    """Yields the routers of the known proxies, or of all kinds if the proxy is elsewhere."""
    everyone = [*members, *neighbors]
    traefiks = [found for each in everyone if (found := traefik_proxy.find(each))]
    nginxes = [each for each in everyone if nginx_proxy.is_proxy(each, everyone)]
    caddies = [each for each in everyone if caddy.is_proxy(each)]
    is_elsewhere = not (traefiks or nginxes or caddies)
    if is_elsewhere and not any(traefik_proxy.is_traefik(each) for each in everyone):
        traefiks = [traefik_proxy.Traefik()]
    for proxy in traefiks:
        yield from traefik.routers(proxy, members, neighbors)
        for path in proxy.unread if proxy.container in members else ():
            assert proxy.container is not None
            text = f"{path} cannot be read here, so its access rules and routers are not converted"
            diagnostics.converted(f"services.{proxy.container.key}.volumes", text)
    for nginx in [None] if is_elsewhere else nginxes:
        yield from nginx_proxy.routers(nginx, members)
    for container in [None] if is_elsewhere else caddies:
        yield from caddy.routers(container, members)


def _is_wanted(router: Router, project: Project, left_out: Sequence[str]) -> bool:
    """Returns False if the router's service has its own routes or serves no requests."""
    if router.service not in project.services:
        return False
    if router.service in left_out:
        return bool(router.refusal) or not router.matches
    own = (
        project.services[key] for key in (router.service, _network_owner(project, router.service))
    )
    extensions = [each.get(_EXTENSION, {}) or {} for each in own]
    return all(
        isinstance(e, Mapping) and "routes" not in e and not modes.is_job(e) for e in extensions
    )


def _check_own_ports(router: Router, project: Project) -> None:
    """Refuses the router if `x-warren.ports` would replace the port that its route needs."""
    ports = (project.services[router.service].get(_EXTENSION) or {}).get("ports")
    if ports is not None and not re.search(rf"\b{router.port}\b", str(ports)):
        router.refusal = router.refusal or f"{_EXTENSION}.ports lacks its port {router.port}"


def _network_owner(project: Project, key: str) -> str:
    """Returns the service that has the ports of a service with `network_mode: service:NAME`."""
    owner = str(project.services[key].get("network_mode")).partition("service:")[2]
    return owner if owner in project.services else key


def _report(
    routers: Sequence[Router],
    found: Sequence[tuple[Router, Mapping[str, Any]]],
    diagnostics: Diagnostics,
    *,
    is_strict: bool,
) -> None:
    secure = {(owner.service, route["host"]) for owner, route in found if owner.is_secure}
    for router in routers:
        hosts = {(router.service, match.host) for match in router.matches}
        if router.refusal and (not router.is_secure and hosts <= secure):
            continue  # Its requests are redirected to HTTPS.
        if router.refusal:
            report = diagnostics.rejected if is_strict else diagnostics.converted
            text = f"{router.title} is refused and gets no route: {router.refusal}"
            report(router.source, f"{text}; change that, {_ADVICE}")
            continue
        results = [f"the route {_url(route)}" for owner, route in found if owner is router]
        results += [f"the published port {port.get('published')}" for port in router.published]
        if results:
            diagnostics.converted(router.source, f"{router.title} becomes {' and '.join(results)}")
        for note in router.notes if results or not router.is_redirect else ():
            diagnostics.converted(router.source, f"{router.title} {note}")


def _url(route: Mapping[str, Any]) -> str:
    scheme = "http" if route.get("tls") == "off" else "https"
    return f"{scheme}://{route['host']}{route.get('path', '')}"


def _report_proxies(
    proxies: Sequence[Container],
    gone: Sequence[Container],
    routers: Sequence[Router],
    diagnostics: Diagnostics,
) -> None:
    taken = {str(port.get("published")) for router in routers for port in router.published}
    for each in gone:
        text = (
            "Warren's edge nodes serve the routes and order the certificates"
            if each in proxies
            else f"only {proxies[0].key} needs it"
        )
        diagnostics.converted(f"services.{each.key}", f"is left out: {text}")
        published = {str(port.get("published")) for port in each.compose.get("ports") or ()}
        if lost := sorted(published - {"80", "443", "None", *taken}):
            text = f"routes use ports 80 and 443, so nothing listens on {' and '.join(lost)}"
            diagnostics.converted(f"services.{each.key}.ports", text)
        for other in containers.of_project(each.project, each.read_path):
            if other not in gone and other.mentions(each):
                text = f"refers to {each.key}, which is left out: use a public host name instead"
                diagnostics.converted(f"services.{other.key}", text)


def _report_unrouted(
    members: Sequence[Container], routers: Sequence[Router], diagnostics: Diagnostics
) -> None:
    sources = {router.source for router in routers}
    for each in members:
        has_labels = any(re.search("routers|frontend", key) for key in each.labels)
        if (
            each.labels.flag("traefik.enable")
            and not has_labels
            and each.labels_path not in sources
        ):
            text = "define no router, so the service gets no route: add a rule for its host"
            diagnostics.converted(each.labels_path, text)


def _with_routes(
    project: Project, routers: Sequence[Router], found: Sequence[tuple[Router, dict[str, Any]]]
) -> Project:
    services = {key: _without_credentials(each) for key, each in project.services.items()}
    secrets = dict(project.secrets)
    for router in routers:
        if router.published and not router.refusal:
            service = services[_network_owner(project, router.service)]
            service["ports"] = [*(service.get("ports") or ()), *router.published]
    for router, route in found:
        service = services[_network_owner(project, router.service)]
        extension = service.get(_EXTENSION) or {}
        service[_EXTENSION] = {**extension, "routes": [*extension.get("routes", ()), route]}
        _expose(service, router.port)
        if router.auth_service:
            _expose(services[router.auth_service], route["forward_auth"]["port"])
        if router.users:
            secrets[route["users_secret"]] = {
                "name": route["users_secret"],
                "content": router.users,
            }
    return replace(project, services=services, secrets=secrets)


def _expose(service: dict[str, Any], port: int) -> None:
    service["expose"] = [*(service.get("expose") or ()), str(port)]


def _without_credentials(service: Mapping[str, Any]) -> dict[str, Any]:
    """Removes the labels with password hashes, because every reader of a service sees labels."""
    found = dict(service)
    if "labels" in found:
        found["labels"] = {k: v for k, v in found["labels"].items() if not _has_credentials(k)}
    if "deploy" in found:
        found["deploy"] = _without_credentials(found["deploy"] or {})
    return found


def _has_credentials(label: str) -> bool:
    return _CREDENTIALS.match(label) is not None
