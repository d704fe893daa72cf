"""Formats the messages of failed health checks. This module is pure.

The real prober and its fake share it, so their messages match. A message is one line of at most 500
characters, because it is replicated to every manager with the task's status.
"""

from datetime import timedelta

from warren.model import exit_codes
from warren.model.services import HealthCheck
from warren.model.units import format_duration

OUTPUT_MAX = 500
_COMMAND_MAX = 100


def subject(check: HealthCheck, address: str, port: int) -> str:
    """Describes the check: `GET /healthz on 10.88.1.5:8080`, `TCP connection to …` or `exec …`."""
    if check.http is not None:
        return f"GET {check.http.path} on {address}:{port}"
    if check.exec is not None:
        command = " ".join(check.exec.command)
        return f"exec {_truncate(command, _COMMAND_MAX)}"
    return f"TCP connection to {address}:{port}"


def timed_out(check: HealthCheck) -> str:
    """Returns the message for a check that timed out."""
    after = format_duration(max(check.timeout, timedelta(milliseconds=1)))
    verb = "did not finish" if check.exec is not None else "no response"
    return f"{verb} within {after}"


def status(number: int, body: str) -> str:
    """Returns `503`, or `503: no database` if the response has a readable body."""
    return f"{number}: {body}" if body else f"{number}"


def exit_code(number: int, stdout: bytes, stderr: bytes) -> str:
    """Returns the exit code and the last line of output: `exit code 2: could not connect`."""
    lines = [*_lines(stdout), *_lines(stderr)]
    return ": ".join((exit_codes.describe(number), *lines[-1:]))


def first_line(body: bytes) -> str:
    """Returns the first non-empty line of a text body."""
    return next(iter(_lines(body)), "")


def single_line(text: str) -> str:
    """Makes the text one printable line of at most `OUTPUT_MAX` characters."""
    return _truncate("".join(c if c.isprintable() else " " for c in text), OUTPUT_MAX)


def _lines(output: bytes) -> list[str]:
    text = output.decode(errors="replace")
    return [line.strip() for line in text.splitlines() if line.strip()]


def _truncate(text: str, length: int) -> str:
    text = " ".join(text.split())
    return text if len(text) <= length else f"{text[: length - 1]}…"
