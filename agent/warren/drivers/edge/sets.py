"""The files that HAProxy starts from, on disk: written whole, and the last good ones stay.

    <directory>/current -> set-7    what it starts from, also after a reboot without managers
    <directory>/set-7/haproxy.cfg   with maps and certificates beside it, all 0600

A change that needs no reload replaces single files of the set; a reload gets a set of its own.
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
from warren.drivers.edge import changes, files, tls
from warren.drivers.host_errors import translated
from warren.model.ingress import CaBundle, Certificate, PasswordHash, Served, Server, Slots, Users

_WRITERS = 16
"""At once: a disk that is waited for a thousand times in a row takes seconds."""
_BACKEND = re.compile(r"backend (\S+)(?: from \w+)?")
_SERVER = re.compile(r"( {4}server t\d+) (\S+) (?:weight (\d+)|disabled)")


@dataclass(frozen=True, slots=True, kw_only=True)
class Kept:
    """What the files say."""

    served: Served = field(default_factory=Served)
    """But for sites, which they do not say as users do."""
    texts: Mapping[str, str] = field(default_factory=dict, repr=False)


class Sets:
    """Of one edge node."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._current = directory / "current"

    def load(self) -> Kept:
        """What an agent before this one has written. Nothing, if it cannot be read."""
        try:
            texts = {path.name: path.read_bytes().decode() for path in self._current.iterdir()}
            secrets = json.loads(texts[files.SECRETS])
            hashes = secrets.get("hashes", {})
            served = Served(
                pools=_pools(texts[files.CONFIGURATION]),
                certificates={
                    secret: Certificate(
                        version=said["version"],
                        pem=texts[tls.certificate_name(secret)],
                        names=tuple(said["names"]),
                        expires_at=datetime.fromisoformat(said["expires_at"]),
                    )
                    for secret, said in secrets["certificates"].items()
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
        except (OSError, ValueError, KeyError):
            return Kept()
        return Kept(served=served, texts=texts)

    def write_new(self, before: Mapping[str, str], texts: Mapping[str, str]) -> Path:
        """A set beside the others, which nothing leads to yet. What is as in the current one, such
        as a thousand certificates, is the same file."""
        numbers = [int(path.name[4:]) for path in self._directory.glob("set-*")]
        new = self._directory / f"set-{max(numbers, default=0) + 1}"
        with translated(f"write {new}"):
            self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            new.mkdir(mode=0o700)
            fresh = []
            for name, text in texts.items():
                if before.get(name) == text and (self._current / name).exists():
                    (new / name).hardlink_to((self._current / name).resolve())
                else:
                    fresh.append((new / name, text.encode()))
            with ThreadPoolExecutor(_WRITERS) as pool:
                list(pool.map(lambda file: whole_files.write_whole(*file), fresh))
        return new

    def replace(self, before: Mapping[str, str], texts: Mapping[str, str]) -> None:
        """Write what is different into the current set."""
        with translated(f"write {self._current}"):
            for name, text in texts.items():
                if before.get(name) != text:
                    whole_files.write_whole(self._current / name, text.encode())

    def current(self) -> Path | None:
        """The set in use."""
        return self._current.resolve() if self._current.exists() else None

    def lead_to(self, new: Path) -> None:
        """HAProxy starts from this one from now on."""
        link = self._directory / ".current"
        with translated(f"write {self._current}"):
            link.unlink(missing_ok=True)
            link.symlink_to(new.name)
            link.replace(self._current)
            whole_files.sync_directory(self._directory)

    def remove_others(self) -> None:
        """All that nothing leads to."""
        current = self.current()
        for path in self._directory.glob("set-*"):
            if path != current:
                shutil.rmtree(path, ignore_errors=True)


def frame(texts: Mapping[str, str]) -> Mapping[str, str]:
    """What a set says but for what HAProxy takes without a reload: who is in which slot, states,
    users and the content of certificates."""
    return {
        name: _SERVER.sub(r"\1", text) if name == files.CONFIGURATION else text
        for name, text in texts.items()
        if name not in ("states.map", "users.map", files.SECRETS)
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
