"""Tests the rules for hosts with Docker, with both backends of the real iptables.

The test creates the chains that Docker would. tests/hosts/host_traits runs the real Docker.
"""

import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.firewall import (
    docker_forwarding,
    firewalls,
    packet_filters,
)
from ansible_collections.warren.core.plugins.module_utils.firewall.docker_forwarding import Docker
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    File,
    Needs,
)

from tests.contract.support import namespaces
from tests.contract.support.namespaces import run

NEEDS = Needs(task_networks=("10.88.0.0/14",))
SCRIPT = docker_forwarding.script(NEEDS.task_networks, keeps_policy=True)


@pytest.fixture(params=["nft", "legacy"], autouse=True)
def backend(
    request: pytest.FixtureRequest,
    private_network: None,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> Iterator[None]:
    namespaces.require("iptables-nft", "iptables-legacy")
    for name in ("iptables", "iptables-restore", "iptables-save"):
        (tmp_path / name).symlink_to(str(shutil.which(f"iptables-{request.param}")))
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    with namespaces.own_network():
        run("iptables -P FORWARD DROP")
        yield


def installed() -> Docker:
    return Docker(run("iptables -S"), SCRIPT, docker_forwarding.UNIT_TEXT, is_enabled=True)


def test_tasks_are_accepted_after_all_other_rules_and_kept_from_containers() -> None:
    run("iptables -N DOCKER-ISOLATION-STAGE-2")
    run("sh", text=SCRIPT)
    run("iptables -A FORWARD -d 192.0.2.1/32 -j DROP")
    repairs = installed().additions(NEEDS)

    run("sh", text=SCRIPT)

    assert list(map(str, repairs)) == ["systemctl start warren-docker-forwarding.service"]
    assert [line for line in run("iptables -S").splitlines() if line.startswith("-A")] == [
        "-A FORWARD -j WARREN-ISOLATION",
        "-A FORWARD -d 192.0.2.1/32 -j DROP",
        "-A FORWARD -j WARREN-FORWARD",
        "-A WARREN-FORWARD -s 10.88.0.0/14 -j ACCEPT",
        "-A WARREN-FORWARD -d 10.88.0.0/14 -j ACCEPT",
        "-A WARREN-ISOLATION -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j RETURN",
        "-A WARREN-ISOLATION -s 10.88.0.0/14 -j DOCKER-ISOLATION-STAGE-2",
    ]
    assert (installed().additions(NEEDS), installed().removals(NEEDS)) == ([], [])


def test_removal_restores_the_chains() -> None:
    before = run("iptables -S")
    run("sh", text=SCRIPT)

    for step in installed().removals(Needs()):
        if isinstance(step, Command) and step.argv[0] == "iptables":
            run(str(step))

    assert run("iptables -S") == before


def test_the_printed_commands_satisfy_the_check() -> None:
    commands = Docker(run("iptables -S")).missing_commands(NEEDS)

    for command in commands:
        run(command)

    assert len(commands) == 2
    assert Docker(run("iptables -S")).missing_commands(NEEDS) == []


def test_preflight_reports_the_policy_only_if_no_known_program_explains_it() -> None:
    assert len(firewalls.foreign_firewalls()) == 1
    assert packet_filters.load()._replace(has_docker=True).gaps(NEEDS) == []


def test_the_links_of_a_border_node_are_accepted_until_it_is_none() -> None:
    needs = NEEDS._replace(border_interface="warren1")
    script = docker_forwarding.script((*needs.task_networks, "warren1"), keeps_policy=True)
    run("iptables -N DOCKER-ISOLATION-STAGE-2")

    run("sh", text=script)

    loaded = installed()._replace(script=script)
    assert (loaded.missing_commands(needs), loaded.additions(needs)) == ([], [])
    assert loaded.removals(needs) == []
    assert loaded.removals(NEEDS)[0] == File(docker_forwarding.SCRIPT, SCRIPT)
