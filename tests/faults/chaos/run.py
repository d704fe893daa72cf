"""Runs a plan's faults in sequence, and waits for the cluster to recover after each."""

import random
import time
from collections.abc import Iterable
from datetime import datetime

from warren.client.connection import Connection
from warren.model.errors import WarrenError
from warren.model.stores import StoreEngine

from tests.faults.chaos import checks, figures, plan
from tests.faults.chaos.cluster import say
from tests.faults.chaos.etcd_faults import EtcdFaults
from tests.faults.chaos.faults import Faults
from tests.faults.chaos.figures import Outcome, Report
from tests.faults.chaos.health import wait_healthy
from tests.faults.chaos.hosts import Hosts
from tests.faults.chaos.moves import Moves
from tests.faults.chaos.plan import Kind
from tests.faults.chaos.registers import Registers

QUIET = (0.4, 0.9)
"""The range of seconds to wait before and after a fault. That time counts toward the fault."""


class Run:
    """A chaos run and its results so far."""

    def __init__(self, hosts: Hosts, connection: Connection, seed: int, store: StoreEngine) -> None:
        self._hosts, self._connection, self._seed = hosts, connection, seed
        self._chance = random.Random(seed)
        self._store = store
        self._injectors = {
            **dict.fromkeys(Kind, Faults(hosts, self._chance, store)),
            **dict.fromkeys(plan.ETCD_FAULTS, EtcdFaults(hosts, self._chance)),
            **dict.fromkeys(plan.MOVES, Moves(hosts, connection, self._chance)),
        }
        self._registers = Registers(connection)
        self._outcomes: list[Outcome] = []
        self._failures: list[str] = []

    def carry_out(self, kinds: Iterable[Kind], *, total: int | None, seconds: float) -> Report:
        """Injects faults until the plan or the time is used up, and then runs the checks."""
        begin = time.monotonic()
        self._registers.start()
        try:
            for number, kind in enumerate(kinds, 1):
                if time.monotonic() - begin > seconds:
                    break
                outcome = self._one(kind)
                self._outcomes.append(outcome)
                say(figures.progress(number, total, outcome))
        except (RuntimeError, WarrenError) as error:
            self._failures.append(str(error))
        finally:
            self._hosts.pull_up()
            self._registers.stop()
        took = time.monotonic() - begin
        if total is not None and len(self._outcomes) < total and not self._failures:
            self._failures.append(f"only {len(self._outcomes)} of {total} in {seconds:.0f} s")
        say("checking")
        self._failures += checks.failures(self._registers, self._connection)
        return Report(
            seed=self._seed,
            store=self._store,
            seconds=took,
            outcomes=tuple(self._outcomes),
            history=self._registers.history,
            errors=dict(self._registers.errors),
            failures=tuple(self._failures),
        )

    def _one(self, kind: Kind) -> Outcome:
        before = wait_healthy(self._connection)
        ready = checks.ready_nodes(self._connection)
        self._registers.next_epoch()
        self._wait_quiet()
        begin = self._injectors[kind].make(kind, before.leader)
        after = wait_healthy(self._connection)
        self._wait_quiet()
        end = time.monotonic()
        self._check_nodes(kind, before.leader, ready)
        answered = self._registers.answered_since(begin)
        return Outcome(
            kind=kind,
            begin=begin,
            end=end,
            next_write=figures.next_write(begin, end, answered),
            without_write=figures.longest_gap(begin, figures.accepted(answered), end),
            slowest_answer=figures.slowest(answered),
            elections=after.term - before.term,
            before=before.leader,
            after=after.leader,
        )

    def _check_nodes(self, kind: Kind, leader: str, ready: set[tuple[str, datetime]]) -> None:
        """Records a failure for each node that was declared down although it was not cut off."""
        cut_off = leader if kind in (*plan.CUTS, Kind.CUT_EXCEPT_ETCD) else ""
        for name, _ in sorted(ready - checks.ready_nodes(self._connection)):
            if name != cut_off:
                fault = f"fault {len(self._outcomes) + 1} ({kind.value})"
                self._failures.append(f"{fault}: the healthy node {name} was declared down")

    def _wait_quiet(self) -> None:
        time.sleep(self._chance.uniform(*QUIET))
