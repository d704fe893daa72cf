"""Tests the manager's metrics and the socket that serves them."""

import asyncio
import math
import subprocess
import sys
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.manager import metrics
from warren.model.host_runtimes import HostRuntime, RuntimeName
from warren.model.nodes import NodeState
from warren.model.rollouts import RolloutState
from warren.model.tasks import TaskState
from warren.store.log import LogStatus, MemberMetrics
from warren.telemetry import exposition
from warren.telemetry.exposition import Sample, metric_family
from warren.telemetry.metrics_server import MetricsServer
from warren.testing.builders import (
    NOON,
    a_condition,
    a_node,
    a_portable_runtime,
    a_state,
    a_task,
    an_update,
)

from tests.unit.monitoring import every_metric

LOG = replace(
    every_metric.LOG,
    members=(
        *every_metric.LOG.members,
        MemberMetrics(
            node_id="m3",
            address="10.86.0.3:7445",
            voter=False,
            match_index=0,
            lag_entries=120,
            silent_for=timedelta.max,
        ),
    ),
)


def test_a_metric_is_rendered_in_the_text_format() -> None:
    samples = (
        Sample(labels={"a": 'say "hi"\\\n', "b": "1"}, value=0.25),
        Sample(labels={}, value=math.inf),
    )

    assert exposition.render([metric_family("x", "Of x,\nand y.", samples)]) == (
        "# HELP warren_x Of x,\\nand y.\n"
        "# TYPE warren_x gauge\n"
        'warren_x{a="say \\"hi\\"\\\\\\n",b="1"} 0.25\n'
        "warren_x +Inf\n"
    )


async def test_a_daemon_adds_process_metrics_and_passes_on_requested_details() -> None:
    asked = []

    async def measure(details: frozenset[str]) -> list[exposition.Metric]:
        asked.append(details)
        return [exposition.gauge("x", "Of x.", len(asked))]

    figures = exposition.MetricsRegistry(measure)
    first, second = await figures.text(), await figures.text(frozenset({"peers"}))

    assert asked == [frozenset(), frozenset({"peers"})]
    assert "\nwarren_x 1.0\n" in first
    assert "\nwarren_x 2.0\n" in second
    assert "\nprocess_resident_memory_bytes " in second


def test_every_raft_metric_is_exported() -> None:
    state = a_state(nodes=[a_node("m1"), a_node("w1", number=2, state=NodeState.DOWN)])
    status = LogStatus(leader="10.86.0.1:7445", is_leader=True, term=3)

    figures = metrics.manager_metrics(LOG, status, state, version="0.1.0", locked=True)
    text = exposition.render(figures)

    lines = [line for line in text.splitlines() if not line.startswith("#")]
    assert lines[:26] == [
        'warren_info{version="0.1.0"} 1.0',
        "warren_secrets_locked 1.0",
        "warren_raft_is_leader 1.0",
        "warren_raft_has_leader 1.0",
        "warren_raft_in_trouble 0.0",
        "warren_raft_term 3.0",
        "warren_raft_last_index 120.0",
        "warren_raft_commit_index 118.0",
        "warren_raft_applied_index 117.0",
        "warren_raft_snapshot_index 100.0",
        "warren_raft_snapshot_bytes 2048.0",
        "warren_raft_journal_bytes 4096.0",
        "warren_raft_elections_won_total 1.0",
        "warren_raft_snapshots_written_total 4.0",
        'warren_raft_sync_seconds{quantile="0.5"} 0.00015',
        'warren_raft_sync_seconds{quantile="0.99"} 0.002',
        'warren_raft_member_voter{node_id="m2"} 1.0',
        'warren_raft_member_voter{node_id="m3"} 0.0',
        'warren_raft_member_match_index{node_id="m2"} 110.0',
        'warren_raft_member_match_index{node_id="m3"} 0.0',
        'warren_raft_member_lag_entries{node_id="m2"} 10.0',
        'warren_raft_member_lag_entries{node_id="m3"} 120.0',
        'warren_raft_member_silent_seconds{node_id="m2"} 0.04',
        'warren_raft_member_silent_seconds{node_id="m3"} 86400.0',
        'warren_store_info{engine="raft"} 1.0',
        'warren_nodes{state="unknown"} 0.0',
    ]
    assert 'warren_nodes{state="down"} 1.0' in lines
    assert "warren_services 0.0" in lines
    assert 'warren_network_capacity{network="task"} 1024.0' in lines


def test_service_metrics_are_aggregated() -> None:
    ended = {"state": RolloutState.ROLLED_BACK, "failed": True}
    service = an_update("web", replicas=2, rollout=ended)
    tasks = [
        a_task(1, state=TaskState.RUNNING),
        a_task(2, state=TaskState.PENDING),
        a_task(3, state=TaskState.PENDING, since=datetime.fromtimestamp(5e8, UTC)),
    ]
    state = a_state(services=[service], tasks=tasks)

    lines = exposition.render(metrics.service_metrics(state)).splitlines()

    assert [line for line in lines if not line.startswith("#")] == [
        'warren_service_replicas{service="web"} 2.0',
        'warren_service_tasks_desired{service="web"} 2.0',
        'warren_service_tasks_running{service="web"} 1.0',
        'warren_service_rollout_failed{service="web"} 1.0',
        "warren_task_oldest_pending_timestamp_seconds 5e+08",
    ]


async def ask(path: Path, request: bytes) -> bytes:
    reader, writer = await asyncio.open_unix_connection(path)
    writer.write(request)
    writer.write_eof()
    answer = await reader.read()
    writer.close()
    await writer.wait_closed()
    return answer


@pytest.mark.parametrize(
    ("request_line", "status"),
    [
        (b"GET /metrics HTTP/1.1", b"HTTP/1.1 200 OK"),
        (b"GET /metrics?x=1&details=peers HTTP/1.0", b"HTTP/1.1 200 OK"),
        (b"GET / HTTP/1.1", b"HTTP/1.1 404 Not Found"),
        (b"POST /metrics HTTP/1.1", b"HTTP/1.1 405 Method Not Allowed"),
        (b"nonsense", b""),
        (b"GET /" + b"x" * 9000 + b" HTTP/1.1", b""),
    ],
)
async def test_serves_only_the_metrics_request(
    tmp_path: Path, request_line: bytes, status: bytes
) -> None:
    async def text(details: frozenset[str]) -> str:
        return f"warren_x {len(details)}\n"

    server, path = MetricsServer(text), tmp_path / "run/metrics.sock"
    await server.start_unix(path)
    mode = path.stat().st_mode & 0o777
    answer = await ask(path, request_line + b"\r\nHost: x\r\n\r\n")
    await server.stop()

    assert mode == 0o600
    assert answer.partition(b"\r\n")[0] == status
    details = int(b"details" in request_line)
    assert answer.endswith(b"\r\n\r\nwarren_x %d\n" % details) == (status == b"HTTP/1.1 200 OK")
    assert not path.exists()


@pytest.mark.parametrize("error", [RuntimeError("not bound"), ValueError("bad"), OSError("full")])
async def test_a_page_that_fails_is_answered_with_its_error(
    tmp_path: Path, error: Exception
) -> None:
    async def text(_: frozenset[str]) -> str:
        raise error

    server, path = MetricsServer(text), tmp_path / "metrics.sock"
    await server.start_unix(path)
    answer = await ask(path, b"GET /metrics HTTP/1.1\r\n\r\n")
    await server.stop()

    assert answer.startswith(b"HTTP/1.1 500 Internal Server Error")
    assert answer.endswith(f"{error}\n".encode())


def test_only_portable_runtimes_have_an_update_time_and_an_unknown_one_is_zero() -> None:
    unknown = HostRuntime(name=RuntimeName.PORTABLE, message="cannot read runtime.json")
    nodes = [
        a_node("w1"),
        a_node("w2", host_runtime=a_portable_runtime()),
        a_node("w3", host_runtime=unknown),
    ]

    samples = metrics._runtimes(a_state(nodes=nodes)).samples

    assert {each.labels["node"]: each.value for each in samples} == {
        "w2": NOON.timestamp(),
        "w3": 0,
    }


def test_conditions_are_given_for_nodes_that_are_ready() -> None:
    conditions = (a_condition("mesh", "failing", "down"), a_condition("dns", "starting"))
    nodes = (a_node("w1"), a_node("w2", state=NodeState.DOWN))
    state = a_state(nodes=[replace(node, conditions=conditions) for node in nodes])
    status = LogStatus(leader=None, is_leader=False, term=3)

    text = exposition.render(metrics.manager_metrics(LOG, status, state, version="", locked=False))

    assert [line for line in text.splitlines() if line.startswith("warren_node_condition")] == [
        'warren_node_condition_failing{node="w1",subsystem="mesh"} 1.0',
        'warren_node_condition_failing{node="w1",subsystem="dns"} 0.0',
    ]


@pytest.mark.parametrize("daemon", ["manager", "worker"])
def test_a_daemon_loads_the_metrics_library_only_when_it_is_scraped(daemon: str) -> None:
    program = f"import sys, warren.{daemon}.main; print('prometheus_client' in sys.modules)"

    output = subprocess.check_output([sys.executable, "-I", "-c", program], text=True)

    assert output == "False\n"
