"""Tests that the gate and the slow suite divide the variants of the contract tests."""

import re
import sys

from tests.harness.commands import run

TESTS = """
import pytest
def test_plain(): ...
@pytest.mark.parametrize("engine", ["etcd"])
def test_only_etcd(engine): ...
@pytest.mark.parametrize("size", [1, 2])
@pytest.mark.parametrize("engine", ["fake", "etcd", "raft"])
def test_log(engine, size): ...
@pytest.mark.parametrize("layout", ["linear", "chains"])
def test_rules(layout): ...
"""


def test_the_gate_keeps_one_real_variant_of_each_test_and_the_slow_suite_the_rest(tmp_path):
    (tmp_path / "test_it.py").write_text(TESTS)

    def collected(variants):
        options = ("-q", "--collect-only", "-p", "tests.harness.variants", f"--variants={variants}")
        output = run(sys.executable, "-m", "pytest", *options, "--rootdir", tmp_path, tmp_path)
        return set(re.findall(r"::test_(\S+)", output.stdout))

    others = {"log[etcd-1]", "log[etcd-2]", "rules[linear]"}
    assert collected("others") == others
    assert collected("first") == collected("all") - others
