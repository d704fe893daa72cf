"""Reads the CDI specs of this host, and checks that the files they refer to exist.

A spec that cannot be read, or a device that a container could not get, is left out and reported.
This is what happens to a spec that was generated for an earlier version of the driver. The other
specs and devices are not affected.
"""

import json
import os
import re
import stat
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any

import yaml

from warren.drivers.host import fallbacks
from warren.model.cdi import CdiDevice, CdiSpecs, ContainerEdits, DeviceMount, DeviceNode, Hook
from warren.model.devices import KIND
from warren.model.errors import InvalidInput

SPEC_DIRS = (Path("/etc/cdi"), Path("/var/run/cdi"))
"""The standard directories. An entry in a later one replaces one of the same name."""
SIZE_MAX_BYTES = 4 * 2**20
ENTRIES_MAX = 1000

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.:-]{0,127}")
_EDITS = ("env", "devicenodes", "mounts", "hooks", "additionalgids")
_STAGES = (
    "prestart",
    "createRuntime",
    "createContainer",
    "startContainer",
    "poststart",
    "poststop",
)
_NODE_TYPES = {stat.S_IFCHR: "c", stat.S_IFBLK: "b", stat.S_IFIFO: "p"}
_NULLS = (None, "", "null", "~")

_Fields = Mapping[str, Any]


def read_specs(directories: Sequence[Path] = SPEC_DIRS) -> CdiSpecs:
    """Returns the devices that the specs in these directories describe. It never raises."""
    devices: dict[tuple[str, str], tuple[Path, CdiDevice]] = {}
    problems = []
    for path in _spec_files(directories):
        for found in _read_file(path):
            if isinstance(found, str):
                problems.append(f"CDI spec {path}: {found}")
                continue
            other, _ = devices.get((found.kind, found.name), (None, None))
            if other is not None and other.parent == path.parent:
                problems.append(f"CDI spec {path}: repeats devices of {other.name}, which apply")
            else:
                devices[found.kind, found.name] = path, found
    return CdiSpecs(
        devices=tuple(device for _, device in devices.values()),
        problems=tuple(dict.fromkeys(problems)),
    )


def _spec_files(directories: Sequence[Path]) -> Iterator[Path]:
    for directory in directories:
        with fallbacks.on_os_error(f"the CDI specs in {directory} are ignored"):
            paths = sorted(directory.iterdir())
            yield from (path for path in paths if path.suffix in (".json", ".yaml"))


def _read_file(path: Path) -> Iterator[CdiDevice | str]:
    """Yields each device of a spec, or the reason why it or the whole spec is unusable."""
    try:
        spec = _fields(_load(path), "the file")
        kind = _text(spec, "kind")
        if problem := KIND.check(kind):
            raise InvalidInput(problem)
        common, entries = _edits(spec), _objects(spec, "devices")
        if not 0 < len(entries) <= ENTRIES_MAX:
            raise InvalidInput(f"it must list 1 to {ENTRIES_MAX} devices")
    except InvalidInput as error:
        yield str(error)
        return
    for entry in entries:
        try:
            yield CdiDevice(kind=kind, name=_name(entry), edits=_edits(entry), common=common)
        except InvalidInput as error:
            yield str(error)


def _load(path: Path) -> object:
    try:
        status = path.stat()
        if not stat.S_ISREG(status.st_mode) or status.st_size > SIZE_MAX_BYTES:
            raise InvalidInput(f"not a regular file of at most {SIZE_MAX_BYTES // 2**20} MiB")
        return _parse(path.read_bytes(), is_json=path.suffix == ".json")
    except OSError as error:
        raise InvalidInput(error.strerror or "unreadable") from error
    except json.JSONDecodeError as error:
        raise InvalidInput(f"invalid JSON in line {error.lineno}") from error
    except (yaml.YAMLError, ValueError, RecursionError) as error:
        mark = getattr(error, "problem_mark", None)
        where = f" in line {mark.line + 1}" if mark is not None else ""
        raise InvalidInput(f"invalid {path.suffix[1:].upper()}{where}") from error


@lru_cache(maxsize=64)
def _parse(content: bytes, *, is_json: bool) -> object:
    """Parses a file. The result is cached, because the files are polled and YAML is slow.

    YAML scalars stay text. Otherwise, the name `1:0` of a MIG device would be the number 60.
    """
    return json.loads(content) if is_json else yaml.load(content, yaml.BaseLoader)


def _name(entry: _Fields) -> str:
    name = _text(entry, "name")
    if not _NAME.fullmatch(name):
        raise InvalidInput(f"{name!a} is not a valid device name")
    return name


def _edits(parent: _Fields) -> ContainerEdits:
    if parent.get("containeredits") in _NULLS:
        return ContainerEdits()
    edits = _fields(parent["containeredits"], "containerEdits")
    for key in parent["containeredits"]:
        if key.lower() not in _EDITS and edits[key.lower()] not in _NULLS:
            raise InvalidInput(f"Warren does not support the container edit {key}")
    return ContainerEdits(
        env=_variables(edits),
        nodes=tuple(map(_node, _objects(edits, "deviceNodes"))),
        mounts=tuple(map(_mount, _objects(edits, "mounts"))),
        hooks=tuple(map(_hook, _objects(edits, "hooks"))),
        groups=tuple(_number(each, "additionalGids") for each in _list(edits, "additionalGids")),
    )


def _node(node: _Fields) -> DeviceNode:
    """Returns a device node. Unless the spec gives its type and numbers, they are the host's."""
    path, kind = _text(node, "path"), _text(node, "type", "")
    major, minor = _optional_number(node, "major"), _optional_number(node, "minor")
    if kind not in ("", "c", "u", "b", "p"):
        raise InvalidInput(f"{path} has the unknown type {kind}")
    if not kind or not (major or kind == "p"):
        source = _text(node, "hostPath", path)
        status = _require(source)
        kind = _NODE_TYPES.get(stat.S_IFMT(status.st_mode), "")
        if not kind:
            raise InvalidInput(f"{source} is not a device")
        major, minor = os.major(status.st_rdev), os.minor(status.st_rdev)
    mode = _optional_number(node, "fileMode")
    return DeviceNode(
        path=path,
        type="c" if kind == "u" else kind,
        major=major or 0,
        minor=minor or 0,
        permissions=_text(node, "permissions", "rwm"),
        mode=0o666 if mode is None else mode & 0o777,
        uid=_optional_number(node, "uid"),
        gid=_optional_number(node, "gid"),
    )


def _mount(mount: _Fields) -> DeviceMount:
    source = _text(mount, "hostPath")
    if source.startswith("/"):  # The source of a tmpfs is only a name.
        _require(source)
    return DeviceMount(
        source=source,
        target=_text(mount, "containerPath"),
        type=_text(mount, "type", ""),
        options=_texts(mount, "options"),
    )


def _hook(hook: _Fields) -> Hook:
    stage, path = _text(hook, "hookName"), _text(hook, "path")
    if stage not in _STAGES:
        raise InvalidInput(f"the hookName {stage} is not one of {', '.join(_STAGES)}")
    if stage != "startContainer":  # That hook's path is in the container.
        _require(path)
    return Hook(
        stage=stage,
        path=path,
        args=_texts(hook, "args"),
        env=_variables(hook),
        timeout_seconds=_optional_number(hook, "timeout"),
    )


def _require(path: str) -> os.stat_result:
    try:
        return Path(path).stat()
    except (OSError, ValueError) as error:
        raise InvalidInput(f"{path} does not exist: regenerate the spec") from error


def _variables(parent: _Fields) -> tuple[str, ...]:
    variables = _texts(parent, "env")
    if not all(each.find("=") > 0 for each in variables):
        raise InvalidInput("an entry of env is not NAME=value")
    return variables


def _fields(value: object, what: str) -> _Fields:
    """Returns a mapping with lowercase keys, because container runtimes ignore their case."""
    if not isinstance(value, dict):
        raise InvalidInput(f"{what} is not a mapping")
    return {key.lower(): item for key, item in value.items()}


def _objects(parent: _Fields, key: str) -> list[_Fields]:
    return [_fields(each, f"an entry of {key}") for each in _list(parent, key)]


def _list(parent: _Fields, key: str) -> list[Any]:
    value = parent.get(key.lower())
    if value in _NULLS:
        return []
    if not isinstance(value, list):
        raise InvalidInput(f"{key} is not a list")
    return value


def _texts(parent: _Fields, key: str) -> tuple[str, ...]:
    values = tuple(_list(parent, key))
    if not all(isinstance(each, str) for each in values):
        raise InvalidInput(f"an entry of {key} is not a string")
    return values


def _text(parent: _Fields, key: str, default: str | None = None) -> str:
    value = parent.get(key.lower()) or default
    if not isinstance(value, str):
        raise InvalidInput(f"{key} is {'missing' if value is None else 'not a string'}")
    return value


def _optional_number(parent: _Fields, key: str) -> int | None:
    value = parent.get(key.lower())
    return None if value in _NULLS else _number(value, key)


def _number(value: object, key: str) -> int:
    """Parses a number. As in YAML, a leading 0 means octal."""
    text = str(value) if isinstance(value, int | str) else ""
    try:
        return int(text, 8 if text.startswith("0") else 10)
    except ValueError as error:
        raise InvalidInput(f"{key} is not a number") from error
