"""Rules for how a service is reached: its ports, and the names by which others call it."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from warren.compose.converting import names
from warren.compose.converting.remarks import Remarks
from warren.compose.converting.scopes import Manifest, Rule, Subject
from warren.compose.project import Project
from warren.model.constraints import HOST_NAME, Alias

_ANYWHERE = ("", "0.0.0.0", "::")
_ANYBODY = "0.0.0.0/0"
_RANGE_MAX = 100
_ADDRESSES = ("ipv4_address", "ipv6_address", "mac_address")


# ------------------------------------------------------------------ ports


def _ports(value: Any, path: str, subject: Subject) -> Manifest:
    found: list[Manifest] = []
    for place, port in enumerate(value):
        made = _port(port, f"{path}[{place}]", subject)
        found += [] if made in found else [made]
    return {"ports": found}


def _port(port: Mapping[str, Any], path: str, subject: Subject) -> Manifest:
    made: Manifest = {"target": int(port["target"])}
    first, _, last = str(port.get("published") or "").partition("-")
    address = str(port.get("host_ip") or "").strip("[]")
    if first and address not in _ANYWHERE:
        text = f"is not published: {address} is one host's, and Warren answers on every node"
        subject.remarks.rule(path, f"{text}. If you want that, write {first}:{port['target']}")
    elif int(first or 0):
        made["published"] = int(first)
        if last:
            subject.remarks.rule(path, f"{first}-{last} becomes {first}: one port is published")
    if port.get("protocol") not in (None, "", "tcp"):
        made["protocol"] = port["protocol"]
    if port.get("mode") == "host" and "published" in made:
        made["mode"] = "host"
    if port.get("name"):
        made["name"] = names.label(str(port["name"]))
    return made


def _expose(value: Any, _path: str, subject: Subject) -> Manifest:
    """But for what stands under `ports`, too. A long range is reached all the same."""
    known = {
        (int(port["target"]), port.get("protocol") or "tcp")
        for port in subject.compose.get("ports") or ()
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


def aliases(project: Project, remarks: Remarks) -> Mapping[str, Sequence[str]]:
    """Further names of each service: all that others may call it by on a network of Docker."""
    found: dict[str, list[str]] = {key: [] for key in project.services}
    prefix = f"{names.stack(project)}-"
    taken = {names.within(project, key).removeprefix(prefix): key for key in project.services}
    for key, name, path in _called(project):
        name = name.lower()
        if name not in taken and Alias().check(name) is None:
            taken[name] = key
            found[key].append(name)
        elif taken.get(name, key) != key:
            text = f"{name} leads to service {taken[name]} already: {key} does not get the name"
            remarks.rule(path, text)
        elif name not in taken:
            remarks.ignored(path, f"{name} is no name that a service can have")
    return found


def _called(project: Project) -> Iterator[tuple[str, str, str]]:
    """Service, name, and the path of the key that says so. The names of services come first."""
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
    """Yields each further name that a service gives itself, and the key that has it."""
    if service.get("container_name"):
        yield str(service["container_name"]), "container_name"
    for network, options in (service.get("networks") or {}).items():
        for name in (options or {}).get("aliases") or ():
            yield str(name), f"networks.{network}.aliases"


def own_names(subject: Subject) -> Manifest:
    """Returns `hostname_aliases`: the names that lead to the container's own address in Docker.

    They are sorted, so that another order in the file does not replace the tasks.
    """
    compose = subject.compose
    hostname = str(compose.get("hostname") or "").rstrip(".")
    found = [] if hostname == names.label(hostname) else [hostname]
    if compose.get("domainname"):
        found.append(f"{hostname}.{compose['domainname']}".rstrip("."))
    if not subject.scope.from_swarm:
        found += [subject.key, *(name for name, _ in _declared_names(compose))]
    valid = {name for name in map(str.lower, found) if HOST_NAME.check(name) is None}
    return {"hostname_aliases": sorted(valid)} if valid else {}


def _networks(value: Any, path: str, subject: Subject) -> Manifest:
    for network, options in value.items():
        for name in _ADDRESSES:
            if (options or {}).get(name):
                text = f"Warren chooses the addresses of tasks: call {subject.key} by its name"
                subject.remarks.ignored(f"{path}.{network}.{name}", text)
    return {}


def _network_mode(value: Any, path: str, subject: Subject) -> Manifest:
    """Only a network of its own, which `bridge` means, is what tasks have."""
    kind, _, name = str(value).partition(":")
    instead = {
        "host": "take it out, and publish the ports that others call",
        "none": "take it out, if it may have one",
        "service": f"take it out, and call {name} by its name instead of localhost",
        "container": "take it out, and call the other by its name instead of localhost",
    }.get(kind)
    if instead is not None:
        text = f"{value}: every task has a network of its own"
        subject.remarks.refused(path, f"{text}: {instead}")
    return {}


# ------------------------------------------------------------------ callers


def tell_of_networks(project: Project, remarks: Remarks) -> None:
    """Where they mean something else here."""
    for key, network in project.networks.items():
        if (network or {}).get("internal"):
            text = "Warren keeps callers away, but tasks still reach what is outside of the cluster"
            remarks.rule(f"networks.{key}.internal", text)
        if _is_for_others(project, key):
            text = "services on it answer the whole cluster, as any other may be on it"
            hint = "write allow_from, under x-warren, to name those that may call"
            remarks.rule(f"networks.{key}", f"{text}: {hint}")


def guarded(project: Project, services: Iterable[tuple[str, Manifest]]) -> list[Manifest]:
    """Manifests, by keys of the file, with `allow_from`: a service answers those that are in a
    network with it. Clients of a published port may be anybody, and tasks are among them."""
    made = dict(services)
    found = []
    for key, manifest in made.items():
        own = _networks_of(project, key)
        is_published = any(port.get("published") for port in manifest.get("ports") or ())
        if is_published or any(_is_for_others(project, network) for network in own):
            callers = [_ANYBODY]
        else:
            callers = [
                other["name"]
                for name, other in made.items()
                if name != key and own & _networks_of(project, name)
            ]
        is_said = "allow_from" in manifest or not callers
        found.append(manifest if is_said else {**manifest, "allow_from": callers})
    return found


def _networks_of(project: Project, key: str) -> set[str]:
    return set(project.services[key].get("networks") or ("default",))


def _is_for_others(project: Project, key: str) -> bool:
    """It is not made for this project."""
    network = project.networks.get(key) or {}
    return bool(network.get("external")) or network.get("name", "") not in (
        "",
        f"{project.name}_{key}",
    )


def _elsewhere(_value: Any, _path: str, _subject: Subject) -> Manifest:
    """`aliases` or `own_names` has seen it."""
    return {}


RULES: Mapping[str, Rule] = {
    "container_name": _elsewhere,
    "domainname": _elsewhere,
    "expose": _expose,
    "links": _elsewhere,
    "network_mode": _network_mode,
    "networks": _networks,
    "ports": _ports,
}
