"""Tests which values can be variables, and that task status does not show them."""

import random

import pytest
from warren.core import secret_variables
from warren.model.tasks import TaskState, TaskStatus
from warren.testing.builders import NOON


def redacted(text, *values):
    status = TaskStatus(
        state=TaskState.FAILED, since=NOON, message=text, last_log=text, health_output=text
    )
    found = secret_variables.redact(status, values)
    assert found.message == found.last_log == found.health_output
    return found.message


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (b"a\0b", "contains a NUL byte"),
        ("pässword".encode("latin-1"), "is not UTF-8 text"),
        (b"x" * (128 * 1024 - 2), "is longer than 128 KiB"),
    ],
    ids=["nul", "latin-1", "long"],
)
def test_a_value_that_cannot_be_a_variable_is_refused(value, reason):
    assert secret_variables.value_error("P", value) == (
        f"{reason}, so it cannot be the value of P; mount it as a file"
    )


def test_text_of_several_lines_up_to_the_kernel_limit_is_accepted():
    assert secret_variables.value_error("P", "ä=$(x)\n'b'\n".encode()) == ""
    assert secret_variables.value_error("P", b"x" * (128 * 1024 - 3)) == ""


@pytest.mark.parametrize(
    ("text", "value", "expected"),
    [
        ("bad DSN pg://me:hunter2@db", "hunter2\n", "bad DSN pg://me:(hidden)@db"),
        ("bad key: second line", "first line\nsecond line", "bad key: (hidden)"),
        ("token 0123456789abcd", "0123456789abcdefghij", "token (hidden)"),
        ("exit code 1", "1", "exit code 1"),
    ],
    ids=["inside a word", "one of its lines", "truncated", "too short"],
)
def test_a_value_is_hidden_in_every_text_of_the_status(text, value, expected):
    assert redacted(text, value) == expected


def test_hiding_removes_every_value_and_is_stable():
    rng = random.Random(33)
    for _ in range(200):
        values = ["".join(rng.choices("abxy", k=rng.randint(4, 20))) for _ in range(2)]
        text = "".join(rng.choices([*values, " ", "a", "(hidden)"], k=8))

        once = redacted(text, *values, "hidden")

        assert not any(value in once for value in values), (text, values)
        assert redacted(once, *values, "hidden") == once
