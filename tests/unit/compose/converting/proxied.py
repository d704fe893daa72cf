"""Converts projects with a reverse proxy, and extracts their routes and notes."""

from collections.abc import Mapping
from typing import Any

from warren.compose.converting import ConvertedProject, convert
from warren.compose.converting.files import LocalFile, PathContents
from warren.compose.converting.proxies.ingress import Ingress
from warren.compose.project import Project

SOCKET = {"type": "bind", "source": "/var/run/docker.sock", "target": "/var/run/docker.sock"}


def converted(
    services: Mapping[str, Any],
    files: Mapping[str, str] | None = None,
    ingress: Ingress | None = None,
    **sections: Any,
) -> ConvertedProject:
    """Converts the project `shop`. `files` holds the text of local files by absolute path."""

    def read(path: str) -> PathContents | None:
        found = {
            name.removeprefix(path).lstrip("/"): LocalFile(data=text.encode())
            for name, text in (files or {}).items()
            if f"{name}/".startswith(f"{path}/")
        }
        return PathContents(files=found, is_directory="" not in found) if found else None

    project = Project(name="shop", directory="/shop", services=services, **sections)
    return convert(project, read, ingress=ingress)


def ports(*pairs: str) -> list[dict[str, Any]]:
    """Returns the long form of ports such as `127.0.0.1:80:8080`."""
    parts = (f":{pair}".split(":")[-3:] for pair in pairs)
    return [
        {"host_ip": a, "published": b, "target": int(c), "protocol": "tcp"} for a, b, c in parts
    ]


def bind(source: str, target: str) -> dict[str, Any]:
    return {"type": "bind", "source": source, "target": target, "read_only": True}


def routes_of(project: ConvertedProject, key: str = "web") -> list[dict[str, Any]]:
    (service,) = (each for each in project.sections["services"] if each["name"] == f"shop-{key}")
    return list(service.get("routes", ()))


def names_of(project: ConvertedProject) -> list[str]:
    return [each["name"] for each in project.sections["services"]]


def notes_of(project: ConvertedProject) -> str:
    return "\n".join(note.text for note in project.notes)
