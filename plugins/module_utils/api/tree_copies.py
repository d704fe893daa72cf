# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The part of warren_copy for directories and volumes. It streams archives, as `warren cp` does.

The receiving side compares each file with its own and reports the differences, so a check and a
real run use the same code. Older releases of the package `warren` lack that code, so it is imported
when it is needed.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible.module_utils.common.validation import check_type_path
from ansible_collections.warren.core.plugins.module_utils import imports

if TYPE_CHECKING:
    from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule
    from warren.client import Client
    from warren.client.copies import CopyResult, Remote
    from warren.model.copies import CopyOrder, FileChange


def put(module: WarrenModule, client: Client, source: str, destination: str) -> dict[str, Any]:
    """Copies a local file or directory into the task or volume."""
    remote = _remote(module)
    from warren.client import copies
    from warren.model.errors import NotFound

    order = _order(module, source, destination, is_directory=Path(source).is_dir())
    if not order.owner:
        order = replace(order, owner=module.params["user"] or "")
    try:
        return _result(module, order, copies.upload(client, source, remote, order))
    except NotFound as error:
        if not module.check_mode:
            raise
        # An earlier task of the play may create the volume or the service.
        module.warn(f"{error}: assuming that all files would be copied")
        return {"changed": True, "dest": order.path, "files": []}


def fetch(module: WarrenModule, client: Client) -> dict[str, Any]:
    """Copies a file or directory from the task or volume to this machine."""
    remote = _remote(module)
    from warren.client import copies

    source, destination = module.params["src"], check_type_path(module.params["dest"])
    is_directory = copies.is_directory(client, remote, source)
    order = _order(module, source, destination, is_directory=is_directory)
    return _result(module, order, copies.download(client, remote, source, order))


def _remote(module: WarrenModule) -> Remote:
    try:
        from warren.client.copies import Remote
    except ImportError as error:
        module.fail_json(msg=imports.advice(error))
    return Remote(**{name: module.params[name] or "" for name in ("task", "volume", "node")})


def _order(module: WarrenModule, source: str, destination: str, *, is_directory: bool) -> CopyOrder:
    """Builds the copy request.

    A trailing slash means the contents of the source directory, as in ansible.builtin.copy.
    """
    from warren.copying import packing
    from warren.model.copies import CONTENTS, CopyOrder
    from warren.model.errors import InvalidInput

    params = module.params
    if int(params["mode"] or "0", 8) & 0o6000:
        message = "the set-user-ID and set-group-ID bits cannot be set in directories or volumes"
        raise InvalidInput(message, path="mode")
    return CopyOrder(
        path=f"{destination.rstrip('/')}/" if is_directory else destination,
        name=CONTENTS if source.endswith("/") else packing.name_of(source),
        follow_link=True,
        owner=f"{params['owner'] or ''}:{params['group'] or ''}".removesuffix(":"),
        mode=params["mode"] or ("" if is_directory else "0644"),
        keep_modes=not params["mode"] and not is_directory,
        parents=True,
        dry_run=module.check_mode,
        report=True,
        diff=module._diff,
    )


def _result(module: WarrenModule, order: CopyOrder, copied: CopyResult) -> dict[str, Any]:
    files = [{"path": each.path, "change": each.kind.value} for each in copied.changes]
    result: dict[str, Any] = {"changed": bool(files), "dest": order.path, "files": files}
    if copied.task_id:
        result["task_id"] = copied.task_id
    if module._diff and files:
        result["diff"] = [_diff(each) for each in copied.changes]
    return result


def _diff(change: FileChange) -> dict[str, str]:
    if change.before == change.after:
        return {"prepared": f"{change.kind.value}: {change.path}"}
    headers = {"before_header": change.path, "after_header": change.path}
    return {**headers, "before": change.before, "after": change.after}
