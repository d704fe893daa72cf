"""Tests which values can be variables, and that task status does not show them."""

import random

import pytest
from warren.core.tasks import secret_variables
from warren.core.tasks.health import HealthResult
from warren.core.tasks.lifecycle import AttemptChecked, AttemptEnded
from warren.testing.builders import NOON


def redacted(text, *values):
    values = [value.encode() for value in values]
    result = HealthResult(healthy=False, output=text, at=NOON)
    checked = AttemptChecked(attempt=0, started_at=NOON, outcome=result)
    ended = secret_variables.redact(AttemptEnded(instance=None, last_log=text), values)
    assert secret_variables.redact(checked, values).outcome.output == ended.last_log
    return ended.last_log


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
def test_a_value_is_hidden_in_the_last_log_line_and_in_check_output(text, value, expected):
    assert redacted(text, value) == expected


def test_hiding_removes_every_value_also_where_they_overlap():
    rng = random.Random(33)
    for _ in range(200):
        values = ["".join(rng.choices("abxy", k=rng.randint(4, 20))) for _ in range(2)]
        text = "".join(rng.choices([*values, " ", "a"], k=8))

        hidden = redacted(text, *values)

        assert not any(value in hidden for value in values), (text, values)
