# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads and writes files in a running container, which must have `sh` and the standard utilities.

A file is written under a temporary name and renamed atomically, so a broken connection leaves the
old file intact.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, BinaryIO

from ansible_collections.warren.core.plugins.module_utils import imports

try:
    from warren.client import commands
    from warren.model.errors import FailedPrecondition
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from warren.client import Client
    from warren.client.answers import Executed

MISSING, DIRECTORY = 3, 4
STAT = f"""
[ -d "$0" ] && exit {DIRECTORY}
[ -e "$0" ] || exit {MISSING}
stat -L -c '%a %u %g %U %G %s' "$0" && sha256sum < "$0"
"""
WRITE = """
set -e
to=$0
if [ -L "$to" ]; then to=$(readlink -f "$to"); fi
new=$to.warren-$$
trap 'rm -f "$new"' EXIT
(umask 077; cat > "$new")
[ -z "$2" ] || chown "$2" "$new"
[ -z "$3" ] || chown "$3" "$new" 2> /dev/null || true
chmod "$1" "$new"
mv -f "$new" "$to" 2> /dev/null || cat "$new" > "$to"
"""
"""The script that writes a file. A mount point such as /etc/hosts cannot be replaced, so it is
overwritten in place.
"""
CHANGE = '[ -z "$2" ] || chown "$2" "$0" && chmod "$1" "$0"'


@dataclass(frozen=True, kw_only=True)
class TaskFileInfo:
    """The metadata of an existing file."""

    mode: str
    """The permissions in octal, such as `0644`."""
    owner: str
    group: str
    uid: str
    gid: str
    size: int
    checksum: str
    """The SHA-256 digest in hexadecimal."""


class TaskFiles:
    """Accesses the files of one task. After the first operation, it is pinned to that container."""

    def __init__(self, client: Client, task: str, user: str = "") -> None:
        self.task = task
        """The task reference, which becomes the task ID after the first operation."""
        self._client = client
        self._user = user

    def is_directory(self, path: str) -> bool:
        """Returns True if the path is a directory, following symbolic links."""
        return self._run(['[ -d "$0" ]', path]).exit_code == 0

    def stat(self, path: str) -> TaskFileInfo | None:
        """Returns the file's metadata, or None if missing. Raises FailedPrecondition for a
        directory.
        """
        done = self._run([STAT, path])
        if done.exit_code == MISSING:
            return None
        if done.exit_code == DIRECTORY:
            raise FailedPrecondition(f"{path} is a directory: specify a file")
        _require_success(done, f"cannot read {path}")
        mode, uid, gid, owner, group, size, checksum, *_rest = done.stdout.decode().split()
        return TaskFileInfo(
            mode=mode.zfill(4),
            owner=owner,
            group=group,
            uid=uid,
            gid=gid,
            size=int(size),
            checksum=checksum,
        )

    def read(self, path: str, target: BinaryIO) -> None:
        """Streams a file to `target`, so it can be larger than the available memory."""
        _require_success(self._run(['cat < "$0"', path], target=target), f"cannot read {path}")

    def write(
        self, path: str, source: BinaryIO, *, mode: str, owner: str = "", keep_owner: str = ""
    ) -> None:
        """Writes a file.

        `owner` uses the syntax of `chown`. `keep_owner` is the previous owner, which is restored if
        permissions allow it.
        """
        done = self._run([WRITE, path, mode, owner, keep_owner], source=source)
        _require_success(done, f"cannot write {path}")

    def change(self, path: str, *, mode: str, owner: str = "") -> None:
        """Changes the mode and owner of a file, but not its contents."""
        _require_success(self._run([CHANGE, path, mode, owner]), f"cannot change {path}")

    def _run(
        self,
        script: Sequence[str],
        *,
        source: BinaryIO | None = None,
        target: BinaryIO | None = None,
    ) -> Executed:
        options = {"has_input": source is not None, **user_option(self._user)}
        running = self._client.run(self.task, ["sh", "-c", *script], **options)
        self.task = running.task_id
        return commands.finish(running, source=source, target=target)


def user_option(user: str | None) -> dict[str, str]:
    """Returns keywords for `Client.run`, which has no `user` in older releases of `warren`."""
    return {"user": user} if user else {}


def _require_success(done: Executed, what: str) -> None:
    if done.exit_code:
        stderr = done.stderr.decode(errors="replace").strip() or f"exit code {done.exit_code}"
        raise FailedPrecondition(f"{what}: {stderr}")
