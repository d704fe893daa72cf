"""Shows the progress of a playbook: one line for each play, and the current task with its hosts."""

import shutil
import sys
import time
from typing import TYPE_CHECKING

from warren.cli.output import terminal

if TYPE_CHECKING:
    from warren.installer.playbooks import Run

_QUIET_SECONDS = 20
"""How long the output stays silent during a play if it is not a terminal."""
_HOSTS_SHOWN = 3


class PlaybookProgress:
    """Progress on stderr. Use it as a context manager, so that the last task is cleared."""

    def __init__(self) -> None:
        self._stream = terminal.unwrap(sys.stderr)
        self._terminal = self._stream.isatty()
        self._started = self._printed = time.monotonic()
        self._phase = self._status = ""

    def __enter__(self) -> "PlaybookProgress":
        return self

    def __exit__(self, *_: object) -> None:
        self._draw("")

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
        if not run.running:
            return
        hosts = ", ".join(run.running[:_HOSTS_SHOWN])
        if len(run.running) > _HOSTS_SHOWN:
            hosts += f" and {len(run.running) - _HOSTS_SHOWN} more"
        line = self._line(f"  {hosts}: {run.task}")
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
