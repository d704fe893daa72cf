"""Tests that HAProxy accepts the ingress node of `make bench-edge`, which no suite runs."""

import subprocess

from tests.bench import edge_runtimes
from tests.contract.support import namespaces


def test_haproxy_accepts_the_benchmarks_command(tmp_path):
    namespaces.require("haproxy")
    edge_runtimes.write_table(tmp_path)
    command = [*edge_runtimes.EDGE_NODE.command_in(tmp_path), "-c"]

    checked = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    assert checked.returncode == 0, checked.stderr
