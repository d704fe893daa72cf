"""Tests that every command has a help text."""

import argparse
from collections.abc import Iterator
from importlib import import_module

import pytest
from warren.cli.commands import COMMANDS
from warren.cli.main import _add_global_options, build_parser, main
from warren.cli.parser import Parser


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


def test_the_table_of_commands_lists_what_their_modules_register() -> None:
    registered, shared = [], Parser(add_help=False)
    _add_global_options(shared)

    for module in dict.fromkeys(module for _, module, _ in COMMANDS):
        found = Parser().add_subparsers()
        import_module(f"warren.cli.commands.{module}").register(found, shared)
        for action in found._choices_actions:
            names = (n for n, each in found.choices.items() if each is found.choices[action.dest])
            registered.append((" ".join(names), module, action.help))

    assert tuple(registered) == COMMANDS
