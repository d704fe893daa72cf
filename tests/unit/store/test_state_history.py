"""Tests which states a worker can resume from."""

from dataclasses import replace

from warren.store import state_history
from warren.store.state_history import StateHistory
from warren.testing.builders import a_node, a_state


def kept(history: StateHistory, indexes: range) -> list[int]:
    states = (history.state(history.token(index)) for index in indexes)
    return [state.index for state in states if state is not None]


def a_history(nodes: int, commands: list[bytes]) -> StateHistory:
    history, state = StateHistory(), a_state(nodes=[a_node(f"w{n}") for n in range(nodes)])
    for index, command in enumerate(commands):
        history.add(replace(state, index=index), command)
    return history


def test_the_number_of_states_grows_with_the_cluster() -> None:
    small, large = (a_history(nodes, [b"x"] * 100) for nodes in (3, 40))

    assert kept(small, range(100)) == list(range(84, 100))
    assert kept(large, range(100)) == list(range(60, 100))


def test_a_large_command_evicts_the_states_before_it() -> None:
    history = a_history(3, [b"a", b"b", b"c" * (state_history.BYTES_MAX + 1), b"d"])

    assert kept(history, range(4)) == [2, 3]


def test_managers_agree_on_a_token_only_with_the_same_command_and_version(monkeypatch) -> None:
    first, same, other = (a_history(1, [command]).token(0) for command in (b"a", b"a", b"b"))
    monkeypatch.setattr("warren.__version__", "9.0.0")
    newer = a_history(1, [b"a"]).token(0)

    assert first == same
    assert len({first, other, newer}) == 3
