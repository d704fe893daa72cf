"""Stores HAProxy's files in versioned directories, so that a valid version always exists.

    <directory>/current -> set-7    the active version, also used after a reboot without managers
    <directory>/set-7/haproxy.cfg   next to its maps and certificates, all with mode 0600

Files are written atomically. A runtime change replaces individual files in the active version, and
a reload gets a new version.
"""

import json
import re
import shutil
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from warren import files as whole_files
from warren.drivers.edge import changes, files, tls, well_known
from warren.drivers.host import fallbacks
from warren.drivers.host.host_errors import as_driver_error
from warren.model.ingress import (
    CaBundle,
    PasswordHash,
    ProxyCertificate,
    ProxyConfig,
    Server,
    Slots,
    Users,
)

_WRITERS = 16
"""The number of concurrent writers. A thousand sequential disk syncs would take seconds."""
_BACKEND = re.compile(r"backend (\S+)(?: from \w+)?")
_SERVER = re.compile(r"( {4}server t\d+) (\S+) (?:weight (\d+)|disabled)")


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredConfig:
    """The config that was read from the active files."""

    served: ProxyConfig = field(default_factory=ProxyConfig)
    """The parsed config. It has no sites, because they cannot be recovered from the files."""
    texts: Mapping[str, str] = field(default_factory=dict, repr=False)


class ConfigVersions:
    """Manages the config versions on one edge node."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._current = directory / "current"

    def load(self) -> StoredConfig:
        """Reads the active version, or returns an empty config if it is unreadable."""
        try:
            texts = {path.name: path.read_bytes().decode() for path in self._current.iterdir()}
            if texts.keys() == {files.CONFIGURATION}:
                return StoredConfig()  # The role has written it, for HAProxy's first start.
            secrets = json.loads(texts[files.SECRETS])
            hashes = secrets.get("hashes", {})
            config = ProxyConfig(
                pools=_pools(texts[files.CONFIGURATION]),
                certificates={
                    secret: ProxyCertificate(
                        version=metadata["version"],
                        pem=texts[tls.certificate_name(secret)],
                        names=tuple(metadata["names"]),
                        expires_at=datetime.fromisoformat(metadata["expires_at"]),
                    )
                    for secret, metadata in secrets["certificates"].items()
                },
                users={
                    secret: Users(
                        version=version,
                        sums=_sums(texts["users.map"], secret),
                        hashes=tuple(PasswordHash(**each) for each in hashes.get(secret, ())),
                    )
                    for secret, version in secrets["users"].items()
                },
                ca_bundles={
                    secret: CaBundle(pem=texts[tls.ca_name(secret)])
                    for secret in secrets.get("ca_bundles", ())
                },
            )
        except FileNotFoundError:
            return StoredConfig()
        except (OSError, ValueError, KeyError) as error:
            fallbacks.report("the stored configuration of the ingress is ignored", error)
            return StoredConfig()
        return StoredConfig(served=config, texts=texts)

    def write_new(self, before: Mapping[str, str], texts: Mapping[str, str]) -> Path:
        """Writes a new, inactive version. Unchanged files, such as certificates, are
        hard-linked.
        """
        numbers = [int(path.name[4:]) for path in self._directory.glob("set-*")]
        new = self._directory / f"set-{max(numbers, default=0) + 1}"
        with as_driver_error(f"write {new}"):
            self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            new.mkdir(mode=0o700)
            fresh = []
            for name, text in texts.items():
                if before.get(name) == text and (self._current / name).exists():
                    (new / name).hardlink_to((self._current / name).resolve())
                else:
                    fresh.append((new / name, text.encode()))
            with ThreadPoolExecutor(_WRITERS) as pool:
                list(pool.map(lambda file: whole_files.write_atomic(*file), fresh))
        return new

    def replace(self, before: Mapping[str, str], texts: Mapping[str, str]) -> None:
        """Writes the files that differ into the active version."""
        with as_driver_error(f"write {self._current}"):
            for name, text in texts.items():
                if before.get(name) != text:
                    whole_files.write_atomic(self._current / name, text.encode())

    def current(self) -> Path | None:
        """Returns the directory of the active version, if there is one."""
        return self._current.resolve() if self._current.exists() else None

    def activate(self, new: Path) -> None:
        """Atomically makes this version the one that HAProxy starts from."""
        link = self._directory / ".current"
        with as_driver_error(f"write {self._current}"):
            link.unlink(missing_ok=True)
            link.symlink_to(new.name)
            link.replace(self._current)
            whole_files.sync_directory(self._directory)

    def remove_inactive(self) -> None:
        """Removes all inactive versions."""
        current = self.current()
        for path in self._directory.glob("set-*"):
            if path != current:
                shutil.rmtree(path, ignore_errors=True)


def static_parts(texts: Mapping[str, str]) -> Mapping[str, str]:
    """Returns the parts of the files that only a reload can change.

    Server addresses, route and host states, users and certificate contents are omitted.
    """
    return {
        name: _SERVER.sub(r"\1", text) if name == files.CONFIGURATION else text
        for name, text in texts.items()
        if name not in ("states.map", "users.map", well_known.HOSTS, files.SECRETS)
        and (not name.endswith(".pem") or len(text) > changes.PEM_MAX)
    }


def _pools(configuration: str) -> Mapping[str, Slots]:
    pools: dict[str, list[Server | None]] = {}
    name = ""
    for line in configuration.splitlines():
        backend, server = _BACKEND.fullmatch(line), _SERVER.fullmatch(line)
        if backend is not None:
            name = backend[1]
        elif server is not None:
            address, _, port = server[2].rpartition(":")
            weight = server[3]
            pools.setdefault(name, []).append(
                Server(address=address, port=int(port), weight=int(weight)) if weight else None
            )
    return {name: tuple(slots) for name, slots in pools.items()}


def _sums(users_map: str, secret: str) -> frozenset[str]:
    keys = (line.partition(" ")[0] for line in users_map.splitlines())
    return frozenset(key.partition(":")[2] for key in keys if key.startswith(f"{secret}:"))
