"""Lists what a restored cluster still lacks, with the commands that supply each item.

`restore.yml` ends with this list. `observe` asks the restored cluster. In check mode there is none
yet, so `predict` derives the same facts from the backup and from the files on the hosts.
"""

import shlex
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from warren.client import Client
from warren.core.images import views as image_views
from warren.core.volumes import stack_volumes, volume_data
from warren.model import units
from warren.model.accesses import Access
from warren.model.backups import BackupView
from warren.model.pushed_images import PushedImageView
from warren.model.views import VolumeView
from warren.model.volumes import DataState, Volume, VolumeCopy
from warren.state import backups
from warren.state.cluster import ClusterState
from warren.store import encryption


@dataclass(frozen=True, slots=True, kw_only=True)
class Gaps:
    """What a restored cluster lacks."""

    is_locked: bool = False
    nodes: tuple[str, ...] = ()
    """The names of the backup's nodes that are not in the cluster."""
    volumes: tuple[VolumeView, ...] = ()
    """The volumes that no task can use."""
    images: tuple[PushedImageView, ...] = ()
    """The pushed images without a copy."""
    secrets: tuple[str, ...] = ()
    """The names of the secrets whose latest version is corrupt."""
    peerings: tuple[str, ...] = ()
    """The names of the peerings that the restore has paused."""
    accesses: tuple[Access, ...] = ()
    """The credentials that were lost with the key of the CA."""
    is_paused: bool = False
    """True if backups or a heartbeat wait for the cluster to take over from the original."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Commands:
    """Writes commands that work where and how the user has run the playbook."""

    context: str
    inventories: tuple[str, ...] = ()
    is_checkout: bool = False
    """True if the working directory has the wrappers of the playbooks, such as `site.yml`."""

    def warren(self, *words: str) -> str:
        """Returns a `warren` command."""
        return shlex.join(["warren", "--context", self.context, *words])

    def playbook(self, name: str, *variables: str) -> str:
        """Returns the command for a playbook of the collection, such as `restore_volume`."""
        playbook = f"{name.replace('_', '-')}.yml" if self.is_checkout else f"warren.core.{name}"
        inventories = (word for each in self.inventories for word in ("-i", each))
        extra = (word for each in variables for word in ("-e", each))
        return shlex.join(["ansible-playbook", *inventories, playbook, *extra])


def observe(client: Client, backup: ClusterState) -> Gaps:
    """Returns what the cluster that was restored from `backup` lacks now."""
    nodes = {view.node.spec.name for view in client.list_nodes()}
    secrets = {(view.spec.name, view.versions[-1].number) for view in client.list_secrets()}
    users = {access.name for access in client.list_accesses()}
    paused = {view.spec.name for view in client.list_peerings() if view.spec.paused}
    return Gaps(
        is_paused=_can_pause(backup) and client.get_cluster().restored_at is not None,
        is_locked=any(view.locked for view in client.get_autolock().managers),
        nodes=_absent_nodes(backup, nodes),
        volumes=tuple(view for view in client.list_volumes() if view.data_missing or view.trouble),
        images=tuple(view for view in client.list_pushed_images() if not view.nodes),
        secrets=tuple(name for name, number in _corrupt(backup) if (name, number) in secrets),
        peerings=tuple(name for name in _active_peerings(backup) if name in paused),
        accesses=tuple(each for each in _lost_accesses(backup) if each.name not in users),
    )


def predict(backup: ClusterState, files: Mapping[str, Collection[str]], user: str = "") -> Gaps:
    """Returns what a cluster would lack after a restore.

    `files` has the names in the directories of volumes and of image blobs, by node name. `user`
    runs the restore, and gets a new credential from it.
    """
    views = {
        name: BackupView(source=source, status=backups.status_of(backup, source))
        for name, source in backups.sources(backups.policies(backup)).items()
    }
    volumes = (
        replace(_predict_volume(backup, each, files), backup=views.get(name))
        for name, each in sorted(backup.volumes.items())
    )
    blobs = {f"sha256:{name}" for names in files.values() for name in names}
    images = (each for each in image_views.stored(backup) if each.digest not in blobs)
    return Gaps(
        is_locked=backup.secret_keys is not None and backup.secret_keys.lock is not None,
        nodes=_absent_nodes(backup, files),
        volumes=tuple(view for view in volumes if view.data_missing),
        images=image_views.views(backup, images, {}),
        secrets=tuple(name for name, _ in _corrupt(backup)),
        peerings=_active_peerings(backup),
        accesses=tuple(each for each in _lost_accesses(backup) if each.name != user),
        is_paused=_can_pause(backup),
    )


def lines(gaps: Gaps, commands: Commands) -> Iterator[str]:
    """Yields a line for each item, followed by a line for each way to supply it."""
    for step in steps(gaps, commands):
        yield f"Missing: {step.pop('missing')}"
        yield from (f"  {way}: {command}" for way, command in step.items())


def steps(gaps: Gaps, commands: Commands) -> Iterator[dict[str, str]]:
    """Yields each item as `missing`, with a command for each way to supply it.

    Words in capitals are for the user to replace.
    """
    if gaps.is_locked:
        unlock = commands.playbook("unlock", "@FILE_WITH_UNLOCK_KEY")
        yield {
            "missing": "the autolock passphrase, without which no task gets secrets",
            "run": unlock,
        }
    for name in gaps.nodes:
        yield {"missing": f"node {name}", "add it to the inventory": commands.playbook("site")}
    for volume in gaps.volumes:
        yield _volume_step(volume, commands)
    for image in gaps.images:
        yield _image_step(image, commands)
    for name in gaps.secrets:
        rotate = commands.playbook("rotate_secret", f"secret_name={name}", "secret_src=FILE")
        yield {"missing": f"the value of secret {name}, which is corrupt", "run": rotate}
    for name in gaps.peerings:
        resume = commands.warren("peering", "resume", name)
        yield {"missing": f"the peering with {name}, which is paused", "run": resume}
    for access in gaps.accesses:
        yield _access_step(access, commands)
    if gaps.is_paused:
        yield {
            "missing": "the take-over, without which there is no scheduled backup or heartbeat",
            "if the original cluster is gone": commands.warren("cluster", "take-over"),
        }


def _can_pause(backup: ClusterState) -> bool:
    return bool(backups.schedules(backup) or backup.notifications.heartbeat_secret)


def _volume_step(view: VolumeView, commands: Commands) -> dict[str, str]:
    volume, name = view.volume, view.volume.spec.name
    if not view.data_missing:
        return {"missing": f"volume {name}", "problem": view.trouble}
    gone = ", which is not in the cluster" if view.node_left else ""
    step = {"missing": f"the data of volume {name} on {volume.node_name}{gone}"}
    release = ("volume", "release", name)
    for copy in view.copies:
        use = commands.warren(*release, "--node", copy.node, "--copy", copy.id)
        step[f"use the copy {name}.{copy.id} on {copy.node}"] = use
    if view.backup is not None:
        node = ("--node", "NODE") if view.node_left else ()
        step["restore its latest snapshot"] = commands.warren("volume", "restore", name, *node)
    if volume.is_directory and (stack := stack_volumes.owning_stack(volume)):
        step["restore a backup of its stack"] = commands.playbook(
            "restore_stack", f"stack={stack}", "stack_archive=PATH"
        )
    if volume.is_directory:
        target = ("volume_node=NODE", "volume_move=yes") if view.node_left else ()
        step["restore a backup"] = commands.playbook(
            "restore_volume", f"volume_name={name}", "volume_archive=FILE", *target
        )
    return {**step, "start empty": commands.warren(*release)}


def _image_step(view: PushedImageView, commands: Commands) -> dict[str, str]:
    image = view.image
    users = f", for {', '.join(view.used_by)}" if view.used_by else ""
    name = image.names[0] if image.names else f"restored:{image.short_digest}"
    step = {
        "missing": f"image {name}@{image.digest}{users}",
        "push it": commands.warren("image", "push", "SOURCE", "--name", name),
    }
    if image.source_hashes:
        step["build it from its Compose file"] = commands.warren("compose", "up")
        step["build it from its manifest"] = commands.warren("apply", "-f", "FILE")
    if not view.used_by:
        step["remove it"] = commands.warren("image", "rm", image.digest)
    return step


def _access_step(access: Access, commands: Commands) -> dict[str, str]:
    limits = ["--role", access.role.value]
    limits += [word for kind in access.controls for word in ("--controls", kind)]
    if access.not_after is not None:
        limits += ["--until", units.format_time(access.not_after)]
    if access.token_hash:
        command = commands.warren("token", "create", access.name, *limits)
    else:
        command = commands.warren("access", "issue", access.name, *limits, "--file", "FILE")
    return {"missing": f"the credential of {access.name}, because the CA is new", "run": command}


def _predict_volume(
    backup: ClusterState, volume: Volume, files: Mapping[str, Collection[str]]
) -> VolumeView:
    if not volume.is_local or volume.removing or not volume_data.has_held_data(backup, volume):
        return VolumeView(volume=replace(volume, data=DataState.UNKNOWN))
    # A driver program may keep its data anywhere, so only its node's absence is known.
    is_there = not volume.is_directory or volume.directory in files.get(volume.node_name, ())
    copies = tuple(
        VolumeCopy(node=node, id=name.rpartition(".")[2])
        for node in sorted(files)
        for name in sorted(files[node])
        if name.rpartition(".")[0] == volume.spec.name
    )
    data = DataState.PRESENT if is_there else DataState.MISSING
    node_left = volume.node_name not in files
    return VolumeView(volume=replace(volume, data=data, copies=copies), node_left=node_left)


def _absent_nodes(backup: ClusterState, present: Collection[str]) -> tuple[str, ...]:
    return tuple(sorted({node.spec.name for node in backup.nodes.values()} - set(present)))


def _corrupt(backup: ClusterState) -> Iterator[tuple[str, int]]:
    """Yields the name and number of each secret's latest version that cannot be decrypted."""
    for name, secret in sorted(backup.secrets.items()):
        latest = replace(secret, versions=secret.versions[-1:])
        if encryption.find_corrupt_secrets(replace(backup, secrets={name: latest})):
            yield name, secret.versions[-1].number


def _active_peerings(backup: ClusterState) -> tuple[str, ...]:
    peerings = sorted(backup.peerings.items())
    return tuple(name for name, each in peerings if each.restored or not each.spec.paused)


def _lost_accesses(backup: ClusterState) -> tuple[Access, ...]:
    if backup.cluster is None or backup.cluster.ca_key:
        return ()
    now = datetime.now(UTC)
    by_name = {
        each.name: each
        for each in backup.accesses.values()
        if not (each.revoked or each.login) and (each.not_after is None or now < each.not_after)
    }
    return tuple(each for _, each in sorted(by_name.items()))
