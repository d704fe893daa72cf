"""Tests that a typo produces a one-line error with a suggestion."""

import pytest

from tests.unit.cli.command import CliResult, Run


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("volme ls", "warren: unknown command 'volme'; did you mean warren volume?"),
        ("scale w=2", "warren: unknown command 'scale'; did you mean warren service scale?"),
        ("job cancle", "warren job: unknown command 'cancle'; did you mean warren job cancel?"),
        ("--versoin", "warren: unknown option --versoin; did you mean --version?"),
        ("logs --tial", "warren logs: unknown option --tial; did you mean --tail?"),
        ("logs --tail 3", "warren logs: the following arguments are required: SERVICE|TASK"),
        (
            "service delete w",
            "warren service: unknown command 'delete'; did you mean warren service rm?",
        ),
        ("stats", "warren: unknown command 'stats'; did you mean warren top?"),
        ("frobnicate", "warren: unknown command 'frobnicate'"),
        ("ps --stael", "warren ps: unknown option --stael; did you mean --stale?"),
        ("ps --xyz=1", "warren ps: unknown option --xyz"),
        ("logs w --tail x", "warren logs: argument --tail: 'x' is not an integer"),
        ("ls --timeout 0", "warren ls: argument --timeout: must be greater than 0"),
        ("node ls w1", "warren node ls: unexpected argument 'w1'"),
    ],
)
def test_a_typo_gives_an_error_with_the_closest_match(warren: Run, words: str, said: str) -> None:
    ran = warren(*words.split())

    assert (ran.code, ran.out, ran.err.splitlines()[0]) == (2, "", said)


@pytest.mark.parametrize("words", [(), ("service",), ("cluster", "lease")])
def test_a_missing_subcommand_prints_the_help(warren: Run, words: tuple[str, ...]) -> None:
    help_text = warren(*words, "--help").out

    assert warren(*words) == CliResult(2, "", help_text)
