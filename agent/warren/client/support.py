"""Writes the support bundle: an archive of diagnostic data, with secrets redacted.

`PARTS` lists its contents. The list is shown to users before the bundle is written, and in the
documentation.
"""

import io
import json
import os
import platform
import subprocess
import tarfile
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass
from datetime import datetime, timedelta
from importlib import metadata
from pathlib import Path
from typing import Any

import warren
from warren import config, reports
from warren.client import daemon_pages, objects, redaction
from warren.client.client import Client
from warren.model import kinds
from warren.model.errors import AlreadyExists, FailedPrecondition, WarrenError
from warren.model.kinds import Kind
from warren.reports import (
    change_reports,
    cluster_reports,
    custom_resource_reports,
    rollout_reports,
    service_reports,
)

LOG_LINES_MAX = 50_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Source:
    """The inputs from which the parts are collected."""

    client: Client
    since: timedelta
    """The period of logs, events and audit records to include."""
    config: config.Config


@dataclass(frozen=True, slots=True, kw_only=True)
class Part:
    """A file in the archive."""

    name: str
    about: str
    make: Callable[[Source], Any]
    """A function that returns the content: text, or data to write as JSON."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Bundle:
    """The result of writing a bundle."""

    path: Path
    size_bytes: int
    missing: Mapping[str, str]
    """The parts that could not be collected, each with the reason."""


def _audit(source: Source) -> str:
    return "".join(f"{line}\n" for line in source.client.audit(since=source.since))


def _versions(_source: Source) -> Any:
    packages = {each.metadata["Name"]: each.version for each in metadata.distributions()}
    return {
        "warren": warren.__version__,
        "python": platform.python_version(),
        "kernel": platform.release(),
        "system": platform.freedesktop_os_release().get("PRETTY_NAME", ""),
        "packages": dict(sorted(packages.items())),
    }


def _settings(source: Source) -> Any:
    values = asdict(source.config).items()
    return {key: str(value) if isinstance(value, Path) else value for key, value in values}


def _journal(source: Source) -> str:
    command = [
        "journalctl",
        "--no-pager",
        "--output=short-iso-precise",
        f"--since=-{int(source.since.total_seconds())}s",
        f"--lines={LOG_LINES_MAX}",
        "--unit=warren-*",
    ]
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    except OSError as error:
        raise FailedPrecondition(f"{command[0]}: {error.strerror}") from error
    if done.returncode:
        raise FailedPrecondition(done.stderr.strip() or f"{command[0]} failed")
    return done.stdout


_OMITTED = {
    kinds.SERVICE: "the values of env, args, command and labels",
    kinds.SECRET: "values",
    kinds.CONFIG: "contents",
    kinds.VOLUME: "their options",
    kinds.CUSTOM_RESOURCE: "their specs and data",
    kinds.PEERING: "credentials",
}


def _part_of(kind: Kind) -> Part:
    about = kind.section.replace("_", " ")
    return Part(
        name=f"cluster/{kind.collection}.json",
        about=f"{about}, without {_OMITTED[kind]}" if kind in _OMITTED else about,
        make=lambda source: [
            _report(kind, view) for view in objects.list_all(source.client, kind, stale=True)
        ],
    )


def _report(kind: Kind, view: Any) -> dict[str, Any]:
    if kind is kinds.CUSTOM_RESOURCE:
        return custom_resource_reports.without_data(view)
    found = reports.of_kind(kind)(view)
    if kind is kinds.SERVICE:
        found["tasks"] = service_reports.tasks(view)
    found.pop("data", None)
    return found


PARTS = (
    Part(
        name="cluster/info.json",
        about="managers, their log status and cluster settings",
        make=lambda source: cluster_reports.cluster(
            source.client.get_cluster(stale=True, members=True)
        ),
    ),
    Part(
        name="cluster/store.json",
        about="the status of the storage engine, without credentials",
        make=lambda source: cluster_reports.store(source.client.get_store()),
    ),
    *map(_part_of, kinds.KINDS),
    Part(
        name="cluster/rollouts.json",
        about="the latest rollouts",
        make=lambda source: [
            rollout_reports.rollout(v) for v in source.client.list_rollouts(stale=True)
        ],
    ),
    Part(
        name="cluster/events.json",
        about="recent events",
        make=lambda source: [
            change_reports.event(e) for e in source.client.events(since=source.since)
        ],
    ),
    Part(name="cluster/audit.jsonl", about="the audit trail", make=_audit),
    Part(name="host/versions.json", about="software versions on this host", make=_versions),
    Part(name="host/settings.json", about="/etc/warren/warren.toml, with defaults", make=_settings),
    Part(name="host/journal.log", about="daemon logs, without task logs", make=_journal),
    Part(
        name="host/manager-metrics.txt",
        about="the manager's metrics",
        make=lambda source: daemon_pages.read(source.config.metrics_socket_path, "/metrics"),
    ),
    Part(
        name="host/manager-tasks.txt",
        about="what the manager's asyncio tasks are waiting for",
        make=lambda source: daemon_pages.read(source.config.debug_socket_path("manager"), "/tasks"),
    ),
    Part(
        name="host/worker-tasks.txt",
        about="what the worker's asyncio tasks are waiting for",
        make=lambda source: daemon_pages.read(source.config.debug_socket_path("worker"), "/tasks"),
    ),
)


def write(path: Path, source: Source, now: datetime, parts: Iterable[Part] = PARTS) -> Bundle:
    """Writes the archive. Parts that fail are listed in `missing.json`, with the reason."""
    found: set[str] = set()
    contents: dict[str, str] = {}
    missing: dict[str, str] = {}
    for part in parts:
        try:
            data = part.make(source)
        except (WarrenError, OSError) as error:
            missing[part.name] = str(error)
            continue
        if not isinstance(data, str):
            shown = (
                data if part.name.startswith("host/") else redaction.without_secrets(data, found)
            )
            data = json.dumps(shown, indent=2, ensure_ascii=False) + "\n"
        contents[part.name] = data
    contents["missing.json"] = json.dumps(missing, indent=2, ensure_ascii=False) + "\n"
    texts = {name: redaction.redact_text(text, found) for name, text in contents.items()}
    _pack(path, texts, now)
    return Bundle(path=path, size_bytes=path.stat().st_size, missing=missing)


def _pack(path: Path, texts: Mapping[str, str], now: datetime) -> None:
    """Creates the archive with mode 0600. An existing file is never overwritten."""
    try:
        handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    except FileExistsError as error:
        raise AlreadyExists(f"{path}: already exists") from error
    except OSError as error:
        raise FailedPrecondition(f"cannot write {path}: {error.strerror}") from error
    top = path.name.partition(".")[0]
    with os.fdopen(handle, "wb") as file, tarfile.open(fileobj=file, mode="w:gz") as archive:
        for name, text in texts.items():
            data = text.encode()
            entry = tarfile.TarInfo(f"{top}/{name}")
            entry.size, entry.mtime, entry.mode = len(data), int(now.timestamp()), 0o600
            archive.addfile(entry, io.BytesIO(data))
