"""Tests that every mutation still matches the source. `mutants.py` tests that it is detected."""

import pytest

from tests.simulation.raft.mutants import MUTANTS, ROOT, Mutant, first_failure


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_each_mutation_matches_the_source_exactly_once(mutant: Mutant) -> None:
    assert (ROOT / "agent/warren" / mutant.file).read_text().count(mutant.old) == 1


def test_a_check_that_cannot_start_kills_no_mutant() -> None:
    with pytest.raises(RuntimeError, match="No module named"):
        first_failure(("tests.simulation.missing",), {})
