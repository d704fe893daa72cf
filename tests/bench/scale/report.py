"""Stores results in docs/operate/large-clusters.json, and renders the tables and the plot.

python -m tests.bench.scale.report    regenerate docs/operate/large-clusters.md and its plot
"""

import json
import re
import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from tests.bench import figures
from tests.bench.scale import plot
from tests.bench.scale.results import CROWDED_SUFFIX, StepResult

FILE, PAGE, PLOT = "large-clusters.json", "large-clusters.md", "large-clusters.svg"
DIRECTORY = figures.DOCS / "operate"
TARGET_NODES = 1000

Results = Sequence[StepResult]


@dataclass(frozen=True, slots=True, kw_only=True)
class Record:
    """The results of one run of `make bench-scale`."""

    machine: str
    results: Results
    etcd: "Record | None" = None
    """The results of the separate run with `STORE=etcd`."""

    @property
    def sizes(self) -> list[int]:
        return sorted({result.nodes for result in self.results})

    def of_size(self, nodes: int) -> Results:
        return [result for result in self.results if result.nodes == nodes]


@dataclass(frozen=True, slots=True)
class Row:
    """A row of the main table."""

    title: str
    value: Callable[[Results], float | None]
    """Returns the value from the results of one size, or None if a step that it needs failed."""
    unit: str = "s"
    target: float | None = None
    """The upper limit at 1,000 nodes, which smaller clusters must also meet."""
    label: str = ""
    """The row's name in the plot. Rows without one are not plotted."""
    on_page: bool = True
    """False if only the terminal shows the row."""


def _of_step(step: str, name: str = "seconds") -> Callable[[Results], float | None]:
    def value(results: Results) -> float | None:
        result = next((each for each in results if each.step == step), None)
        return (
            None if result is None or result.failure else {**result.common, **result.values}[name]
        )

    return value


def _of_all_steps(
    name: str, combine: Callable[[Iterable[float]], float], *, crowded: bool = True
) -> Callable[[Results], float | None]:
    def value(results: Results) -> float | None:
        chosen = [each for each in results if crowded or not each.step.endswith(CROWDED_SUFFIX)]
        if any(name not in each.common for each in chosen):
            return None
        return combine(each.common[name] for each in chosen)

    return value


ROWS = [
    Row("Healthy nodes declared down, in all steps", _of_all_steps("nodes_down", sum), "", 0),
    Row("Tasks lost, in all steps", _of_all_steps("tasks_lost", sum), "", 0),
    Row(
        "Event loop holds above 100 ms, in all steps",
        _of_all_steps("long_holds", sum),
        "",
        0,
        on_page=False,
    ),
    Row("All nodes connect", _of_step("connect"), "s", 15, "All nodes connect"),
    Row("Leader killed, until all nodes have sessions", _of_step("kill"), "s", 15, "Leader killed"),
    Row("Deploy 10 tasks per node, until running", _of_step("tasks"), "s", 60, "Deploy all tasks"),
    Row("Leader at rest: CPU usage of one core", _of_step("rest", "cpu_percent"), "%", 12),
    Row("Leader at rest: memory", _of_step("rest", "leader_peak_mb"), "MB", 300),
    Row(
        "Leader's peak memory, in all steps with 10 tasks per node",
        _of_all_steps("leader_peak_mb", max, crowded=False),
        "MB",
        300,
    ),
    Row(
        "A write that concerns no node: latency",
        _of_step("write", "latency_ms"),
        "ms",
        10,
        on_page=False,
    ),
    Row(
        "A write that concerns no node: CPU time",
        _of_step("write", "cpu_ms"),
        "ms",
        10,
        on_page=False,
    ),
    Row(
        "One endpoint changes: data sent",
        _of_step("endpoint", "kb_per_change"),
        "KB",
        200,
        on_page=False,
    ),
    Row(
        "One endpoint changes: until all nodes have it",
        _of_step("endpoint"),
        "s",
        0.5,
        "One endpoint changes",
    ),
    Row("One node joins, until ready", _of_step("join"), "s", 0.5, "One node joins"),
    Row("20 nodes join at once, until ready", _of_step("joins")),
    Row(
        "`warren service ls` with 30 tasks per node",
        _of_step("service-ls" + CROWDED_SUFFIX),
        "s",
        1,
        "warren service ls",
    ),
    Row("`warren node ls`", _of_step("node-ls")),
    Row("Rolling update of 100 replicas, ten at a time", _of_step("rollout")),
    Row("Mesh check", _of_step("mesh")),
    Row("Cluster settings change, until all nodes have them", _of_step("settings")),
    Row(
        "One node is silent, until its tasks run elsewhere", _of_step("node-silent"), on_page=False
    ),
    Row("4 % of the nodes are silent, until their tasks run elsewhere", _of_step("rack-silent")),
    Row("Half of the nodes return after 15 s, until all are ready", _of_step("half-silent")),
]
MOVE_ROWS = [
    Row("Move to etcd: longest write pause", _of_step("move-to-etcd", "pause_seconds"), "s", 5),
    Row("Move to etcd, until all nodes have sessions", _of_step("move-to-etcd")),
    Row("Move to Raft: longest write pause", _of_step("move-to-raft", "pause_seconds"), "s", 5),
    Row("Move to Raft, until all nodes have sessions", _of_step("move-to-raft")),
]
"""The rows that only the run with etcd measures."""


def read(docs: Path = DIRECTORY) -> Record:
    return _from_json(json.loads((docs / FILE).read_text(encoding="utf-8")))


def write(record: Record, docs: Path = DIRECTORY) -> None:
    for name, text in _files(record, docs).items():
        (docs / name).write_text(text, encoding="utf-8")


def outdated_files(docs: Path = DIRECTORY) -> list[str]:
    return [
        name
        for name, text in _files(read(docs), docs).items()
        if not (docs / name).exists() or (docs / name).read_text(encoding="utf-8") != text
    ]


def main_table(record: Record, *, for_page: bool = False) -> str:
    """Returns the results by size. The terminal also gets the targets, with misses in bold."""
    columns = {f"{n:,} nodes": (record.of_size(n), ROWS) for n in record.sizes}
    rows = ROWS
    if (etcd := record.etcd) is not None:
        rows = [*ROWS, *MOVE_ROWS]
        columns |= {f"{n:,} nodes on etcd": (etcd.of_size(n), rows) for n in etcd.sizes}
    lines = [["Measurement", *columns, f"Target at {TARGET_NODES:,}"]]
    for row in rows:
        if for_page and not row.on_page:
            continue
        target = None if for_page else row.target
        cells = (
            _cell(row.value(results), row.unit, target) if row in measured else "n/a"
            for results, measured in columns.values()
        )
        shown_target = "" if target is None else figures.quantity([target], row.unit)
        lines.append([row.title, *cells, shown_target])
    return _table([line[:-1] for line in lines] if for_page else lines)


def _files(record: Record, docs: Path) -> dict[str, str]:
    page = (docs / PAGE).read_text(encoding="utf-8")
    if not record.results:
        return {FILE: _to_json(record)}
    return {FILE: _to_json(record), PAGE: _render_page(record, page), PLOT: _render_plot(record)}


def _from_json(document: Mapping[str, Any]) -> Record:
    return Record(
        machine=document["machine"],
        results=[StepResult(**entry) for entry in document["results"]],
        etcd=_from_json(document["etcd"]) if "etcd" in document else None,
    )


def _to_json(record: Record) -> str:
    """Puts each result on one line, so that diffs show what has changed."""
    results = ",\n".join("  " + json.dumps(asdict(result)) for result in record.results)
    members = [f'"machine": {json.dumps(record.machine)}', f'"results": [\n{results}\n]']
    if record.etcd is not None:
        members.append(f'"etcd": {_to_json(record.etcd).rstrip()}')
    return "{\n" + textwrap.indent(",\n".join(members), "  ") + "\n}\n"


def _render_page(record: Record, page: str) -> str:
    """Returns the page with each section from `<!-- figures: … -->` to `<!-- end -->` rewritten."""
    etcd = f"\nMachine for etcd: {record.etcd.machine}." if record.etcd else ""
    sections = {
        "results": f"Machine: {record.machine}.{etcd}\n\n{main_table(record, for_page=True)}",
        "plot": f"![Durations by the number of nodes, on logarithmic axes]({PLOT})",
    }
    for name, text in sections.items():
        mark = f"<!-- figures: {name} -->"
        pattern = re.compile(re.escape(mark) + r"\n.*?<!-- end -->", re.DOTALL)
        page, found = pattern.subn(lambda _, t=f"{mark}\n{text}\n\n<!-- end -->": t, page)
        if found != 1:
            raise ValueError(f"{PAGE} has {found} sections {mark} … <!-- end -->, expected 1")
    return page


def _cell(value: float | None, unit: str, target: float | None) -> str:
    if value is None:
        return "**failed**"
    text = figures.quantity([value], unit)
    return f"**{text}**" if target is not None and value > target else text


def _table(lines: Sequence[Sequence[str]]) -> str:
    heading, *rows = ("| " + " | ".join(cells) + " |" for cells in lines)
    return "\n".join([heading, "|---" * len(lines[0]) + "|", *rows]).replace("|  |", "| |")


def _render_plot(record: Record) -> str:
    series = {
        row.label: [row.value(record.of_size(nodes)) for nodes in record.sizes]
        for row in ROWS
        if row.label
    }
    return plot.render(record.sizes, series)


if __name__ == "__main__":
    write(read())
