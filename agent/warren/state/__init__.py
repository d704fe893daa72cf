"""Defines the replicated state and the commands that change it, as pure data.

- `commands`: the commands of the log, in one module for each subject
- `apply`: their effect. It is total and deterministic, so the same state and command give the same
  result on every manager. It reads no clock and generates no IDs; the proposer supplies both.
"""
