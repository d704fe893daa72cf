"""Explains why a text is not YAML, for manifests, Compose files and context files.

The parser's messages assume that the reader knows the parser, so the common mistakes get a plain
sentence. No message quotes a line of the text, which may hold secrets.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import yaml

from warren.model.errors import InvalidInput

_NO_BREAK = "[\xa0\u2007\u202f]"
_NO_BREAK_MESSAGE = "has a no-break space, as web pages have: type a space instead"
_IN_SYNTAX = re.compile(rf" *(- +)?(-|[\w.-]+: *)?{_NO_BREAK}")
"""In a text that cannot be parsed, such a line is the likely cause."""
_AT_LINE_START = re.compile(rf" *(- +|-|[\w.-]+:)?{_NO_BREAK}")
"""Such a line is a mistake even if the text can be parsed."""
_FENCE = re.compile(r" *(```|~~~)")
_UNCLOSED = {
    "quoted scalar": "the quote that begins here is not closed",
    "flow mapping": "the { that begins here lacks a comma or }",
    "flow sequence": "the [ that begins here lacks a comma or ]",
    "simple key": "a `:` is missing after this key",
}
"""Messages for mistakes that begin at the error's `context_mark`, by the parser's words."""
_OTHERS = {
    "mapping values are not allowed": (
        "a `:` too much: check the indentation, or write the value in quotes"
    ),
    "undefined alias": "no anchor above has this name: `&NAME` makes one",
    "block mapping": "the indentation does not fit the lines above",
    "block collection": "the indentation does not fit the lines above",
}


@contextmanager
def explained(text: str, file: str) -> Iterator[None]:
    """Wraps the parsing of `text`. Raises InvalidInput with the file and line of a mistake."""
    _check_spaces(text, file)
    try:
        yield
    except yaml.MarkedYAMLError as error:
        line, message = _explanation(error, text.splitlines())
        raise InvalidInput(message, path=f"{file}:{line + 1}") from None
    except yaml.reader.ReaderError:
        found = yaml.reader.Reader.NON_PRINTABLE.search(text)
        line = text.count("\n", 0, found.start() if found else 0)
        message = f"has a character that YAML does not allow: {found[0] if found else ''!a}"
        raise InvalidInput(message, path=f"{file}:{line + 1}") from None
    except RecursionError:
        raise InvalidInput("is nested too deeply", path=file) from None


def _check_spaces(text: str, file: str) -> None:
    """YAML reads a no-break space as a letter, so one that indents a line is often no error."""
    if not re.search(_NO_BREAK, text):
        return
    with suppress(yaml.YAMLError):  # The caller's parser reports it.
        for token in yaml.scan(text):
            if not isinstance(token, yaml.ScalarToken) or not token.plain:
                continue
            mark = token.start_mark
            found = _AT_LINE_START.match(text, mark.index - mark.column)
            if found is not None and found.end() > mark.index:
                raise InvalidInput(_NO_BREAK_MESSAGE, path=f"{file}:{mark.line + 1}")


def _explanation(error: yaml.MarkedYAMLError, lines: list[str]) -> tuple[int, str]:
    """Returns the index of the line with the mistake, and the message."""
    mark = error.problem_mark or error.context_mark
    line, column = (mark.line, mark.column) if mark else (0, 0)
    written = lines[line] if line < len(lines) else ""
    if re.match(r" *\t", written):
        return line, "a tab indents this line: use spaces"
    for index, each in enumerate(lines[: line + 1]):
        if _FENCE.match(each) and index in (0, line):
            return index, "a fence of Markdown: leave this line out"
    for index, each in enumerate(lines[: line + 1]):
        if _IN_SYNTAX.match(each):
            return index, _NO_BREAK_MESSAGE
    return _by_parser_message(error, line, written[column : column + 1])


def _by_parser_message(error: yaml.MarkedYAMLError, line: int, character: str) -> tuple[int, str]:
    said = " ".join(filter(None, (error.problem, error.context)))
    if character == "\t":
        return line, "this line has a tab: use spaces"
    if "cannot start any token" in said and character:
        return line, f"a value cannot begin with {character}: write it in quotes"
    unclosed = next((message for words, message in _UNCLOSED.items() if words in said), "")
    if unclosed and error.context_mark:
        return error.context_mark.line, unclosed
    other = next((message for words, message in _OTHERS.items() if words in said), "")
    return line, other or f"is not YAML: {said}"
