"""Tests `warren usage` against an in-memory manager."""

import json

from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.samples import some_samples
from tests.unit.cli.command import CliResult, Run

NO_REQUESTS = "Requests are not counted, because there is no route and no proxy.\n"


def test_each_measured_metric_has_a_row(warren: Run, manager: InMemoryManager) -> None:
    manager.put(a_spec("web"))
    samples = some_samples(cpus=[0.25] * 4 + [None] * 4 + [1.0] * 4, memory_bytes=[2**20, None])
    manager.hosts.samples = {("m1", "service/web"): samples}

    assert warren("usage", "web") == CliResult(
        0,
        "METRIC  NOW  AVERAGE  PEAK   RESERVED  LIMIT  CAPACITY  LAST HOUR\n"
        f"CPUs    1    0.625    1      -         -      -         {'·' * 27}▃·█\n"
        f"memory  -    1 MiB    1 MiB  -         -      -         {'·' * 29}█\n",
        NO_REQUESTS,
    )


def test_json_names_a_node_that_is_not_connected(warren: Run, manager: InMemoryManager) -> None:
    manager.disconnect("m2")

    ran = warren("usage", "--node", "m2", "-o", "json")

    found = json.loads(ran.out)
    assert found["series"]["cpus"] == [None] * 120
    assert (found["problems"], ran.err) == (["No samples from m2: the node is not connected."], "")


def test_an_unknown_subject_is_an_error(warren: Run) -> None:
    ran = warren("usage", "--stack", "shop")

    assert (ran.code != 0, "stack shop not found" in ran.err) == (True, True)
