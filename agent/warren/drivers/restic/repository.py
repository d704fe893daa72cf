"""Stores directories in a restic repository, and restores them.

Credentials reach restic through its environment and through files in memory, never as arguments.
Reading takes no lock, so a restored copy of a cluster writes nothing to the original's repository.

restic saves a snapshot even if it lacks files, and does not record that. A backup therefore starts
as a draft, under a host name that no listing and no retention rule includes. Only a complete draft
is copied to its series. Changing a tag instead would need an exclusive lock and a deletion.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from warren.drivers.host import descriptors
from warren.model.backup_targets import BackupTarget
from warren.model.backups import Snapshot
from warren.model.errors import DriverError, FailedPrecondition, NotFound, WarrenError

Progress = Callable[[int, str], None]
"""A function that takes the percentage that is done, and the error that restic is retrying."""

_INCOMPLETE, _NO_REPOSITORY, _LOCKED, _WRONG_PASSWORD = 3, 10, 11, 12
_OPEN_SECONDS = 10.0
"""The time after which a repository counts as unreachable. restic would retry for 15 minutes."""
_RETRY = re.compile(r"(.*?) returned error, retrying after \S+: (.*)")
_INHERITED = ("PATH", "HOME", "SSL_CERT_FILE", "HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy")
_SSH_OPTIONS = (
    *("BatchMode=yes", "IdentitiesOnly=yes", "StrictHostKeyChecking=yes", "UpdateHostKeys=no"),
    *("ConnectTimeout=15", "ServerAliveInterval=30", f"GlobalKnownHostsFile={os.devnull}"),
)
_MESSAGE_MAX = 500
_DRAFT = ".draft"
_COPY_TAG = "rewrite"
"""The tag that restic adds to the copy of a draft."""


def _ignore(_percent: int, _error: str) -> None:
    """Takes the place of a lambda, which `process.call` could not pickle."""


class RepositoryLocked(FailedPrecondition):
    """Another process has a lock, or may still have one."""


class _Failure(DriverError):
    def __init__(self, message: str, code: int) -> None:
        super().__init__(message)
        self.code = code


class Repository:
    """One repository of a target. Raises WarrenError with a one-line message."""

    def __init__(
        self,
        program: Path,
        target: BackupTarget,
        name: str = "",
        *,
        cache: Path | None = None,
        progress: Progress = _ignore,
    ) -> None:
        self._program, self._target, self._cache, self._progress = program, target, cache, progress
        self.location = target.location(name)

    def snapshots(self, *, may_be_absent: bool = False) -> tuple[Snapshot, ...]:
        """Returns the complete snapshots, oldest first. Raises NotFound without a repository."""
        try:
            found = map(_snapshot, self._listed())
        except NotFound:
            if not may_be_absent:
                raise
            return ()
        complete = (each for each in found if not each.series.endswith(_DRAFT))
        return tuple(sorted(complete, key=lambda each: each.created_at))

    def store(
        self,
        directory: Path,
        series: str,
        *,
        tags: Sequence[str] = (),
        exclude: str = "",
        may_create: bool = False,
    ) -> Snapshot:
        """Stores a snapshot of the directory. It joins the series only if it is complete."""
        directory = directory.resolve()
        before = directory.stat()
        # The snapshot includes the directory itself, for the sake of its owner and mode.
        command = ["backup", "--one-file-system", "--host", series + _DRAFT, "--group-by", "paths"]
        command += [f"--tag={each}" for each in tags]
        command += [f"--exclude={directory}/{exclude}"] if exclude else []
        try:
            output = self._write(*command, "--", directory.name, cwd=directory.parent)
        except NotFound as error:
            if not may_create:
                raise FailedPrecondition(
                    f"{error.message}, although earlier backups were stored there: find out why, "
                    "or start over with the option --create of the backup command"
                ) from error
            self._run("init")
            return self.store(directory, series, tags=tags, exclude=exclude)
        except _Failure as error:
            if error.code == _INCOMPLETE:
                self._delete_drafts(series)
            raise
        try:
            if not os.path.samestat(before, directory.stat()):  # restic ignores files that vanish.
                raise DriverError(f"{directory} was replaced during the backup")
            summary = next(each for each in output if each.get("message_type") == "summary")
            return self._confirm(summary["snapshot_id"], series)
        finally:
            self._delete_drafts(series)

    def expire(self, series: str, rules: Mapping[str, int], tag: str = "") -> None:
        """Deletes the snapshots of one series that no rule keeps, and their data."""
        keep = (f"--keep-{name}={count}" for name, count in rules.items())
        only = (f"--tag={tag}",) if tag else ()
        self._write("forget", "--prune", "--host", series, *only, "--group-by", "host", *keep)

    def forget(self, ids: Sequence[str]) -> None:
        """Deletes snapshots. The next `expire` that deletes one frees their data."""
        if ids:
            self._write("forget", *ids)

    def restore(self, snapshot_id: str, parent: Path) -> Path:
        """Restores and verifies a snapshot's directory in an empty parent, and returns it."""
        options = ("--no-lock", "--sparse", "--verify", "--target", str(parent))
        self._run("restore", snapshot_id, *options)
        found = list(parent.iterdir())
        if len(found) != 1 or found[0].is_symlink() or not found[0].is_dir():
            raise FailedPrecondition(f"snapshot {snapshot_id[:8]} is not a backup of one directory")
        return found[0]

    def check(self) -> None:
        """Reads and verifies everything in the repository."""
        self._write("check", "--read-data")

    def remove_stale_locks(self) -> None:
        """Removes the locks of this host's ended processes, and any that are 30 minutes old."""
        with suppress(NotFound):
            self._run("unlock")

    def _listed(self) -> list[Mapping[str, Any]]:
        return next(each for each in self._run("snapshots", "--no-lock") if type(each) is list)

    def _confirm(self, draft_id: str, series: str) -> Snapshot:
        self._write("rewrite", "--new-host", series, draft_id)
        for each in self._listed():  # restic also succeeds if it does not find the draft.
            if each.get("original") == draft_id:
                return _snapshot(each)
        raise DriverError(f"snapshot {draft_id[:8]} was not saved in {self.location}")

    def _delete_drafts(self, series: str) -> None:
        with suppress(WarrenError):  # A draft does no harm, and the next backup tries again.
            self._write("forget", "--host", series + _DRAFT, "--unsafe-allow-remove-all")

    def _write(self, *arguments: str, cwd: Path | None = None) -> list[Any]:
        try:
            return self._run(*arguments, cwd=cwd)
        except RepositoryLocked:
            self.remove_stale_locks()
        return self._run(*arguments, cwd=cwd)

    def _run(self, *arguments: str, cwd: Path | None = None) -> list[Any]:
        """Returns the JSON values that a command prints, except for its progress."""
        output: list[Any] = []
        errors: list[str] = []
        started, retried = time.monotonic(), ""
        with self._started(arguments, cwd) as process:
            assert process.stdout is not None
            for line in process.stdout:
                value = _parsed(line)
                kind = value.get("message_type") if isinstance(value, dict) else None
                if kind == "status":
                    self._progress(int(100 * value.get("percent_done", 0)), retried)
                elif kind in ("error", "exit_error"):
                    errors += [_error_text(value)][: 100 - len(errors)]
                elif not isinstance(value, str):
                    output.append(value)
                elif retry := _RETRY.fullmatch(value):
                    retried = self._one_line(retry[2])
                    self._progress(0, retried)
                    if "<config" in retry[1] and time.monotonic() > started + _OPEN_SECONDS:
                        raise DriverError(f"cannot open repository {self.location}: {retried}")
                elif value and len(errors) < 100:
                    errors.append(value)
            code = process.wait()
        if code == _NO_REPOSITORY:
            raise NotFound(f"there is no repository at {self.location}")
        if code == _WRONG_PASSWORD:
            raise FailedPrecondition(f"the password of repository {self.location} is wrong")
        if code:
            reason = "; ".join(dict.fromkeys(errors[:1] + errors[-1:])) or f"exit code {code}"
            message = f"restic {arguments[0]} failed for {self.location}: {self._one_line(reason)}"
            raise RepositoryLocked(message) if code == _LOCKED else _Failure(message, code)
        return output

    @contextmanager
    def _started(
        self, arguments: Sequence[str], cwd: Path | None
    ) -> Iterator[subprocess.Popen[str]]:
        target, cache = self._target, self._cache
        environment = {
            **{name: os.environ[name] for name in _INHERITED if name in os.environ},
            **target.env,
            "RESTIC_REPOSITORY": self.location,
            "RESTIC_PASSWORD": target.password,
            "RESTIC_PROGRESS_FPS": "0.5",
            **({"TMPDIR": str(cache)} if cache else {}),
        }
        options = [f"--cache-dir={cache}", "--cleanup-cache"] if cache else ["--no-cache"]
        with ExitStack() as stack:
            if target.ca_certificate:
                options.append(f"--cacert={_in_memory(stack, target.ca_certificate)}")
            if target.ssh_key:
                hosts = f"UserKnownHostsFile={_in_memory(stack, target.known_hosts)}"
                ssh = ["-F", "none", "-i", _in_memory(stack, target.ssh_key)]
                ssh += (f"-o{each}" for each in (hosts, *_SSH_OPTIONS))
                options.append(f"--option=sftp.args={shlex.join(ssh)}")
            try:
                process = subprocess.Popen(
                    (self._program, "--json", *options, *arguments),
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.STDOUT,
                    cwd=cwd,
                    env=environment,
                    errors="replace",
                )
            except OSError as error:
                raise DriverError(f"cannot run {self._program}: {error.strerror}") from error
            with process:
                try:
                    yield process
                finally:
                    process.kill()

    def _one_line(self, text: str) -> str:
        for secret in (self._target.password, *self._target.env.values()):
            text = text.replace(secret, "(hidden)") if len(secret) >= 8 else text
        return " ".join(text.replace("Fatal: ", "").split())[:_MESSAGE_MAX]


def _in_memory(stack: ExitStack, text: str) -> str:
    """Returns the path of a private file with the text, which leaves nothing behind on Linux."""
    data = f"{text.strip()}\n".replace("\r\n", "\n").encode()
    if sys.platform != "linux":
        file = stack.enter_context(tempfile.NamedTemporaryFile(buffering=0))  # noqa: SIM115
        file.write(data)
        return file.name
    descriptor = descriptors.open_memory("credential")
    stack.callback(os.close, descriptor)
    os.fchmod(descriptor, 0o600)
    os.write(descriptor, data)
    return f"/proc/{os.getpid()}/fd/{descriptor}"


def _parsed(line: str) -> Any:
    try:
        return json.loads(line) if line.startswith(("{", "[")) else line.strip()
    except ValueError:
        return line.strip()


def _error_text(value: Mapping[str, Any]) -> str:
    text = value.get("message") or value.get("error", {}).get("message", "")
    return f"{value['item']}: {text}" if value.get("item") and value["item"] not in text else text


def _snapshot(listed: Mapping[str, Any]) -> Snapshot:
    summary = listed.get("summary") or {}
    return Snapshot(
        id=listed["id"],
        created_at=datetime.fromisoformat(listed["time"]).astimezone(UTC),
        series=listed["hostname"],
        size=summary.get("total_bytes_processed", 0),
        added=summary.get("data_added_packed", 0),
        tags=tuple(each for each in listed.get("tags") or () if each != _COPY_TAG),
    )
