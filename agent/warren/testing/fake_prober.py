"""Provides a `drivers.ports.Prober` for tests that needs no network.

It passes the contract tests of the real one (tests/contract/drivers/test_probes.py). Tests specify
what listens on each address. By default, every check is healthy.
"""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.drivers.checks import probe_messages as texts
from warren.drivers.checks.protocols import ProbeResult
from warren.drivers.runtime.protocols import ExecOutput
from warren.model.errors import DeadlineExceeded, RuntimeUnavailable, WarrenError
from warren.model.instances import Instance
from warren.model.services import HealthCheck, HttpCheck


@dataclass(frozen=True, slots=True, kw_only=True)
class FakeListener:
    """A simulated process that accepts connections."""

    statuses: Mapping[str, int] = field(default_factory=dict)
    """The status code for each path. Other paths get 404."""
    body: str = ""
    wants: Mapping[str, str] = field(default_factory=dict)
    """The required headers. A request without them gets 400."""
    hangs: bool = False
    """True if it accepts connections but never responds."""
    closes: bool = False
    """True if it accepts connections and closes them immediately."""
    speaks_non_http: bool = False
    """True if it responds with something other than HTTP."""


class FakeProber:
    """An in-memory `Prober`. Tests can read and write its public attributes."""

    def __init__(self) -> None:
        self.listeners: dict[tuple[str, int], FakeListener] | None = None
        """The listeners by address and port. With None, every network check is healthy."""
        self.outputs: dict[tuple[str, ...], ExecOutput | WarrenError] = {}
        """The results of exec checks, by command. Other commands succeed."""
        self.results: dict[str, ProbeResult] = {}
        """The fixed results by task ID, which take precedence over listeners and outputs."""
        self.hold: dict[str, asyncio.Event] = {}
        """The events that a task's checks wait for, up to their timeout, by task ID."""
        self.probes: list[tuple[str, int]] = []
        """The task ID and port of every check."""

    async def probe(self, check: HealthCheck, instance: Instance, port: int) -> ProbeResult:
        port = check.port or port
        self.probes.append((instance.task_id, port))
        if instance.task_id in self.hold:
            try:
                async with asyncio.timeout(check.timeout.total_seconds()):
                    await self.hold[instance.task_id].wait()
            except TimeoutError:
                return _unhealthy(check, instance, port, texts.timed_out(check))
        if instance.task_id in self.results:
            return self.results[instance.task_id]
        if check.exec is not None:
            return self._run(check, check.exec.command, instance, port)
        return self._connect(check, instance, port)

    async def close(self) -> None:
        """Does nothing."""

    def _run(
        self, check: HealthCheck, command: tuple[str, ...], instance: Instance, port: int
    ) -> ProbeResult:
        output = self.outputs.get(command, ExecOutput(stdout=b"", stderr=b"", exit_code=0))
        match output:
            case ExecOutput(exit_code=0):
                return ProbeResult(healthy=True)
            case ExecOutput():
                message = texts.exit_code(output.exit_code, output.stdout, output.stderr)
                return _unhealthy(check, instance, port, message)
            case DeadlineExceeded():
                return _unhealthy(check, instance, port, texts.timed_out(check))
            case RuntimeUnavailable():
                message = texts.single_line(str(output))
                return ProbeResult(healthy=False, output=message, known=False)
            case _:
                return _unhealthy(check, instance, port, str(output))

    def _connect(self, check: HealthCheck, instance: Instance, port: int) -> ProbeResult:
        if self.listeners is None:
            return ProbeResult(healthy=True)
        listener = self.listeners.get((instance.address, port))
        if listener is None:
            return _unhealthy(check, instance, port, "connection refused")
        if check.http is None:
            return ProbeResult(healthy=True)
        failure = _http_failure(check, check.http, listener)
        return _unhealthy(check, instance, port, failure) if failure else ProbeResult(healthy=True)


def _http_failure(check: HealthCheck, http: HttpCheck, listener: FakeListener) -> str:
    """Returns the failure for an HTTP check, or an empty string on success."""
    if listener.hangs:
        return texts.timed_out(check)
    if listener.closes:
        return "the connection was closed without a response"
    if listener.speaks_non_http:
        return "the response is not valid HTTP"
    status = listener.statuses.get(http.path, 404)
    if listener.wants.items() - http.headers.items():
        status = 400
    if http.accepts(status):
        return ""
    return texts.status(status, texts.first_line(listener.body.encode()))


def _unhealthy(check: HealthCheck, instance: Instance, port: int, failure: str) -> ProbeResult:
    what = texts.subject(check, instance.address, port)
    return ProbeResult(healthy=False, output=texts.single_line(f"{what}: {failure}"))
