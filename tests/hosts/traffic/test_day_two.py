"""Tests that no request fails at 500 a second while a host is upgraded, removed or replaced.

Clients connect to the other hosts, as they would behind a load balancer. The affected host runs
tasks that serve them.
"""

import subprocess
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest
import yaml
from warren.client.client import Client
from warren.model.nodes import Availability, Node, NodeState

from tests.harness.commands import changed_hosts
from tests.harness.fleet import fleets
from tests.harness.shared import FLEET
from tests.hosts.support.packages import OFFER_UPGRADE
from tests.hosts.support.web_load import Loaded, Scale, all_nodes, image, loaded, scale, web

Fleet = Callable[..., str]
Playbook = Callable[..., subprocess.CompletedProcess[str]]
SPARE = "w5"
CONFIRMED = ("-e", "warren_reset_confirm=yes")


@pytest.fixture(params=["worker", "leader"])
def name(request: pytest.FixtureRequest, client: Client, web: object, scale: Scale) -> str:
    """Returns the name of a node that runs a task of the service."""
    name = "w2" if request.param == "worker" else client.get_cluster().leader
    assert name in scale(5).node_names
    return name


@pytest.fixture
def spare(fleet: Fleet) -> Iterator[str]:
    """Yields the address of a host that is not in a cluster."""
    fleet("up", "--names", SPARE)
    yield fleets.existing(FLEET).host(SPARE).address
    fleet("stop", SPARE)


def test_the_operating_system_is_upgraded(
    name: str, loaded: Loaded, playbook: Playbook, fleet: Fleet, client: Client
) -> None:
    upgrade = partial(changes, playbook, "upgrade-os.yml", "--limit", name)
    version = partial(fleet, "ssh", name, "dpkg-query --show probe")
    boot = partial(fleet, "ssh", name, "systemctl show -p UserspaceTimestamp --value")
    fleet("ssh", name, OFFER_UPGRADE)
    before = boot()
    assert upgrade("--check", "--diff")
    assert (version(), boot()) == ("probe\t1\n", before)

    with loaded(without=name) as report:
        assert upgrade()

    assert report.failures == [], report
    assert version() == "probe\t2\n"
    assert boot() != before
    assert takes_tasks(nodes(client)[name])
    assert not upgrade()
    fleet("ssh", name, "dpkg --purge probe; rm -r /srv/packages /etc/apt/sources.list.d/probe.list")


def test_a_node_is_removed_and_joins_again(
    name: str, loaded: Loaded, playbook: Playbook, client: Client
) -> None:
    remove = partial(changes, playbook, "remove-node.yml", "--limit", name, *CONFIRMED)
    assert remove("--check", "--diff")
    assert takes_tasks(nodes(client)[name])

    with loaded(without=name) as report:
        assert remove()
        assert name not in nodes(client)
        assert not remove()
        assert changes(playbook, "site.yml", "--limit", name)

    assert report.failures == [], report
    assert takes_tasks(nodes(client)[name])


def test_a_node_is_replaced_by_another_host_and_by_its_own_again(
    name: str,
    spare: str,
    loaded: Loaded,
    playbook: Playbook,
    client: Client,
    addresses: dict[str, str],
    tmp_path: Path,
) -> None:
    before = nodes(client)[name]
    reports = []
    for new, old in ((spare, addresses[name]), (addresses[name], spare)):
        hosts = {name: {"ansible_host": new}, "old": {"ansible_host": old}}
        (tmp_path / "hosts.yml").write_text(yaml.safe_dump({"warren_workers": {"hosts": hosts}}))
        play = partial(changes, playbook, "-i", str(tmp_path / "hosts.yml"))
        replace = partial(play, "replace-node.yml", "--limit", name)
        assert replace("--check", "--diff")
        assert nodes(client)[name].id == before.id

        with loaded(without=name) as report:
            assert replace()
            assert play("remove-node.yml", "--limit", "old", *CONFIRMED)

        reports.append(report)
        after = nodes(client)[name]
        assert after.id != before.id
        assert (after.spec, after.status.state) == (before.spec, NodeState.READY)
        assert not replace()
        before = after

    # Failing earlier would leave the node on the spare host, and break all later tests.
    assert not any(report.failures for report in reports), "\n".join(map(str, reports))


def changes(playbook: Playbook, *arguments: str) -> bool:
    """Runs a playbook that must succeed, and returns True if it reported a change."""
    done = playbook(*arguments)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    return any(changed_hosts(done.stdout).values())


def nodes(client: Client) -> dict[str, Node]:
    return {view.node.spec.name: view.node for view in client.list_nodes()}


def takes_tasks(node: Node) -> bool:
    return (node.spec.availability, node.status.state) == (Availability.ACTIVE, NodeState.READY)
