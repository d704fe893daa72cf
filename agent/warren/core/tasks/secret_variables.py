"""Decides which secret values can be environment variables, and hides them in task status.

The worker reads the values at each start and gives them only to the container runtime. A program
may still print one, and its last log line or health check output would carry it into the replicated
state and into events.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace

from warren.core.tasks.lifecycle import AttemptChecked, AttemptEnded, Event
from warren.model import containers
from warren.model.secrets import SecretReference
from warren.model.services import HIDDEN, TaskTemplate

VARIABLE_BYTES_MAX = 128 * 1024
"""The kernel's limit for `NAME=value`, including the terminating NUL."""
_HIDDEN_LENGTH_MIN = 4
"""The length from which a line of a value is hidden. Shorter ones occur in any text."""
_PART_LENGTH = 12
"""The length from which a part of a line is hidden, because status texts are truncated."""


def references_of(template: TaskTemplate) -> Iterator[SecretReference]:
    """Yields the secrets that any container of the template receives as a variable."""
    for view in containers.containers_of(template):
        yield from (each for each in view.secrets if each.env)


def value_error(variable: str, value: bytes) -> str:
    """Returns why the value cannot be passed in the variable, or "". It never quotes the value."""
    if b"\0" in value:
        reason = "contains a NUL byte"
    elif len(variable.encode()) + len(value) + 2 > VARIABLE_BYTES_MAX:
        reason = "is longer than 128 KiB"
    else:
        try:
            value.decode()
        except UnicodeDecodeError:
            reason = "is not UTF-8 text"
        else:
            return ""
    return f"{reason}, so it cannot be the value of {variable}; mount it as a file"


def redact(event: Event, values: Collection[bytes | None]) -> Event:
    """Returns the event with the values hidden in the program's output.

    None stands for a value that the node does not have, as after a reboot. Output is then dropped.
    """
    match event:
        case AttemptEnded():
            return replace(event, last_log=hide(event.last_log, values))
        case AttemptChecked():
            output = hide(event.outcome.output, values)
            return replace(event, outcome=replace(event.outcome, output=output))
        case _:
            return event


def hide(text: str, values: Collection[bytes | None]) -> str:
    """Replaces each run of characters that belongs to one of the values."""
    if not text or None in values:
        return ""
    lines = (line for value in values if value for line in value.splitlines())
    texts = {line.decode(errors="replace").strip() for line in lines}
    secret = (line for line in texts if len(line) >= _HIDDEN_LENGTH_MIN)
    covered: set[int] = set()
    for line in secret:
        length = min(len(line), _PART_LENGTH)
        for start in range(len(text) - length + 1):
            if text[start : start + length] in line:
                covered.update(range(start, start + length))
    return "".join(
        character if index not in covered else "" if index - 1 in covered else HIDDEN
        for index, character in enumerate(text)
    )
