"""Progress output that is redrawn in place on a terminal, and printed on each change otherwise."""

import shutil
import sys
import time
from typing import TextIO

from warren.cli.output import rollout_text, terminal
from warren.model.image_names import with_short_digests
from warren.model.units import format_bytes_short
from warren.model.views import RolloutView, RunView, ServiceView

_REDRAW_SECONDS = 0.2


class ProgressLine:
    """A progress line on stderr.

    Pass its `report` methods to a wait function. Use it as a context manager, so that the line is
    cleared at the end.
    """

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = terminal.unwrap(stream or sys.stderr)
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
        """Shows the progress of a service, if it has changed."""
        self._show(describe(view))

    def report_rollout(self, view: RolloutView) -> None:
        """Shows the progress of a rollout, if it has changed."""
        self._show(rollout_text.line(view))

    def report_run(self, view: RunView) -> None:
        """Shows the progress of a job run, if it has changed."""
        from warren.client import runs

        waiting = f"; {view.waiting_for}" if view.waiting_for else ""
        self._show(f"{view.service}: run {view.run.number}: {runs.progress(view)}{waiting}")

    def report_step(self, text: str) -> None:
        """Shows the current step or a line of a program's output, if it has changed."""
        self._show(text)

    def report_bytes(self, action: str, size: int) -> None:
        """Shows the bytes transferred a few times a second, or just the action without a
        terminal.
        """
        if not self._terminal:
            self._show(action)
        elif time.monotonic() - self._drawn >= _REDRAW_SECONDS:
            self._drawn = time.monotonic()
            self._show(f"{action}: {format_bytes_short(size)}")

    def _show(self, line: str) -> None:
        if line == self._last:
            return
        self._last = line
        shown = terminal.one_line(with_short_digests(line))
        if self._terminal:  # A line that wraps cannot be redrawn, and would be repeated.
            self._stream.write(f"\r\x1b[K{shown[: shutil.get_terminal_size().columns - 1]}")
        else:
            self._stream.write(f"{shown}\n")
        self._stream.flush()


class LiveDisplay:
    """A block of lines that is redrawn on a terminal, and otherwise printed when it changes."""

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = terminal.unwrap(stream or sys.stdout)
        self._terminal = self._stream.isatty()
        self._height = 0
        self._last = ""

    @property
    def live(self) -> bool:
        """True if the output is a terminal, where a redraw is useful even if only time has
        passed.
        """
        return self._terminal

    def draw(self, lines: list[str], line: str) -> None:
        """Draws `lines` on a terminal. Otherwise, prints the summary `line` if it has changed."""
        if not self._terminal:
            if line != self._last:
                self._stream.write(f"{terminal.escaped(line)}\n")
            self._last = line
        else:
            above = f"\x1b[{self._height}F\x1b[J" if self._height else ""
            width = shutil.get_terminal_size().columns
            shown = [terminal.escape_keeping_colors(each) for each in lines]
            self._stream.write(above + "".join(f"{each[: width - 1]}\n" for each in shown))
            self._height = len(lines)
        self._stream.flush()


def describe(view: ServiceView) -> str:
    """Summarizes a service's status in one line: its task counts, or why it has not converged."""
    from warren.reports import service_reports

    name, status = view.service.spec.name, view.status
    if status.converged:
        counts = (status.running, status.desired, status.complete)
        schedule = service_reports.schedule_of(view.service.spec)
        return f"{name}: {service_reports.task_summary(*counts, schedule=schedule)}"
    return f"{name}: {status.reason}"
