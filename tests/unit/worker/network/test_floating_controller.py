"""Tests how the worker handles the failures of keepalived and of the takeover hook.

tests/contract/drivers/network/test_keepalived.py runs the real keepalived.
"""

import os
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.keepalived import config
from warren.drivers.keepalived.config import Election, Instance
from warren.drivers.keepalived.daemon import UNIT, Keepalived
from warren.model.edges import EdgeTable
from warren.model.floating_addresses import FloatingMember
from warren.testing.builders import NOON
from warren.worker.network import floating_addresses

from tests.unit.worker.worker_kit import an_assignment

HELD = Instance(address="127.0.0.1", router_id=1, priority=200)
OWN = FloatingMember(node_id="n1", address="127.0.0.1")


class Node:
    def __init__(self, path: Path, instance: Instance = HELD, own: FloatingMember = OWN) -> None:
        self.calls: list[str] = []
        self.controller = floating_addresses.FloatingAddressController(
            [instance], Keepalived(path, self._control), node_id="n1", now=lambda: NOON
        )
        self.assignment = replace(
            an_assignment(), peers=(), edge=EdgeTable(), floating_members=(own,)
        )
        self.controller.assign(self.assignment)

    async def problem(self, rounds: int = 1) -> str:
        for _ in range(rounds):
            await self.controller.sync()
        return self.controller.current[0].problem

    async def _control(self, *arguments: str) -> None:
        self.calls.append(" ".join(arguments))


@pytest.fixture
def running(tmp_path: Path) -> Path:
    (tmp_path / "vrrp.pid").write_text(f"{os.getpid()}\n")
    return tmp_path


async def test_a_keepalived_that_keeps_stopping_is_a_problem(tmp_path: Path) -> None:
    node = Node(tmp_path)

    assert await node.problem(rounds=3) == ""
    assert "it keeps stopping" in await node.problem()
    assert node.calls == [f"reload-or-restart {UNIT}"] * 4


async def test_a_missing_interface_is_a_problem_and_starts_nothing(tmp_path: Path) -> None:
    node = Node(tmp_path, own=replace(OWN, address="192.0.2.77"))

    assert "no interface has the advertised address 192.0.2.77" in await node.problem()
    assert node.calls == []


async def test_an_older_leader_changes_nothing_and_retirement_stops_it(running: Path) -> None:
    node = Node(running)
    await node.problem(rounds=2)

    node.controller.assign(replace(node.assignment, floating_members=()))
    await node.problem()
    assert node.calls == [f"reload-or-restart {UNIT}"]

    node.controller.assign(replace(node.assignment, floating_members=(), edge=None))
    await node.problem()
    assert node.calls[1:] == [f"stop {UNIT}"]


@pytest.mark.parametrize(
    ("result", "problem"),
    [
        ("success 0", ""),
        ("exit-code 3", "the takeover hook failed with status 3"),
        ("timeout TERM", "the takeover hook timed out"),
    ],
)
async def test_the_hook_is_pending_until_it_has_a_result(
    running: Path, result: str, problem: str
) -> None:
    node = Node(running, replace(HELD, has_hook=True))
    await node.problem(rounds=6)
    assert node.controller.current[0].pending
    assert node.calls[-1] == "--no-block start warren-takeover@127.0.0.1.service"

    (running / "127.0.0.1.hook").write_text(f"{result}\n")

    assert (await node.problem()).partition(";")[0] == problem
    assert not node.controller.current[0].pending


@pytest.mark.parametrize("text", ["", "{}1", "[1]", '[{"address": "192.0.2.1"}]'])
def test_damaged_settings_stop_no_worker(tmp_path: Path, text: str) -> None:
    (tmp_path / "settings").write_text(text)

    assert floating_addresses.load(tmp_path / "settings") == ()


def test_an_address_goes_to_its_interface_or_its_subnet_or_the_link_of_vrrp() -> None:
    interfaces = {"192.0.2.1/24": "eth0", "198.51.100.9/32": "eth0", "198.51.100.1/24": "eth1"}
    wanted = {"192.0.2.9": "bond0", "198.51.100.9": "", "203.0.113.9": ""}
    instances = [replace(HELD, address=each, interface=name) for each, name in wanted.items()]
    election = Election(instances=instances, source="192.0.2.1", peers=(), proxy_penalty=1)

    files = config.render(election, interfaces, Path("/run"), Path("/bin"))

    assert [line.split()[-1] for line in files["release"].splitlines()] == ["bond0", "eth1", "eth0"]
