"""Reads the configuration of a Traefik service: its providers, entry points and files."""

import posixpath
import re
from collections.abc import Iterator, Mapping
from dataclasses import field
from typing import Any

from warren.compose.converting.proxies import containers, settings, traefik_v1
from warren.compose.converting.proxies.containers import Container
from warren.compose.converting.proxies.routers import Unconvertible
from warren.compose.converting.proxies.settings import Settings
from warren.model.records import dataclass

_SUFFIXES = (".toml", ".yaml", ".yml")
_STATIC_FILES = tuple(
    f"{name}{suffix}" for name in ("/etc/traefik/traefik", "/traefik") for suffix in _SUFFIXES
)
_WEB_NAME = re.compile(
    r"(public|external|ext)?(web|http|https?web)?(?P<tls>s|secured?|sec|ssl|tls|https|443)?"
    r"(insecure|unsecure|http|80|443)?(public|external|ext)?"
)
"""The usual names of the public entry points, without `-` and `_`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EntryPoint:
    """A port on which Traefik listens."""

    name: str
    port: int
    protocol: str = "tcp"
    published: Mapping[str, Any] | None = None
    """The entry of the proxy's `ports` that publishes it, or None if clients cannot reach it."""
    options: Settings = field(default_factory=Settings)

    @property
    def ports(self) -> set[int]:
        """The port in the container and the port on the host."""
        outside = str((self.published or {}).get("published") or "")
        return {self.port, int(outside) if outside.isdecimal() else self.port}

    @property
    def is_web(self) -> bool:
        """True if edge nodes take its place."""
        is_usual = self.name in ("web", "websecure", "http", "https")
        return self.protocol == "tcp" and (is_usual or bool(self.ports & {80, 443}))


@dataclass(frozen=True, slots=True, kw_only=True)
class Traefik:
    """A Traefik that reads labels. Without `container`, it runs in another project."""

    container: Container | None = None
    static: Settings = field(default_factory=Settings)
    """The static configuration, which is empty if it is unknown."""
    dynamic: Settings = field(default_factory=Settings)
    """The content of the file provider's files."""
    is_v1: bool = False
    unread: tuple[str, ...] = ()
    """The configuration files that cannot be read from here."""

    @property
    def provider(self) -> Settings:
        """The settings of the provider that reads labels."""
        return self.static.under("providers.docker") or self.static.under("providers.swarm")

    def entry_points(self, names: list[str]) -> list[EntryPoint]:
        """Returns the named entry points, or the default ones."""
        if not self.static:
            return [self._assumed(name) for name in names or ["web"]]
        declared = self.static.sections("entrypoints") or {"http": Settings(address=":80")}
        defaults = [name for name in declared if declared[name].flag("asdefault")]
        chosen = [name.lower() for name in names] or defaults or declared.keys() - {"traefik"}
        found = [self._entry_point(n, declared[n]) for n in sorted(chosen) if n in declared]
        if not found:
            raise Unconvertible(f"the proxy has no entry point {', '.join(names)}")
        return found

    def _assumed(self, name: str) -> EntryPoint:
        usual = _WEB_NAME.fullmatch(re.sub("[-_]", "", name.lower()))
        if usual is None:
            return EntryPoint(name=name, port=0)
        options = Settings({"http.tls": "true"} if usual["tls"] else {})
        port = 443 if options else 80
        compose: Mapping[str, Any] = (
            self.container.compose if self.container else {"network_mode": "host"}
        )
        ports = [{}] if compose.get("network_mode") == "host" else compose.get("ports") or ()
        same = (p for p in ports if not p or str(port) in (str(p["target"]), p.get("published")))
        return EntryPoint(name=name, port=port, published=next(same, None), options=options)

    def _entry_point(self, name: str, options: Settings) -> EntryPoint:
        assert self.container is not None
        address = re.fullmatch(r"(.*):([0-9]+)(?:/(tcp|udp))?", options.get("address", ""))
        host, port, protocol = address.groups() if address else ("", "0", "")
        protocol = protocol or "tcp"
        ports = list(self.container.compose.get("ports") or ())
        if self.container.compose.get("network_mode") == "host":
            ports = [{"target": port, "published": port, "protocol": protocol, "host_ip": host}]
        same = (
            p
            for p in ports
            if (int(p["target"]), p.get("protocol") or "tcp") == (int(port), protocol)
        )
        published = min(same, key=lambda each: len(each.get("host_ip") or ""), default=None)
        return EntryPoint(
            name=name, port=int(port), protocol=protocol, published=published, options=options
        )


def is_traefik(container: Container) -> bool:
    """Returns True if the service has Traefik's image, or builds one under that name."""
    return (container.image or container.key).endswith("traefik")


def find(container: Container) -> Traefik | None:
    """Returns the service's configuration if it is a Traefik that reads Docker's labels."""
    flags = Settings(_flags(container.words))
    if not is_traefik(container) and not flags.keys() & {"providers.docker", "providers.swarm"}:
        return None
    static, unread = _static(container, flags)
    tag = re.search(r":v?1\.[0-9][^/]*$", str(container.compose.get("image")))
    is_v1 = bool(tag or static.under("docker"))
    if is_v1 and static:
        static = traefik_v1.static(static)
    reads_labels = static.is_enabled("providers.docker") or static.is_enabled("providers.swarm")
    others = containers.of_project(container.project, container.read_path)
    has_api = container.mounts_socket or any(each.is_socket_proxy for each in others)
    if not (reads_labels if static else has_api):
        return None
    dynamic = static.under("v1")
    for key in ("filename", "directory"):
        if given := static.get(f"providers.file.{key}"):
            path = _absolute(given)
            files = container.files(path)
            parsed = [
                settings.from_file(n, d) for n, d in (files or {}).items() if n.endswith(_SUFFIXES)
            ]
            unread += [path] if files is None or None in parsed else []
            dynamic.update(pair for each in parsed for pair in (each or {}).items())
    return Traefik(
        container=container, static=static, dynamic=dynamic, is_v1=is_v1, unread=tuple(unread)
    )


def _static(container: Container, flags: Settings) -> tuple[Settings, list[str]]:
    """Returns the static configuration, and its file if that cannot be read.

    Traefik uses only the first source that exists: a file, the flags, or the variables. Version 1
    combines the file and the flags.
    """
    named = flags.pop("configfile", "") or flags.pop("c", "")
    unread = []
    for path in (_absolute(named),) if named else _STATIC_FILES:
        files = container.files(path) if container.mounts(path) else {}
        found = settings.from_file(path, files[path]) if files and path in files else None
        if found:
            is_v1 = found.under("docker") or flags.under("docker")
            return Settings(found | flags) if is_v1 else found, []
        if files is None or (files and found is None):
            unread.append(path)
    variables = Settings(
        (name.lower().removeprefix("traefik_").replace("_", "."), value)
        for name, value in container.environment.items()
        if name.startswith("TRAEFIK_")
    )
    given = flags or variables
    if any(key.startswith(("providers.", "docker")) for key in given):
        return given, unread if len(unread) == 1 else []
    return Settings(), unread[:1]


def _flags(words: list[str]) -> Iterator[tuple[str, str]]:
    for word, following in zip(words, [*words, "-"][1:], strict=True):
        if not word.startswith("-"):
            continue
        name, equals, value = word.strip().lstrip("-").partition("=")
        if not equals:
            value = "true" if following.startswith("-") else following
        if name.lower() == "entrypoints":
            yield from _v1_entry_point(value)
        else:
            yield name.lower(), value.strip()


def _v1_entry_point(text: str) -> Iterator[tuple[str, str]]:
    """Parses a value such as `Name:https Address::443 TLS`."""
    pairs = (word.partition(":") for word in text.strip("'\"").split())
    found = {key.lower(): value or "true" for key, _, value in pairs}
    name = found.pop("name", "http").lower()
    return ((f"entrypoints.{name}.{key}", value) for key, value in found.items())


def _absolute(path: str) -> str:
    return posixpath.normpath(posixpath.join("/", path))
