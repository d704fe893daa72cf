"""Tests that tests/suites.toml covers the repository."""

import subprocess

import pytest

from tests.harness import ROOT
from tools.suites import table
from tools.suites.inputs import matching

SUITES = table.load(ROOT)
FILES = subprocess.check_output(["git", "ls-files"], cwd=ROOT, text=True).splitlines()
RUN_BY_MAKE = ["tests/packaging"]


def test_every_test_file_is_run_by_a_suite():
    scripts = [suite.run for suite in SUITES if "--collect-only" not in suite.run]
    run = [
        path for script in scripts for path in table.paths_in(script) if path != "tests/contract"
    ]
    tests = matching(["tests/**/test_*.py"], FILES) - matching(["tests/bench"], FILES)

    assert len(tests) > 500
    assert tests - matching([*run, *RUN_BY_MAKE], tests) == set()


@pytest.mark.parametrize("suite", SUITES, ids=lambda suite: suite.name)
def test_every_input_exists(suite):
    assert [x for x in (*suite.inputs, *suite.indirect_inputs) if not matching([x], FILES)] == []


def test_suites_on_the_shared_cluster_run_alone():
    assert [each.name for each in SUITES if "harness.shared" in each.run and each.load] == []
