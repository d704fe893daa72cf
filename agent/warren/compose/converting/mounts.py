"""Converts mounts: volumes, tmpfs, node paths, and local files next to the Compose file.

Compose mounts paths from its single host, but Warren's tasks can run on any node. So a writable
folder becomes a volume, read-only content becomes configs or, if it is large, a snapshot, and any
other path must exist on the nodes.
"""

import posixpath
import re
from collections.abc import Mapping
from typing import Any

from warren.compose.converting import (
    containers,
    docker_socket,
    names,
    quantities,
    snapshots,
    templates,
)
from warren.compose.converting.files import LocalFile, PathContents, is_private
from warren.compose.converting.folders import Folder
from warren.compose.converting.references import content_of
from warren.compose.converting.scopes import ComposeService, Manifest, Rule, merged
from warren.compose.project import clean_path
from warren.model.secrets import SECRETS_ROOT

_NOT_DEVICES = ("/dev/log", "/dev/mqueue", "/dev/hugepages", "/dev/pts", "/dev/disk", "/dev/shm")
_TIME_ZONE_FILES = ("/etc/localtime", "/etc/timezone")
_FILE_NAME = re.compile(
    r"[A-Z]\w*file|.+\.(conf|cnf|cfg|config|ini|toml|ya?ml|h?json5?|xml|properties|env|txt|html?"
    r"|pem|key|ce?rt|cer|p12|jks|sql|sqlite3?|db|log|sh|py|php|js|ts|rb|lua|hcl|alloy|template|sock)"
)
_OF_DIRECTORIES = ("", "d", "ms", "git", "com", "org", "net")
"""The extensions in names such as `conf.d`, `data.ms` and `example.com`."""
_KERNEL = ("/proc", "/sys", "/dev")
_UNMOUNTABLE = ("/home", "/root", "/tmp", "/run/user")
"""The directories that a node's agent cannot bind-mount."""
_SHARED_MEMORY = "/dev/shm"


def _volumes(value: Any, path: str, service: ComposeService) -> Manifest:
    found: Manifest = {}
    for index, mount in enumerate(value):
        where = f"{path}[{index}]"
        result = _mount({**mount, "target": _normalized_target(mount)}, where, service)
        found = merged(found, _check_targets(result, where, service))
    return found


def _normalized_target(mount: Mapping[str, Any]) -> str:
    return clean_path(str(mount.get("target") or ""))


def _mount(mount: Mapping[str, Any], path: str, service: ComposeService) -> Manifest:
    match mount.get("type"):
        case "volume":
            return _volume(mount, path, service)
        case "bind":
            return _bind(mount, path, service)
        case "tmpfs":
            options = mount.get("tmpfs") or {}
            return _tmpfs(mount["target"], options.get("size"), options.get("mode"))
        case kind:
            text = (
                f"mounts of type {kind} are not supported: put the content into the image or a "
                "volume"
            )
            service.diagnostics.rejected(path, text)
            return {}


def _check_targets(result: Manifest, path: str, service: ComposeService) -> Manifest:
    """Returns the converted mounts, or rejects them if a target is not allowed."""
    for mount in result.get("mounts") or ():
        target = mount["target"]
        closed = [root for root in (*_KERNEL, SECRETS_ROOT) if _is_within(target, (root,))]
        if not target.startswith("/"):
            advice = (
                "Compose treats a single letter as a Windows drive. Give the volume a longer name"
                if target[1:2] == ":"
                else "begin the path in the container with /"
            )
            service.diagnostics.rejected(path, f"{target} is not an absolute path: {advice}")
            return {}
        if closed and (mount.get("type"), target) != ("tmpfs", _SHARED_MEMORY):
            text = f"cannot mount inside {closed[0]}: use a path other than {target}"
            service.diagnostics.rejected(path, text)
            return {}
    return result


# ------------------------------------------------------------------ volumes and tmpfs


def _volume(mount: Mapping[str, Any], path: str, service: ComposeService) -> Manifest:
    source, scope = mount.get("source"), service.scope
    if (mount.get("volume") or {}).get("subpath"):
        text = "subpaths are not supported: create a separate volume for this directory"
        service.diagnostics.rejected(f"{path}.volume.subpath", text)
        return {}
    definition = scope.project.volumes.get(str(source)) or {}
    options = definition.get("driver_opts") or {}
    if options.get("type") == "tmpfs":
        size = _tmpfs_options(str(options.get("o") or "")).get("size", "")
        return _tmpfs(mount["target"], None if size.endswith("%") else size, None)
    if "bind" in str(options.get("o") or "").split(","):
        return _bind({**mount, "source": options.get("device")}, path, service)
    if (service.compose.get("deploy") or {}).get("mode") == "global" and "type" not in options:
        text = "a volume is on one node, but a global service has a task on every node"
        service.diagnostics.rejected(path, f"{text}: use a node path, such as /srv/NAME")
        return {}
    written = templates.volume_name(source, definition)
    if templates.is_expanded(written, path, service):
        return _slot_volumes(written, mount, path, service, has_driver="type" in options)
    if not source:
        name = names.project_scoped(scope.project, f"{service.key}-{mount['target']}")
        scope.volumes.setdefault(name, {"name": name})
    else:
        name = names.resource_name(scope.project, str(source), definition)
    is_copied = "type" not in options and not (mount.get("volume") or {}).get("nocopy")
    result = _volume_mount(name, mount)
    return {"mounts": [{**result["mounts"][0], **({"from_image": True} if is_copied else {})}]}


def _slot_volumes(
    written: str, mount: Mapping[str, Any], path: str, service: ComposeService, *, has_driver: bool
) -> Manifest:
    """Converts a volume whose name has `{{.Task.Slot}}` to a per-slot mount."""
    source = templates.slot_volume_source(written, service.name)
    if not source or has_driver:
        text = "only a local volume named after {{.Task.Slot}} and {{.Service.Name}} is converted"
        service.diagnostics.rejected(path, f"{written}: {text}")
        return {}
    text = f"{written} becomes the volumes {source}-1, {source}-2 and so on"
    if service.scope.from_swarm:
        advice = "the plan does not copy their data: create them, and fill them with warren cp"
        service.diagnostics.rejected(path, f"{text}, but {advice}")
    else:
        service.diagnostics.converted(path, text)
    is_copied = not (mount.get("volume") or {}).get("nocopy")
    result = {"source": source, "target": mount["target"], "per_slot": True}
    return {"stateful": True} | _mounted(
        result | ({"from_image": True} if is_copied else {}), mount
    )


def _volume_mount(name: str, mount: Mapping[str, Any]) -> Manifest:
    return _mounted({"source": name, "target": mount["target"]}, mount)


def _mounted(result: Manifest, mount: Mapping[str, Any]) -> Manifest:
    return {"mounts": [result | ({"read_only": True} if mount.get("read_only") else {})]}


def _tmpfs(target: str, size: Any, mode: Any) -> Manifest:
    if target == _SHARED_MEMORY and size:
        return {"shm_size": quantities.size(size)} | (_tmpfs(target, None, mode) if mode else {})
    result: Manifest = {"type": "tmpfs", "target": target}
    if size:
        result["size"] = quantities.size(size)
    if mode:
        result["mode"] = f"{mode:04o}" if isinstance(mode, int) else str(mode).zfill(4)
    return {"mounts": [result]}


def _tmpfs_options(text: str) -> dict[str, str]:
    return dict(option.partition("=")[::2] for option in text.split(",") if option)


def _tmpfs_lines(value: Any, path: str, service: ComposeService) -> Manifest:
    """Converts the `tmpfs` key, which has entries such as `/run:size=64m,mode=755`."""
    found: Manifest = {}
    for index, line in enumerate([value] if isinstance(value, str) else value):
        target, _, text = str(line).partition(":")
        options = _tmpfs_options(text)
        if options.keys() & {"uid", "gid"}:
            options.pop("mode", None)
            text = (
                "uid and gid are replaced by mode 1777: the mount is owned by root and "
                "world-writable"
            )
            service.diagnostics.converted(f"{path}[{index}]", text)
        result = _tmpfs(clean_path(target), options.get("size"), options.get("mode"))
        found = merged(found, _check_targets(result, f"{path}[{index}]", service))
    return found


# ------------------------------------------------------------------ host paths


def _bind(mount: Mapping[str, Any], path: str, service: ComposeService) -> Manifest:
    source, target = clean_path(str(mount.get("source") or "")), mount["target"]
    if docker_socket.is_docker_path(source, target):  # That module has reported it.
        return {}
    if source in _TIME_ZONE_FILES:
        # The file of this machine would make the result depend on who deploys.
        service.diagnostics.ignored(
            path, "set the time zone in environment instead, as in TZ: Europe/Berlin"
        )
        return {}
    if _is_within(target, _KERNEL):
        return _kernel_path(source, mount, path, service)
    return _host_path(source, mount, path, service)


def _host_path(
    source: str, mount: Mapping[str, Any], path: str, service: ComposeService
) -> Manifest:
    """Converts a host path. It counts as local unless it is absolute and the nodes can mount it."""
    scope, folder = service.scope, service.scope.folders[source]
    if folder.node_path:
        if folder.node_path != folder.written:
            text = f"{folder.written} remains the node path {folder.node_path}, as already deployed"
            service.diagnostics.converted(path, f"{text}: use that path in the file")
        return _node_path(folder.node_path, mount, path, service)
    is_local = not folder.written.startswith("/") or folder.is_mounted
    is_hidden = _is_within(source, _UNMOUNTABLE)
    if not (is_local or is_hidden or scope.is_near(source)):
        return _node_path(source, mount, path, service)
    found = scope.read_path(source)
    if folder.became_read_only and found is not None and (found.files or found.digest):
        text = (
            f"{folder.written} is now read-only, so its local files replace the volume "
            f"{folder.volume}. The volume keeps its data, and removing :ro mounts it again"
        )
        service.diagnostics.converted(path, text)
        return _local_path(source, found, mount, path, service)
    if folder.file:
        return _as_file_volume(source, folder.file, mount, path, service)
    if (is_local or is_hidden or found is not None) and _is_volume(source, found, mount, service):
        return _as_volume(source, found, mount, path, service)
    is_usable = found is not None and (not found.error or (is_local and found.digest is not None))
    if folder.written.startswith(("./", "~")) or (scope.is_near(source) and is_usable):
        return _local_path(source, found, mount, path, service)
    if is_hidden and (found is None or found == PathContents(is_directory=True)):
        return _as_volume(source, found, mount, path, service)
    return _node_path(source, mount, path, service)


def _is_volume(
    source: str, found: PathContents | None, mount: Mapping[str, Any], service: ComposeService
) -> bool:
    """Returns True if the path becomes a volume.

    A writable folder does so regardless of its content, and a deployed volume remains one.
    """
    folder = service.scope.folders[source]
    if _is_within(mount["target"], (SECRETS_ROOT,)) or (found and not found.is_directory):
        return False
    if folder.is_mounted or (found is None and folder.exists):
        return True
    if found is None and _is_file(source, mount["target"]):
        return False
    return folder.is_writable and folder.written not in _UNMOUNTABLE


def _is_within(path: str, roots: tuple[str, ...]) -> bool:
    return any(f"{path}/".startswith(f"{root}/") for root in roots)


def _kernel_path(
    source: str, mount: Mapping[str, Any], path: str, service: ComposeService
) -> Manifest:
    target = mount["target"]
    is_device = all(each.startswith("/dev/") for each in (source, target))
    if target == _SHARED_MEMORY:
        service.diagnostics.ignored(path, "each task has its own /dev/shm: set shm_size")
    elif source == target == "/dev" and service.compose.get("privileged"):
        text = "a privileged task has all devices that exist on its node when it starts"
        service.diagnostics.ignored(path, text)
    elif is_device and not _is_within(source, _NOT_DEVICES):
        return _device(source, mount, path, service)
    elif _is_within(target, ("/dev",)):
        service.diagnostics.rejected(path, f"{source} is a device: list it under devices")
    else:
        service.diagnostics.ignored(path, f"each task has its own {target}")
    return {}


def _device(source: str, mount: Mapping[str, Any], path: str, service: ComposeService) -> Manifest:
    target = mount["target"]
    listed = service.compose.get("devices") or ()
    if any((each.get("target") or each.get("source")) == target for each in listed):
        return {}
    containers.note_node_policy(service, path, f"warren_allow_devices: [{source}]")
    device = {"path": source, **({"target": target} if target != source else {})}
    return {
        "security": {"devices": [device | ({"read_only": True} if mount.get("read_only") else {})]}
    }


def _node_path(
    source: str, mount: Mapping[str, Any], path: str, service: ComposeService
) -> Manifest:
    if _is_within(source, _UNMOUNTABLE):
        text = f"nodes cannot mount paths below {', '.join(_UNMOUNTABLE)}: use a named volume"
        service.diagnostics.rejected(path, f"{source}: {text}, or a directory such as /srv/NAME")
        return {}
    text = f"tasks run only on nodes whose inventory has warren_bind_paths: [{source}]"
    service.diagnostics.converted(path, text)
    if str((mount.get("bind") or {}).get("propagation")).endswith(("shared", "slave")):
        text = "mount propagation is off: what is mounted below it after the start is not shared"
        service.diagnostics.converted(path, text)
    return _mounted({"type": "bind", "source": source, "target": mount["target"]}, mount)


# ------------------------------------------------------------------ local files


def _local_path(
    source: str,
    found: PathContents | None,
    mount: Mapping[str, Any],
    path: str,
    service: ComposeService,
) -> Manifest:
    shown = service.scope.display_path(source)
    is_of_secrets = _is_within(mount["target"], (SECRETS_ROOT,))
    if found is not None and found.digest is not None and not is_of_secrets:
        if service.scope.folders[source].is_writable and not found.is_directory:
            return _as_file_volume(source, posixpath.basename(source), mount, path, service)
        return snapshots.convert(source, found, mount, path, service)
    if found is not None and found.error:
        text = "put it into the image, or use a named volume and copy the files there"
        service.diagnostics.rejected(path, f"{shown} {found.error}: {text} with warren cp")
        return {}
    if found is None and _is_file(source, mount["target"]):
        service.diagnostics.rejected(path, f"file {shown} does not exist")
        return {}
    if found is None or not found.files:
        return _as_volume(source, found, mount, path, service)
    return _as_files(source, found, mount, path, service)


def _is_file(source: str, target: str) -> bool:
    """Guesses from a name like `nginx.conf` or `Caddyfile` that a missing path is a file.

    Docker would create a directory. An unknown extension counts only if both paths have it.
    """
    both = [posixpath.basename(path) for path in (source, target)]
    extension, other = (posixpath.splitext(name)[1].removeprefix(".") for name in both)
    is_shared = (
        extension == other and extension not in _OF_DIRECTORIES and not extension.isdecimal()
    )
    return is_shared or any(map(_FILE_NAME.fullmatch, both))


def _as_file_volume(
    source: str, name: str, mount: Mapping[str, Any], path: str, service: ComposeService
) -> Manifest:
    """Converts a large file that tasks may write to, such as a database, to a volume of its own."""
    scope, folder = service.scope, service.scope.folders[source]
    if refusal := _volume_error(folder, service, has_files=True):
        service.diagnostics.rejected(path, refusal)
        return {}
    scope.volumes.setdefault(folder.volume, {"name": folder.volume})
    scope.fills[folder.volume] = source
    text = (
        f"{folder.written} is copied into the volume {folder.volume} only once. Copy later changes "
        "with warren cp, or add :ro to deploy every change"
    )
    service.diagnostics.converted(path, text)
    return _mounted({"source": folder.volume, "target": mount["target"], "file": name}, mount)


def _as_volume(
    source: str,
    found: PathContents | None,
    mount: Mapping[str, Any],
    path: str,
    service: ComposeService,
) -> Manifest:
    scope, folder = service.scope, service.scope.folders[source]
    has_files = found is not None and bool(found.files or found.error)
    if _is_within(mount["target"], (SECRETS_ROOT,)):
        service.diagnostics.ignored(path, f"{folder.written} contains no files")
        return {}
    if refusal := _volume_error(folder, service, has_files=has_files):
        service.diagnostics.rejected(path, refusal)
        return {}
    scope.volumes.setdefault(folder.volume, {"name": folder.volume})
    if found is not None:
        scope.fills[folder.volume] = source
    text = _volume_note(folder, has_files=has_files)
    deploy = service.compose.get("deploy") or {}
    if int(deploy.get("replicas") or service.compose.get("scale") or 1) > 1:
        text += ". All replicas share it and run on its node"
    service.diagnostics.converted(path, text)
    return _volume_mount(folder.volume, mount)


def _volume_error(folder: Folder, service: ComposeService, *, has_files: bool) -> str:
    if folder.candidates:
        candidates = ", ".join(folder.candidates)
        return (
            f"the data of {folder.written} may be in any of the volumes {candidates}: "
            "mount the right one by its name, with external: true, or remove the others"
        )
    is_global = (service.compose.get("deploy") or {}).get("mode") == "global"
    if is_global and has_files and not folder.is_mounted:
        return (
            f"{folder.written} is writable, so it becomes a volume on one node, but the service "
            "has a task on every node: add :ro, or use a node path such as /srv/NAME"
        )
    return ""


def _volume_note(folder: Folder, *, has_files: bool) -> str:
    written, volume = folder.written, folder.volume
    if not has_files and folder.exists:
        return f"{written} is the volume {volume}, which keeps its data"
    if not has_files:
        return f"{written} contains no files and becomes the empty volume {volume}"
    if not folder.is_writable:
        return (
            f"{written} remains the volume {volume}, as already deployed. To mount the folder's "
            "files instead, remove :ro for one deployment, and then add it again"
        )
    state = "is" if folder.exists else "becomes"
    return (
        f"{written} {state} the volume {volume}, which is filled from the folder only once. Copy "
        "later changes with warren cp, or add :ro to deploy the files as configs"
    )


def _as_files(
    source: str, found: PathContents, mount: Mapping[str, Any], path: str, service: ComposeService
) -> Manifest:
    """Converts files to configs, or to secrets if they are private.

    As in Docker, a mounted directory hides the image's content at that path.
    """
    shown = service.scope.display_path(source)
    is_of_secrets = _is_within(mount["target"], (SECRETS_ROOT,))
    result: Manifest = {"configs": [], "secrets": []}
    for name, file in found.files.items():
        target = clean_path(f"{mount['target']}/{name}")
        below = clean_path(f"{shown}/{name}")
        if is_private(below, file) or is_of_secrets:
            whole = clean_path(f"{source}/{name}")
            result["secrets"].append({**_secret(whole, file, service), "target": target})
        else:
            config = _config(below, file, service)
            mode = {"mode": "0555"} if file.is_executable else {}
            result["configs"].append({"name": config, "target": target, **mode})
    result = {section: references for section, references in result.items() if references}
    if not found.is_directory:
        ((section, (reference,)),) = result.items()
        text = f"{shown} becomes the {section[:-1]} {reference['name']}, which is read-only"
        advice = (
            "" if mount.get("read_only") else (": if tasks write to it, mount its folder instead")
        )
        service.diagnostics.converted(path, text + advice)
        return result
    service.diagnostics.converted(path, _describe_files(shown, result))
    hidden = [] if is_of_secrets else [{"type": "tmpfs", "target": mount["target"]}]
    return {**({"mounts": hidden} if hidden else {}), **result}


def _describe_files(shown: str, result: Manifest) -> str:
    """Describes what the files of a directory become."""
    if sum(map(len, result.values())) == 1:
        (section,) = result
        text = f"the file in {shown} becomes 1 {section[:-1]}, which is read-only"
        return f"{text}; anything that a task writes next to it is lost when the task stops"
    counts = " and ".join(
        f"{len(references)} {section if len(references) > 1 else section[:-1]}"
        for section, references in result.items()
    )
    text = f"the files in {shown} become {counts}, which are read-only"
    return f"{text}; anything that a task writes next to them is lost when the task stops"


def _config(shown: str, file: LocalFile, service: ComposeService) -> str:
    """Registers a config for the file and returns its name."""
    return _register(service.scope.configs, shown, content_of(file.data), service)


def _secret(source: str, file: LocalFile, service: ComposeService) -> Manifest:
    """Registers a secret for the file, and returns a reference with its local owner and mode."""
    name = _register(
        service.scope.secrets, service.scope.display_path(source), {"src": source}, service
    )
    owner = {key: value for key, value in (("uid", file.uid), ("gid", file.gid)) if value}
    return {"name": name, **owner, "mode": f"{file.mode:04o}"}


def _register(
    known: dict[str, Manifest], shown: str, content: Manifest, service: ComposeService
) -> str:
    """Registers a manifest and returns its name, with a hash if another file has the same name."""
    name = names.project_scoped(service.scope.project, shown)
    if known.get(name, {"name": name, **content}) != {"name": name, **content}:
        name = names.with_hash(name, shown)
    known[name] = {"name": name, **content}
    return name


RULES: Mapping[str, Rule] = {"tmpfs": _tmpfs_lines, "volumes": _volumes}
