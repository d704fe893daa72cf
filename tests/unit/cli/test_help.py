"""Tests that every command has a help text."""

import argparse
from collections.abc import Iterator

import pytest
from warren.cli.main import build_parser, main


def commands(parser: argparse.ArgumentParser, *words: str) -> Iterator[tuple[str, ...]]:
    yield words
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for word, inner in action.choices.items():
                if inner.prog.endswith(f" {word}"):  # An alias shows the help of its command.
                    yield from commands(inner, *words, word)


@pytest.mark.parametrize("words", list(commands(build_parser())), ids=" ".join)
def test_help_says_how_a_command_is_used(
    words: tuple[str, ...], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as end:
        main([*words, "--help"])

    assert end.value.code == 0
    assert capsys.readouterr().out.startswith(f"usage: {' '.join(('warren', *words))} ")


@pytest.mark.parametrize("word", ["service", "imports", "execute", "shortcuts", "nothing"])
def test_the_parser_for_one_command_responds_as_the_complete_one(word, capsys):
    outputs = []

    for parser in (build_parser(word), build_parser()):
        with pytest.raises(SystemExit):
            parser.parse_args([word, "--help"])
        outputs.append(capsys.readouterr())

    assert outputs[0] == outputs[1]
