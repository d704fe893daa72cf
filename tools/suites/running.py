"""Runs suites side by side within the machine's capacity, and records each result as it ends."""

import contextlib
import os
import re
import signal
import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from tools.suites import record
from tools.suites.inputs import Checkout
from tools.suites.record import Result
from tools.suites.table import Suite

CAPACITY = (os.cpu_count() or 1) + 1
"""This is more than the number of cores, because many tests wait for a service or a playbook."""
UNKNOWN_SECONDS = {"static": 60, "gate": 300, "full": 1200}
"""The assumed duration of a suite that has not passed yet."""
TIMEOUT_SECONDS = {"static": 1800, "gate": 1800, "full": 7200}
"""A suite of the gate that hangs must fail before CI stops the whole run."""
REPORT_SECONDS = 2
CLEANUP_SECONDS = 120
SHOWN_LINES = 150
SHOWN_ERRORS = 12
_COLOR = re.compile(r"\x1b\[[0-9;]*m")
_ERROR = re.compile(r"^[ │]*((?:FAILED|ERROR|E  |fatal:|Still running:) .{,300})", re.MULTILINE)
"""Matches the errors of pytest and Ansible, also inside Molecule's frame."""
INTERRUPTS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
OVERRIDES = (
    *("PYTEST_ADDOPTS", "HYPOTHESIS_PROFILE", "TUTORIAL_FLEET", "WITHOUT_MANAGERS"),
    *("WARREN_FIRE_", "WARREN_KEEP_FLEET", "WARREN_TEST_"),
)
"""With one of these variables, a suite no longer is what the table describes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Job:
    suite: Suite
    key: str
    log: Path
    started: float
    process: subprocess.Popen[bytes]


class Run:
    """One run of suites in a checkout."""

    def __init__(self, root: Path, table: Sequence[Suite], *, minutes: float | None) -> None:
        self.passed: list[Suite] = []
        self.failed: list[Suite] = []
        self._root, self._table, self._jobs = root, table, list[Job]()
        self._earlier, self._interrupted = record.read(root), False
        self._deadline = float("inf") if minutes is None else time.monotonic() + minutes * 60

    def carry_out(self, suites: Sequence[Suite]) -> None:
        """Runs the static checks, and then the other suites unless a check has failed."""
        # A handler that raised could do so between the start of a process and its entry in `_jobs`.
        # The handlers also keep the suites from inheriting a background job's ignored SIGINT.
        handlers = {number: signal.signal(number, self._interrupt) for number in INTERRUPTS}
        try:
            self._run([suite for suite in suites if suite.tier == "static"], fail_fast=True)
            if not self.failed:
                self._run([suite for suite in suites if suite.tier != "static"], fail_fast=False)
        finally:
            _stop(self._jobs)
            for number, handler in handlers.items():
                signal.signal(number, handler)

    def expected_seconds(self, suite: Suite) -> int:
        earlier, unknown = self._earlier.get(suite.name), UNKNOWN_SECONDS[suite.tier]
        if earlier is None:
            return unknown
        return earlier.seconds if earlier.passed else max(earlier.seconds, unknown)

    def errors(self, suite: Suite) -> list[str]:
        """Returns the last lines of a suite's log that name a failed test or task."""
        text = _COLOR.sub("", self._log(suite).read_text(errors="replace"))
        return _ERROR.findall(text)[-SHOWN_ERRORS:]

    def _log(self, suite: Suite) -> Path:
        return self._root / f"dist/tests/{suite.name}.log"

    def _interrupt(self, *_: object) -> None:
        self._interrupted = True

    def _run(self, waiting: list[Suite], *, fail_fast: bool) -> None:
        while not (fail_fast and self.failed):
            for suite in list(waiting):
                if self._fits(suite):
                    waiting.remove(suite)
                    self._start(suite)
            if not self._jobs:
                return
            time.sleep(0.1)
            if self._interrupted:
                raise KeyboardInterrupt
            for job in list(self._jobs):
                if time.monotonic() - job.started > (limit := TIMEOUT_SECONDS[job.suite.tier]):
                    print(f"{job.suite.name}: stopping it after {limit} s")
                    _request_stacks(job)
                    _stop([job])
                    self._finish(job, passed=False)
                elif (code := job.process.poll()) is not None:
                    self._finish(job, passed=code == 0)

    def _fits(self, suite: Suite) -> bool:
        if time.monotonic() + self.expected_seconds(suite) > self._deadline:
            return False
        together = [suite, *(job.suite for job in self._jobs)]
        return not self._jobs or sum(each.load or CAPACITY for each in together) <= CAPACITY

    def _start(self, suite: Suite) -> None:
        key = Checkout(self._root, self._table).key(suite)
        log = self._log(suite)
        log.parent.mkdir(parents=True, exist_ok=True)
        if suite.tier == "full":
            print(f"{suite.name:<24} started, writing to {log.relative_to(self._root)}")
        with log.open("wb") as output:
            process = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", suite.run],
                cwd=self._root,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        started = time.monotonic()
        self._jobs.append(Job(suite=suite, key=key, log=log, started=started, process=process))

    def _finish(self, job: Job, *, passed: bool) -> None:
        self._jobs.remove(job)
        (self.passed if passed else self.failed).append(job.suite)
        seconds = round(time.monotonic() - job.started)
        remark = self._record(job, passed=passed, seconds=seconds)
        if not passed:
            lines = job.log.read_text(errors="replace").splitlines()[-SHOWN_LINES:]
            print(f"\n==> {job.log.relative_to(self._root)}", *lines, sep="\n")
        print(f"{job.suite.name:<24} {'passed' if passed else 'FAILED'} in {seconds} s{remark}")

    def _record(self, job: Job, *, passed: bool, seconds: int) -> str:
        """Stores the result if it is valid for the suite's key, and returns a remark about it."""
        for name, value in os.environ.items():
            if value and name.startswith(OVERRIDES):
                return f"; not recorded, because {name} is set"
        checkout = Checkout(self._root, self._table)
        if checkout.key(job.suite) != job.key:
            return "; not recorded, because its inputs changed while it ran"
        earlier = self._earlier.get(job.suite.name)
        flaky = bool(
            earlier and earlier.key == job.key and (earlier.flaky or earlier.passed != passed)
        )
        date = f"{datetime.now(UTC):%Y-%m-%dT%H:%MZ}"
        result = Result(
            passed=passed,
            flaky=flaky,
            seconds=seconds,
            date=date,
            commit=checkout.commit(),
            key=job.key,
        )
        record.add(self._root, job.suite.name, result)
        return "; it has both passed and failed with these inputs" if flaky else ""


def _request_stacks(job: Job) -> None:
    """Makes each pytest process log its test and its stacks. See `tests/harness/hangs.py`."""
    with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
        os.killpg(job.process.pid, signal.SIGURG)
        job.process.wait(REPORT_SECONDS)


def _stop(jobs: Sequence[Job]) -> None:
    """Interrupts the jobs, and kills those that do not finish removing their hosts in time."""
    for number in (signal.SIGINT, signal.SIGKILL):
        for job in jobs:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(job.process.pid, number)
        for job in jobs:
            with contextlib.suppress(subprocess.TimeoutExpired):
                job.process.wait(CLEANUP_SECONDS)
