"""Explains YAML syntax errors in manifests, Compose files and context files.

The parser's messages assume that the reader knows the parser, so common mistakes get a plain
sentence. No message quotes a line of the text, which may hold secrets.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import yaml

from warren.model.errors import InvalidInput

_NO_BREAK = "[\xa0\u2007\u202f]"
_NO_BREAK_MESSAGE = (
    "contains a no-break space, as often copied from web pages; replace it with a space"
)
_IN_SYNTAX = re.compile(rf" *(- +)?(-|[\w.-]+: *)?{_NO_BREAK}")
"""Matches a line with a no-break space that is the likely cause of a parse error."""
_AT_LINE_START = re.compile(rf" *(- +|-|[\w.-]+:)?{_NO_BREAK}")
"""Matches a line whose no-break space is a mistake even if the text can be parsed."""
_FENCE = re.compile(r" *(```|~~~)")
_QUOTED = re.compile(r"""(,? but found|:)?(?<!unexpected) ('.*'|".*")""")
"""Matches the parts of the text that a parser's message quotes."""
_UNCLOSED = {
    "quoted scalar": "the quote that starts here is not closed",
    "flow mapping": "the { that starts here is missing a comma or }",
    "flow sequence": "the [ that starts here is missing a comma or ]",
    "simple key": "a `:` is missing after this key",
}
"""The messages for mistakes that start at the error's `context_mark`, by the parser's wording."""
_OTHER_MESSAGES = {
    "mapping values are not allowed": (
        "unexpected `:`; check the indentation, or put the value in quotes"
    ),
    **dict.fromkeys(
        ("a tag", "the tag", "tag handle"), "a value cannot start with !; put it in quotes"
    ),
    "an alias": "a value cannot start with *; put it in quotes",
    "an anchor": "a value cannot start with &; put it in quotes",
    "duplicate anchor": "this anchor is already defined",
    "scanning a block scalar": "a value cannot start with | or >; put it in quotes",
    "escape": "a backslash in double quotes starts an escape sequence; use single quotes",
    "undefined alias": "undefined alias; define the anchor earlier with `&NAME`",
    "block mapping": "the indentation does not match the lines above",
    "block collection": "the indentation does not match the lines above",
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
    """Rejects no-break spaces in indentation, which YAML often silently reads as text."""
    if not re.search(_NO_BREAK, text):
        return
    with suppress(yaml.YAMLError):  # The caller's parser reports it.
        for token in yaml.scan(text):
            if not isinstance(token, yaml.ScalarToken) or not token.plain:
                continue
            mark = token.start_mark
            assert mark is not None, "the scanner marks every token"
            found = _AT_LINE_START.match(text, mark.index - mark.column)
            if found is not None and found.end() > mark.index:
                raise InvalidInput(_NO_BREAK_MESSAGE, path=f"{file}:{mark.line + 1}")


def _explanation(error: yaml.MarkedYAMLError, lines: list[str]) -> tuple[int, str]:
    """Returns the index of the line with the mistake, and the message."""
    mark = error.problem_mark or error.context_mark
    line, column = (mark.line, mark.column) if mark else (0, 0)
    written = lines[line] if line < len(lines) else ""
    if re.match(r" *\t", written):
        return line, "this line is indented with a tab; use spaces"
    for index, each in enumerate(lines[: line + 1]):
        if _FENCE.match(each) and index in (0, line):
            return index, "this line is a Markdown code fence; remove it"
    for index, each in enumerate(lines[: line + 1]):
        if _IN_SYNTAX.match(each):
            return index, _NO_BREAK_MESSAGE
    return _by_parser_message(error, line, written[column : column + 1])


def _by_parser_message(error: yaml.MarkedYAMLError, line: int, character: str) -> tuple[int, str]:
    parser_message = " ".join(filter(None, (error.problem, error.context)))
    if character == "\t":
        return line, "this line contains a tab; use spaces"
    if "cannot start any token" in parser_message and character:
        return line, f"a value cannot start with {character}; put it in quotes"
    unclosed = next(
        (message for words, message in _UNCLOSED.items() if words in parser_message), ""
    )
    if unclosed and error.context_mark:
        return error.context_mark.line, unclosed
    other = next(
        (message for words, message in _OTHER_MESSAGES.items() if words in parser_message), ""
    )
    return line, other or f"is not valid YAML: {_QUOTED.sub('', parser_message)}"
