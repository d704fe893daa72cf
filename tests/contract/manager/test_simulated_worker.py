"""Checks that the simulated worker of `tests/bench/scale` behaves like a real one.

Both workers connect to the same manager and get one task of a global service. The manager is then
paused until both have given up their sessions, and the service is removed after they have returned.
"""

import itertools
import os
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path

import pytest
from warren.api import warren_pb2
from warren.bootstrap import node_files
from warren.model import manifest
from warren.model.nodes import NodeRole, NodeSpec
from warren.worker.session import manager_session

from tests.bench.scale import processes
from tests.bench.scale.cluster import join_host
from tests.bench.scale.grpc_connection import GrpcConnection
from tests.bench.scale.simulator import Simulator
from tests.contract.support.manager_processes import DEADLINE, Host, form_cluster, hosts
from tests.contract.support.worker_threads import a_worker

pytestmark = pytest.mark.alone

IGNORED_FEATURES = {
    "guards",
    "serves_images",
    "examines_images",
    "takes_streams",
    "copies_files",
    "measures_usage",
    "keeps_usage_history",
}
"""The Hello fields that depend on a driver, or offer commands which the benchmark never sends."""
UNSIMULATED_MESSAGES = {"conditions", "held_ports", "ca_followed"}
"""The messages about a node's own state, which never changes on a simulated node."""


@dataclass
class Transcript:
    """The messages that a worker has sent, by session."""

    sessions: list[list[warren_pb2.WorkerMessage]] = field(default_factory=list)

    def add(self, message: warren_pb2.WorkerMessage) -> None:
        if message.HasField("hello"):
            self.sessions.append([])
        self.sessions[-1].append(message)

    def of_kind(self, kind: str, session: int) -> list:
        messages = self.sessions[session] if self.sessions else []
        return [getattr(message, kind) for message in messages if message.HasField(kind)]

    def task_states(self, session: int) -> list[str]:
        reports = self.of_kind("status", session)
        states = (task.status.state for report in reports for task in report.tasks)
        return [warren_pb2.TaskState.Name(state) for state, _ in itertools.groupby(states)]

    def summary(self, session: int) -> dict[str, object]:
        hello = self.sessions[session][0].hello
        kinds = [message.WhichOneof("message") for message in self.sessions[session]]
        states = self.task_states(session)
        return {
            "hello fields": {each.name for each, _ in hello.ListFields()} - IGNORED_FEATURES,
            "first messages": kinds[:3],
            "kinds": set(kinds) - UNSIMULATED_MESSAGES,
            "tasks in the first report": len(self.of_kind("status", session)[0].tasks),
            "final task state": states[-1],
        }


@dataclass(frozen=True, kw_only=True)
class Run:
    real: Transcript = field(default_factory=Transcript)
    simulated: Transcript = field(default_factory=Transcript)
    real_timeouts: list[str] = field(default_factory=list)
    real_full_assignments: list[int] = field(default_factory=list)


@pytest.fixture
def manager(tmp_path: Path) -> Iterator[Host]:
    with hosts(tmp_path, 1) as made:
        made[0].node = NodeSpec(name=made[0].name, roles=(NodeRole.MANAGER,))
        yield form_cluster(made)


@pytest.fixture
def simulator(manager: Host, tmp_path: Path) -> Iterator[Simulator]:
    with manager.client() as client:
        token = client.create_join_token(NodeRole.WORKER, timedelta(hours=1)).token
    ca_certificate = (node_files.pki_path(manager.config) / "ca.crt").read_text()
    address = f"{manager.address}:{manager.spec.api_port}"
    with closing(Simulator(ca_certificate, (address,))) as made:
        made.add_nodes([join_host(tmp_path, 0, token, [manager])])
        yield made


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch) -> Run:
    """Records what both workers send, and what the real one concludes."""
    made = Run()

    def observe(owner: type, name: str, observer: Callable[..., None]) -> None:
        original = getattr(owner, name)

        def observed(self, *args, **kwargs):
            observer(*args)
            return original(self, *args, **kwargs)

        monkeypatch.setattr(owner, name, observed)

    def simulated_send(message: bytes) -> None:
        made.simulated.add(warren_pb2.WorkerMessage.FromString(message))

    def simulated_call(method: str, request: bytes) -> None:
        if method == "Dispatcher/Session":
            simulated_send(request)

    def real_failure(target: str, reason: str) -> None:
        if reason.startswith("no response"):
            made.real_timeouts.append(reason)

    session = manager_session.ManagerSession
    observe(GrpcConnection, "send", simulated_send)
    observe(GrpcConnection, "call", simulated_call)
    observe(manager_session._Sender, "send", made.real.add)
    observe(session, "_log_failure", real_failure)
    observe(session, "_read_assignment", lambda each: made.real_full_assignments.append(each.index))
    return made


def simulate_until(simulator: Simulator, condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + DEADLINE
    while not condition():
        assert time.monotonic() < deadline, f"not within {DEADLINE:g} s: {what}"
        simulator.loop.call_later(0.02, lambda: None)  # The condition may depend on the real one.
        simulator.loop.run_once()


def test_a_simulated_worker_sends_and_concludes_the_same_as_a_real_one(
    manager: Host, simulator: Simulator, run: Run, tmp_path: Path
) -> None:
    def wait_both(condition: Callable[[Transcript], object], what: str) -> None:
        simulate_until(simulator, lambda: condition(run.real) and condition(run.simulated), what)

    def have_timed_out() -> bool:
        return bool(run.real_timeouts and simulator.counters().traffic.timeouts)

    with a_worker(Host(tmp_path, 2), manager), manager.client() as client:
        simulator.start_workers()
        wait_both(lambda sent: sent.of_kind("carried", 0), "both have an assignment")
        client.apply_service(
            *manifest.parse_service({"name": "web", "image": "web:1", "mode": "global"})
        )
        simulate_until(
            simulator, lambda: client.get_service("web").status.converged, "the tasks run"
        )
        wait_both(lambda sent: "TASK_STATE_RUNNING" in sent.task_states(0), "both run a task")
        os.kill(processes.pid_of(manager), signal.SIGSTOP)
        try:
            simulate_until(simulator, have_timed_out, "both give up their sessions")
        finally:
            os.kill(processes.pid_of(manager), signal.SIGCONT)
        wait_both(lambda sent: sent.sessions[1:] and sent.of_kind("carried", -1), "both return")
        client.delete_service("web")
        wait_both(lambda sent: "TASK_STATE_STOPPED" in sent.task_states(-1), "both stop the task")
        counters = simulator.counters()

    assert run.simulated.summary(0) == run.real.summary(0)
    assert run.simulated.summary(-1) == run.real.summary(-1)
    assert counters.traffic.full_assignments == len(run.real_full_assignments) == 1
    assert list(counters.lost_tasks.values()) == [0]
    for sent in (run.real, run.simulated):
        assert sent.sessions[-1][0].hello.resume_index >= sent.of_kind("carried", 0)[-1].index
