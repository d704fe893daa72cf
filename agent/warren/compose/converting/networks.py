"""Converts the keys that control how a service is reached: ports, aliases and networks."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from warren.compose.converting import containers, names, port_ranges
from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.converting.scopes import ComposeService, Manifest, Rule
from warren.compose.project import Project, network_owner
from warren.model import manifest as manifests
from warren.model import port_forms, port_spans
from warren.model.constraints import HOST_NAME, Alias
from warren.model.errors import InvalidInput

_WILDCARD_ADDRESSES = ("", "0.0.0.0", "::")
_ANY_CLIENT = "0.0.0.0/0"
_RANGE_MAX = 100
_ADDRESSES = ("ipv4_address", "ipv6_address", "mac_address")
_MAY_HAVE_ADDRESSES = ("environment", "command", "entrypoint", "healthcheck", "extra_hosts")


# ------------------------------------------------------------------ ports


def _ports(value: Any, path: str, service: ComposeService) -> Manifest:
    if uses_host_network(service.compose):
        text = "are declared but not published: tasks listen on their node's ports directly"
        service.diagnostics.converted(path, text)
        value = [{key: port.get(key) for key in ("target", "protocol", "name")} for port in value]
    found = [_port(port, f"{path}[{index}]", service) for index, port in enumerate(value)]
    # A target that is published twice has one protocol, whichever entry names it.
    protocols = {port["target"]: port["app_protocol"] for port in found if "app_protocol" in port}
    for port in found:
        if port["target"] in protocols and "protocol" not in port:
            port.setdefault("app_protocol", protocols[port["target"]])
    unique = {tuple(port.items()): port for port in found}
    return {"ports": port_ranges.joined(list(unique.values()), longer_than=_RANGE_MAX)}


def _port(port: Mapping[str, Any], path: str, service: ComposeService) -> Manifest:
    result: Manifest = {"target": int(port["target"])}
    first, _, last = str(port.get("published") or "").partition("-")
    address = str(port.get("host_ip") or "").strip("[]")
    if first and address not in _WILDCARD_ADDRESSES and ":" in address:
        text = f"is not published: {address} is an IPv6 address; use an IPv4 address or none"
        service.diagnostics.converted(path, text)
    elif int(first or 0):
        result["published"] = int(first)
        if address not in _WILDCARD_ADDRESSES:
            result["address"] = address
        if last:
            service.diagnostics.converted(
                path, f"{first}-{last} becomes {first}: only one port is published"
            )
    if port.get("protocol") not in (None, "", "tcp"):
        result["protocol"] = port["protocol"]
    elif (app := port_forms.app_protocol(port.get("app_protocol"))) not in (None, "tcp"):
        result["app_protocol"] = app  # In Compose it is free text, so other values mean tcp.
    if port.get("mode") == "host" and "published" in result:
        result["mode"] = "host"
    if port.get("name"):
        result["name"] = names.label(str(port["name"]))
    return result


def _expose(value: Any, _path: str, service: ComposeService) -> Manifest:
    """Converts `expose`, skipping ports that are also in `ports`.

    Long ranges are skipped too. Their ports are reachable anyway.
    """
    known = {
        (int(port["target"]), port.get("protocol") or "tcp")
        for port in service.compose.get("ports") or ()
    }
    found: list[Manifest] = []
    for text in value:
        numbers, _, protocol = str(text).partition("/")
        first, _, last = numbers.partition("-")
        targets = range(int(first), int(last or first) + 1)
        for target in targets if len(targets) <= _RANGE_MAX else ():
            if (target, protocol or "tcp") not in known:
                known.add((target, protocol or "tcp"))
                found.append({"target": target, **({"protocol": protocol} if protocol else {})})
    return {"ports": found}


# ------------------------------------------------------------------ names


def aliases(project: Project, diagnostics: Diagnostics) -> Mapping[str, Sequence[str]]:
    """Returns each service's aliases: all names under which a Docker network would resolve it."""
    found: dict[str, list[str]] = {key: [] for key in project.services}
    prefix = f"{names.stack(project)}-"
    taken = {
        names.project_scoped(project, key).removeprefix(prefix): key for key in project.services
    }
    for key, name, path in _all_names(project):
        name = name.lower()
        if name not in taken and Alias().check(name) is None:
            taken[name] = key
            found[key].append(name)
        elif taken.get(name, key) != key:
            text = (
                f"{name} already resolves to service {taken[name]}, so {key} does not get this "
                "alias"
            )
            diagnostics.converted(path, text)
        elif name not in taken:
            diagnostics.ignored(path, f"{name} is not a valid service alias")
    return found


def _all_names(project: Project) -> Iterator[tuple[str, str, str]]:
    """Yields each service, name and path of the defining key, starting with the service names."""
    for key in project.services:
        yield key, key, f"services.{key}"
    for key, service in project.services.items():
        for name, field in _declared_names(service):
            yield key, name, f"services.{key}.{field}"
        for link in service.get("links") or ():
            target, _, name = str(link).partition(":")
            if name and target in project.services:
                yield target, name, f"services.{key}.links"


def _declared_names(service: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yields each additional name that a service gives itself, and the key that defines it."""
    if service.get("container_name"):
        yield str(service["container_name"]), "container_name"
    for network, options in (service.get("networks") or {}).items():
        for name in (options or {}).get("aliases") or ():
            yield str(name), f"networks.{network}.aliases"


def hostname_aliases(service: ComposeService) -> Manifest:
    """Returns `hostname_aliases`: the names that Docker resolves to the container's own address.

    They are sorted, so that reordering the file does not replace the tasks.
    """
    compose = service.compose
    hostname = str(compose.get("hostname") or "").rstrip(".")
    found = [] if hostname == names.label(hostname) else [hostname]
    if compose.get("domainname"):
        found.append(f"{hostname}.{compose['domainname']}".rstrip("."))
    if not service.scope.from_swarm:
        found += [service.key, *(name for name, _ in _declared_names(compose))]
    valid = {name for name in map(str.lower, found) if HOST_NAME.check(name) is None}
    return {"hostname_aliases": sorted(valid)} if valid else {}


def _networks(value: Any, path: str, service: ComposeService) -> Manifest:
    for network, options in value.items():
        for name in _ADDRESSES:
            if not (address := (options or {}).get(name)):
                continue
            where = f"{path}.{network}.{name}"
            text = f"Warren assigns task addresses: connect to {service.key} by name"
            if use := next(_uses_of(str(address), service.scope.project), None):
                service.diagnostics.rejected(where, f"{use} relies on {address}, but {text}")
            else:
                service.diagnostics.ignored(where, text)
    return {}


def _uses_of(address: str, project: Project) -> Iterator[str]:
    """Yields the path of each key that contains the address."""
    whole = re.compile(rf"(?<![\w.]){re.escape(address)}(?!\.?\w)")
    for key, service in project.services.items():
        for name in _MAY_HAVE_ADDRESSES:
            if whole.search(str(service.get(name))):
                yield f"services.{key}.{name}"


def _network_mode(value: Any, path: str, service: ComposeService) -> Manifest:
    """Converts `host`, and rejects `none` and `container:`. `sidecars.py` handles `service:`."""
    if value == "host":
        containers.note_node_policy(service, path, "warren_allow_host_network: true")
        return {"network_mode": "host"}
    kind = str(value).partition(":")[0]
    instead = {
        "none": "remove this key if the service may have network access",
        "container": "remove this key, and connect to it by name instead of localhost",
    }.get(kind)
    if instead is not None:
        text = f"{value}: each task has its own network namespace"
        service.diagnostics.rejected(path, f"{text}: {instead}")
    return {}


def has_proxy(found: Mapping[str, Any]) -> bool:
    """Returns True if a manifest, or the value of `x-warren`, turns the sidecar proxy on."""
    if found.get("proxy") is None:
        return False
    try:
        spec, _ = manifests.parse_service({"name": "a", "proxy": found["proxy"]}, partial=True)
    except InvalidInput:
        return False  # The validation of the whole manifest reports it.
    return spec.proxy is not None


def uses_host_network(compose: Mapping[str, Any]) -> bool:
    """Returns True if the Compose service runs in the network of its node."""
    return compose.get("network_mode") == "host"


# ------------------------------------------------------------------ network policy


def report_networks(project: Project, diagnostics: Diagnostics) -> None:
    """Adds a diagnostic for each network that behaves differently than in Docker."""
    for key, network in project.networks.items():
        if (network or {}).get("internal"):
            text = (
                "Warren restricts incoming traffic, but tasks can still reach hosts outside the "
                "cluster"
            )
            diagnostics.converted(f"networks.{key}.internal", text)
        if _is_shared_network(project, key):
            text = (
                "services on this network accept traffic from the whole cluster, because any "
                "service could join it"
            )
            hint = "set allow_from under x-warren to restrict the clients"
            diagnostics.converted(f"networks.{key}", f"{text}: {hint}")


def with_allow_from(project: Project, services: Iterable[tuple[str, Manifest]]) -> list[Manifest]:
    """Adds `allow_from` to each manifest, so that only services on a shared network can connect.

    `services` pairs each Compose key with its manifest. A service with a published port accepts any
    client, including tasks, unless the port is on loopback. Warren cannot restrict the clients of
    a service in the host network. A service with a sidecar proxy always lists its callers by name,
    because only those use mutual TLS.
    """
    result = dict(services)
    found = []
    for key, manifest in result.items():
        own = _networks_of(project, key)
        is_published = any(map(_is_reachable_from_outside, manifest.get("ports") or ()))
        is_open = is_published or any(_is_shared_network(project, network) for network in own)
        callers, is_proxied = [_ANY_CLIENT] if is_open else [], has_proxy(manifest)
        if is_proxied or not is_open:
            callers += (
                other["name"]
                for name, other in result.items()
                if name != key and own & _networks_of(project, name)
            )
        if is_proxied and not callers:
            callers = [manifest["name"]]
        leave_unchanged = (
            "allow_from" in manifest or not callers or manifest.get("network_mode") == "host"
        )
        found.append(manifest if leave_unchanged else {**manifest, "allow_from": callers})
    return found


def _is_reachable_from_outside(port: Manifest) -> bool:
    return bool(port.get("published")) and not port_spans.is_loopback(str(port.get("address", "")))


def _networks_of(project: Project, key: str) -> set[str]:
    service = project.services[key]
    service = project.services.get(network_owner(service), service)
    return set(service.get("networks") or ("default",))


def _is_shared_network(project: Project, key: str) -> bool:
    """Returns True if the network is external or explicitly named, so other projects can join
    it.
    """
    network = project.networks.get(key) or {}
    return bool(network.get("external")) or network.get("name", "") not in (
        "",
        f"{project.name}_{key}",
    )


def _handled_elsewhere(_value: Any, _path: str, _subject: ComposeService) -> Manifest:
    """Does nothing, because `aliases` or `hostname_aliases` handles the key."""
    return {}


RULES: Mapping[str, Rule] = {
    "container_name": _handled_elsewhere,
    "domainname": _handled_elsewhere,
    "expose": _expose,
    "links": _handled_elsewhere,
    "network_mode": _network_mode,
    "networks": _networks,
    "ports": _ports,
}
