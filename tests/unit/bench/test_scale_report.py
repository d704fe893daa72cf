"""Tests the tables and the plot that `make bench-scale` writes."""

from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.bench.scale import plot, report, workload
from tests.bench.scale.results import StepResult

MARKERS = "".join(f"<!-- figures: {name} -->\n<!-- end -->\n" for name in ("results", "plot"))
UNDAMAGED = {"nodes_down": 0, "tasks_lost": 0}


def connected(nodes: int, seconds: float) -> StepResult:
    return StepResult(nodes=nodes, step="connect", values={"seconds": seconds}, common=UNDAMAGED)


def row(title: str, *results: StepResult) -> str:
    table = report.main_table(report.Record(machine="test", results=results))
    return next(line for line in table.splitlines() if line.startswith(f"| {title}"))


def test_only_a_value_above_its_target_is_bold() -> None:
    line = row("All nodes connect", connected(100, 15), connected(1000, 15.1))

    assert line == "| All nodes connect | 15 s | **15.1 s** | 15 s |"


def test_a_failed_step_has_no_number_but_its_damage_is_counted() -> None:
    failed = StepResult(nodes=100, step="kill", failure="timed out", common={"tasks_lost": 7})

    assert row("Leader killed", failed).endswith("| **failed** | 15 s |")
    assert row("Tasks lost", connected(100, 1), failed).endswith("| **7** | 0 |")


def test_a_total_is_not_reported_as_zero_if_a_step_did_not_run() -> None:
    skipped = StepResult(nodes=100, step="kill", failure="not run")

    assert row("Tasks lost", connected(100, 1), skipped).endswith("| **failed** | 0 |")


@pytest.mark.parametrize("name", [report.PAGE, report.PLOT])
def test_an_edited_file_is_outdated(tmp_path: Path, name: str) -> None:
    record = report.Record(machine="test", results=[connected(100, 1), connected(1000, 9)])
    (tmp_path / report.PAGE).write_text(MARKERS)
    report.write(record, tmp_path)
    assert (report.read(tmp_path), report.outdated_files(tmp_path)) == (record, [])

    (tmp_path / name).write_text((tmp_path / name).read_text().replace("1,000", "2,000"))

    assert report.outdated_files(tmp_path) == [name]


def test_the_results_on_etcd_are_stored_and_shown_beside_those_on_raft(tmp_path: Path) -> None:
    moved = StepResult(nodes=1000, step="move-to-raft", values={"seconds": 9, "pause_seconds": 6})
    etcd = report.Record(machine="other", results=[connected(1000, 8), moved])
    raft = [connected(100, 1), connected(1000, 9)]
    record = report.Record(machine="test", results=raft, etcd=etcd)
    (tmp_path / report.PAGE).write_text(MARKERS)

    report.write(record, tmp_path)

    lines = (tmp_path / report.PAGE).read_text().splitlines()
    assert report.read(tmp_path) == record
    assert "| All nodes connect | 1 s | 9 s | 8 s |" in lines
    assert "| Move to Raft: longest write pause | n/a | n/a | 6 s |" in lines


def test_only_the_terminal_shows_targets_and_internal_rows() -> None:
    record = report.Record(machine="test", results=[connected(1000, 16)])

    terminal, page = report.main_table(record), report.main_table(record, for_page=True)

    for text in ("Target", "**16 s**", "Event loop holds"):
        assert (text in terminal, text in page) == (True, False)


def test_the_plot_has_logarithmic_axes_and_omits_failed_steps() -> None:
    image = plot.render([10, 100, 1000], {"square": [0.01, 1, 100], "broken": [1, None, None]})

    root = ElementTree.fromstring(image)
    square, broken = (line.attrib["points"].split() for line in root.findall("{*}polyline"))
    first, middle, last = ([float(each) for each in point.split(",")] for point in square)
    assert middle == pytest.approx([(a + b) / 2 for a, b in zip(first, last, strict=True)], abs=0.1)
    assert len(broken) == 1
    assert "broken (failed)" in image


def test_10000_tasks_are_in_200_services() -> None:
    services = workload.services_for(10_000)

    assert (len(services), sum(services.values())) == (200, 10_000)
