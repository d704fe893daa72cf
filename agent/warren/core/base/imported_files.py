"""Decides which secrets and configs a peer may import, and when an imported one gets a version.

Both clusters opt in, with `export_to` and `from`. The importer compares the revision in the peer's
stored catalog with the one that it stored last. A different revision is due `delay` after it was
first seen. A newer one starts the delay again, so a value that was replaced in time never arrives.
Nothing here removes a secret, a config or a version.
"""

import hashlib
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime

from warren.model import units
from warren.model.catalogs import ExportedFile
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.secrets import (
    FileImport,
    FileImportState,
    FileImportView,
    FileKey,
    FileKind,
    SecretVersion,
    VersionedSecret,
)
from warren.model.services import TaskTemplate
from warren.state import maps, references
from warren.state.cluster import ClusterState
from warren.state.commands import SetFileImport
from warren.state.references import Versioned

_REVISION_DIGITS = 32


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportPlan:
    """The work that the imported secrets and configs need at one moment."""

    commands: tuple[SetFileImport, ...] = ()
    due: Mapping[str, tuple[ExportedFile, ...]] = field(default_factory=dict)
    """The revisions to fetch and store, by peering."""
    wake_at: datetime | None = None


def kind_of(found: Versioned) -> FileKind:
    """Returns whether the object is a secret or a config."""
    return FileKind.SECRET if isinstance(found, VersionedSecret) else FileKind.CONFIG


def exported_files(state: ClusterState, peering: str) -> tuple[ExportedFile, ...]:
    """Returns the catalog's entries for one peer, sorted by kind and name."""
    return _index(state).exported.get(peering, ())


def imported_files(state: ClusterState) -> tuple[Versioned, ...]:
    """Returns the secrets and configs that have `from`, sorted by kind and name."""
    return _index(state).imported


def exported_version(state: ClusterState, peering: str, file: ExportedFile) -> FileKey:
    """Returns the version that a peer asks for, or raises an error that may be sent to the peer.

    Only the current revision is served, because the peer's delay applied to no other. The peer
    cannot tell a file that is not exported to it from one that does not exist.
    """
    what, known = f"{file.kind.value} {file.name}", state.peerings.get(peering)
    current = _entry(exported_files(state, peering), file.kind, file.name)
    if known is None or known.spec.paused or current is None:
        raise NotFound(f"{what} is not exported to this cluster")
    if current != file:
        raise FailedPrecondition(f"{what} has a newer version")
    number = references.newest_number(state, file.kind, file.name)
    return FileKey(kind=file.kind, name=file.name, number=number)


def offered(state: ClusterState, found: Versioned) -> ExportedFile | None:
    """Returns the entry for an imported file in its peer's catalog, if there is one."""
    return _entry(_catalog_files(state, found.spec.from_), kind_of(found), found.spec.name)


def decide(state: ClusterState, now: datetime) -> ImportPlan:
    """Returns the progress to record, and the revisions that are due."""
    commands, times = [], []
    due: defaultdict[str, tuple[ExportedFile, ...]] = defaultdict(tuple)
    entries = {
        (peer, each.kind, each.name): each
        for peer in {found.spec.from_ for found in imported_files(state)}
        for each in _catalog_files(state, peer)
    }
    for found in imported_files(state):
        file = entries.get((found.spec.from_, kind_of(found), found.spec.name))
        before = found.imported or FileImport()
        after = _observed(before, file, now)
        is_pending = file is not None and bool(after.pending)
        if is_pending and state.peerings[found.spec.from_].spec.paused:
            continue
        due_at = _due_at(found, after)
        if file is not None and is_pending and (due_at is None or due_at <= now):
            # Without a delay, the first sight needs no log entry of its own.
            due[found.spec.from_] += (file,)
            continue
        if after != before:
            commands.append(_record(found, after))
        if due_at is not None:
            times.append(due_at)
    return ImportPlan(commands=tuple(commands), due=dict(due), wake_at=min(times, default=None))


def still_due(state: ClusterState, peering: str, file: ExportedFile, now: datetime) -> bool:
    """Returns whether a revision that `decide` found due is so in this later state."""
    found = references.stored(state, file.kind).get(file.name)
    if found is None or found.spec.from_ != peering or offered(state, found) != file:
        return False
    progress = _observed(found.imported or FileImport(), file, now)
    is_ready = bool(progress.pending) and (_due_at(found, progress) or now) <= now
    return is_ready and not state.peerings[peering].spec.paused


def record_stored(found: Versioned, file: ExportedFile) -> SetFileImport:
    """Returns the command that records that the latest version has the revision's value."""
    return _record(found, FileImport(revision=file.revision))


def record_failure(
    found: Versioned, file: ExportedFile, problem: str, now: datetime
) -> SetFileImport | None:
    """Returns the command that records a failed attempt, or None if the problem is known."""
    after = replace(_observed(found.imported or FileImport(), file, now), problem=problem)
    return _record(found, after) if after != found.imported else None


def view(state: ClusterState, found: Versioned) -> FileImportView | None:
    """Returns the status of an imported file from the stored catalog, or None for a local one."""
    peer, progress = found.spec.from_, found.imported or FileImport()
    if not peer:
        return None
    file = offered(state, found)
    if (reason := _unavailable_reason(state, found, file)) or file is None:
        return FileImportView(state=FileImportState.UNAVAILABLE, message=reason)
    if file.revision == progress.revision:
        problem = state.peerings[peer].problem
        message = (
            f"up to date at the last contact: {problem}" if problem else f"up to date with {peer}"
        )
        return FileImportView(state=FileImportState.CURRENT, message=message)
    is_known = file.revision == progress.pending
    if is_known and progress.problem:
        return FileImportView(state=FileImportState.FAILING, message=progress.problem)
    due_at = _due_at(found, progress) if is_known else None
    message = f"{peer} has {'a new' if found.versions else 'the first'} version"
    if due_at is not None:
        message += f", which is due at {units.format_time(due_at.replace(microsecond=0))}"
    return FileImportView(state=FileImportState.PENDING, message=message, due_at=due_at)


def waiting_reason(state: ClusterState, template: TaskTemplate) -> str:
    """Returns a message about the first imported file that the template lacks, or ""."""
    awaited = references.awaited(state, template)
    return f"waiting for {first_version(state, awaited[0])}" if awaited else ""


def affects_waiting_tasks(before: ClusterState, after: ClusterState) -> bool:
    """Returns whether a change may end a wait for a first version, or change its reason."""
    if not have_changed(before, after):
        return False
    changed = (
        *maps.changes(before.secrets, after.secrets),
        *maps.changes(before.configs, after.configs),
    )
    if any(old is not None and not old.versions for _, old, _ in changed):
        return True
    has_news = before.peerings is not after.peerings
    return has_news and not all(each.versions for each in imported_files(after))


def have_changed(before: ClusterState, after: ClusterState) -> bool:
    """Returns whether anything has changed that the decisions of this module depend on."""
    return (
        before.secrets is not after.secrets
        or before.configs is not after.configs
        or before.peerings is not after.peerings
    )


def first_version(state: ClusterState, key: FileKey) -> str:
    """Describes an awaited version, with the reason if it is not on its way."""
    found = references.stored(state, key.kind)[key.name]
    text, status = f"{key.kind.value} {key.name} from {found.spec.from_}", view(state, found)
    if status is None or status.state is FileImportState.PENDING:
        return text
    return f"{text}: {status.message}"


def _catalog_files(state: ClusterState, peer: str) -> tuple[ExportedFile, ...]:
    peering = state.peerings.get(peer)
    return peering.catalog.files if peering is not None and peering.catalog is not None else ()


def _entry(files: tuple[ExportedFile, ...], kind: FileKind, name: str) -> ExportedFile | None:
    return next((each for each in files if each.name == name and each.kind is kind), None)


def _unavailable_reason(state: ClusterState, found: Versioned, file: ExportedFile | None) -> str:
    peer = found.spec.from_
    peering = state.peerings.get(peer)
    if peering is None:
        return f"peering {peer} not found"
    if peering.spec.paused:
        return f"the peering with {peer} is paused"
    if peering.catalog is None:
        return f"{peer} has not connected yet"
    if file is not None:
        return ""
    was_exported = found.imported is not None and bool(found.imported.revision)
    return f"{peer} does not export it {'any more' if was_exported else 'to this cluster'}"


def _observed(before: FileImport, file: ExportedFile | None, now: datetime) -> FileImport:
    """Returns the progress after the leader has seen the peer's current entry."""
    if file is None or file.revision == before.revision:
        return FileImport(revision=before.revision)
    if file.revision == before.pending:
        return before
    return FileImport(
        revision=before.revision,
        pending=file.revision,
        seen_at=now,
        outdated_since=before.outdated_since or now,
    )


def _due_at(found: Versioned, progress: FileImport) -> datetime | None:
    """Returns the end of the pending revision's delay. A first version has none."""
    if progress.seen_at is None or not found.spec.delay or not found.versions:
        return None
    return progress.seen_at + found.spec.delay


def _record(found: Versioned, progress: FileImport) -> SetFileImport:
    return SetFileImport(
        kind=kind_of(found), name=found.spec.name, expected_version=found.version, progress=progress
    )


def _revision(found: Versioned) -> str:
    """Identifies the latest version.

    Its number is not enough, because a restored cluster gives the same numbers to other values. A
    secret's digest is keyed, so it does not help to guess the value.
    """
    newest = found.newest
    digest = newest.digest if isinstance(newest, SecretVersion) else b""
    identity = f"{newest.number} {newest.created_at.timestamp()} ".encode() + digest
    return hashlib.sha256(identity).hexdigest()[:_REVISION_DIGITS]


@dataclass(frozen=True, slots=True)
class _Index:
    """The exported and imported files. It is cached, because every peering asks for its own."""

    secrets: object = None
    configs: object = None
    exported: Mapping[str, tuple[ExportedFile, ...]] = field(default_factory=dict)
    imported: tuple[Versioned, ...] = ()


def _index(state: ClusterState) -> _Index:
    known = state.cache.newest(_Index)
    if known.secrets is state.secrets and known.configs is state.configs:
        return known
    everything: tuple[Versioned, ...] = (*state.configs.values(), *state.secrets.values())
    shared = (each for each in everything if each.spec.export_to or each.spec.from_)
    exported: defaultdict[str, list[ExportedFile]] = defaultdict(list)
    imported = []
    for found in sorted(shared, key=lambda each: (kind_of(each).value, each.spec.name)):
        if found.spec.from_:
            imported.append(found)
            continue
        file = ExportedFile(kind=kind_of(found), name=found.spec.name, revision=_revision(found))
        for peer in found.spec.export_to:
            exported[peer].append(file)
    by_peer = {peer: tuple(files) for peer, files in exported.items()}
    return state.cache.keep(_Index(state.secrets, state.configs, by_peer, tuple(imported)))
