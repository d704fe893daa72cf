"""Matches the patterns that are too large for the validator's own engine.

That engine copies a class for each count of a repetition, so `\\p{L}{1,64}` compiles to megabytes.
Here a repetition is a loop. Each part of a pattern maps the positions at which it can start to
those at which it can end, as the bits of an integer, so nothing backtracks. The engine still
decides which characters a class contains. A search counts its cost, and stops at a limit.
"""

import math
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

Contains: TypeAlias = Callable[[str], bool]
"""Returns whether a class contains a character."""

_REPETITION = r"(?:([*+?])|\{\s*([0-9]+)\s*(?:(,)\s*([0-9]*)\s*)?\})\??"
_TOKEN = re.compile(
    r"\[\^?\]?(?:\\.|[^\]\\])*\]|\\[pPxuU]\{[^}]*\}|\\(?:[pPc].|x..|u.{4}|U.{8}|.)"
    rf"|\(\?(?:[:=!]|<[=!]|P?<\w+>)|{_REPETITION}|.",
    re.DOTALL,
)
_COUNTS = {"*": (0, math.inf), "+": (1, math.inf), "?": (0, 1)}
_START, _END, _BOUNDARIES = ("^", r"\A"), ("$", r"\z"), (r"\b", r"\B", r"\<", r"\>")
_MISTAKES = {
    r"\(\?[=!]": "has a look-ahead, which is not supported",
    r"\(\?<[=!]": "has a look-behind, which is not supported",
    r"\\[1-9k]": "has a backreference, which is not supported",
    r"\[": "has a [ that is not closed",
    r"\{": r"has a { that starts no repetition; write \{ for the character",
}
_STEP, _STEP_PER_CHARACTER, _SCAN, _LOOKUP = 0.5, 0.0001, 0.05, 0.5
"""The costs in microseconds of a step, and of a class for each character and each distinct one."""


@dataclass(frozen=True, slots=True, eq=False)
class _Class:
    contains: Contains


@dataclass(frozen=True, slots=True)
class _Boundary:
    token: str
    word: _Class


@dataclass(frozen=True, slots=True)
class _Repetition:
    part: "Pattern"
    least: int
    most: float


@dataclass(frozen=True, slots=True)
class _Group:
    alternatives: list[list["Pattern"]]


Pattern: TypeAlias = _Class | _Boundary | _Repetition | _Group | str
"""A part of a pattern. A string is the anchor at the start or at the end."""


class TooCostly(Exception):
    """A search has reached its limit."""


def parse(text: str, compile_class: Callable[[str], Contains]) -> Pattern:
    """Returns the parsed pattern, or raises ValueError with the mistake."""
    groups, leaves = [_Group([[]])], dict[str, Pattern]()
    for found in _TOKEN.finditer(text):
        token, parts = found[0], groups[-1].alternatives[-1]
        for form, mistake in _MISTAKES.items():
            if re.fullmatch(form, token):
                raise ValueError(mistake)
        if found.lastindex:
            # A longer chain of repetitions could exhaust the stack in a search.
            if not parts or isinstance(getattr(parts[-1], "part", None), _Repetition):
                raise ValueError(f"has a {token} that repeats nothing")
            parts.append(_Repetition(parts.pop(), *_counts(found)))
        elif token == "|":
            groups[-1].alternatives.append([])
        elif token.startswith("("):
            groups.append(_Group([[]]))
            parts.append(groups[-1])
        elif token != ")":
            parts.append(leaves.get(token) or leaves.setdefault(token, _leaf(token, compile_class)))
        elif len(groups) == 1:
            raise ValueError("has a ) without a (")
        else:
            groups.pop()
    if len(groups) > 1:
        raise ValueError("has a ( that is not closed")
    return groups[0]


def _counts(found: re.Match[str]) -> tuple[int, float]:
    sign, least, comma, most = found.groups()
    if sign:
        return _COUNTS[sign]
    if most and int(most) < int(least):
        raise ValueError(f"has the repetition {found[0]}, whose minimum exceeds its maximum")
    return int(least), int(most or least) if most or not comma else math.inf


def _leaf(token: str, compile_class: Callable[[str], Contains]) -> Pattern:
    if token in _BOUNDARIES:  # A lone character has a boundary only if it is part of a word.
        return _Boundary(token, _Class(compile_class(r"\b")))
    if token in (*_START, *_END):
        return token
    return _Class(compile_class(token) if token[0] in "[\\." else token.__eq__)


class Search:
    """One search in a text. Bit N of a set of positions is the position before character N."""

    def __init__(self, text: str, limit: float = math.inf) -> None:
        self.cost = 0.0
        self._text, self._limit = text, limit
        self._step = _STEP + _STEP_PER_CHARACTER * len(text)
        self._members: dict[_Class, int] = {}

    def finds(self, pattern: Pattern) -> bool:
        """Returns whether the pattern matches anywhere. Raises TooCostly at the limit."""
        return bool(self._ends(pattern, (2 << len(self._text)) - 1))

    def _ends(self, pattern: Pattern, starts: int) -> int:
        self._charge(self._step)
        if not starts:
            return 0
        if isinstance(pattern, _Class):
            return (starts & self._positions(pattern)) << 1
        if isinstance(pattern, str):
            return starts & (1 if pattern in _START else 1 << len(self._text))
        if isinstance(pattern, _Boundary):
            return starts & self._boundaries(pattern)
        if isinstance(pattern, _Repetition):
            return self._repeated(pattern, starts)
        found = 0
        for parts in pattern.alternatives:
            self._charge(self._step)
            ends = starts
            for part in parts:
                ends = self._ends(part, ends)
            found |= ends
        return found

    def _repeated(self, pattern: _Repetition, starts: int) -> int:
        for _ in range(pattern.least):
            before, starts = starts, self._ends(pattern.part, starts)
            if starts == before:
                break
        found, left = starts, pattern.most - pattern.least
        if isinstance(pattern.part, _Class) and pattern.most >= len(self._text):
            # The carry of an addition runs through all consecutive members of the class.
            members = self._positions(pattern.part)
            return found | (((starts & members) + members) ^ members)
        while starts and left:
            self._charge(self._step)
            starts, left = self._ends(pattern.part, starts) & ~found, left - 1
            found |= starts
        return found

    def _boundaries(self, part: _Boundary) -> int:
        word = self._positions(part.word)
        edges = word ^ (word << 1)
        return {"b": edges, "B": ~edges, "<": edges & word, ">": edges & ~word}[part.token[1]]

    def _positions(self, part: _Class) -> int:
        """Returns the positions before the characters that the class contains."""
        if part not in self._members:
            characters = set(self._text)
            self._charge(_SCAN * len(self._text) + _LOOKUP * (len(characters) + 4))
            digits = {ord(each): "01"[part.contains(each)] for each in characters}
            self._members[part] = int(self._text.translate(digits)[::-1] or "0", 2)
        return self._members[part]

    def _charge(self, cost: float) -> None:
        self.cost += cost
        if self.cost > self._limit:
            raise TooCostly
