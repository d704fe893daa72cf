"""The argument parser: prints one-line errors with suggestions, and accepts options anywhere."""

import argparse
import difflib
import itertools
import sys
from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

_SYNONYMS = {
    "delete": "rm",
    "remove": "rm",
    "list": "ls",
    "get": "inspect",
    "describe": "inspect",
    "show": "inspect",
    "info": "inspect",
    "stats": "top",
    "status": "ls",
    "undo": "rollback",
}
"""Maps command names from other tools, or other command groups, to the name to suggest."""
_VALUE_OPTIONS = frozenset(("--env", "--from-literal"))
"""The options of the commands in which a stray argument may be a password, or a part of one."""
_SIMILARITY_CUTOFF = 0.7
"""The minimum similarity at which a word is treated as a typo of a command."""


class Parser(argparse.ArgumentParser):
    """An `ArgumentParser` that supports commands with arguments for a child process.

    Such a command sets `arguments`, and accepts its options between and after the positional
    arguments. Everything after `--` is passed to the process unchanged.
    """

    arguments = ""
    """The `dest` of the option that holds the arguments for the process."""
    names = ""
    """The `dest` of a list of names that options may interrupt, as in `logs web -f db`."""
    alternatives: Mapping[str, str] = {}
    """What to use instead of the commands that another tool has at this place."""
    _parsing_intermixed = False

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self.register("type", int, _parse_int)
        self._words: Sequence[str] = ()
        """The arguments that are being parsed."""

    def parse_known_args(  # type: ignore[override]  # the base has overloads for the namespace
        self, args: Sequence[str] | None = None, namespace: Any = None
    ) -> tuple[Any, list[str]]:
        """Parses the arguments and rejects unknown ones. `parse_args` and subparsers call this."""
        words = list(sys.argv[1:] if args is None else args)
        self._words = words
        if not words and self._commands() is not None:
            self.print_help(sys.stderr)
            sys.exit(2)
        if self._parsing_intermixed:
            return super().parse_known_args(words, namespace)
        if not self.arguments:
            found, unknown = super().parse_known_args(words, namespace)
            while self.names and unknown and not unknown[0].startswith("-"):
                setattr(found, self.names, [*getattr(found, self.names), unknown.pop(0)])
            if unknown:
                self.error(self._unknown(unknown[0]))
            return found, []
        end = words.index("--") if "--" in words else len(words)
        if self.usage is None:
            # Python 3.11 sets the usage itself, and then fails on a percent sign in it.
            self.usage = self.format_usage().removeprefix("usage: ").replace("%", "%%")
        self._parsing_intermixed = True
        try:
            found, unknown = self.parse_known_intermixed_args(words[:end], namespace)
        finally:
            self._parsing_intermixed = False
        if unknown:
            self.error(f"unknown option {unknown[0]}; put -- before the arguments for the process")
        setattr(found, self.arguments, [*getattr(found, self.arguments), *words[end + 1 :]])
        return found, []

    def _commands(self) -> "argparse._SubParsersAction[Any] | None":
        for action in self._actions:
            if isinstance(action, argparse._SubParsersAction):
                return action
        return None

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        """Suggests similar commands for an unknown one, where the base class would list them
        all.
        """
        commands = self._commands()
        if action is not commands or commands is None or value in commands.choices:
            super()._check_value(action, value)
            return
        if value in self.alternatives:
            self.refuse(f"{value} is not supported: {self.alternatives[value]}")
        similar = [name for name in (_SYNONYMS.get(value),) if name in commands.choices]
        similar = similar or difflib.get_close_matches(
            value, commands.choices, n=2, cutoff=_SIMILARITY_CUTOFF
        )
        deeper = [
            f"{name} {value}"
            for name, inner in commands.choices.items()
            if (verbs := inner._commands()) is not None and value in verbs.choices
        ]
        suggestion = _did_you_mean([f"{self.prog} {words}" for words in (*similar, *deeper)])
        raise argparse.ArgumentError(None, f"unknown command {value!r}{suggestion}")

    def _get_option_tuples(self, option_string: str) -> Any:
        """Matches an abbreviation. An ambiguous one may belong to a subcommand or a process."""
        found = super()._get_option_tuples(option_string)
        passes_on = any(e.nargs in (argparse.PARSER, argparse.REMAINDER) for e in self._actions)
        return [] if passes_on and len(found) > 1 else found

    def _unknown(self, word: str) -> str:
        if not word.startswith("-"):
            if _VALUE_OPTIONS.isdisjoint(self._option_string_actions):
                return f"unexpected argument {word!r}"
            position = len(self._words) - self._words[::-1].index(word)
            return f"unexpected argument at position {position}; quote a value that has spaces"
        name = word.partition("=")[0]
        known = long_options(self)
        return f"unknown option {name}{_did_you_mean(difflib.get_close_matches(name, known, n=1))}"

    def error(self, message: str) -> NoReturn:
        """Prints the error with a pointer to `--help`, and exits with 2.

        An unknown option is reported in preference to missing arguments.
        """
        if message.startswith("the following arguments are required"):
            words = itertools.takewhile(lambda word: word != "--", self._words)
            options = (word for word in words if word.startswith("--"))
            unknown = [word for word in options if not self._get_option_tuples(word)]
            message = self._unknown(unknown[0]) if unknown else message
        print(f"{self.prog}: {message}\nsee {self.prog} --help", file=sys.stderr)
        sys.exit(2)

    def refuse(self, message: str) -> NoReturn:
        """Prints an error that already says what to do, and exits with 2."""
        print(f"{self.prog}: {message}", file=sys.stderr)
        sys.exit(2)


def long_options(parser: argparse.ArgumentParser) -> list[str]:
    """Returns the long options that the help shows."""
    actions = parser._option_string_actions.items()
    return [text for text, each in actions if text[:2] == "--" and each.help != argparse.SUPPRESS]


def _parse_int(text: str) -> int:
    """Parses an integer, with a clearer error than argparse's `invalid int value`."""
    try:
        return int(text)
    except ValueError:
        raise argparse.ArgumentTypeError(f"{text!r} is not an integer") from None


def _did_you_mean(candidates: Sequence[str]) -> str:
    """Returns the "did you mean" suffix for an error, or an empty string without candidates."""
    return f"; did you mean {' or '.join(candidates[:3])}?" if candidates else ""
