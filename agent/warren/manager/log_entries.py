"""Keeps the entries that a manager proposes within the size that the log accepts."""

from collections.abc import Iterator, Sequence

from warren.api import convert
from warren.core.base import decisions
from warren.model.errors import FailedPrecondition
from warren.state.commands import Batch, Command
from warren.store.log import COMMAND_BYTES_MAX

BATCH_BYTES = 1 << 20
"""The size at which a batch is full. Larger entries would delay Raft's heartbeats."""
CHANGE_BYTES_MAX = COMMAND_BYTES_MAX - (64 << 10)
"""The maximum size of a user's change. The margin is for the rest of a task, which contains the
whole template of its service.
"""


def batches(commands: Sequence[Command]) -> Iterator[Batch]:
    """Yields the commands in order, in as few batches as their size allows.

    A command that exceeds `BATCH_BYTES` gets a batch of its own.
    """
    start = size = 0
    for position, command in enumerate(commands):
        own = len(convert.command_to_bytes(command)) if len(commands) > 1 else 0
        if size + own > BATCH_BYTES and size and decisions.can_split(commands, position):
            yield Batch(commands=tuple(commands[start:position]))
            start, size = position, 0
        size += own
    if commands:
        yield Batch(commands=tuple(commands[start:]))


def require_fits(command: Command) -> None:
    """Raises FailedPrecondition if a user's change is too large for the log."""
    size = len(convert.command_to_bytes(command))
    if size > CHANGE_BYTES_MAX:
        raise FailedPrecondition(
            f"the change is too large: it has {size >> 10} KiB, and the limit is "
            f"{CHANGE_BYTES_MAX >> 10} KiB. Apply fewer objects at a time, or move large "
            "values from a service to configs or secrets"
        )
