"""Tests the output and exit codes of `warren mesh status` and `warren node rotate-key`."""

import json
from collections.abc import Callable

import pytest
from warren.cli.main import main
from warren.core.cluster import mesh_samples
from warren.testing.builders import a_mesh_key

from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.workers import rotated

Run = Callable[..., tuple[int, str, str]]


@pytest.fixture
def warren(
    endpoint: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Run:
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)

    def run(*words: str) -> tuple[int, str, str]:
        code = main(words)
        printed = capsys.readouterr()
        return code, printed.out, printed.err

    return run


def test_status_is_a_table_of_all_node_pairs(warren: Run) -> None:
    code, out, err = warren("mesh", "status")

    assert (code, err) == (0, "")
    assert out.splitlines() == [
        "FROM  ADDRESS    ENDPOINT         MTU   TO m1  TO m2  TO m3",
        "m1    10.86.0.1  192.0.2.1:51820  1420  ·      0.5ms  0.5ms",
        "m2    10.86.0.2  192.0.2.2:51820  1420  0.5ms  ·      0.5ms",
        "m3    10.86.0.3  192.0.2.3:51820  1420  0.5ms  0.5ms  ·",
    ]


def test_status_fails_when_something_is_wrong_and_names_it(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.hosts.cut_links = {("m2", "m1")}

    code, out, err = warren("mesh", "status", "-o", "json")

    assert code == 1
    assert err == "no traffic passes from m2 to m1 through the mesh (endpoint 192.0.2.1:51820)\n"
    assert json.loads(out)["links"][2]["reachable"] is False


def test_status_of_a_large_cluster_summarizes_a_sample(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mesh_samples, "COMPLETE_NODES_MAX", 2)
    manager.hosts.cut_links = {("m2", "m1")}

    code, out, err = warren("mesh", "status")

    assert code == 1
    assert out.splitlines() == [
        "FROM  ADDRESS    ENDPOINT         MTU   REACHED  SLOWEST",
        "m1    10.86.0.1  192.0.2.1:51820  1420  2/2      0.5ms",
        "m2    10.86.0.2  192.0.2.2:51820  1420  1/2      0.5ms",
        "m3    10.86.0.3  192.0.2.3:51820  1420  2/2      0.5ms",
    ]
    assert err.splitlines() == [
        "tested a sample of 6 links; to test all links of a node, run warren mesh status NODE",
        "no traffic passes from m2 to m1 through the mesh (endpoint 192.0.2.1:51820)",
    ]


def test_status_of_a_node_lists_its_links(warren: Run) -> None:
    code, out, err = warren("mesh", "status", "m2")

    assert (code, err) == (0, "")
    assert out.splitlines() == [
        "FROM  TO  ENDPOINT         LATENCY",
        "m1    m2  192.0.2.2:51820  0.5ms",
        "m2    m1  192.0.2.1:51820  0.5ms",
        "m2    m3  192.0.2.3:51820  0.5ms",
        "m3    m2  192.0.2.2:51820  0.5ms",
    ]


def test_keys_are_replaced_and_waited_for(warren: Run, manager: InMemoryManager) -> None:
    code, out, _ = warren("node", "rotate-key", "--all")

    assert (code, out) == (0, "m1: key rotated\nm2: key rotated\nm3: key rotated\n")
    assert manager.state.nodes["m1"].mesh.public_key == rotated(a_mesh_key("m1"))


def test_the_wait_for_key_rotation_can_be_skipped(warren: Run, manager: InMemoryManager) -> None:
    manager.hosts.rotate_keys = False

    code, out, _ = warren("node", "rotate-key", "m2", "--wait-timeout", "0s")

    assert (code, out) == (0, "m2: rotating\n")


def test_rotate_key_requires_nodes_or_all(warren: Run) -> None:
    code, _, err = warren("node", "rotate-key")

    assert (code, err) == (1, "warren: node: specify either node names or --all\n")
