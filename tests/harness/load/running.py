"""Runs load generators during a test, in the network of this machine or of a fleet host, and
collects the results.
"""

import json
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

from tests.harness.fleet import fleets
from tests.harness.fleet.host import on_network_of

GENERATOR = Path(__file__).with_name("generator.py")
ENDING_SECONDS = 30.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Stream:
    """One generator. `where` is the fleet host whose network it uses, or empty for this machine."""

    urls: tuple[str, ...]
    rate: float
    mode: str = "new"
    where: str = ""
    host: str = ""
    """The Host header to send to all addresses."""
    ca: str = ""
    """The PEM file of the CA to trust for HTTPS."""
    seconds: float = 0.0


@dataclass(slots=True, kw_only=True)
class Report:
    """The combined outcomes of all streams. It is filled in when the load ends."""

    sent: int = 0
    resent: int = 0
    failures: list[dict[str, Any]] = field(default_factory=list)
    by_body: Counter[str] = field(default_factory=Counter)
    p99_ms: float = 0.0

    def add(self, summary: dict[str, Any]) -> None:
        self.sent += summary["sent"]
        self.resent += summary["resent"]
        self.failures += summary["failures"]
        self.by_body.update(summary["by_body"])
        self.p99_ms = max(self.p99_ms, summary["latency_ms"]["p99"])

    def outage_seconds(self) -> float:
        """Returns the time from the first failed request to the last."""
        times = [failure["at"] for failure in self.failures]
        return max(times) - min(times) if times else 0.0

    def __str__(self) -> str:
        reasons = Counter(f"{f['mode']} {f['target']}: {f['reason']}" for f in self.failures)
        listed = "; ".join(f"{count} x {reason}" for reason, count in reasons.most_common(5))
        failed = f"{len(self.failures)} failed within {self.outage_seconds():.2f} s ({listed})"
        return (
            f"{self.sent} requests, {failed if self.failures else 'none failed'}, "
            f"{self.resent} sent again, p99 {self.p99_ms:.1f} ms, {len(self.by_body)} tasks"
        )


def answers(report: Report, *, of: Literal["task", "version"]) -> Counter[str]:
    """Counts the responses by task, or by version of the load test image."""
    counts: Counter[str] = Counter()
    for body, count in report.by_body.items():
        task, version = body.split()
        counts[task if of == "task" else version] += count
    return counts


@contextmanager
def load(streams: Sequence[Stream], fleet: str = "") -> Iterator[Report]:
    """Sends requests during the block. The report is complete only after the block exits."""
    report = Report()
    with ExitStack() as stack:
        running = [stack.enter_context(_process(stream, fleet)) for stream in streams]
        yield report
        for process in running:
            process.stdin.close()  # type: ignore[union-attr]
        for process in running:
            report.add(_summary(process))


def finish(streams: Sequence[Stream], fleet: str = "") -> Report:
    """Runs streams of a fixed duration to completion."""
    report = Report()
    with ExitStack() as stack:
        for process in [stack.enter_context(_process(s, fleet)) for s in streams]:
            report.add(_summary(process, patience=ENDING_SECONDS + streams[0].seconds))
    return report


@contextmanager
def _process(stream: Stream, fleet: str) -> Iterator[subprocess.Popen[str]]:
    options = ["--rate", str(stream.rate), "--mode", stream.mode]
    options += ["--host", stream.host] if stream.host else []
    options += ["--ca", stream.ca] if stream.ca else []
    options += ["--seconds", str(stream.seconds), *stream.urls]
    # The generator stays outside the host's cgroup. On a busy machine, it would otherwise use up
    # the host's share of CPU time, and the tasks would fail their health checks.
    network = on_network_of(fleets.existing(fleet).host(stream.where)) if stream.where else []
    command = [*network, sys.executable, str(GENERATOR), *options]
    # Linux divides CPU time between sessions first. In the test's session, a playbook could starve
    # the generator until its requests timed out.
    pipe = subprocess.PIPE
    process = subprocess.Popen(
        command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, start_new_session=True
    )
    try:
        yield process
    finally:
        if process.poll() is None:
            process.kill()
            process.wait()
        for opened in filter(None, (process.stdin, process.stdout, process.stderr)):
            opened.close()


def _summary(process: subprocess.Popen[str], patience: float = ENDING_SECONDS) -> dict[str, Any]:
    if process.stdin and process.stdin.closed:
        process.stdin = None
    output, errors = process.communicate(timeout=patience)
    if process.returncode:
        raise RuntimeError(f"the generator of load failed: {errors.strip()[-500:]}")
    summary: dict[str, Any] = json.loads(output)
    return summary
