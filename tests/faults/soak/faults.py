"""Injects the faults of a plan, one at a time, and reverts each before it returns."""

import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import timedelta
from typing import assert_never

from warren.client import drains
from warren.client.client import Client
from warren.client.connection import Connection
from warren.model.errors import WaitFailed
from warren.model.nodes import Availability

from tests.contract.support.manager_processes import wait_until
from tests.faults.chaos.health import wait_healthy
from tests.faults.chaos.hosts import TABLE, UNIT, Hosts, find_pid
from tests.faults.soak.cluster import CLUSTER, NODE_DOWN_SECONDS, PATIENCE, SPARED, patiently
from tests.faults.soak.plan import Disturbance, Fault, Kind

WORKER = "warren-worker"
SHORT = (3.0, 10.0)
LONG = (NODE_DOWN_SECONDS + 5.0, NODE_DOWN_SECONDS + 65.0)
"""The range of seconds after which a silent node's tasks have been replaced. In its upper half,
the node must be notified.
"""
PROGRAMS = "python3 -m server|/usr/bin/etcd|postgres|mariadbd|redis-server|[^ ]* /usr/bin/gunicorn"
KILL_TASKS = (
    f"for pid in $(pgrep -f '^({PROGRAMS})'); do "
    "grep -qz ^LONG_LIVED= /proc/$pid/environ || kill -KILL $pid; done; true"
)


class Faults:
    def __init__(self, hosts: Hosts, connection: Connection) -> None:
        self.kills: Counter[tuple[str, str]] = Counter()
        """How often each (host, unit) was killed."""
        self._disturbances: list[Disturbance] = []
        self._hosts, self._connection = hosts, connection
        self._client = Client(connection, timeout=30.0)

    def inject(self, fault: Fault) -> None:
        if fault.kind is Kind.NONE:
            _hold(fault, SHORT)
            return
        if fault.kind is Kind.LEADER_KILLED:
            self.elect(lambda leader: leader not in SPARED)
        host = fault.host or self._leader()
        with self._recorded(fault.kind, host):
            self._disturb(fault, host)
        if fault.kind is Kind.POWER_CUT:
            CLUSTER.fleet("start", host)

    def take_disturbances(self) -> list[Disturbance]:
        """Returns what has been done to the hosts since the last call, including for elections."""
        taken, self._disturbances = self._disturbances, []
        return taken

    @contextmanager
    def _recorded(self, kind: Kind, host: str) -> Iterator[None]:
        began = time.monotonic()
        yield
        done = Disturbance(kind=kind, host=host, began=began, ended=time.monotonic())
        self._disturbances.append(done)

    def _disturb(self, fault: Fault, host: str) -> None:
        assert fault.kind is not Kind.NONE
        match fault.kind:
            case Kind.LEADER_KILLED:
                self._kill(host, UNIT)
            case Kind.LEADER_FROZEN:
                with self._hosts.suspended(host, UNIT):
                    _hold(fault, SHORT)
            case Kind.LEADER_PARTITIONED:
                self._partition(host, fault, SHORT)
            case Kind.WORKER_KILLED:
                self._kill(host, WORKER)
                self._wait_worker(host)
            case Kind.WORKER_FROZEN:
                with self._hosts.suspended(host, WORKER):
                    _hold(fault, SHORT)
            case Kind.HOST_PARTITIONED:
                self._partition(host, fault, LONG)
            case Kind.POWER_CUT:
                CLUSTER.fleet("kill", host)
                _hold(fault, (SHORT[0], LONG[1]))
            case Kind.TASK_KILLED:
                self._hosts.run(host, KILL_TASKS)
            case Kind.CONTAINERD_RESTARTED:
                self._hosts.run(host, "systemctl restart containerd")
            case Kind.PROXY_AND_DNS_KILLED:
                self._kill(host, "warren-edge")
                self._kill(host, "warren-dns")
            case Kind.DRAIN:
                self._drain(host)
            case _:
                assert_never(fault.kind)

    def elect(self, is_wanted: Callable[[str], bool]) -> str:
        """Freezes one leader after another until a wanted manager leads, and returns it."""
        for _ in range(30):
            if is_wanted(leader := self._leader()):
                return leader
            with self._recorded(Kind.LEADER_FROZEN, leader), self._hosts.suspended(leader, UNIT):
                self._wait_successor(leader)
            wait_healthy(self._connection)
        raise RuntimeError("the wanted manager won none of 30 elections")

    def revert(self) -> None:
        """Reverts what remains of a fault that was interrupted."""
        script = f"nft delete table {TABLE}; systemctl kill -s CONT {UNIT} {WORKER}"
        self._hosts.run_all(script, check=False)
        for view in patiently(self._client.list_nodes):
            self._set(view.node.spec.name, Availability.ACTIVE)

    def _leader(self) -> str:
        return patiently(lambda: self._client.get_cluster().leader)

    def _wait_successor(self, frozen: str) -> None:
        address = f"{self._hosts.addresses[frozen]}:"
        others = tuple(each for each in self._connection.endpoints if not each.startswith(address))
        with Client(replace(self._connection, endpoints=others), timeout=2.0) as client:
            wait_until(
                lambda: patiently(client.get_cluster).leader != frozen,
                f"another manager than {frozen} leads",
                PATIENCE.total_seconds(),
            )

    def _wait_worker(self, host: str) -> None:
        """Waits for a restart, during which the node is still ready. The VM needs over a minute."""

        def responds() -> bool:
            usages = self._client.measure_usage()
            return any(each.node == host and not each.trouble for each in usages)

        wait_until(lambda: patiently(responds), f"{host} responds", PATIENCE.total_seconds())

    def _kill(self, host: str, unit: str) -> None:
        self._hosts.run(host, f"{find_pid(unit)}; kill -KILL $pid")
        self.kills[host, unit] += 1

    def _partition(self, host: str, fault: Fault, seconds: tuple[float, float]) -> None:
        others = ", ".join(a for name, a in self._hosts.addresses.items() if name != host)
        matches = {"input": [f"ip saddr {{ {others} }}"], "output": [f"ip daddr {{ {others} }}"]}
        with self._hosts.dropping(host, matches):
            _hold(fault, seconds)

    def _drain(self, host: str) -> None:
        self._set(host, Availability.DRAIN)
        with suppress(WaitFailed):  # A slow drain is not a failure.
            drains.wait_drained(self._client, host, timeout=timedelta(minutes=2))
        self._set(host, Availability.ACTIVE)

    def _set(self, host: str, availability: Availability) -> None:
        patiently(lambda: drains.set_availability(self._client, host, availability))


def _hold(fault: Fault, seconds: tuple[float, float]) -> None:
    time.sleep(seconds[0] + fault.length * (seconds[1] - seconds[0]))
