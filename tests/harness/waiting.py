"""Polls for a condition on real hosts."""

import socket
import time
from collections.abc import Callable
from typing import TypeVar

import pytest

EMULATED_SECONDS = 400
"""The timeout for one step on an emulated CPU."""

Value = TypeVar("Value")


def wait_until(condition: Callable[[], object], *, seconds: float) -> float:
    """Polls until the condition is true, and returns the elapsed seconds. Fails on timeout."""
    begin = time.monotonic()
    while not (answer := condition()):
        if time.monotonic() - begin > seconds:
            pytest.fail(f"not within {seconds} s: {condition}: last answer {answer!r}")
        time.sleep(0.1)
    return time.monotonic() - begin


def wait_listening(address: str, *ports: int) -> None:
    """Waits until a server that the test has started accepts connections."""

    def is_listening() -> bool:
        for port in ports:
            with socket.socket() as probe:
                if probe.connect_ex((address, port)):
                    return False
        return True

    wait_until(is_listening, seconds=60)


def wait_for(read: Callable[[], Value], accept: Callable[[Value], object]) -> Value:
    """Polls `read` at a pace that suits a VM, and returns the first value that is accepted."""
    deadline = time.monotonic() + EMULATED_SECONDS
    while not accept(value := read()):
        if time.monotonic() > deadline:
            pytest.fail(f"timed out after {EMULATED_SECONDS} s; the last value was {value!r}")
        time.sleep(1)
    return value
