"""Checks that every register is linearizable, no write was lost, and all managers agree."""

import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime

from warren.client.client import Client
from warren.client.connection import Connection
from warren.model.errors import WarrenError
from warren.model.nodes import NodeState
from warren.model.views import ServiceView

from tests.faults.chaos.registers import Registers, noted_read
from tests.simulation.linearizability import Operation, OperationKind, Value, unexplained

EQUAL_WITHIN = 30.0
SHOWN_OPERATIONS = 10
"""The number of operations shown on each side of the first one that no order explains."""


def failures(registers: Registers, connection: Connection) -> list[str]:
    """Returns the problems found in the clients' history and the managers' states."""
    try:
        read_all(registers, connection)
        different = difference(connection)
    except WarrenError as error:
        different = f"the cluster is not responding: {error}"
    found = violations(registers.history, registers.refused)
    return [*found, different] if different else found


def violations(
    history: Sequence[Operation], refused: Mapping[tuple[str, Value], WarrenError]
) -> list[str]:
    """Describes each register that is not linearizable, with the operations that show it."""
    found = []
    for key, explained in unexplained(history).items():
        own = sorted((each for each in history if each.key == key), key=lambda o: o.called_at)
        known = [each for each in own if each.returned_at is not None]
        near = known[max(0, explained - SHOWN_OPERATIONS) : explained + SHOWN_OPERATIONS]
        values = {each.value for each in near}
        lines = [f"{key}: its {len(own)} operations are not linearizable (at most {explained} are)"]
        lines += [
            f"  {each.kind.value} {each.value} from {each.called_at:.3f} to "
            + ("unknown" if each.returned_at is None else f"{each.returned_at:.3f}")
            for each in own
            if each in near or (each.kind is OperationKind.WRITE and each.value in values)
        ]
        lines += [
            f"  write {value} failed with {error!r}"
            for (register, value), error in refused.items()
            if register == key and value in values
        ]
        found.append("\n".join(lines))
    return found


def ready_nodes(connection: Connection) -> set[tuple[str, datetime]]:
    """Returns the names of the ready nodes, each with the time since which it has been ready."""
    with Client(connection, timeout=EQUAL_WITHIN) as client:
        nodes = [view.node for view in client.list_nodes()]
    return {(n.spec.name, n.status.since) for n in nodes if n.status.state is NodeState.READY}


def read_all(registers: Registers, connection: Connection) -> None:
    """Reads every register once more, so that the history shows any lost write."""
    with Client(connection, timeout=EQUAL_WITHIN) as client:
        for key in sorted({operation.key for operation in registers.history}):
            registers.note(noted_read(client, key))


def difference(connection: Connection) -> str:
    """Returns how the managers' local states differ, or "" if they converge in time."""
    end = time.monotonic() + EQUAL_WITHIN
    found = ""
    while time.monotonic() < end:
        managers = endpoints(connection)
        states, silent = own_states(connection, managers)
        indexes = [index for index, _ in states]
        if silent:
            found = silent
        elif len(states) < len(managers) or len(set(indexes)) > 1:
            found = f"managers are at {indexes}"
        elif any(state != states[0] for state in states):
            return f"managers differ at index {indexes[0]}"
        else:
            return ""
        time.sleep(0.1)
    return f"not equal after {EQUAL_WITHIN:g} s: {found}"


def endpoints(connection: Connection) -> tuple[str, ...]:
    """Returns the endpoints of the current managers. The context may list others."""
    with Client(connection, timeout=EQUAL_WITHIN) as client:
        view = client.get_cluster()
    addresses = (manager.node.description.address for manager in view.managers)
    return tuple(f"{address}:{view.spec.api_port}" for address in addresses)


def own_states(
    connection: Connection, managers: Sequence[str]
) -> tuple[list[tuple[int, tuple[ServiceView, ...]]], str]:
    """Returns the index and services of each manager whose state was stable, and any request
    error.
    """
    states = []
    for endpoint in managers:
        try:
            with Client(replace(connection, endpoints=(endpoint,)), timeout=5.0) as client:
                index = client.get_cluster(stale=True).index
                # Only the leader has the autoscaler's measurements.
                views = client.list_services(stale=True)
                services = tuple(replace(view, autoscale=None) for view in views)
                if client.get_cluster(stale=True).index == index:
                    states.append((index, services))
        except WarrenError as error:
            return states, str(error)
    return states, ""
