#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_copy
short_description: Copy files to or from a task or a volume in a Warren cluster
version_added: 0.2.0
description:
  - Copies a file or a directory into a running container or a volume, as M(ansible.builtin.copy)
    does on a host. With O(fetch=true), copies from there to the control node.
  - The container does not need Python, C(tar) or a shell. If it has C(sh), single files are written
    as the task's user, using C(cat), C(stat) and C(sha256sum). In all other cases the node writes
    the files, as with C(warren cp).
  - Files at the destination that are not in the source are kept.
  - Files copied into a container are lost when the container is replaced, unless they are in a
    volume. For persistent configuration, use M(warren.core.warren_config).
author:
  - The Warren authors (@warren)
options:
  task:
    description:
      - Name of the task, such as C(web.3), or its ID. A service name selects the service's first
        running task.
      - To select a sidecar, append its name, as in C(web.3/tunnel).
      - Exactly one of O(task) and O(volume) is required.
    type: str
  volume:
    description:
      - Name of a volume. It does not have to be mounted by a task. Paths in the volume start with
        C(/).
    type: str
    version_added: 0.3.0
  node:
    description:
      - Node to use for a O(volume) that is not placed on a node yet. By default, the cluster
        selects one.
    type: str
    version_added: 0.3.0
  user:
    description:
      - User that reads or writes a single file in the O(task), as C(USER) or C(USER:GROUP), by name
        or numeric ID. Defaults to the task's user.
      - For a directory, this is the default for O(owner) and O(group).
    type: str
    version_added: 0.3.0
  src:
    description:
      - File or directory to copy. A relative path is searched for in the C(files) directories of
        the role and the play.
      - If it is a directory and ends with C(/), only its contents are copied. Symbolic links inside
        it are copied as links.
      - With O(fetch=true), this is an absolute path in the container or the volume.
      - Exactly one of O(src) and O(content) is required.
    type: str
  content:
    description:
      - Content of the file, as an alternative to O(src). A value that is not a string is written as
        JSON.
      - Set C(no_log) on the Ansible task if the content is sensitive.
    type: raw
  dest:
    description:
      - Destination path. A path in the container must be absolute.
      - If it ends with C(/), or is an existing directory and O(fetch=true), the file is copied into
        that directory with its name from O(src).
      - If O(src) is a directory, this is a directory too. It is created if it is missing.
    type: str
    required: true
  fetch:
    description: Whether to copy from the container or volume to the control node.
    type: bool
    default: false
  mode:
    description:
      - Permissions of the file at O(dest), such as V(0640). By default, an existing file keeps its
        mode, and a new file gets V(0644).
      - For a directory, this is the mode of all files in it. By default, they keep their modes from
        O(src).
    type: str
  owner:
    description:
      - Name or numeric ID of the user that should own the file at O(dest). By default, an existing
        file keeps its owner, and a new file belongs to the task's user.
      - In a volume, names can be resolved only while a running task mounts it. Numeric IDs always
        work.
    type: str
  group:
    description:
      Name or numeric ID of the group that should own the file at O(dest). The same rules apply as
      for O(owner).
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
    details:
      - Content is shown for text files of up to 100 KiB.
  idempotent:
    support: full
    details:
      - Files are compared by content. Directories, and files in volumes, are transferred for the
        comparison.
seealso:
  - module: warren.core.warren_exec
  - module: warren.core.warren_config
  - plugin: warren.core.task
    plugin_type: connection
"""

EXAMPLES = r"""
- name: Write a maintenance notice into a task
  warren.core.warren_copy:
    task: web.1
    content: "Back at noon.\n"
    dest: /srv/www/closed.txt
    mode: "0644"

- name: Copy an import file into the database task
  warren.core.warren_copy:
    task: pg.1
    src: products.csv
    dest: /var/lib/postgresql/import/
    owner: postgres
    group: postgres
    mode: "0600"

- name: Copy the contents of a directory into a volume
  warren.core.warren_copy:
    volume: site
    src: public/
    dest: /

- name: Fetch a report from a task
  warren.core.warren_copy:
    task: report.1
    src: /srv/report.pdf
    dest: reports/
    fetch: true
"""

RETURN = r"""
dest:
  description: Destination path of the file.
  returned: success
  type: str
  sample: /srv/www/closed.txt
files:
  description:
    - The paths that were changed, each with C(path) and C(change). The change is V(created),
      V(replaced) or V(attributes).
  returned: for a directory, a volume, or a container without a shell
  type: list
  elements: dict
checksum:
  description: SHA-256 checksum of the file's content.
  returned: unless RV(files) is returned
  type: str
mode:
  description: Mode of the file.
  returned: unless RV(files) is returned
  type: str
  sample: "0644"
owner:
  description: Owner of the file.
  returned: unless RV(files) is returned
  type: str
  sample: root
group:
  description: Group of the file.
  returned: unless RV(files) is returned
  type: str
  sample: root
task_id:
  description: ID of the task.
  returned: with O(task)
  type: str
  sample: web-1-k3x7q
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition) or
      V(Unavailable).
  returned: failure
  type: str
path:
  description: Name of the invalid option, if the error concerns one.
  returned: failure
  type: str
"""

import hashlib
import io
import json
import os
import re
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any, BinaryIO

from ansible.module_utils.common.validation import check_type_path
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import tree_copies
from ansible_collections.warren.core.plugins.module_utils.api.task_files import (
    TaskFileInfo,
    TaskFiles,
)
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.model.errors import DriverError, FailedPrecondition, InvalidInput, NotFound
except ImportError as error:
    imports.failed(error)

ATTRIBUTES = ("mode", "owner", "group")
MODE = re.compile("[0-7]{3,4}")
DIFF_BYTES_MAX = 100 * 1024


class CopyModule(WarrenModule):
    """A module whose result can describe a file in a container."""

    def add_path_info(self, kwargs: dict[str, Any]) -> dict[str, Any]:
        """Leaves the result unchanged. Ansible would add the attributes of a local file with that
        path.
        """
        return kwargs


def main() -> None:
    """Runs the module."""
    module = CopyModule(
        {
            "task": {"type": "str"},
            "volume": {"type": "str"},
            "node": {"type": "str"},
            "user": {"type": "str"},
            "src": {"type": "str"},
            "content": {"type": "raw"},
            "dest": {"type": "str", "required": True},
            "fetch": {"type": "bool", "default": False},
            "mode": {"type": "str"},
            "owner": {"type": "str"},
            "group": {"type": "str"},
        },
        required_one_of=[("src", "content"), ("task", "volume")],
        mutually_exclusive=[
            ("src", "content"),
            ("task", "volume"),
            ("task", "node"),
            ("volume", "user"),
        ],
    )
    run(module, lambda: copy(module))


def copy(module: WarrenModule) -> dict[str, Any]:
    """Copies the source to the destination and returns the module result."""
    params = module.params
    remote_option = "src" if params["fetch"] else "dest"
    if params["mode"] is not None and not MODE.fullmatch(params["mode"]):
        raise InvalidInput(
            f"{params['mode']!r} is not a valid octal mode, such as 0640", path="mode"
        )
    if not (params[remote_option] or "").startswith("/"):
        raise InvalidInput("must be an absolute path in the container", path=remote_option)
    with module.client() as client:
        files = TaskFiles(client, params["task"], params["user"] or "")
        if uses_shell(params, files):
            result = fetch_file(module, files) if params["fetch"] else put_file(module, files)
            return {**result, "task_id": files.task}
        if params["fetch"]:
            return tree_copies.fetch(module, client)
        return tree_copies.put(module, client, local_source(module), params["dest"])


def uses_shell(params: dict[str, Any], files: TaskFiles) -> bool:
    """Returns True if the source is a single file that the container's shell can copy.

    The shell is preferred because it works on nodes of any release and uses the user's permissions.
    """
    if params["volume"] or (params["src"] and not params["fetch"] and Path(params["src"]).is_dir()):
        return False
    try:
        is_directory = files.is_directory(params["src"] if params["fetch"] else "/")
    except DriverError:  # The image has no shell.
        return False
    return not (params["fetch"] and is_directory)


def local_source(module: WarrenModule) -> str:
    """Returns `src`, or a temporary file with the `content`. Fails if it cannot be read."""
    params = module.params
    if params["src"] is not None:
        if not Path(params["src"]).is_dir():
            open_source(params).close()
        return params["src"]
    path = Path(module.tmpdir, Path(destination_path(params["dest"], None)).name)
    path.write_bytes(open_source(params).read())
    return str(path)


# ---------------------------------------------------------------- copying to the container


def put_file(module: WarrenModule, files: TaskFiles) -> dict[str, Any]:
    """Writes a single file in the container if its content or attributes differ."""
    params, path = module.params, destination_path(module.params["dest"], module.params["src"])
    with open_source(params) as source:
        checksum, size = digest(source)
        before = files.stat(path)
        has_content = before is not None and before.checksum == checksum
        changed = not has_content or not attributes_match(before, params)
        result = {"changed": changed, "dest": path, "checksum": checksum}
        if module._diff and changed:
            old = diff_text(before.size, lambda: read_remote(files, path)) if before else ""
            result["diff"] = build_diff(path, old, diff_text(size, source.read), before, params)
            source.seek(0)
        if module.check_mode or not changed:
            return {**result, **attributes(before, params)}
        mode = params["mode"] or (before.mode if before else "0644")
        owner = f"{params['owner'] or ''}:{params['group'] or ''}".removesuffix(":")
        if has_content:
            files.change(path, mode=mode, owner=owner)
        else:
            kept = f"{before.uid}:{before.gid}" if before and not owner else ""
            files.write(path, source, mode=mode, owner=owner, keep_owner=kept)
    after = files.stat(path)
    if after is None or after.checksum != checksum or not attributes_match(after, params):
        raise FailedPrecondition(
            f"{path} changed right after it was written; another process may be modifying it"
        )
    return {**result, **attributes(after, {})}


def destination_path(dest: str, src: str | None) -> str:
    """Returns the destination file path, appending the name of `src` if `dest` ends with a
    slash.
    """
    if dest.endswith("/") and not src:
        raise InvalidInput("must include a file name when src is not set", path="dest")
    return f"{dest}{Path(src or '').name}" if dest.endswith("/") else dest


def open_source(params: dict[str, Any]) -> BinaryIO:
    """Opens `src` or `content` as a binary stream."""
    content = params["content"]
    if params["src"] is None:
        text = content if isinstance(content, str) else json.dumps(content)
        return io.BytesIO(text.encode())
    try:
        return open(params["src"], "rb")  # noqa: PTH123 - as modules of Ansible do
    except OSError as error:
        raise InvalidInput(f"cannot read {params['src']}: {error.strerror}", path="src") from None


def read_remote(files: TaskFiles, path: str) -> bytes:
    """Returns the content of a file in the container."""
    target = io.BytesIO()
    files.read(path, target)
    return target.getvalue()


# ---------------------------------------------------------------- copying from the container


def fetch_file(module: WarrenModule, files: TaskFiles) -> dict[str, Any]:
    """Copies a single file from the container if the local file differs."""
    params = module.params
    found = files.stat(params["src"])
    if found is None:
        raise NotFound(f"{params['src']} does not exist in {params['task']}")
    path = Path(check_type_path(params["dest"]))
    if params["dest"].endswith("/") or path.is_dir():
        path /= Path(params["src"]).name
    before, size = local_digest(path)
    changed, checksum = before != found.checksum, found.checksum
    result: dict[str, Any] = {"dest": str(path)}
    if module._diff and changed:
        new = diff_text(found.size, lambda: read_remote(files, params["src"]))
        result["diff"] = build_diff(str(path), diff_text(size, path.read_bytes), new, None, {})
    if changed and not module.check_mode:
        path.parent.mkdir(parents=True, exist_ok=True)
        handle, temp_path = tempfile.mkstemp(dir=module.tmpdir)
        with os.fdopen(handle, "wb") as target:
            files.read(params["src"], target)
        # The source may have changed since the first check.
        checksum, _size = local_digest(Path(temp_path))
        module.atomic_move(temp_path, str(path))
    if path.exists():
        given = {name: params[name] for name in ATTRIBUTES}
        arguments = module.load_file_common_arguments(given, path=str(path))
        changed = module.set_fs_attributes_if_different(arguments, changed)
        path_info = WarrenModule.add_path_info(module, {"path": str(path)})
        result |= {name: path_info[name] for name in ATTRIBUTES}
    return {"changed": changed, "checksum": checksum, **result}


def local_digest(path: Path) -> tuple[str, int]:
    """Returns the checksum and size of a local file, or `("", 0)` if it does not exist."""
    if not path.exists():
        return "", 0
    with path.open("rb") as file:
        return digest(file)


# ---------------------------------------------------------------- shared helpers


def digest(file: BinaryIO) -> tuple[str, int]:
    """Returns the SHA-256 checksum and size of the file, and rewinds it."""
    checksum = hashlib.file_digest(file, "sha256").hexdigest()
    size = file.seek(0, os.SEEK_END)
    file.seek(0)
    return checksum, size


def attributes_match(found: TaskFileInfo, params: dict[str, Any]) -> bool:
    """Returns True if the file has the requested mode, owner and group."""
    return (
        (params["mode"] is None or int(params["mode"], 8) == int(found.mode, 8))
        and params["owner"] in (None, found.owner, found.uid)
        and params["group"] in (None, found.group, found.gid)
    )


def attributes(found: TaskFileInfo | None, desired: dict[str, Any]) -> dict[str, str]:
    """Returns the mode, owner and group that the file has or will have.

    The default owner of a new file is not known in advance and is returned as an empty string.
    """
    return {name: desired.get(name) or getattr(found, name, "") for name in ATTRIBUTES}


def build_diff(
    path: str, old: str, new: str, before: TaskFileInfo | None, desired: dict[str, Any]
) -> list[dict[str, Any]]:
    """Returns the Ansible diff of the file's content and attributes."""
    parts: list[dict[str, Any]] = []
    if old != new:
        parts.append({"before_header": path, "after_header": path, "before": old, "after": new})
    current, planned = attributes(before, {}), attributes(before, desired)
    if current != planned:
        names = [name for name in ATTRIBUTES if current[name] != planned[name]]
        sides = {"before": current, "after": planned}
        parts.append({side: {name: sides[side][name] for name in names} for side in sides})
    return parts


def diff_text(size: int, read: Callable[[], bytes]) -> str:
    """Returns the content for a diff, or a placeholder if it is too large or binary."""
    if size > DIFF_BYTES_MAX:
        return f"({size} bytes)\n"
    data = read() if size else b""
    try:
        return data.decode() if b"\0" not in data else f"({size} bytes, not text)\n"
    except UnicodeDecodeError:
        return f"({size} bytes, not text)\n"


if __name__ == "__main__":
    main()
