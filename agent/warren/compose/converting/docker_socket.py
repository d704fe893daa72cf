"""Rewrites a project whose services use Docker's socket, which the nodes do not have.

    the service                         without consent      with consent
    controls Docker                     rejected by name     rejected by name
    only watches the other containers   rejected             left out
    has a purpose of its own            rejected             runs without the socket

An unknown image counts as a watcher only if nothing suggests another purpose. Running a useless
service is harmless and visible, whereas leaving out a backup or the application itself is not.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from warren.compose.converting import socket_images
from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.converting.proxies import removal
from warren.compose.converting.socket_images import SocketUse
from warren.compose.project import Project, clean_path, network_owner

FLAG = "--without-docker-socket (in Ansible, without_docker_socket: true)"
_SOCKETS = ("docker.sock", "podman.sock", "containerd.sock")
_DOCKER_PATHS = ("/var/lib/docker", "/var/run", "/run", "/etc/docker", "/run/containerd")
_CONTAINER_LOGS = "/var/lib/docker/containers"
_SYSTEM_PATHS = re.compile(r"/|/(proc|sys|dev|etc/(localtime|timezone|machine-id))(/.*)?")
_NO_DOCKER = "the nodes do not run Docker"


def is_docker_path(source: str, target: str) -> bool:
    """Returns True if a bind mount gives access to Docker or another container engine."""
    return source.endswith(_SOCKETS) or target.endswith(_SOCKETS) or source in _DOCKER_PATHS


def convert(
    project: Project, diagnostics: Diagnostics, *, has_consent: bool, from_swarm: bool
) -> Project:
    """Returns the project without watchers. `mounts.py` skips the sockets of the other services."""
    uses = {key: list(_uses(project, key, with_logs=has_consent)) for key in project.services}
    left_out = []
    for key in (key for key in uses if uses[key]):
        path, subject = uses[key][0]
        use, detail = _classify(project, key, uses)
        if use in (SocketUse.CONTROLS, SocketUse.ROUTES) or not has_consent:
            reason = _refusal(key, use, detail, from_swarm=from_swarm)
            diagnostics.rejected(path, f"{subject}: {reason}")
        elif use is SocketUse.WATCHES:
            left_out.append(key)
            text = f"is left out, because it only watches Docker: {detail}"
            diagnostics.converted(f"services.{key}", text)
        else:
            text = (
                f"{key} runs without {subject}: turn off its Docker features in its configuration, "
                "or give it a profile to leave it out"
            )
            diagnostics.converted(path, text)
    for key, service in project.services.items():
        for name in (service.get("depends_on") or {}) if key not in left_out else ():
            if name in left_out:
                path = f"services.{key}.depends_on.{name}"
                diagnostics.ignored(path, f"{name} is left out")
    if left_out and len(left_out) == len(project.services):
        diagnostics.rejected("services", "all of them only watch Docker, so nothing is left to run")
    return removal.without(project, left_out) if left_out else project


def _uses(project: Project, key: str, *, with_logs: bool) -> Iterator[tuple[str, str]]:
    """Yields the path of each key that gives the service access to Docker, and what it accesses."""
    service, path = project.services[key], f"services.{key}"
    for index, (source, target) in _binds(project, service):
        if is_docker_path(source, target):
            yield f"{path}.volumes[{index}]", source
    if service.get("use_api_socket"):
        yield f"{path}.use_api_socket", "Docker's socket"
    if socket_images.reaches_docker_by_ssh(image := str(service.get("image") or "")):
        yield f"{path}.image", image
    for name, other in project.services.items():
        if name != key and _is_socket_proxy(project, other) and _calls(service, name, other):
            yield path, f"the socket proxy {name}"
    # A node can provide this path, so it is no error, but only Docker would write logs there.
    for index, (source, _) in _binds(project, service) if with_logs else ():
        if source == _CONTAINER_LOGS and _use_of(service)[0] is SocketUse.WATCHES:
            yield f"{path}.volumes[{index}]", source


def _binds(project: Project, service: Mapping[str, Any]) -> Iterator[tuple[int, tuple[str, str]]]:
    """Yields the index, the host path and the target of each bind mount."""
    for index, mount in enumerate(service.get("volumes") or ()):
        source = str(mount.get("source") or "")
        options = (project.volumes.get(source) or {}).get("driver_opts") or {}
        if mount.get("type") != "bind":
            is_bind = "bind" in str(options.get("o") or "").split(",")
            source = str(options.get("device") or "") if is_bind else ""
        if source:
            yield index, (clean_path(source), clean_path(mount.get("target") or ""))


def _is_socket_proxy(project: Project, service: Mapping[str, Any]) -> bool:
    has_socket = any(is_docker_path(*paths) for _, paths in _binds(project, service))
    return has_socket and socket_images.is_socket_proxy(str(service.get("image") or ""))


def _calls(service: Mapping[str, Any], name: str, proxy: Mapping[str, Any]) -> bool:
    texts = [*(service.get("environment") or {}).values(), *(service.get("command") or ())]
    words = {word for text in texts for word in re.findall(r"([\w.-]+):\d", str(text))}
    names = {name, proxy.get("container_name")}
    return name in (service.get("depends_on") or {}) or not names.isdisjoint(words)


def _use_of(service: Mapping[str, Any]) -> tuple[SocketUse | None, str]:
    return socket_images.classify(str(service.get("image") or ""))


def _classify(
    project: Project, key: str, uses: Mapping[str, Collection[object]]
) -> tuple[SocketUse, str]:
    use, detail = _use_of(project.services[key])
    if use is None and _looks_like_helper(project, key, uses):
        use, detail = SocketUse.WATCHES, "it has no ports, data or dependents"
    is_joined = any(network_owner(each) == key for each in project.services.values())
    if use is None or (use is SocketUse.WATCHES and is_joined):
        return SocketUse.OPTIONAL, ""
    return use, detail


def _looks_like_helper(project: Project, key: str, uses: Mapping[str, Collection[object]]) -> bool:
    """Returns True if the service seems to have nothing but Docker to work with."""
    service = project.services[key]
    others = [each for name, each in project.services.items() if name != key]
    binds = dict(_binds(project, service))
    has_data = any(
        index not in binds
        or not (is_docker_path(*binds[index]) or _SYSTEM_PATHS.fullmatch(binds[index][0]))
        for index, _ in enumerate(service.get("volumes") or ())
    )
    own = ("ports", "expose", "build", "x-warren", "depends_on", "links")
    return not (
        has_data
        or any(service.get(name) for name in own)
        or service.get("network_mode") == "host"
        or any(key in (each.get("depends_on") or {}) for each in others)
        or any(each.get("image") == service.get("image") for each in others)
        or all(uses.values())
    )


def _refusal(key: str, use: SocketUse, detail: str, *, from_swarm: bool) -> str:
    match use:
        case SocketUse.CONTROLS:
            return f"{detail} controls Docker, and {_NO_DOCKER}: keep it on a Docker host"
        case SocketUse.ROUTES:
            text = "replace it with routes (docs/deploy/compose-proxies.md)"
            return f"{key} finds its backends through Docker, and {_NO_DOCKER}: {text}"
        case SocketUse.WATCHES if from_swarm:
            return f"{_NO_DOCKER}, and {key} only watches it, so leave it out: {detail}"
        case SocketUse.WATCHES:
            return f"{_NO_DOCKER}, and {key} only watches it: leave it out with {FLAG}"
        case SocketUse.OPTIONAL if from_swarm:
            return f"{_NO_DOCKER}. Remove the service, or configure it to work without Docker"
        case SocketUse.OPTIONAL:
            return f"{_NO_DOCKER}: if {key} works without it, use {FLAG}"
