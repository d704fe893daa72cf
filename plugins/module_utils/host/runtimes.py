# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defines the two runtimes that a host can have, and selects one.

The system runtime consists of Debian's packages. The portable runtime is a self-contained directory
under /opt/warren. The roles read every path, unit and user that differs between the two from the
fact `warren_host.runtime`, which is a row of the table in this file.
"""

from __future__ import annotations

import json
import os
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

CHOICES = ("auto", "system", "portable")
LINK = Path("/opt/warren/runtime")
"""The link to the current portable runtime. Running shims call the OCI runtime through it."""
AGENT = Path("/opt/warren/venv")
HOST_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
CA_FILES = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/ca-bundle.pem",
)

TABLE: dict[str, dict[str, Any]] = {
    "system": {
        "path": HOST_PATH,
        "python": "/usr/bin/python3",
        "ip": "/sbin/ip",
        "wireguard_go": "/usr/bin/wireguard-go",
        "unbound": "/usr/sbin/unbound",
        "dns_user": "unbound",
        "dns_dir": "/var/lib/unbound/warren",
        "haproxy": "/usr/sbin/haproxy",
        "edge_user": "haproxy",
        "keepalived": "/usr/sbin/keepalived",
        "containerd": "containerd",
        "ctr": "ctr",
        "containerd_unit": "containerd.service",
        "containerd_config": "/etc/containerd/config.toml",
        "containerd_socket": "/run/containerd/containerd.sock",
        # An empty directory means that the host's configuration decides.
        "containerd_root": "",
        "containerd_state": "",
        "registry_dir": "/etc/containerd/certs.d",
        "cni_bin_dir": "/usr/lib/cni",
    },
    "portable": {
        "path": f"{LINK}/bin:{HOST_PATH}",
        "python": f"{LINK}/bin/python3",
        "ip": f"{LINK}/bin/ip",
        "wireguard_go": f"{LINK}/bin/wireguard-go",
        "unbound": f"{LINK}/bin/unbound",
        "dns_user": "warren-dns",
        "dns_dir": "/var/lib/warren-dns",
        "haproxy": f"{LINK}/bin/haproxy",
        "edge_user": "warren-edge",
        "keepalived": f"{LINK}/bin/keepalived",
        "containerd": f"{LINK}/bin/containerd",
        "ctr": f"{LINK}/bin/ctr",
        "containerd_unit": "warren-containerd.service",
        "containerd_config": "/etc/warren/containerd.toml",
        "containerd_socket": "/run/warren-containerd/containerd.sock",
        "containerd_root": "/var/lib/warren-containerd",
        "containerd_state": "/run/warren-containerd",
        "registry_dir": "/etc/warren/certs.d",
        "cni_bin_dir": f"{LINK}/libexec/cni",
    },
}


def select(wanted: str, host: Mapping[str, Any], releases: Collection[str], installed: str) -> str:
    """Returns the name of the runtime for a host. With `auto`, a host keeps the one that it has."""
    if wanted != "auto":
        return wanted
    return installed or ("system" if _has_packages(host, releases) else "portable")


def problems(
    name: str, host: Mapping[str, Any], releases: Collection[str], installed: str
) -> list[str]:
    """Returns the reasons why the host cannot use the runtime."""
    if host["member"] and installed not in ("", name):
        return [
            f"warren_runtime is {name}, but the node has the {installed} runtime, whose containerd "
            "holds its tasks: to switch, drain the node, and run reset.yml and site.yml for it"
        ]
    if name == "system" and not _has_packages(host, releases):
        remedy = "run reset.yml and site.yml for it" if installed else "set warren_runtime to auto"
        return [
            f"the system runtime requires Debian {', '.join(releases)}, but the host has "
            f"{host['name']}: to use the portable runtime, {remedy}"
        ]
    return []


def describe(name: str, release: str) -> dict[str, Any]:
    """Returns the row of the table, with the values that depend on the host."""
    if name == "system":
        return {**TABLE[name], "name": name, "bundle_release": release, "environment": {}}
    # Debian's OpenSSL looks for CAs and for its configuration in a directory that other systems
    # lack, and the configuration could load one of the host's libraries.
    ca_file = next((each for each in CA_FILES if Path(each).exists()), CA_FILES[0])
    environment = {
        "PATH": TABLE[name]["path"],
        "SSL_CERT_FILE": ca_file,
        "OPENSSL_CONF": os.devnull,
    }
    return {**TABLE[name], "name": name, "bundle_release": name, "environment": environment}


def installed_name() -> str:
    """Returns the name of the runtime that Warren has installed, or an empty string."""
    if LINK.is_symlink():
        return "portable"
    return "system" if AGENT.exists() else ""


def installed_portable(link: Path = LINK) -> dict[str, Any]:
    """Returns the ID, date and package versions of the portable runtime, if the host has one."""
    try:
        return dict(json.loads((link / "runtime.json").read_text(encoding="utf-8")))
    except (OSError, TypeError, ValueError):
        return {}


def search_path() -> str:
    """Returns a PATH that finds the programs of whichever runtime the host has."""
    return f"{LINK}/bin:{os.environ.get('PATH', HOST_PATH)}"


def _has_packages(host: Mapping[str, Any], releases: Collection[str]) -> bool:
    return host["distribution"] == "debian" and host["release"] in releases
