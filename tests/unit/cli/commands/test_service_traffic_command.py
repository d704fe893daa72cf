"""Tests `warren service traffic`, and the proxies in `warren ps`, against an in-memory manager."""

import json

import pytest

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.calls import deploy_pairs
from tests.unit.cli.command import CliResult, Run


def test_each_pair_has_its_numbers_or_a_reason(warren: Run, manager: InMemoryManager) -> None:
    deploy_pairs(manager)

    assert warren("service", "traffic") == CliResult(
        0,
        "CALLER  CALLEE  PORT       SECURITY   CALLS  SUCCESS  RETRIES  P50  P95    P99    ACTIVE"
        "  MESSAGE\n"
        "api     db      5432/tcp   plaintext  -      -        -        -    -      -      -     "
        "  not measured: db has no proxy\n"
        "web     api     8080/http  mtls       150/s  99.66%   1.5/s    2ms  4.9ms  8.5ms  3     "
        "  ejected: api.1\n",
        "",
    )


def test_an_unmeasured_pair_has_null_numbers(warren: Run, manager: InMemoryManager) -> None:
    deploy_pairs(manager)

    ran = warren("service", "traffic", "--filter", "security=plaintext", "-o", "json")

    (pair,) = json.loads(ran.out)
    assert (pair["measured"], pair["calls_per_second"], pair["total_calls"]) == (False, None, None)


def test_a_node_that_is_not_connected_is_named(warren: Run, manager: InMemoryManager) -> None:
    deploy_pairs(manager)
    node = manager.state.tasks_of("web")[0].node_id
    manager.disconnect(node)

    ran = warren("service", "traffic", "web")

    assert (ran.code, ran.err) == (0, f"{node}: the node is not connected\n")
    assert "not measured: no proxy of web reported it" in ran.out


def test_the_client_waits_for_the_window_before_it_tries_again(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    deploy_pairs(manager)
    monkeypatch.setattr("warren.client.calls.attempts.FIRST_ATTEMPT_TIMEOUT", 0.0)

    ran = warren("service", "traffic")

    assert (ran.code, manager.calls.count("MeasureTraffic")) == (0, 1)


def test_an_empty_list_says_what_to_do(warren: Run) -> None:
    assert "set proxy: true on both" in warren("service", "traffic").err
    assert warren("service", "traffic", "-o", "json") == CliResult(0, "[]\n", "")


@pytest.mark.parametrize(
    ("words", "error"),
    [
        (("shop",), "service shop not found"),
        (("--window", "0s"), "window: must be between 100ms and 1m"),
        (("--window", "30d"), "window: must be between 100ms and 1m"),
    ],
)
def test_bad_input_gets_one_line(warren: Run, words: tuple[str, ...], error: str) -> None:
    assert warren("service", "traffic", *words).err == f"warren: {error}\n"


def test_ps_shows_the_mtls_mode_only_if_a_task_has_a_proxy(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy_pairs(manager)

    header, *rows = warren("ps", "api", "db").out.splitlines()

    assert [row[header.index("MTLS") :].split()[0] for row in rows] == ["permissive", "-"]
    assert "MTLS" not in warren("ps", "db").out
    assert len(warren("ps", "-q", "--filter", "proxy=true").out.split()) == 2
