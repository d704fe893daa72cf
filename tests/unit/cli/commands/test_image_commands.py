"""Tests `warren node images` and `warren node prune` against an in-memory manager."""

import json

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.images import CURRENT, OLD, on
from tests.unit.cli.command import CliResult, Run


def test_images_are_listed_with_their_keep_reason(warren: Run, manager: InMemoryManager) -> None:
    manager.hosts.images = {"m1": on("m1", CURRENT, OLD), "m3": on("m3")}
    manager.disconnect("m2")

    listed, named = warren("node", "images"), warren("node", "images", "m2")

    assert listed == CliResult(
        0,
        "NODE  IMAGE                   ID            SIZE   LAST USED  KEEP REASON\n"
        "m1    nginx:1.27              bbbbbbbbbbbb  1 GiB  1s         web.1\n"
        "m1    registry.example/web:1  aaaaaaaaaaaa  3 MiB  1s         -\n",
        "m1: 4 GiB of 10 GiB free\nm2: the node is not connected\nm3: 4 GiB of 10 GiB free\n",
    )
    assert (named.code, named.err) == (1, "m2: the node is not connected\n")


def test_prune_reports_the_removed_images_by_node(warren: Run, manager: InMemoryManager) -> None:
    manager.hosts.images = {"m1": on("m1", CURRENT, OLD), "m2": on("m2", CURRENT), "m3": on("m3")}

    would, done = warren("node", "prune", "--all", "--dry-run"), warren("node", "prune", "--all")

    assert would.out.splitlines() == [
        "m1: would remove registry.example/web:1 (3 MiB)",
        "m2: nothing to remove, 4 GiB of 10 GiB free",
        "m3: nothing to remove, 4 GiB of 10 GiB free",
    ]
    assert done.out.splitlines() == [
        "m1: removed registry.example/web:1 (3 MiB)",
        "m1: 3 MiB freed, 4 GiB of 10 GiB free",
        "m2: nothing to remove, 4 GiB of 10 GiB free",
        "m3: nothing to remove, 4 GiB of 10 GiB free",
    ]


def test_prune_prints_one_json_document(warren: Run, manager: InMemoryManager) -> None:
    manager.hosts.images = {"m1": on("m1", OLD)}
    manager.disconnect("m2")

    ran = warren("node", "prune", "m1", "m2", "-o", "json")

    assert ran.code == 1
    assert [(node["node"], node["freed_bytes"]) for node in json.loads(ran.out)] == [
        ("m1", OLD.size),
        ("m2", 0),
    ]


def test_prune_requires_nodes_or_all(warren: Run) -> None:
    assert warren("node", "prune") == CliResult(
        1, "", "warren: node: specify either node names or --all\n"
    )
