"""Converts a read-only folder or file that is too large for configs to a snapshot.

A snapshot is a volume whose name ends in a hash of the content. A change therefore gives the
service another volume, which starts a rollout, and a rollback finds the earlier one unchanged.
Each service has its own snapshots, so that they do not tie several services to one node.
"""

import posixpath
from collections.abc import Iterable, Mapping
from typing import Any

from warren.compose.converting import names
from warren.compose.converting.files import PathContents
from warren.compose.converting.folders import DeployedState
from warren.compose.converting.scopes import ComposeService, Manifest

LABEL = "warren.compose/snapshot"
"""The label of a snapshot. Its value is the volume's name without the hash."""
_HASH_LENGTH = 10


def convert(
    source: str, found: PathContents, mount: Mapping[str, Any], path: str, service: ComposeService
) -> Manifest:
    """Returns the mount of the path's snapshot, and registers the volume."""
    scope, shown = service.scope, service.scope.folders[source].written
    if (service.compose.get("deploy") or {}).get("mode") == "global":
        text = "so it becomes a volume on one node, but the service has a task on every node"
        advice = "put it into the image, or use a node path such as /srv/NAME"
        service.diagnostics.rejected(path, f"{shown} {found.error}, {text}: {advice}")
        return {}
    assert found.digest is not None
    try:
        digest = found.digest()
    except ValueError as error:
        advice = "use a node path such as /srv/NAME, or remove :ro to copy it into a volume once"
        service.diagnostics.rejected(path, f"{shown} {error}: {advice}")
        return {}
    stem = names.label(f"{service.name}-{shown}", names.LABEL_MAX - _HASH_LENGTH - 1)
    name = f"{stem}-{digest[:_HASH_LENGTH]}"
    scope.volumes[name] = {"name": name, "labels": {LABEL: stem}}
    scope.fills[name] = source
    text = (
        f"{shown} {found.error}, so it is copied into the volume {name}, and into a new one "
        f"whenever it changes. All tasks of {service.key} run on that volume's node"
    )
    service.diagnostics.converted(path, text)
    file = {} if found.is_directory else {"file": posixpath.basename(source)}
    return {"mounts": [{"source": name, "target": mount["target"], **file, "read_only": True}]}


def is_snapshot(volume: Mapping[str, Any]) -> bool:
    """Returns True for the manifest of a snapshot."""
    return LABEL in volume.get("labels", {})


def superseded(volumes: Iterable[Manifest], deployed: DeployedState) -> tuple[str, ...]:
    """Returns the earlier snapshots of the paths that get a new one.

    The snapshot that is mounted now is kept, because a rollback needs it.
    """
    wanted = {each["name"]: each["labels"][LABEL] for each in volumes if is_snapshot(each)}
    renewed = {stem for name, stem in wanted.items() if name not in deployed.snapshots}
    kept = {*wanted, *(mount.source for mount in deployed.mounts.values())}
    found = (name for name, stem in deployed.snapshots.items() if stem in renewed)
    return tuple(sorted(name for name in found if name not in kept))
