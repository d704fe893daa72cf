"""The seeded plan of a soak test's faults."""

from itertools import islice

from tests.faults.soak import plan
from tests.faults.soak.plan import Fault, Kind


def rounds(count: int, seed: int = 1) -> list[Fault]:
    faults = plan.faults(seed, ("m1", "m2", "m3", "w1", "w2"), spared=("m1", "w1"))
    return list(islice(faults, count * len(Kind)))


def test_the_seed_determines_the_plan() -> None:
    assert rounds(2) == rounds(2) != rounds(2, seed=2)


def test_three_rounds_cut_the_power_of_every_host_that_is_not_spared() -> None:
    assert sorted(f.host for f in rounds(3) if f.kind is Kind.POWER_CUT) == ["m2", "m3", "w2"]


def test_no_fault_ends_a_daemon_of_a_spared_host() -> None:
    kinds = {fault.kind for fault in rounds(20) if fault.host in ("m1", "w1")}

    assert kinds == {Kind.WORKER_FROZEN, Kind.TASK_KILLED}
