"""Reads what a proxy sees of a Compose service: its labels, variables, ports and files."""

import posixpath
import re
from collections.abc import Iterator, Mapping
from typing import Any

from warren.compose.converting import image_defaults
from warren.compose.converting.files import PathReader
from warren.compose.converting.proxies import settings
from warren.compose.converting.proxies.routers import LOOPBACK, LOOPBACK_NOTE, Router, Unconvertible
from warren.compose.converting.proxies.settings import Settings
from warren.compose.project import Project
from warren.model import port_spans
from warren.model.records import dataclass
from warren.model.secrets import SECRETS_ROOT

_IMAGE_PORTS = {
    "adminer": 8080,
    "alertmanager": 9093,
    "authelia": 9091,
    "cadvisor": 8080,
    "dozzle": 8080,
    "ghost": 2368,
    "grafana": 3000,
    "jellyfin": 8096,
    "jenkins": 8080,
    "keycloak": 8080,
    "kibana": 5601,
    "metabase": 3000,
    "minio": 9000,
    "n8n": 5678,
    "nginx-unprivileged": 8080,
    "node-red": 1880,
    "odoo": 8069,
    "prometheus": 9090,
    "redmine": 3000,
    "registry": 5000,
    "sonarqube": 9000,
    "tomcat": 8080,
    "uptime-kuma": 3001,
}
"""The HTTP ports of common images. They help if the image is unknown or exposes several."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Container:
    """A Compose service, with the project that it belongs to."""

    key: str
    project: Project
    read_path: PathReader

    @property
    def compose(self) -> Mapping[str, Any]:
        """The service's keys."""
        return self.project.services[self.key]

    @property
    def image(self) -> str:
        """The last part of the image's name, without its tag: `traefik`."""
        name = str(self.compose.get("image") or "").partition("@")[0].rpartition("/")[2]
        return name.partition(":")[0].lower()

    @property
    def labels(self) -> Settings:
        """The labels of the container and those under `deploy`."""
        deployed = (self.compose.get("deploy") or {}).get("labels") or {}
        return settings.from_data({**(self.compose.get("labels") or {}), **deployed})

    @property
    def labels_path(self) -> str:
        """The path of the labels, for messages."""
        is_deployed = (self.compose.get("deploy") or {}).get("labels")
        return f"services.{self.key}.{'deploy.labels' if is_deployed else 'labels'}"

    @property
    def environment(self) -> dict[str, str]:
        """The variables that have a value."""
        given = self.compose.get("environment") or {}
        return {name: str(text).strip() for name, text in given.items() if text not in (None, "")}

    @property
    def words(self) -> list[str]:
        """The entrypoint and the command."""
        keys = ("entrypoint", "command")
        return [str(word) for key in keys for word in self.compose.get(key) or ()]

    @property
    def host_names(self) -> set[str]:
        """The names under which other containers reach the service."""
        networks = (self.compose.get("networks") or {}).values()
        found = [self.key, f"{self.project.name}_{self.key}", f"tasks.{self.key}"]
        found += [self.compose.get(key, "") for key in ("container_name", "hostname")]
        found += [alias for each in networks for alias in (each or {}).get("aliases") or ()]
        return {str(name).lower() for name in found if name}

    @property
    def tcp_ports(self) -> list[int]:
        """The TCP ports that the file declares, lowest first."""
        ports = self.compose.get("ports") or ()
        found = {int(port["target"]) for port in ports if port.get("protocol") in (None, "", "tcp")}
        for text in self.compose.get("expose") or ():
            if port := re.fullmatch(r"([0-9]+)(-[0-9]+)?(/tcp)?", str(text)):
                found.add(int(port[1]))
        return sorted(found)

    @property
    def mounts_socket(self) -> bool:
        """True if the service mounts the socket of Docker or Podman."""
        mounts = self.compose.get("volumes") or ()
        paths = (str(each.get(key)) for each in mounts for key in ("source", "target"))
        return any(re.search(r"(docker|podman)\.sock$|docker_engine$", path) for path in paths)

    @property
    def is_socket_proxy(self) -> bool:
        """True if the service offers a filtered view of Docker's API."""
        return bool(re.search("socket-?proxy|^docker-?proxy", self.image)) and self.mounts_socket

    def guess_port(self, router: Router, key: str) -> None:
        """Sets the port of a router for which the file names none. A guess gets a note."""
        check = " ".join(map(str, (self.compose.get("healthcheck") or {}).get("test") or ()))
        checked = re.search(r"(?:localhost|127\.0\.0\.1):([0-9]+)", check)
        named = checked[1] if checked else self.environment.get("PORT", "")
        exposed = image_defaults.exposed_ports(self.project, self.key)
        usual = image_defaults.web_port(exposed, _IMAGE_PORTS.get(self.image, 80))
        router.port = int(named) if named.isdecimal() else usual
        if exposed == [router.port] or image_defaults.is_pending(self.project, self.key):
            return
        router.notes.append(
            f"names no port, so port {router.port} is assumed: set {key} if the image uses another"
        )

    def restrict_to_own_addresses(self, router: Router) -> None:
        """Keeps the restriction of a proxy that is not published on all addresses."""
        addresses = {str(each.get("host_ip") or "") for each in self.compose.get("ports") or ()}
        if self.compose.get("network_mode") == "host" or addresses & {"", "0.0.0.0", "::"}:
            return
        if not addresses or not all(map(port_spans.is_loopback, addresses)):
            raise Unconvertible("the proxy is not published on all addresses, as edge nodes are")
        router.allow(LOOPBACK)
        router.notes.append(LOOPBACK_NOTE)

    def mentions(self, other: "Container") -> bool:
        """Returns True if a variable or an argument has the address of the other service."""
        text = " ".join((*self.environment.values(), *self.words)).lower()
        found = re.findall(r"://([\w.-]+)|([\w.-]+):[0-9]", text)
        return bool(other.host_names & {name for pair in found for name in pair})

    def mounts(self, path: str) -> bool:
        """Returns True if the file, or a directory above it, is mounted into the container."""
        return any(f"{path}/".startswith(f"{target}/") for target, _ in self._sources())

    def files(self, path: str) -> dict[str, bytes] | None:
        """Returns the mounted files at or below a path, by their path in the container.

        Returns None if something is mounted there that cannot be read from here.
        """
        found: dict[str, bytes] = {}
        for target, source in sorted(self._sources(), key=lambda each: each[0]):
            is_above = f"{path}/".startswith(f"{target}/")
            if not is_above and not target.startswith(f"{path}/"):
                continue
            if isinstance(source, bytes):
                found[target] = source
                continue
            start = path if is_above else target
            contents = self.read_path(source + start.removeprefix(target)) if source else None
            if contents is None and source and start != target and self.read_path(source):
                continue  # The mounted directory exists, and does not have this path.
            if contents is None or contents.error:
                return None
            found |= {f"{start}/{n}".rstrip("/"): f.data for n, f in contents.files.items()}
        return found

    def _sources(self) -> Iterator[tuple[str, str | bytes]]:
        """Yields each mount's target, with its content or local path. A volume has no path."""
        for mount in self.compose.get("volumes") or ():
            source = mount.get("source") if mount.get("type") == "bind" else ""
            yield posixpath.normpath(str(mount.get("target"))), str(source or "")
        for section, root in (("configs", "/"), ("secrets", SECRETS_ROOT)):
            for each in self.compose.get(section) or ():
                definition = getattr(self.project, section).get(each["source"]) or {}
                target = posixpath.join(root, str(each.get("target") or each["source"]))
                if definition.get("content") is not None:
                    yield target, str(definition["content"]).encode()
                else:
                    yield target, str(definition.get("file") or "")


def of_project(project: Project, read_path: PathReader) -> list[Container]:
    """Returns all services of a project."""
    return [Container(key=key, project=project, read_path=read_path) for key in project.services]
