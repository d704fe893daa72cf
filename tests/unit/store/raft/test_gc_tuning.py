"""Tests which objects the cyclic garbage collector traverses."""

import gc
import threading
from collections.abc import Iterator

import pytest
from warren.store.raft import gc_tuning


@pytest.fixture(autouse=True)
def as_before() -> Iterator[None]:
    """Restores the garbage collector's settings, which are process-wide."""
    yield
    gc_tuning.restore_defaults()


def test_objects_created_in_the_context_are_not_traversed_later() -> None:
    with gc_tuning.frozen_allocations():
        made = [[number] for number in range(1000)]

    assert gc.get_freeze_count() >= len(made)
    assert gc.isenabled()


def test_survivors_of_a_long_collection_are_frozen(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gc_tuning, "LONG_COLLECTION", 0.0)
    gc_tuning.enable_short_collections()
    before = gc.get_freeze_count()
    survivors = [[number] for number in range(1000)]

    gc.collect()

    assert gc.get_freeze_count() - before >= len(survivors)


def test_a_short_collection_freezes_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gc_tuning, "LONG_COLLECTION", 60.0)
    gc_tuning.enable_short_collections()
    before = gc.get_freeze_count()

    gc.collect()

    assert gc.get_freeze_count() == before


def test_a_collection_that_only_waits_for_the_cpu_freezes_nothing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Every freeze leaks the cycles that are alive, so a busy host must not cause any."""

    class Descheduled:
        def __del__(self) -> None:
            threading.Event().wait(2 * gc_tuning.LONG_COLLECTION)

    monkeypatch.setattr(gc_tuning, "LONG_COLLECTION", 0.05)
    gc_tuning.enable_short_collections()
    gc.freeze()
    before = gc.get_freeze_count()
    alive = [[number] for number in range(1000)]
    garbage = Descheduled()
    garbage.cycle = garbage
    del garbage

    gc.collect()

    assert gc.get_freeze_count() < before + len(alive) // 2


def test_the_default_settings_can_be_restored() -> None:
    before = gc.get_threshold(), list(gc.callbacks)
    gc_tuning.enable_short_collections()
    with gc_tuning.frozen_allocations():
        pass

    gc_tuning.restore_defaults()

    assert (gc.get_threshold(), list(gc.callbacks)) == before
    assert gc.get_freeze_count() < 1000
