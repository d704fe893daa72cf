"""Progress of a wait, on stderr: a line that is rewritten on a terminal, else one per change."""

import shutil
import sys
import time
from typing import TextIO

from warren.cli import rollout_text, terminal
from warren.model.units import format_bytes_short
from warren.model.views import RolloutView, RunView, ServiceView

_REDRAW_SECONDS = 0.2


class ProgressLine:
    """Pass `report` to a wait; use `with`, so that the line is wiped at the end."""

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = terminal.plain(stream or sys.stderr)
        self._terminal = self._stream.isatty()
        self._last = ""
        self._drawn = 0.0

    def __enter__(self) -> "ProgressLine":
        return self

    def __exit__(self, *_: object) -> None:
        if self._terminal and self._last:
            self._stream.write("\r\x1b[K")
            self._stream.flush()

    def report(self, view: ServiceView) -> None:
        """Say how far the service is, if that is news."""
        self._say(describe(view))

    def report_rollout(self, view: RolloutView) -> None:
        """Say how far the rollout is, if that is news."""
        self._say(rollout_text.line(view))

    def report_run(self, view: RunView) -> None:
        """Say how far the run of a job is, if that is news."""
        from warren.client import runs

        waiting = f"; {view.waiting_for}" if view.waiting_for else ""
        self._say(f"{view.service}: run {view.run.number}: {runs.progress(view)}{waiting}")

    def report_step(self, text: str) -> None:
        """Say what is being done, if that is news."""
        self._say(text)

    def report_bytes(self, action: str, size: int) -> None:
        """Say how much was transferred, a few times a second. Without a terminal, say it once."""
        if not self._terminal:
            self._say(action)
        elif time.monotonic() - self._drawn >= _REDRAW_SECONDS:
            self._drawn = time.monotonic()
            self._say(f"{action}: {format_bytes_short(size)}")

    def _say(self, line: str) -> None:
        if line == self._last:
            return
        self._last = line
        shown = terminal.one_line(line)
        self._stream.write(f"\r\x1b[K{shown}" if self._terminal else f"{shown}\n")
        self._stream.flush()


class Picture:
    """Some lines: drawn over and over on a terminal, else written at each change of `line`."""

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = terminal.plain(stream or sys.stdout)
        self._terminal = self._stream.isatty()
        self._height = 0
        self._last = ""

    @property
    def live(self) -> bool:
        """It can be drawn over, so that it is worth drawing again when only time has passed."""
        return self._terminal

    def draw(self, lines: list[str], line: str) -> None:
        """Show the lines; where there is no terminal, the one line that tells the same."""
        if not self._terminal:
            if line != self._last:
                self._stream.write(f"{terminal.escaped(line)}\n")
            self._last = line
        else:
            above = f"\x1b[{self._height}F\x1b[J" if self._height else ""
            width = shutil.get_terminal_size().columns
            shown = [terminal.as_text(each) for each in lines]
            self._stream.write(above + "".join(f"{each[: width - 1]}\n" for each in shown))
            self._height = len(lines)
        self._stream.flush()


def describe(view: ServiceView) -> str:
    """`web: 2 of 3 tasks run; web.3 is pending: …`."""
    from warren.client import reports

    name, status = view.service.spec.name, view.status
    if status.converged:
        counts = (status.running, status.desired, status.complete)
        schedule = reports.schedule_of(view.service.spec)
        return f"{name}: {reports.how_many(*counts, schedule=schedule)}"
    return f"{name}: {status.reason}"
