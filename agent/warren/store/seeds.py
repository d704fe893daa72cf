"""Defines the initial content of a new log, which any engine can be created from."""

from collections.abc import Iterable
from dataclasses import dataclass

from warren.store.raft.members import REMOVED_RETAINED, Configuration, Member


@dataclass(frozen=True, slots=True, kw_only=True)
class LogSeed:
    """A snapshot with its members. The new log continues after `index` and `term`."""

    configuration: Configuration
    snapshot: Iterable[bytes] = ()
    """The chunks of an `IdempotentStateMachine` snapshot. They can be read only once."""
    index: int = 1
    term: int = 1

    @staticmethod
    def single(
        node_id: str, address: str, snapshot: Iterable[bytes] = (), removed: Iterable[str] = ()
    ) -> "LogSeed":
        """Returns the seed of a log with one member. The `removed` nodes can never join it."""
        member = Member(node_id=node_id, address=address, voter=True)
        others = tuple(dict.fromkeys(each for each in removed if each != node_id))
        configuration = Configuration(members=(member,), removed=others[-REMOVED_RETAINED:])
        return LogSeed(configuration=configuration, snapshot=snapshot)
