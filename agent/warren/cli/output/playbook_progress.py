"""Shows the progress of a playbook: one line for each play, and the current task with its hosts."""

import shutil
import sys
import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from warren.cli.output import terminal

if TYPE_CHECKING:
    from warren.installer.playbooks import Run

_QUIET_SECONDS = 20
"""How long the output stays silent during a play if it is not a terminal."""
_HOSTS_SHOWN = 3


def change_lines(changes: Mapping[str, Sequence[str]]) -> list[str]:
    """Returns a line for each task that a dry run reports as changed."""
    return [
        f"would change {', '.join(dict.fromkeys(hosts))}: {task}".replace(" localhost:", ":")
        for task, hosts in changes.items()
    ]


def note_lines(note: Any) -> list[str]:
    """Returns a playbook's messages as text, without empty fields and without wrapping commands."""
    if isinstance(note, list | tuple):
        return [line for each in note for line in note_lines(each)]
    if not isinstance(note, Mapping):
        return str(note).splitlines()
    lines = []
    for key, value in note.items():
        inner = note_lines(value)
        is_short = len(inner) == 1 and not isinstance(value, Mapping)
        if inner:
            lines += [f"{key}: {inner[0]}"] if is_short else [f"{key}:", *(f"  {x}" for x in inner)]
    return lines


class PlaybookProgress:
    """Progress on stderr. Use it as a context manager, so that the last task is cleared."""

    def __init__(self) -> None:
        self._stream = terminal.unwrap(sys.stderr)
        self._terminal = self._stream.isatty()
        self._started = self._printed = time.monotonic()
        self._phase = self._status = ""
        self._notes: Sequence[Any] = ()

    def __enter__(self) -> "PlaybookProgress":
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self._draw("")
        if failure:  # The command prints no result, but the playbook may have said what to do.
            for line in note_lines(self._notes):
                print(terminal.one_line(line), file=self._stream)

    def phase(self, name: str) -> None:
        """Prints a line that stays, unless that phase is the current one."""
        if name and name != self._phase:
            self._phase = name
            self._print(self._line(name))

    def report(self, run: "Run") -> None:
        """Shows the play and the task."""
        self.phase(run.play)
        self.report_task(run)

    def report_task(self, run: "Run") -> None:
        """Shows only the task."""
        self._notes = run.notes
        if not run.running:
            return
        hosts = ", ".join(run.running[:_HOSTS_SHOWN])
        if len(run.running) > _HOSTS_SHOWN:
            hosts += f" and {len(run.running) - _HOSTS_SHOWN} more"
        line = self._line(f"  {hosts}: {run.progress or run.task}")
        if self._terminal:
            self._draw(line[: shutil.get_terminal_size().columns - 1])
        elif time.monotonic() - self._printed >= _QUIET_SECONDS:
            self._print(line)

    def _line(self, text: str) -> str:
        minutes, seconds = divmod(int(time.monotonic() - self._started), 60)
        return f"[{minutes}:{seconds:02}] {terminal.one_line(text)}"

    def _print(self, line: str) -> None:
        self._draw("")
        self._printed = time.monotonic()
        print(line, file=self._stream, flush=True)

    def _draw(self, status: str) -> None:
        if status != self._status:
            self._status = status
            print(f"\r\x1b[K{status}", end="", file=self._stream, flush=True)
