# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts warren_containerd_registries into containerd's files."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import SplitResult, urlsplit

from ansible.module_utils.parsing.convert_bool import boolean

VARIABLE = "warren_containerd_registries"
DIRECTORY = "/etc/containerd/certs.d"
HEADER = "# Written by Warren"
"""The prefix of every generated file, which identifies files to delete when a registry is removed
from the inventory.
"""

KEYS = ("host", "insecure", "mirrors", "ca", "ca_certificate")
DOCKER_HUB = "docker.io"
"""The name of Docker Hub in image references, which differs from its API host."""
HUB_HOST = "registry-1.docker.io"
HUB_NAMES = (DOCKER_HUB, "index.docker.io", HUB_HOST)
HOST = re.compile(r"(?:[A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:.]+\])(?::[0-9]{1,5})?")


class RegistryError(ValueError):
    """Raised for an invalid entry. The message names it."""


def registry_files(
    registries: Any, containerd: str = "1.7", root: str = DIRECTORY
) -> dict[str, str]:
    if not isinstance(registries, (list, tuple)):
        raise RegistryError(f"{VARIABLE}: must be a list of registries")
    files: dict[str, str] = {}
    for index, registry in enumerate(registries):
        field_path = f"{VARIABLE}[{index}]"
        host = _host(registry, field_path)
        directory = f"{root}/{host}"
        if f"{directory}/hosts.toml" in files:
            raise RegistryError(f"{field_path}.host: {host} is listed twice")
        ca_path = _ca_path(registry, field_path, directory)
        if registry.get("ca_certificate"):
            text = str(registry["ca_certificate"]).strip()
            files[f"{directory}/ca.pem"] = f"{HEADER}.\n{text}\n"
        lines = _lines(registry, field_path, host, ca_path, falls_back=_falls_back(containerd))
        files[f"{directory}/hosts.toml"] = "\n".join(lines) + "\n"
    return files


def _lines(
    registry: Mapping[str, Any], field_path: str, host: str, ca_path: str, *, falls_back: bool
) -> Iterator[str]:
    """Yields the lines of hosts.toml. containerd tries `server` last, after all `host` entries."""
    insecure = _insecure(registry, field_path)
    trust = ["skip_verify = true"] if insecure else []
    if ca_path:
        trust.append(f"ca = {_quoted(ca_path)}")
    yield f"{HEADER} from {VARIABLE}; changes made here are lost."
    if host == DOCKER_HUB:
        yield f"server = {_quoted(f'https://{HUB_HOST}')}"
    else:
        # Since containerd 1.7, an http URL with `skip_verify` tries TLS first and falls back to
        # plain HTTP.
        scheme = "http" if insecure and falls_back else "https"
        yield f"server = {_quoted(f'{scheme}://{host}')}"
        yield from trust
    yield ""
    yield "[host]  # without it, containerd passes over the whole file"
    for number, mirror in enumerate(_mirrors(registry, field_path)):
        url = _url(mirror, f"{field_path}.mirrors[{number}]")
        yield from _host_entry(url.geturl(), trust if url.scheme == "https" else [])
        if re.search("/v2/.", url.path):
            yield "  override_path = true"
    if insecure and not falls_back and host != DOCKER_HUB:
        yield from _host_entry(f"http://{host}", trust)


def _host_entry(url: str, trust: list[str]) -> Iterator[str]:
    yield ""
    yield f"[host.{_quoted(url)}]"
    yield '  capabilities = ["pull", "resolve"]'
    yield from (f"  {line}" for line in trust)


def _host(registry: Any, field_path: str) -> str:
    """Returns the registry host as it appears in image references. A URL is also accepted."""
    if not isinstance(registry, Mapping):
        raise RegistryError(f"{field_path}: must be a mapping with the key host")
    for key in registry:
        if key not in KEYS:
            raise RegistryError(
                f"{field_path}: unknown key {key}; valid keys are {', '.join(KEYS)}"
            )
    text = str(registry.get("host") or "")
    host = re.sub("^https?://|/(v[12]/?)?$", "", text)
    if not HOST.fullmatch(host):
        raise RegistryError(
            f"{field_path}.host: {text!r} is not a valid registry: write it as in an image name, "
            "such as registry.example:5000"
        )
    return DOCKER_HUB if host in HUB_NAMES else host


def _insecure(registry: Mapping[str, Any], field_path: str) -> bool:
    try:
        return bool(
            boolean(registry.get("insecure") or str(registry["host"]).startswith("http://"))
        )
    except TypeError as error:
        raise RegistryError(f"{field_path}.insecure: must be true or false") from error


def _ca_path(registry: Mapping[str, Any], field_path: str, directory: str) -> str:
    """Returns the path of the registry's CA certificate, or an empty string if it has none."""
    if registry.get("ca_certificate"):
        if "-----BEGIN CERTIFICATE-----" not in str(registry["ca_certificate"]):
            raise RegistryError(f"{field_path}.ca_certificate: is not a PEM certificate")
        return f"{directory}/ca.pem"
    path = str(registry.get("ca") or "")
    if path and not re.fullmatch(r"/[^\x00-\x1f\x7f]+", path):
        raise RegistryError(
            f"{field_path}.ca: {path!r} is not an absolute path of a file on the host"
        )
    return path


def _mirrors(registry: Mapping[str, Any], field_path: str) -> list[str]:
    mirrors = registry.get("mirrors") or []
    if isinstance(mirrors, str):
        return [mirrors]
    if not isinstance(mirrors, (list, tuple)):
        raise RegistryError(f"{field_path}.mirrors: must be a list of URLs")
    return [str(mirror) for mirror in mirrors]


def _url(text: str, field_path: str) -> SplitResult:
    """Parses a mirror URL. The scheme defaults to https."""
    with_scheme = text if "://" in text else f"https://{text}"
    try:
        url = urlsplit(with_scheme.rstrip("/"))
    except ValueError:
        url = SplitResult("", "", "", "", "")
    is_plain = re.fullmatch(r"[\w/.~%:@+-]*", url.path, re.ASCII) and not url.query + url.fragment
    if url.scheme not in ("http", "https") or not HOST.fullmatch(url.netloc) or not is_plain:
        redacted = re.sub("//.*@", "//…@", text)
        raise RegistryError(
            f"{field_path}: {redacted!r} is not a valid registry URL, such as https://mirror.example"
        )
    return url


def _falls_back(containerd: str) -> bool:
    major, minor = re.findall(r"\d+", f"{containerd}.0")[:2]
    return (int(major), int(minor)) >= (1, 7)


def _quoted(text: str) -> str:
    """Returns a TOML string. JSON differs only for control characters, which were rejected
    earlier.
    """
    return json.dumps(text, ensure_ascii=False)
