"""Adds the option `--variants`, which divides the contract tests between the gate and a slow suite.

Many contract tests run once for each implementation or version of a component. `first` keeps one
run of each test, and `others` keeps exactly the remaining ones.
"""

from collections.abc import Hashable

import pytest

FAMILIES = (
    ("crun", "runc"),
    ("haproxy3.0", "haproxy2.6"),
    ("keepalived2.3", "keepalived2.2"),
    ("raft", "etcd"),
    ("ranges", "chains", "linear"),
    ("nft", "oldest", "legacy"),
)
"""The parameter values that are variants of each other. Debian 13 uses the first by default."""
_PLACES = {name: (family, rank) for family in FAMILIES for rank, name in enumerate(family)}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--variants", choices=("all", "first", "others"), default="all", help=__doc__)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if (wanted := config.getoption("variants")) == "all":
        return
    best_first = sorted(items, key=lambda item: [rank for _, rank in _variants(item).values()])
    firsts = set({_test_of(item): item for item in reversed(best_first)}.values())
    dropped = [item for item in items if (item in firsts) != (wanted == "first")]
    items[:] = [item for item in items if (item in firsts) == (wanted == "first")]
    config.hook.pytest_deselected(items=dropped)


def _variants(item: pytest.Item) -> dict[str, tuple[tuple[str, ...], int]]:
    """Returns the family and the rank of each parameter whose value is a variant."""
    values = item.callspec.params if hasattr(item, "callspec") else {}
    return {name: _PLACES[x] for name, x in values.items() if isinstance(x, str) and x in _PLACES}


def _test_of(item: pytest.Item) -> Hashable:
    """Returns what the runs of a test with different variants have in common."""
    variants = _variants(item)
    if not variants:
        return item.nodeid
    parameters = [
        (name, variants[name][0] if name in variants else repr(value))
        for name, value in item.callspec.params.items()
    ]
    return item.nodeid.partition("[")[0], *parameters
