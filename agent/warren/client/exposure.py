"""Collects the exposure diff of a client's calls, and sends `fail_on` with each of them."""

from collections.abc import Sequence
from typing import Any

from warren.model import exposure


class ExposureGate:
    """Follows all calls of one command or module, which may use several clients."""

    def __init__(self, fail_on: Sequence[str] = (), *, shows_plan: bool = False) -> None:
        """With `shows_plan`, a dry run does not fail. The caller calls `check` after the plan."""
        self.lines: list[str] = []
        self._fail_on = fail_on
        self.shows_plan = shows_plan

    def prepare(self, request: Any) -> None:
        """Adds `fail_on` to a request that can add exposure."""
        if self._fail_on and hasattr(request, "fail_on"):
            request.fail_on[:] = self._fail_on

    def record(self, response: Any) -> None:
        """Adds a response's lines. A dry run that precedes several writes fails here."""
        if found := getattr(response, "exposure", ()):
            self.lines = list(dict.fromkeys((*self.lines, *found)))
            if not self.shows_plan:
                self.check()

    def check(self) -> None:
        """Raises FailedPrecondition if `fail_on` is set and a call has reported exposure."""
        if self._fail_on and self.lines:
            raise exposure.refusal(self.lines)
