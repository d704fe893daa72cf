"""Runs each job of the engine in its own thread, so that a busy event loop cannot delay it."""

import threading
import time
from collections.abc import Callable
from datetime import timedelta

from warren.model.backoff import Backoff
from warren.store.etcd.errors import EtcdError

BACKOFF = Backoff(first=timedelta(seconds=0.02), longest=timedelta(seconds=0.25))


class Loop:
    """Repeats a step, and retries it with backoff after an EtcdError."""

    def __init__(
        self,
        name: str,
        step: Callable[[], float | None],
        on_change: Callable[[], None],
        on_crash: Callable[[Exception], None],
        backoff: Backoff = BACKOFF,
    ) -> None:
        """`step` returns the seconds until its next run, or None to wait for `wake`.

        `on_change` is called after each failure and after the recovery from one.
        """
        self._step = step
        self._on_change = on_change
        self._on_crash = on_crash
        self._backoff = backoff
        self._wakeup, self._stopping = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._run, name=f"etcd-{name}", daemon=True)
        self.error: EtcdError | None = None
        self.failing_since = 0.0

    def start(self) -> None:
        """Starts the thread."""
        self._thread.start()

    def wake(self) -> None:
        """Runs the next step now, unless the loop is backing off."""
        self._wakeup.set()

    def stop(self) -> None:
        """Ends the loop after its current step."""
        self._stopping.set()
        self._wakeup.set()

    def join(self) -> None:
        """Waits until the thread has ended."""
        self._thread.join()

    def succeeded(self) -> None:
        """Clears the error. A step that runs for a long time calls this itself."""
        if self.error is not None:
            self.error, self._backoff = None, self._backoff.succeeded()
            self._on_change()

    def _run(self) -> None:
        try:
            while not self._stopping.is_set():
                self._run_step()
        except Exception as error:  # noqa: BLE001 - the engine reports it and stops the daemon
            self._on_crash(error)

    def _run_step(self) -> None:
        try:
            delay = self._step()
        except EtcdError as error:
            if self.error is None:
                self.failing_since = time.monotonic()
            self.error, self._backoff = error, self._backoff.failed()
            self._on_change()
            self._stopping.wait(self._backoff.length.total_seconds())
        else:
            self.succeeded()
            self._wakeup.wait(delay)
            self._wakeup.clear()
