"""Interpolates `$NAME` and `${NAME…}` in values, as Compose does.

`:-` and `-` give a default. `:+` and `+` give a value if the variable is set. `:?` and `?` raise an
error if it is not. Each operand can contain further variables. `$$` is a literal dollar sign. An
unset variable without a default becomes an empty string, and is reported.
"""

import re
from collections.abc import Callable, Iterator, Mapping

_DEPTH_MAX = 50
_BRACE = re.compile("[{}]")
_START = re.compile(r"\$(?:\$|([A-Za-z_][A-Za-z_0-9]*)|\{)")
_INSIDE = re.compile(r"([A-Za-z_][A-Za-z_0-9]*)(?:(:?[-+?])(.*))?", re.DOTALL)


class InterpolationError(Exception):
    """A string could not be interpolated. The message does not quote it."""


def _ignore(_: str) -> None:
    pass


def interpolate(
    text: str, values: Mapping[str, str], unset: Callable[[str], None] = _ignore
) -> str:
    """Interpolates variables in `text`, and calls `unset` for each unset one without a default."""
    return "".join(_parts(text, values, unset)) if "$" in text else text


def _parts(text: str, values: Mapping[str, str], unset: Callable[[str], None]) -> Iterator[str]:
    at = 0
    while found := _START.search(text, at):
        yield text[at : found.start()]
        at = found.end()
        if found[0] == "$$":
            yield "$"
        elif found[1]:
            yield _plain(found[1], values, unset)
        else:
            end = _closing(text, found.start())
            yield _braced(text[at:end], values, unset)
            at = end + 1
    yield text[at:]


def _closing(text: str, start: int) -> int:
    """Returns the index of the brace that closes the `${` at `start`."""
    depth = 0
    for brace in _BRACE.finditer(text, start):
        depth += 1 if brace[0] == "{" else -1
        if depth == 0:
            return brace.start()
        if depth > _DEPTH_MAX:
            raise InterpolationError("the braces are nested too deeply")
    last = text.rfind("}", start)
    if last < 0:
        raise InterpolationError("`${` has no closing brace; use $$ for a literal dollar sign")
    return last


def _braced(inside: str, values: Mapping[str, str], unset: Callable[[str], None]) -> str:
    found = _INSIDE.fullmatch(inside)
    if found is None:
        raise InterpolationError(
            "`${…}` is not a valid variable reference; use $$ for a literal dollar sign"
        )
    name, operator, word = found[1], found[2] or "", found[3] or ""
    if not operator:
        return _plain(name, values, unset)
    value = values.get(name)
    given = value is not None and (value != "" or not operator.startswith(":"))
    match operator[-1]:
        case "-":
            return value or "" if given else interpolate(word, values, unset)
        case "+":
            return interpolate(word, values, unset) if given else value or ""
        case _ if given:
            return value or ""
    reason = interpolate(word, values, unset)
    raise InterpolationError(f"{name} has no value{': ' if reason else ''}{reason}")


def _plain(name: str, values: Mapping[str, str], unset: Callable[[str], None]) -> str:
    if name not in values:
        unset(name)
    return values.get(name, "")
