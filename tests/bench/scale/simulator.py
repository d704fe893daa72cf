"""Runs all simulated workers in one child process, and lets the harness control and observe them.

The harness polls this process instead of the leader wherever it can. Both processes use the
system-wide monotonic clock, so their times are comparable.
"""

import gc
import multiprocessing
import select
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from multiprocessing.connection import Connection
from typing import Concatenate, ParamSpec, TypeVar, cast

from warren.api import warren_pb2

from tests.bench.scale.event_loop import EventLoop
from tests.bench.scale.worker import MTU, Environment, NodeIdentity, SimulatedWorker, Traffic

P = ParamSpec("P")
T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """The state of the nodes that are not cut off."""

    sessions: int
    running_tasks: int
    oldest_session_at: float
    last_update_at: float
    """The time at which any node last received an assignment or a delta."""
    endpoints_changed_at: tuple[float, float]
    """The earliest and the latest of the times at which each node last received endpoints."""
    settings_changed_at: float
    """The time since which every node has received the cluster's settings."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Counters:
    """What the workers have observed since the counters were reset."""

    traffic: Traffic
    lost_tasks: dict[str, int]
    """The number of lost tasks by node name."""
    longest_delay: float


class Simulator:
    """Holds the workers. The harness calls the public methods through `SimulatorProcess`."""

    def __init__(self, ca_certificate: str, managers: tuple[str, ...]) -> None:
        self.loop = EventLoop()
        self._environment = Environment(
            loop=self.loop,
            ca_certificate=ca_certificate,
            managers=managers,
            measure_mesh=self._measure_mesh,
        )
        self._workers: dict[str, SimulatedWorker] = {}
        self._unstarted: list[SimulatedWorker] = []
        self._links: dict[str, bytes] = {}
        """An encoded response with one healthy link, by the name of the link's target."""

    def add_nodes(self, nodes: Sequence[NodeIdentity]) -> None:
        for node in nodes:
            self._workers[node.name] = SimulatedWorker(self._environment, node)
            self._unstarted.append(self._workers[node.name])
            self._links[node.name] = _encode_link(node)

    def start_workers(self) -> None:
        """Starts all workers that are not running yet, at the same time."""
        while self._unstarted:
            self.loop.call_later(0, self._unstarted.pop().start)

    def cut_off(self, count: int) -> dict[str, int]:
        """Cuts off the nodes with the most tasks. Returns the number of tasks by node name."""
        workers = sorted(self._workers.values(), key=lambda worker: -len(worker.tasks.running))
        for worker in workers[:count]:
            worker.cut_off()
        return {worker.name: len(worker.tasks.running) for worker in workers[:count]}

    def restore_network(self) -> None:
        for worker in self._workers.values():
            worker.restore_network()

    def toggle_health(self, service: str) -> bool:
        """Makes a task of the service unhealthy, or reverts that. Returns False if none runs."""
        return any(worker.tasks.toggle_health(service) for worker in self._workers.values())

    def close(self) -> None:
        for worker in self._workers.values():
            worker.close()
        self.loop.close()

    def progress(self) -> Progress:
        workers = [worker for worker in self._workers.values() if not worker.is_cut_off]
        endpoint_times = [worker.endpoints_changed_at for worker in workers]
        return Progress(
            sessions=sum(worker.has_session for worker in workers),
            running_tasks=sum(len(worker.tasks.running) for worker in workers),
            oldest_session_at=min(worker.established_at for worker in workers),
            last_update_at=max(worker.updated_at for worker in workers),
            endpoints_changed_at=(min(endpoint_times), max(endpoint_times)),
            settings_changed_at=min(worker.settings_changed_at for worker in workers),
        )

    def reset_counters(self) -> None:
        self._environment.traffic = Traffic()
        self.loop.longest_delay = 0.0
        for worker in self._workers.values():
            worker.tasks.lost = 0

    def counters(self) -> Counters:
        for worker in self._workers.values():
            worker.record_unanswered_heartbeat()
        return Counters(
            traffic=self._environment.traffic,
            lost_tasks={name: worker.tasks.lost for name, worker in self._workers.items()},
            longest_delay=self.loop.longest_delay,
        )

    def _measure_mesh(self, command: warren_pb2.MeasureCommand) -> bytes:
        """Reports healthy links. Concatenated protobuf messages decode as one merged message."""
        measured = warren_pb2.MeshMeasured(request_id=command.request_id)
        targets: Collection[str] = command.targets or self._links
        links = (self._links[name] for name in targets if name in self._links)
        return warren_pb2.WorkerMessage(measured=measured).SerializeToString() + b"".join(links)


class SimulatorProcess:
    """Runs a `Simulator` in a child process, which ends when its parent does."""

    def __init__(self, ca_certificate: str, managers: tuple[str, ...]) -> None:
        context = multiprocessing.get_context("spawn")
        self._pipe, child_end = context.Pipe()
        self._process = context.Process(
            target=_serve, args=(child_end, ca_certificate, managers), daemon=True
        )
        self._process.start()
        child_end.close()

    @property
    def pid(self) -> int:
        assert self._process.pid is not None
        return self._process.pid

    def call(
        self, method: Callable[Concatenate[Simulator, P], T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Calls a method of the simulator, and returns its result."""
        try:
            self._pipe.send((method, args, kwargs))
            return cast(T, self._pipe.recv())
        except (EOFError, ConnectionError) as error:
            raise RuntimeError("the simulator has crashed; see its traceback above") from error

    def close(self) -> None:
        self._process.kill()
        self._process.join()
        self._pipe.close()


def _serve(pipe: Connection, ca_certificate: str, managers: tuple[str, ...]) -> None:
    simulator = Simulator(ca_certificate, managers)

    def handle_call() -> None:
        method, args, kwargs = pipe.recv()
        pipe.send(method(simulator, *args, **kwargs))

    gc.freeze()  # A full collection would pause all workers at once, so it should be short.
    simulator.loop.watch(pipe.fileno(), select.EPOLLIN, handle_call)
    with suppress(EOFError, KeyboardInterrupt):
        while True:
            simulator.loop.run_once()


def _encode_link(target: NodeIdentity) -> bytes:
    link = warren_pb2.MeshLink(
        target=target.name,
        reachable=True,
        mtu=MTU,
        endpoint=f"{target.address}:51820",
        sent_bytes=10**7,
        received_bytes=10**7,
    )
    link.latency.FromTimedelta(timedelta(microseconds=300))
    link.handshake_age.FromTimedelta(timedelta(minutes=1))
    measured = warren_pb2.MeshMeasured(links=[link])
    return warren_pb2.WorkerMessage(measured=measured).SerializeToString()
