"""Tests `warren store`, and the storage engine in `warren cluster info` and support bundles."""

import json
from dataclasses import replace

from warren.client import redaction
from warren.model.errors import FailedPrecondition
from warren.model.stores import EtcdEndpointView, StoreView
from warren.reports import cluster_reports

from tests.harness.in_memory.engines import ETCD
from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

ON_RAFT = CliResult(0, "Storage engine: raft\nReported by:    m1\n", "")


def words(text: str) -> list[str]:
    return [" ".join(line.split()) for line in text.splitlines()]


def test_a_dry_run_names_the_managers_and_changes_nothing(warren: Run) -> None:
    checked = warren("store", "move", "etcd", "--dry-run")

    assert checked.out == (
        "the cluster would move from raft to etcd (prefix /warren/demo); verified by m1, m2, m3\n"
    )
    assert warren("store", "status") == ON_RAFT


def test_the_cluster_moves_once_and_back(warren: Run) -> None:
    moved, again = warren("store", "move", "ETCD"), warren("store", "move", "etcd")
    back = json.loads(warren("store", "move", "Raft", "-o", "json").out)

    assert moved.out.startswith("the cluster moved from raft to etcd (prefix /warren/demo); writes")
    assert again == CliResult(0, "the cluster already uses etcd\n", "")
    assert (back["changed"], back["before"], back["after"]) == (True, "etcd", "raft")
    assert warren("store", "status") == ON_RAFT


def test_an_unknown_engine_is_a_usage_error(warren: Run) -> None:
    refused = warren("store", "move", "consul")

    assert (refused.code, "invalid choice: 'consul'" in refused.err) == (2, True)


def test_a_refused_move_prints_one_line(warren: Run, manager: InMemoryManager) -> None:
    manager.engines.refusal = FailedPrecondition("the prefix is in use")

    assert warren("store", "move", "etcd") == CliResult(1, "", "warren: m1: the prefix is in use\n")


def test_the_status_lists_the_members_of_etcd(warren: Run) -> None:
    warren("store", "move", "etcd")

    assert words(warren("store", "status").out) == [
        "Storage engine: etcd",
        "etcd prefix: /warren/demo",
        "etcd size: 1 MiB of 2 GiB (0%)",
        "etcd alarms: none",
        "Reported by: m1",
        "",
        "ETCD ENDPOINT VERSION SIZE STATUS",
        "https://192.0.2.1:2379 3.5.16 1 MiB leader",
    ]


def test_the_status_fails_with_the_reason_while_etcd_is_down(
    warren: Run, manager: InMemoryManager
) -> None:
    warren("store", "move", "etcd")
    engine = manager.engines.current
    member = EtcdEndpointView(endpoint="https://e1:2379", error="connection refused")
    engine.etcd = replace(ETCD, endpoints=(member,), size_bytes=0)
    manager._run(lambda: engine._change(trouble="etcd is unreachable"))

    table, data = warren("store", "status"), warren("store", "status", "-o", "json")

    assert (table.code, table.err) == (1, "warren: etcd is unreachable\n")
    assert words(table.out)[2:4] == ["etcd size: unknown", "etcd alarms: unknown"]
    assert words(table.out)[-1] == "https://e1:2379 - - connection refused"
    assert (data.code, json.loads(data.out)["error"]) == (1, "etcd is unreachable")


def test_cluster_info_on_etcd_warns_and_does_not_mention_raft(
    warren: Run, manager: InMemoryManager
) -> None:
    warren("store", "move", "etcd")
    manager.engines.current.etcd = replace(ETCD, size_bytes=3 << 29)

    shown = warren("cluster", "info")

    assert "etcd size: 1.5 GiB of 2 GiB (75%)" in words(shown.out)
    assert "https://192.0.2.1:2379" in shown.out
    assert "raft" not in shown.out.lower()
    assert shown.err.startswith("warning: etcd")


def test_a_support_bundle_hides_nothing_of_the_status() -> None:
    etcd = replace(ETCD, alarms=("NOSPACE",))
    report = cluster_reports.store(
        StoreView(manager="m1", error="full", warnings=("slow",), etcd=etcd)
    )

    assert redaction.without_secrets({"store": report}, set()) == {"store": report}
