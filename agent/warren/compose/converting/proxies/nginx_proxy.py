"""Reads the virtual hosts that nginx-proxy would create from `VIRTUAL_HOST` and its relatives."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import yaml

from warren.compose.converting import names
from warren.compose.converting.proxies.containers import Container
from warren.compose.converting.proxies.routers import Match, Router, Unconvertible
from warren.compose.converting.proxies.traefik_rules import host_match
from warren.model.web_addresses import clean_host, clean_path

_INTERNAL = ("127.0.0.0/8", "10.0.0.0/8", "192.168.0.0/16", "172.16.0.0/12", "fc00::/7")
"""The clients that `NETWORK_ACCESS=internal` admits."""
_PROTOCOLS = {"http": "", "https": "https", "grpc": "h2", "grpcs": "https"}
_RESTRICTING = re.compile(
    rb"(?m)^[^#\n]*\b(deny|auth_basic|auth_request|ssl_verify_client|include|internal|"
    rb"return\s+4\d\d)\b"
)
_ROOT = "/etc/nginx"


def is_proxy(container: Container, others: Sequence[Container]) -> bool:
    """Returns True for nginx-proxy, and for an nginx that a separate docker-gen configures."""
    if container.image == "nginx-proxy":
        return container.mounts_socket or "DOCKER_HOST" in container.environment
    generators = (each for each in others if each.image == "docker-gen")
    if container.image == "nginx" and any(container.host_names & {*g.words} for g in generators):
        return True
    return (
        container.mounts_socket
        and container.mounts("/tmp/docker.sock")
        and "proxy" in container.key
    )


def routers(proxy: Container | None, containers: Sequence[Container]) -> Iterator[Router]:
    """Yields a router for each host and path of each service."""
    for container in containers:
        source = f"services.{container.key}.environment"
        # Pi-hole has a variable of the same name for its own web server.
        if container == proxy or (
            container.image == "pihole" and "VIRTUAL_PORT" not in container.environment
        ):
            continue
        try:
            hosts = list(_virtual_hosts(container.environment))
        except (yaml.YAMLError, AttributeError):
            title, refusal = "VIRTUAL_HOST_MULTIPORTS", "it is not a mapping of hosts and paths"
            yield Router(title=title, source=source, service=container.key, refusal=refusal)
            continue
        for host, variables in hosts:
            router = Router(title=f"virtual host {host}", source=source, service=container.key)
            try:
                _fill(router, host, variables, container, proxy)
            except Unconvertible as error:
                router.refusal = str(error)
            yield router


def _virtual_hosts(variables: Mapping[str, str]) -> Iterator[tuple[str, Mapping[str, str]]]:
    if "VIRTUAL_HOST_MULTIPORTS" not in variables:
        yield from ((host, variables) for host in _listed(variables.get("VIRTUAL_HOST", "")))
        return
    common = {name: text for name, text in variables.items() if not name.startswith("VIRTUAL_")}
    for host, paths in yaml.safe_load(variables["VIRTUAL_HOST_MULTIPORTS"]).items():
        for path, options in (paths or {"/": {}}).items():
            own = {f"VIRTUAL_{key}".upper(): str(text) for key, text in (options or {}).items()}
            yield str(host), {**common, **own, "VIRTUAL_PATH": str(path)}


def _listed(text: str) -> list[str]:
    return [each.strip() for each in text.split(",") if each.strip()]


def _fill(
    router: Router,
    host: str,
    own: Mapping[str, str],
    container: Container,
    proxy: Container | None,
) -> None:
    path, protocol = own.get("VIRTUAL_PATH", "/"), own.get("VIRTUAL_PROTO", "http").lower()
    match = host_match(host[1:]) if host.startswith("~") else Match(host=clean_host(host))
    router.matches = [replace(match, path=path)]
    if protocol not in _PROTOCOLS:
        raise Unconvertible(f"edge nodes do not speak {protocol}: add a web server to the project")
    if _PROTOCOLS[protocol]:
        router.options["protocol"] = _PROTOCOLS[protocol]
    if own.get("VIRTUAL_DEST") == "/":
        router.stripped.append(path)
        if path != clean_path(path):  # nginx redirects /a to /a/, and so does strip_path.
            router.matches.append(replace(match, path=clean_path(path), is_exact=True))
    elif own.get("VIRTUAL_DEST", path).rstrip("/") != path.rstrip("/"):
        router.is_diverted = True
        router.notes.append("loses VIRTUAL_DEST, because routes can only remove their path")
    if own.get("VIRTUAL_PORT", "").isdecimal():
        router.port = int(own["VIRTUAL_PORT"])
    elif ports := container.tcp_ports:
        router.port = ports[0] if len(ports) == 1 else 80
    else:
        container.guess_port(router, "VIRTUAL_PORT")
    if own.get("NETWORK_ACCESS") == "internal":
        router.allow(_INTERNAL)
    certificates = (proxy and proxy.files(f"{_ROOT}/certs")) or {}
    _set_tls(router, host, {**(proxy.environment if proxy else {}), **own}, certificates)
    if proxy is not None:
        _read_proxy(router, host, proxy)


def _set_tls(
    router: Router, host: str, variables: Mapping[str, str], certificates: Mapping[str, bytes]
) -> None:
    if {f"{_ROOT}/certs/{host}.ca.crt", f"{_ROOT}/certs/ca.crt"} & certificates.keys():
        raise Unconvertible("it requires client certificates: routes have client_ca_secret")
    ordered = _listed(variables.get("ACME_HOST") or variables.get("LETSENCRYPT_HOST", ""))
    files = {f"{_ROOT}/certs/{name}.crt" for name in (host, host.partition(".")[2])}
    is_named = {host.lower(), f"*.{host.partition('.')[2]}".lower()} & {*map(str.lower, ordered)}
    method = variables.get("HTTPS_METHOD", "redirect").lower()
    has_certificate = is_named or "CERT_NAME" in variables or files & certificates.keys()
    router.serves_https = method == "nohttp" or (bool(has_certificate) and method != "nohttps")
    router.serves_http = not router.serves_https or method == "noredirect"
    hsts = variables.get("HSTS", "max-age=31536000").lower()
    if not router.serves_http and (age := re.search(r"max-age=([1-9][0-9]*)", hsts)):
        flags = {"include_subdomains": "includesubdomains", "preload": "preload"}
        chosen = {name: True for name, word in flags.items() if word in hsts}
        router.options["hsts"] = {"max_age": f"{age[1]}s", **chosen}


def _read_proxy(router: Router, host: str, proxy: Container) -> None:
    """Applies what the proxy's own ports and files say about a host."""
    router.is_guard = True
    proxy.restrict_to_own_addresses(router)
    users = proxy.files(f"{_ROOT}/htpasswd")
    if users is None or any(name.startswith(f"{_ROOT}/htpasswd/{host}_") for name in users):
        raise Unconvertible(f"it may have basic auth users in {_ROOT}/htpasswd of {proxy.key}")
    if (data := users.get(f"{_ROOT}/htpasswd/{host}")) is not None:
        secret = names.project_scoped(proxy.project, f"{host}-users")
        router.require_users(secret, data.decode("utf-8-sig", errors="replace").splitlines())
    own = (f"{_ROOT}/vhost.d/{host}", f"{_ROOT}/vhost.d/default", f"{_ROOT}/conf.d/")
    for directory in ("vhost.d", "conf.d"):
        for name, data in (proxy.files(f"{_ROOT}/{directory}") or {}).items():
            if not name.startswith(own) or name.endswith("/default.conf"):  # That is generated.
                continue
            # acme-companion writes a block that turns restrictions off for its challenges.
            if _RESTRICTING.search(re.sub(rb"auth_(basic|request)\s+off", b"", data)):
                raise Unconvertible(f"{name} of {proxy.key} may restrict access")
            router.notes.append(f"loses the nginx settings in {name}")
    router.is_guard = False
