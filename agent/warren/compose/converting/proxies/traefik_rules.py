"""Parses the rules of Traefik's routers, such as ``Host(`a.example`) && PathPrefix(`/api`)``."""

import re
import string
import warnings
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from warren.compose.converting.proxies.routers import Match, Unconvertible, intersection
from warren.model.records import dataclass
from warren.model.web_addresses import ANY_HOST, clean_host, refuse_host

_TOKEN = re.compile(r"""`[^`]*`|"(?:[^"\\]|\\.)*"|&&|\|\||\w+|\S""")
_LABEL_CHARACTERS = f"{string.ascii_lowercase}{string.digits}-"
_ALTERNATIVES_MAX = 200
_DEPTH_MAX = 20
_ANY = r"(?:\.[+*]|\[[^\]]+\][+*]|\\w\+)"
_WILDCARD = rf"(?:{_ANY}|\({_ANY}\)|\{{\w+(?::{_ANY})?\}}|\*)"
"""A pattern for any name, in the syntax of version 2 or 3."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Condition:
    """One matcher with its arguments."""

    name: str
    values: tuple[str, ...]
    is_negated: bool = False


Alternatives = list[tuple[Condition, ...]]
"""A rule that matches if all conditions of any item do."""


def parse(rule: str) -> Alternatives:
    """Returns the alternatives of a rule. Raises Unconvertible if it is invalid."""
    tokens = ["", *reversed(_TOKEN.findall(rule))]
    found = _any_of(tokens, is_negated=False, depth=0)
    _take(tokens, "")
    return found


def matches(alternatives: Alternatives) -> list[Match]:
    """Returns the requests that a rule selects. Raises Unconvertible if routes cannot do that."""
    found: list[Match] = []
    for conditions in alternatives:
        partial = [Match()]
        for condition in conditions:
            partial = [each for match in partial for each in _narrowed(match, condition)]
            _check_size(len(found) + len(partial))
        found += partial
    return list(dict.fromkeys(found))


def outline(alternatives: Alternatives) -> list[Match]:
    """Returns matches that include every request of a rule, even if it cannot be converted."""
    found: list[Match] = []
    for conditions in alternatives:
        partial = [Match()]
        for condition in conditions:
            with suppress(Unconvertible):
                narrowed = [each for match in partial for each in _narrowed(match, condition)]
                _check_size(len(narrowed))
                partial = narrowed
        found += partial
    return found


def host_match(pattern: str) -> Match:
    """Returns the match for a regular expression that is a name or a plain wildcard."""
    text = pattern.removeprefix("(?i)").removeprefix("^").removesuffix("$")
    if re.fullmatch(_WILDCARD, text):
        return Match(is_partial_host=_excludes_any(text, f"{_LABEL_CHARACTERS}."))
    host = re.sub(rf"^{_WILDCARD}(?=\\?\.)", "*", text).replace("\\.", ".").replace("\\-", "-")
    if refuse_host(host):
        raise Unconvertible(f"the host pattern {pattern} is not a plain wildcard")
    return Match(host=clean_host(host), is_partial_host=_excludes_any(text, _LABEL_CHARACTERS))


def _excludes_any(pattern: str, characters: str) -> bool:
    """Returns True unless the wildcard in a host pattern is known to admit all the characters."""
    found = re.search(_ANY, pattern)
    if found is None:
        return False
    try:
        with warnings.catch_warnings(action="error"):  # Python warns of classes such as [[:alpha:].
            return not re.fullmatch(found[0], characters, re.IGNORECASE)
    except (re.error, Warning):
        return True


def _narrowed(match: Match, condition: Condition) -> list[Match]:
    name, values = condition.name.lower(), condition.values
    if name in ("path", "pathprefix") and any("{" in value for value in values):
        raise Unconvertible("routes cannot match a path by a pattern")
    if condition.is_negated and name == "pathprefix":
        return [replace(match, excluded=(*match.excluded, *values))]
    if not condition.is_negated:
        match name:
            case "host" | "hostheader" | "hostsni":
                return _with_hosts(match, [Match(host=clean_host(value)) for value in values])
            case "hostregexp" | "hostsniregexp":
                return _with_hosts(match, [host_match(value) for value in values])
            case "path" | "pathprefix":
                found = (_with_path(match, value, is_exact=name == "path") for value in values)
                return [each for each in found if each is not None]
            case "clientip":
                return [replace(match, clients=tuple(intersection(match.clients or None, values)))]
    raise Unconvertible(f"routes have no condition like {'!' * condition.is_negated}{name}()")


def _with_hosts(match: Match, hosts: Sequence[Match]) -> list[Match]:
    if match.host != ANY_HOST:
        raise Unconvertible("its rule requires two hosts at once")
    return [replace(match, host=each.host, is_partial_host=each.is_partial_host) for each in hosts]


def _with_path(match: Match, path: str, *, is_exact: bool) -> Match | None:
    """Returns the match for both paths, or None if no request has both."""
    if match.is_exact:
        return match if match.path == path or (match.path.startswith(path) > is_exact) else None
    if path.startswith(match.path) or match.path == "/":
        return replace(match, path=path, is_exact=is_exact)
    return match if match.path.startswith(path) and not is_exact else None


def _any_of(tokens: list[str], *, is_negated: bool, depth: int) -> Alternatives:
    found = _all_of(tokens, is_negated=is_negated, depth=depth)
    while tokens[-1] == "||":
        tokens.pop()
        other = _all_of(tokens, is_negated=is_negated, depth=depth)
        found = _product(found, other) if is_negated else found + other
    return found


def _all_of(tokens: list[str], *, is_negated: bool, depth: int) -> Alternatives:
    found = _operand(tokens, is_negated=is_negated, depth=depth)
    while tokens[-1] == "&&":
        tokens.pop()
        other = _operand(tokens, is_negated=is_negated, depth=depth)
        found = found + other if is_negated else _product(found, other)
    return found


def _operand(tokens: list[str], *, is_negated: bool, depth: int) -> Alternatives:
    if depth > _DEPTH_MAX:
        raise Unconvertible("its rule is nested too deeply")
    token = _take(tokens, r"[!(]|\w+")
    if token == "!":
        return _operand(tokens, is_negated=not is_negated, depth=depth + 1)
    if token == "(":
        found = _any_of(tokens, is_negated=is_negated, depth=depth + 1)
        _take(tokens, r"\)")
        return found
    _take(tokens, r"\(")
    values = [_text(tokens)]
    while _take(tokens, "[,)]") == ",":
        values.append(_text(tokens))
    return [(Condition(name=token.lower(), values=tuple(values), is_negated=is_negated),)]


def _text(tokens: list[str]) -> str:
    token = _take(tokens, '(?s)[`"].+')
    return token[1:-1] if token[0] == "`" else re.sub(r"\\(.)", r"\1", token[1:-1])


def _take(tokens: list[str], pattern: str) -> str:
    if not re.fullmatch(pattern, tokens[-1]):
        raise Unconvertible("its rule is not valid: write it like Host(`shop.example`)")
    return tokens.pop()


def _product(one: Alternatives, other: Alternatives) -> Alternatives:
    _check_size(len(one) * len(other))
    return [first + second for first in one for second in other]


def _check_size(count: int) -> None:
    if count > _ALTERNATIVES_MAX:
        raise Unconvertible(f"its rule has more than {_ALTERNATIVES_MAX} alternatives")
