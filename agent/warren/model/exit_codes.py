"""Describes the exit code of a command that ran in a task: `warren exec` or a health check."""

KILLED = 137
"""128 plus SIGKILL. A killed command cannot print why it ended."""


def describe(code: int) -> str:
    """The exit code, with its usual cause if the command was killed."""
    if code == KILLED:
        return f"exit code {code} (killed, possibly at the task's memory limit)"
    return f"exit code {code}"
