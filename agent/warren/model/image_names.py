"""Normalizes image references as runtimes do: `nginx` is `docker.io/library/nginx:latest`.

A runtime looks up only the full name, so an image that is imported instead of pulled must be given
that name. This module uses only the standard library, because Ansible modules link to it and run it
on hosts where Warren is not installed yet.
"""

from __future__ import annotations

import re

DOCKER_HUB = "docker.io"
"""The default registry."""
_LEGACY_HUB = "index.docker.io"
_OFFICIAL = "library/"
_HOST = r"[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?(?::[0-9]+)?"
_COMPONENT = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_VERSION = r":\w[\w.-]{0,127}|@[A-Za-z][\w+.-]*:[0-9a-fA-F]{32,}"
_FULL = re.compile(f"{_HOST}(?:/{_COMPONENT})+(?:{_VERSION})", re.ASCII)
_DIGEST = re.compile(r"@sha256:([0-9a-f]{12})[0-9a-f]{52}\b")


def full_name(name: str) -> str:
    """Returns the registry, path, and tag or digest. A digest takes precedence over a tag."""
    registry, path, version = _parts(name)
    return f"{registry}/{path}{version}"


def registry_of(name: str) -> str:
    """Returns the registry of an image, such as `10.77.0.1:5000` for `10.77.0.1:5000/web:9`."""
    return _parts(name)[0]


def repository_of(name: str) -> str:
    """Returns the full name without tag and digest."""
    return "/".join(_parts(name)[:2])


def is_name(text: str) -> bool:
    """Returns True if `text` is a valid image reference."""
    return _FULL.fullmatch(full_name(text)) is not None


def with_short_digests(text: str) -> str:
    """Shortens every image reference in a text for display, such as `web:1@9f2c41d07be3`."""
    return _DIGEST.sub(r"@\1", text)


def _parts(name: str) -> tuple[str, str, str]:
    first, slash, rest = name.partition("/")
    is_host = slash and (
        "." in first or ":" in first or first == "localhost" or first != first.lower()
    )
    registry, path = (first, rest) if is_host else (DOCKER_HUB, name)
    path, at, digest = path.partition("@")
    path, colon, tag = path.partition(":")
    if registry == _LEGACY_HUB:
        registry = DOCKER_HUB
    if registry == DOCKER_HUB and "/" not in path:
        path = _OFFICIAL + path
    if at:
        return registry, path, f"@{digest}"
    return registry, path, f":{tag}" if colon else ":latest"
