"""Parses `.env` files and the files in `env_file` and `label_file`, as Compose does.

A line is `NAME=value`, `NAME: value` or `export NAME=value`. A bare `NAME` takes its value from the
known variables. ` #` starts a comment. Double-quoted values can span lines and contain variables
and escapes. Single-quoted values are literal. No error quotes a line, which may hold a password.
"""

import re
from collections import ChainMap
from collections.abc import Mapping
from typing import NoReturn

from warren.compose.reading.interpolation import InterpolationError, interpolate
from warren.compose.reading.locations import one_line
from warren.model.errors import InvalidInput

_BLANK = " \t\v\f\r\x85\xa0"
_NOT_AN_ENTRY = "this line is not NAME=value"
_ESCAPES = re.compile(r'\\([abcfnrtv$"\\]|0\d{0,3})')
_ESCAPE_VALUES = {
    "a": "\a",
    "b": "\b",
    "f": "\f",
    "n": "\n",
    "r": "\r",
    "t": "\t",
    "v": "\v",
    "$": "$$",
    '"': '"',
    "\\": "\\",
}


def read_into(variables: dict[str, str], text: str, known: Mapping[str, str], file: str) -> None:
    """Adds the file's variables. Values are interpolated from `known`, then from earlier lines."""
    _Reader(variables, text, known, file).read()


def read_raw_into(
    variables: dict[str, str], text: str, known: Mapping[str, str], file: str
) -> None:
    """Adds the variables of a `format: raw` file, in which each line is a literal `NAME=value`."""
    for number, written in enumerate(text.split("\n"), 1):
        line = written.removesuffix("\r").lstrip()
        if not line or line.startswith("#"):
            continue
        name, equals, value = line.partition("=")
        if not name or name != "".join(name.split()):
            raise InvalidInput(_NOT_AN_ENTRY, path=f"{file}:{number}")
        found = value if equals else known.get(name)
        if found is not None:
            variables[name] = found


class _Reader:
    def __init__(
        self, variables: dict[str, str], text: str, known: Mapping[str, str], file: str
    ) -> None:
        self._variables = variables
        self._text = text if "\n" in text else text.replace("\r", "\n")  # Classic Mac OS newlines.
        self._known = known
        self._usable = ChainMap(dict(known), variables)
        self._file = file
        self._at = 0

    def read(self) -> None:
        while self._skip_to_entry():
            name, equals = self._name()
            if " " in name:
                self._reject("the variable name contains a space")
            if equals:
                self._variables[name] = self._value()
            elif (value := self._known.get(name)) is not None:
                self._variables[name] = value

    def _skip_to_entry(self) -> bool:
        """Skips whitespace and comments. Returns False at the end of the text."""
        while self._at < len(self._text):
            if self._text[self._at].isspace():
                self._at += 1
            elif self._text[self._at] == "#":
                self._at = self._line_end()
            else:
                return True
        return False

    def _name(self) -> tuple[str, bool]:
        """Reads a name, and returns it with whether a value follows."""
        if exported := re.compile(r"export\s+").match(self._text, self._at):
            self._at = exported.end()
        start = self._at
        for at in range(start, len(self._text)):
            character = self._text[at]
            if character in "=:\n":
                self._at = at + 1
                while character != "\n" and self._text[self._at : self._at + 1] in tuple(_BLANK):
                    self._at += 1
                return self._text[start:at].rstrip(), character != "\n"
            if not (character in _BLANK or character in "_.-[]" or character.isalnum()):
                self._reject(f"{_NOT_AN_ENTRY}; put a value that spans lines in quotes")
        self._at = len(self._text)
        return self._text[start:].rstrip(), False

    def _value(self) -> str:
        quote = self._text[self._at : self._at + 1]
        if quote not in ("'", '"'):
            end = self._line_end()
            written, self._at = self._text[self._at : end], end + 1
            return self._interpolate(written.partition(" #")[0].rstrip())
        start = self._at
        found = re.compile(rf"{quote}((?:\\.|[^\\{quote}])*){quote}", re.DOTALL).match(
            self._text, start
        )
        if found is None:
            self._reject(f"the quote {quote} is not closed")
        inside = found[1].replace(f"\\{quote}", quote)
        value = inside if quote == "'" else self._interpolate(_ESCAPES.sub(_unescape, inside))
        self._at = found.end()
        return value

    def _interpolate(self, text: str) -> str:
        try:
            return interpolate(text, self._usable)
        except InterpolationError as error:
            self._reject(str(error))

    def _line_end(self) -> int:
        end = self._text.find("\n", self._at)
        return len(self._text) if end < 0 else end

    def _reject(self, message: str) -> NoReturn:
        line = self._text.count("\n", 0, self._at) + 1
        raise InvalidInput(one_line(message), path=f"{self._file}:{line}")


def _unescape(escape: re.Match[str]) -> str:
    code = escape[1]
    if not code.startswith("0"):
        return _ESCAPE_VALUES.get(code, escape[0])
    octal = code[1:]
    whole = re.fullmatch(r"[0-3][0-7]{2}", octal)
    return chr(int(octal, 8)) if whole else f"\\{octal}"


READERS = {"": read_into, ".env": read_into, "raw": read_raw_into}
"""The parser for each `format` of an `env_file`."""
