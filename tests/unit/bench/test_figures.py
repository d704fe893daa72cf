"""Tests the benchmark results file and the page that is generated from it."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from tests.bench import figures
from tests.bench.figures import Figure, Figures

START = Figure(
    group="Beside Docker Swarm",
    name="one replica",
    unit="s",
    target=(0.25,),
    values={"Warren": (0.3, 0.4), "Swarm": (0.6, 0.9)},
    command="make bench",
    section="swarm",
)
WRITES = Figure(
    group="Log",
    name="writes",
    unit="/s",
    target=(1500,),
    more=True,
    values={"Warren": (8350,)},
    machine=1,
    command="python -m tests.bench.raft_store",
    section="others",
)
ROUTED = Figure(
    group=figures.PROXIES,
    name="processor time",
    unit="µs",
    target=(45,),
    values={"Warren": (50,), "nginx": (30,)},
    command="make bench-edge",
)
DIRECT = Figure(
    group=figures.PROXIES, name="round trip", values={"direct": (1,)}, command="make bench-edge"
)
BOTH = Figures(machines=("two cores", "an old one"), rows=(START, WRITES))
PAGE = """# Benchmarks
<!-- figures: machines -->
<!-- end -->
Words.
<!-- figures: swarm -->
old
<!-- end -->
<!-- figures: others -->
<!-- end -->
More words.
"""


def test_a_page_gets_the_results_of_its_sections_without_targets_and_keeps_its_own_text() -> None:
    unmeasured = replace(START, name="new", values={})
    rows = (START, unmeasured, ROUTED, WRITES, replace(DIRECT, section="others"))

    assert (
        figures.render(replace(BOTH, rows=rows), PAGE)
        == """# Benchmarks
<!-- figures: machines -->
Machine: two cores.

¹ an old one
<!-- end -->
Words.
<!-- figures: swarm -->
| Benchmark | Warren | Swarm | Command |
|---|---|---|---|
| one replica | 0.3, 0.4 s | 0.6, 0.9 s | `make bench` |
<!-- end -->
<!-- figures: others -->
| Benchmark | Warren | direct | Command |
|---|---|---|---|
| writes | 8,350 /s ¹ | | `python -m tests.bench.raft_store` |
| round trip | | 1 | `make bench-edge` |
<!-- end -->
More words.
"""
    )


def test_a_page_has_no_footnote_for_a_machine_whose_results_it_does_not_show() -> None:
    page = figures.render(replace(BOTH, rows=(START, replace(WRITES, section=""))), PAGE)

    assert "<!-- figures: machines -->\nMachine: two cores.\n<!-- end -->" in page


def test_the_page_shows_the_title_instead_of_the_name() -> None:
    titled = replace(BOTH, rows=(replace(START, title="Start one replica"),))

    assert "\n| Start one replica | 0.3, 0.4 s |" in figures.render(titled, PAGE)


def test_rendering_again_changes_nothing() -> None:
    once = figures.render(BOTH, PAGE)
    assert figures.render(BOTH, once) == once


def test_a_page_without_result_sections_is_rejected() -> None:
    with pytest.raises(ValueError, match="has 0 sections <!-- figures: others -->"):
        figures.render(BOTH, PAGE.replace("figures: others", "figures"))


def test_results_round_trip_through_the_file(tmp_path: Path) -> None:
    file, page = tmp_path / "benchmark.json", tmp_path / "benchmark.md"
    page.write_text(PAGE)
    figures.write(BOTH, file, page)
    assert figures.read(file) == BOTH
    assert page.read_text() == figures.render(BOTH, PAGE)


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ({"values": {"Warren": ["fast"]}}, "one replica: 'fast' is not a number"),
        ({"colour": "red"}, "one replica: .*colour"),
        ({"machine": 7}, "one replica: unknown machine 7"),
        ({"name": "writes"}, "duplicate name: writes"),
    ],
)
def test_a_wrong_row_is_named(change: dict[str, object], said: str, tmp_path: Path) -> None:
    document = json.loads(figures.to_json(BOTH))
    document["figures"][0] |= change
    file = tmp_path / "benchmark.json"
    file.write_text(json.dumps(document))
    with pytest.raises(ValueError, match=said):
        figures.read(file)


def test_a_new_measurement_takes_the_place_of_the_old_one() -> None:
    after = BOTH.measured("one replica", "Warren", (0.23456, 0.31), "two cores")
    values = {"Warren": (0.235, 0.31), "Swarm": (0.6, 0.9)}
    assert after == replace(BOTH, rows=(replace(START, values=values), WRITES))


def test_values_of_two_machines_are_not_compared() -> None:
    after = BOTH.measured("one replica", "Swarm", (0.5,), "a new one")
    assert after.machines == ("a new one", "an old one")
    assert after.rows == (replace(START, values={"Swarm": (0.5,)}), WRITES)


def test_a_result_without_a_row_is_rejected() -> None:
    with pytest.raises(KeyError, match="'two replicas' is not in benchmark"):
        BOTH.measured("two replicas", "Warren", (1.0,), "two cores")


def test_more_can_be_better() -> None:
    assert not WRITES.missed
    assert replace(WRITES, values={"Warren": (1499,)}).missed
    assert replace(WRITES, values={"Warren": (3000,), "Swarm": (1500,)}).ratio == 2


@pytest.mark.parametrize(
    ("value", "kept"),
    [(0.123456, 0.123), (4.0, 4), (12.345, 12.3), (301112.4, 301112), (0.0, 0), (-1.234, -1.23)],
)
def test_values_are_rounded_to_three_significant_digits(value: float, kept: float) -> None:
    assert figures.short(value) == kept


def test_a_terminal_gets_a_table() -> None:
    assert figures.table((START, WRITES)).splitlines() == [
        "Benchmark    Target    Warren        Swarm       Ratio",
        "one replica  0.25 s    0.3, 0.4 s !  0.6, 0.9 s  2.0",
        "writes       1,500 /s  8,350 /s",
    ]


def test_an_offered_result_is_printed_with_its_target(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.delenv("WARREN_RECORD", raising=False)
    monkeypatch.setattr(figures, "read", lambda: BOTH)

    figures.offer("writes", 1400.4)

    assert capsys.readouterr().out == "writes: 1,400 /s ! (target 1,500 /s)\n"


def test_a_terminal_gets_a_column_for_each_proxy() -> None:
    assert figures.table_of_proxies((ROUTED, DIRECT)).splitlines() == [
        "Benchmark       Target  Warren   nginx  direct",
        "processor time  45 µs   50 µs !  30 µs",
        "round trip                              1",
    ]


@pytest.mark.parametrize(
    ("values", "missed"),
    [
        ({"Warren": (6, 50), "Swarm": (4, 5)}, False),
        ({"Warren": (6.1, 7), "Swarm": (4, 5)}, True),
        ({"Warren": (6.1, 7)}, False),
    ],
)
def test_a_relative_target_is_a_multiple_of_swarms_median(
    values: dict[str, tuple[float, ...]], *, missed: bool
) -> None:
    row = replace(START, target=(1.5,), relative=True, values=values)

    assert row.missed is missed
    assert "1.5 \N{MULTIPLICATION SIGN} Swarm" in figures.table([row])
