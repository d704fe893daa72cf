# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Files in a running container, read and written by its shell: it needs `sh` and the usual tools.

A file is written beside its place and moved there whole, so a broken connection leaves the old one.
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
LOOK = f"""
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
"""A file that is a mount of its own, as /etc/hosts is, cannot be replaced, only written to."""
CHANGE = '[ -z "$2" ] || chown "$2" "$0" && chmod "$1" "$0"'


@dataclass(frozen=True, kw_only=True)
class Found:
    """A file as it is."""

    mode: str
    """As `0644`."""
    owner: str
    group: str
    uid: str
    gid: str
    size: int
    checksum: str
    """SHA-256, in hexadecimal."""


class TaskFiles:
    """Those of one task. Once one was looked at, all that follows meets the same container."""

    def __init__(self, client: Client, task: str, user: str = "") -> None:
        self.task = task
        """Its id, once it is known."""
        self._client = client
        self._user = user

    def is_directory(self, path: str) -> bool:
        """Symbolic links are followed."""
        return self._run(['[ -d "$0" ]', path]).exit_code == 0

    def look(self, path: str) -> Found | None:
        """None: there is none. FailedPrecondition: it is a directory."""
        done = self._run([LOOK, path])
        if done.exit_code == MISSING:
            return None
        if done.exit_code == DIRECTORY:
            raise FailedPrecondition(f"{path} is a directory: name a file")
        _require_success(done, f"cannot read {path}")
        mode, uid, gid, owner, group, size, checksum, *_rest = done.stdout.decode().split()
        return Found(
            mode=mode.zfill(4),
            owner=owner,
            group=group,
            uid=uid,
            gid=gid,
            size=int(size),
            checksum=checksum,
        )

    def read(self, path: str, target: BinaryIO) -> None:
        """Also one that is larger than the memory here."""
        _require_success(self._run(['cat < "$0"', path], target=target), f"cannot read {path}")

    def write(
        self, path: str, source: BinaryIO, *, mode: str, owner: str = "", keep_owner: str = ""
    ) -> None:
        """`owner` as `chown` takes it; `keep_owner` is the one before, where it may be kept."""
        done = self._run([WRITE, path, mode, owner, keep_owner], source=source)
        _require_success(done, f"cannot write {path}")

    def change(self, path: str, *, mode: str, owner: str = "") -> None:
        """All but the content."""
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
    """Keywords for `Client.run`. In older releases of the package `warren`, it has no `user`."""
    return {"user": user} if user else {}


def _require_success(done: Executed, what: str) -> None:
    if done.exit_code:
        said = done.stderr.decode(errors="replace").strip() or f"exit code {done.exit_code}"
        raise FailedPrecondition(f"{what}: {said}")
