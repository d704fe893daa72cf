"""Stores benchmark results in docs/reference/benchmarks.json, and renders the page beside it.

A benchmark calls `record(name, who, values)`. The title, target and command of each result are
defined only in the JSON file. The page shows the results that name a `section`, without their
targets. Targets and misses appear only on the terminal.

    python -m tests.bench.figures    regenerate docs/reference/benchmarks.md
"""

import json
import math
import operator
import os
import platform
import re
import statistics
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"
FILE = DOCS / "reference/benchmarks.json"
PAGE = FILE.with_suffix(".md")  # Not spelled out: tools.suites takes a named page for an input.

WARREN, SWARM = "Warren", "Swarm"
PROXIES = "HTTP, beside other proxies"
"""The group of the results of `make bench-edge`."""
MARKS = ("", *(f" {digit}" for digit in "¹²³⁴⁵⁶⁷⁸⁹"))
"""The footnote marks for values, by machine index."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Figure:
    """One result. Two values are the median and the worst, unless the title says otherwise."""

    group: str
    name: str
    """The key that benchmarks record under."""
    title: str = ""
    """The text that tables show. If it is empty, they show the name."""
    unit: str = ""
    target: tuple[float, ...] = ()
    """Warren's upper limit for each value, or its lower limit if `more` is true."""
    more: bool = False
    relative: bool = False
    """True if the target is a multiple of Swarm's value."""
    values: Mapping[str, tuple[float, ...]] = field(default_factory=dict)
    """The values for each measured system."""
    machine: int = 0
    """The index of the machine that produced the values."""
    command: str
    section: str = ""
    """The table of the page that shows the result. The page omits one without a table or values."""

    @property
    def label(self) -> str:
        return self.title or self.name

    @property
    def missed(self) -> bool:
        """True if Warren misses the target."""
        limits = self.target
        if self.relative:
            limits = tuple(map(operator.mul, self.target, self.values.get(SWARM, ())))
        pairs = zip(self.values.get(WARREN, ()), limits, strict=False)
        return any(value < wanted if self.more else value > wanted for value, wanted in pairs)

    @property
    def ratio(self) -> float | None:
        """The factor by which Warren is better than Swarm, based on the first value of each."""
        if not (self.values.get(WARREN) and self.values.get(SWARM)):
            return None
        ours, theirs = self.values[WARREN][0], self.values[SWARM][0]
        better, worse = (theirs, ours) if self.more else (ours, theirs)
        return worse / better if better else None

    def shown(self, who: str) -> str:
        return quantity(self.values.get(who, ()), self.unit)


@dataclass(frozen=True, slots=True, kw_only=True)
class Figures:
    """All results, in page order."""

    machines: tuple[str, ...]
    rows: tuple[Figure, ...]

    def named(self, name: str) -> Figure:
        for row in self.rows:
            if row.name == name:
                return row
        raise KeyError(f"{name!r} is not in {FILE.name}: add its row first")

    def measured(self, name: str, who: str, values: Iterable[float], machine: str) -> "Figures":
        """Returns a copy with new values in one row, dropping that row's values from other
        machines.
        """
        row = self.named(name)
        machines = self.machines if machine in self.machines else (*self.machines, machine)
        place = machines.index(machine)
        others = row.values if place == row.machine else {}
        new = replace(row, machine=place, values={**others, who: tuple(map(short, values))})
        rows = tuple(new if each is row else each for each in self.rows)
        return Figures(machines=machines, rows=rows)._tidy()

    def _tidy(self) -> "Figures":
        """Drops unused machines. The first row's machine comes first and has no footnote mark."""
        used = list(dict.fromkeys(row.machine for row in self.rows if row.values))
        rows = (
            replace(row, machine=used.index(row.machine) if row.values else 0) for row in self.rows
        )
        return Figures(machines=tuple(self.machines[each] for each in used), rows=tuple(rows))


def record(name: str, who: str, values: Iterable[float], *, busy: bool = False) -> None:
    """Writes a result from this machine to the JSON file and the page.

    `busy` notes that other jobs were running, so that the result is not read as the machine's best.
    """
    machine = this_machine() + (", busy with other jobs" if busy else "")
    write(read().measured(name, who, values, machine))


def offer(name: str, *values: float) -> None:
    """Records Warren's result if `WARREN_RECORD` is set, as by `make bench-components`.

    Every run checks the name, and prints the result next to its target if it has one.
    """
    row = replace(read().named(name), values={WARREN: tuple(map(short, values))})
    if row.target:
        print(f"{row.label}: {_noted(row, WARREN)} (target {_target(row)})", flush=True)
    if os.environ.get("WARREN_RECORD"):
        record(name, WARREN, values)


def summary(runs: Sequence[float]) -> tuple[float, ...]:
    """Returns the median and the worst value, or the only value."""
    return (statistics.median(runs), max(runs)) if len(runs) > 1 else tuple(runs)


def short(value: float) -> float:
    """Rounds to three significant digits, but keeps all digits before the decimal point."""
    if abs(value) >= 100 or value == int(value):
        return round(value)
    return round(value, 2 - math.floor(math.log10(abs(value))))


def quantity(values: Sequence[float], unit: str) -> str:
    """Formats values with their unit, such as `0.25, 0.31 s`."""
    text = ", ".join(f"{value:,}".replace("-", "\N{MINUS SIGN}") for value in values)
    return f"{text} {unit}".strip() if text else ""


def this_machine() -> str:
    """Describes this machine's CPU, memory and kernel in one line."""
    processor = re.search(r"^model name\s*: (.+)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    kernel = ".".join(platform.release().split(".")[:2])
    return (
        f"{platform.machine()}, {os.cpu_count()} cores"
        f"{f' ({processor[1].strip()})' if processor else ''}, {memory:.0f} GiB, Linux {kernel}"
    )


# ---------------------------------------------------------------- the file


def read(path: Path = FILE) -> Figures:
    """Reads the JSON file. Raises a ValueError that names the row if one is invalid."""
    document = json.loads(path.read_text(encoding="utf-8"))
    machines = tuple(document["machines"])
    rows = tuple(_row(entry, len(machines)) for entry in document["figures"])
    names = [row.name for row in rows]
    if twice := {name for name in names if names.count(name) > 1}:
        raise ValueError(f"{path.name}: duplicate name: {', '.join(sorted(twice))}")
    return Figures(machines=machines, rows=rows)


def _row(entry: dict[str, object], machines: int) -> Figure:
    try:
        row = Figure(**entry)  # type: ignore[arg-type]
        values = {who: tuple(map(float_or_int, each)) for who, each in row.values.items()}
        target = tuple(map(float_or_int, row.target))
    except (TypeError, AttributeError) as error:
        raise ValueError(f"{FILE.name}: {entry.get('name', entry)}: {error}") from error
    if not 0 <= row.machine < max(machines, 1):
        raise ValueError(f"{FILE.name}: {row.name}: unknown machine {row.machine}")
    return replace(row, values=values, target=target)


def float_or_int(value: object) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise TypeError(f"{value!r} is not a number")
    return value


def write(figures: Figures, path: Path = FILE, page: Path = PAGE) -> None:
    """Writes the JSON file and the page. Each row is one line, so diffs show what was measured."""
    path.write_text(to_json(figures), encoding="utf-8")
    page.write_text(render(figures, page.read_text(encoding="utf-8")), encoding="utf-8")


def to_json(figures: Figures) -> str:
    def line(value: object) -> str:
        return "    " + json.dumps(value, ensure_ascii=False)

    rows = ",\n".join(line(_entry(row)) for row in figures.rows)
    machines = ",\n".join(map(line, figures.machines))
    return f'{{\n  "machines": [\n{machines}\n  ],\n  "figures": [\n{rows}\n  ]\n}}\n'


def _entry(row: Figure) -> dict[str, object]:
    """Returns the row's fields, omitting those with default values."""
    return {name: value for name, value in asdict(row).items() if value or name == "command"}


# ---------------------------------------------------------------- the page


def render(figures: Figures, page: str) -> str:
    """Returns the page with each section from `<!-- figures: … -->` to `<!-- end -->` rewritten."""
    shown = [row for row in figures.rows if row.section and row.values]
    places = {"machines": _machines(figures.machines, {row.machine for row in shown})}
    for section in dict.fromkeys(row.section for row in shown):
        places[section] = _section([row for row in shown if row.section == section])
    for name, text in places.items():
        mark = f"<!-- figures: {name} -->"
        pattern = re.compile(re.escape(mark) + r"\n.*?<!-- end -->", re.DOTALL)
        page, found = pattern.subn(lambda _, t=f"{mark}\n{text}\n<!-- end -->": t, page)
        if found != 1:
            raise ValueError(f"{PAGE.name} has {found} sections {mark} … <!-- end -->, expected 1")
    return page


def _machines(machines: Sequence[str], shown: set[int]) -> str:
    marked = [f"{MARKS[each].strip()} {machines[each]}" for each in sorted(shown - {0})]
    return "\n\n".join([f"Machine: {machines[0]}.", *marked])


def _section(rows: Sequence[Figure]) -> str:
    names = _measured(rows)
    lines = [_line("Benchmark", *names, "Command"), "|---" * (len(names) + 2) + "|"]
    for row in rows:
        lines.append(_line(row.label, *(_value(row, who) for who in names), f"`{row.command}`"))
    return "\n".join(lines)


def _measured(rows: Iterable[Figure]) -> tuple[str, ...]:
    """Returns the systems that have values, in file order."""
    return tuple(dict.fromkeys(who for row in rows for who in row.values))


def _target(row: Figure) -> str:
    return quantity(row.target, f"\N{MULTIPLICATION SIGN} {SWARM}" if row.relative else row.unit)


def _value(row: Figure, who: str) -> str:
    text = row.shown(who)
    return text + MARKS[row.machine] if text else ""


def _line(*cells: str) -> str:
    return re.sub(r" +\|", " |", "| " + " | ".join(cells) + " |")


def table(rows: Iterable[Figure]) -> str:
    """Formats the results of a run for a terminal."""
    lines = [("Benchmark", "Target", WARREN, SWARM, "Ratio")]
    for row in rows:
        ratio = f"{row.ratio:.1f}" if row.ratio else ""
        lines.append((row.label, _target(row), _noted(row, WARREN), row.shown(SWARM), ratio))
    return _aligned(lines)


def table_of_proxies(rows: Sequence[Figure]) -> str:
    """Formats results for a terminal, with one column per proxy."""
    names = _measured(rows)
    lines = [("Benchmark", "Target", *names)]
    lines += [(row.label, _target(row), *(_noted(row, who) for who in names)) for row in rows]
    return _aligned(lines)


def _noted(row: Figure, who: str) -> str:
    return row.shown(who) + (" !" if who == WARREN and row.missed else "")


def _aligned(lines: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    return "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
        for line in lines
    )


if __name__ == "__main__":
    write(read())
