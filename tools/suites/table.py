"""Reads the table of suites. Its format is described at the top of tests/suites.toml."""

import re
import tomllib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

TABLE = "tests/suites.toml"
TIERS = ("static", "gate", "full")


class SuiteError(Exception):
    """The table, the record or the request is not valid."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Suite:
    name: str
    tier: str
    run: str
    inputs: tuple[str, ...]
    indirect_inputs: tuple[str, ...] = ()
    load: int = 0
    """The number of busy processes that it counts as, or 0 if it needs the machine to itself."""
    hosts: bool = False


def load(root: Path) -> list[Suite]:
    """Returns the suites in the order of their tiers, and of the table within a tier."""
    try:
        table = tomllib.loads((root / TABLE).read_text())
        groups = table.pop("paths", {})
        suites = []
        for name, entry in table.items():
            for key in ("inputs", "indirect_inputs"):
                entry[key] = tuple(_expand(entry.get(key, ()), groups))
            suite = Suite(name=name, **entry)
            suites.append(replace(suite, inputs=(*suite.inputs, *paths_in(suite.run))))
    except (tomllib.TOMLDecodeError, TypeError) as error:
        raise SuiteError(f"{TABLE}: {error}") from error
    for suite in suites:
        if suite.tier not in TIERS:
            raise SuiteError(f"{TABLE}: the tier of {suite.name} must be {' or '.join(TIERS)}")
    return sorted(suites, key=lambda suite: TIERS.index(suite.tier))


def named(suites: Sequence[Suite], words: Iterable[str]) -> list[Suite]:
    """Returns the suites with these names. `unit` stands for all suites named `unit/…`."""
    names = {name for word in words for name in word.lower().replace(",", " ").split()}
    unknown = names.difference(*(_names_of(suite) for suite in suites))
    if unknown:
        known = " ".join(suite.name for suite in suites)
        raise SuiteError(f"there is no suite {', '.join(sorted(unknown))}; the suites are: {known}")
    return [suite for suite in suites if names & _names_of(suite)]


def paths_in(script: str) -> list[str]:
    """Returns the tests and tools that a script names."""
    return re.findall(r"(?<![\w/])(?:tests|tools)/[\w./*-]+", script)


def _names_of(suite: Suite) -> set[str]:
    return {suite.name, suite.name.partition("/")[0]}


def _expand(patterns: Iterable[str], groups: Mapping[str, list[str]]) -> Iterator[str]:
    for pattern in patterns:
        if not pattern.startswith("@"):
            yield pattern
        elif pattern[1:] in groups:
            yield from _expand(groups[pattern[1:]], groups)
        else:
            raise SuiteError(f"{TABLE}: [paths] has no group {pattern[1:]}")
