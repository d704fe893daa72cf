"""Tests that every mutation still matches the source. `mutants.py` tests that it is detected."""

import pytest

from tests.simulation.raft.mutants import MUTANTS, ROOT, Mutant, first_failure, main


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_each_mutation_matches_the_source_exactly_once(mutant: Mutant) -> None:
    assert (ROOT / "agent/warren" / mutant.file).read_text().count(mutant.old) == 1


def test_a_check_that_cannot_start_kills_no_mutant() -> None:
    with pytest.raises(RuntimeError, match="No module named"):
        first_failure(("tests.simulation.missing",), {})


def test_a_test_that_fails_without_a_mutation_kills_no_mutant(tmp_path, monkeypatch, capsys):
    broken = tmp_path / "test_broken.py"
    broken.write_text("def test_broken(): assert False")
    monkeypatch.setattr("tests.simulation.raft.mutants.CHECKS", [("pytest", "-q", str(broken))])

    assert main([MUTANTS[0].name]) == 1
    assert "test_broken fails without a mutation" in capsys.readouterr().out
