r"""Escapes control characters in the CLI's output.

Log lines, labels and messages may contain characters that clear a terminal, move its cursor or
reverse the direction of text. They are printed as escape sequences such as `\x1b[2J`, even to files
and pipes, whose content usually ends up on a terminal. Colors are kept only on a terminal. Bytes
written to a stream's `buffer` pass unchanged, which is how logs, configs and the output of `exec`
reach a pipe.

A character that the stream's encoding lacks is escaped too, in the form that JSON accepts.
"""

import codecs
import io
import json
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from typing import Any, TextIO, cast

_CONTROL = r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]"
"""C0 and C1 controls except tab and newline, Unicode line separators, and bidi controls."""
_COLOR = r"\x1b\[[0-9;:]{0,40}m"
_ON_TERMINAL = re.compile(rf"(?P<colour>{_COLOR})|(?P<end>\r(?=\n|\Z))|{_CONTROL}")
_IN_TEXT = re.compile(_CONTROL)
_IN_LINE = re.compile(rf"[\t\n]|{_CONTROL}")
_RESET = "\x1b[0m"
_UNENCODABLE = "warren-escape"


def escape_keeping_colors(text: str) -> str:
    """Escapes control characters for a terminal. Colors are kept, and reset at the end."""
    shown = _ON_TERMINAL.sub(_on_terminal, text)
    if "\x1b" not in shown:
        return shown
    body = shown.rstrip("\n")
    return body + _RESET + shown[len(body) :]


def escaped(text: str) -> str:
    """Escapes all control characters, including colors, except tabs and newlines."""
    return _IN_TEXT.sub(_escape, text)


def one_line(text: str) -> str:
    """Escapes tabs and newlines as well, so that the text cannot start another row or column."""
    return _IN_LINE.sub(_escape, text)


def can_encode(text: str) -> bool:
    """Returns whether standard output can represent the text without escapes."""
    try:
        text.encode(getattr(sys.stdout, "encoding", None) or "utf-8")
    except UnicodeEncodeError:
        return False
    return True


class EscapingStream:
    """Wraps a stream and escapes the text that is written to it."""

    def __init__(self, stream: TextIO) -> None:
        self.stream = stream
        self._escape = escape_keeping_colors if stream.isatty() else escaped

    def write(self, text: str) -> int:
        """Writes the text with its control characters escaped."""
        return self.stream.write(self._escape(text))

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)


def unwrap(stream: TextIO) -> TextIO:
    """Returns the unwrapped stream, for callers that move the cursor and escape text themselves."""
    return stream.stream if isinstance(stream, EscapingStream) else stream


@contextmanager
def escaping_output() -> Iterator[None]:
    """Escapes all text that is written to standard output and standard error."""
    codecs.register_error(_UNENCODABLE, _escape_unencodable)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=_UNENCODABLE)
    with (
        redirect_stdout(cast("TextIO", EscapingStream(sys.stdout))),
        redirect_stderr(cast("TextIO", EscapingStream(sys.stderr))),
    ):
        yield


def _escape_unencodable(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeEncodeError)
    return json.dumps(error.object[error.start : error.end])[1:-1], error.end


def _on_terminal(found: re.Match[str]) -> str:
    if found["colour"]:
        return found[0]
    return "" if found["end"] else _escape(found)


def _escape(found: re.Match[str]) -> str:
    character = found[0]
    if character < "\x7f":
        return character.encode("unicode_escape").decode()
    return f"\\u{ord(character):04x}"  # json.dumps leaves these raw, and this form is valid JSON
