"""Tests the warnings about full networks, and adding and removing extra task networks."""

from dataclasses import replace

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.cluster import ClusterApi
from warren.manager.authorization import ROOT
from warren.model import manifest
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.nodes import Node
from warren.model.views import ClusterView, NetworkUsage
from warren.state import versions
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AddNode, Command, PutClusterSpec, Rejected
from warren.testing.builders import a_condition, a_node, a_service

from tests.unit.manager.api.test_membership import a_request, a_token, join, refusal
from tests.unit.manager.manager_kit import M1, Kit, a_cluster_state, a_kit

EXTRA = "10.96.0.0/23"
PATH = "cluster.extra_task_networks"
REMEDY = (
    "add a network to warren_cluster_extra_task_networks and run site.yml, or use "
    "warren cluster update --extra-task-networks"
)
W2 = a_node("w2")
IN_EXTRA = replace(W2, mesh=replace(W2.mesh, subnet="10.96.1.0/24"))
OLDER = replace(W2, description=replace(W2.description, warren="0.2.0"))


def a_cluster(*nodes: Node, services: int = 0, **settings: object) -> ClusterState:
    """Returns a cluster of m1 and `nodes`. By default, m1 fills the task network."""
    state = a_cluster_state(
        nodes=[M1, *nodes], services=[a_service(f"s{number}") for number in range(services)]
    )
    assert state.cluster is not None
    spec = replace(state.cluster.spec, **{"task_network": "10.88.1.0/24", **settings})  # type: ignore[arg-type]
    return replace(state, cluster=replace(state.cluster, spec=spec))


async def set_networks(kit: Kit, *networks: str, dry_run: bool = False) -> bool:
    spec, given = manifest.parse_cluster({"extra_task_networks": list(networks)})
    request = warren_pb2.ApplyClusterRequest(
        spec=convert.to_message(spec), fields=given, dry_run=dry_run
    )
    return (await ClusterApi(kit.context).apply_cluster(request, ROOT)).changed


async def view_of(state: ClusterState) -> ClusterView:
    async with a_kit(state) as kit:
        answer = await ClusterApi(kit.context).get_cluster(warren_pb2.GetClusterRequest(), ROOT)
    return convert.from_message(answer, ClusterView)


async def test_a_full_cluster_admits_nodes_again_after_a_network_is_added() -> None:
    async with a_kit(a_cluster()) as kit:
        token = await a_token(kit)
        requests = [a_request(token, f"w{n}", routes_extra_task_networks=True) for n in range(4)]
        full = await refusal(kit, requests[0])

        await set_networks(kit, EXTRA, "10.20.0.0/24")
        subnets = [(await join(kit, request)).node.mesh.subnet for request in requests[:3]]
        full_again = await refusal(kit, requests[3])

    prefix = "FailedPrecondition: task_network 10.88.1.0/24"
    assert full == f"{prefix} is full: 1 nodes have a /24; {REMEDY}"
    assert subnets == ["10.96.0.0/24", "10.96.1.0/24", "10.20.0.0/24"]
    assert full_again == f"{prefix} + {EXTRA} + 10.20.0.0/24 is full: 4 nodes have a /24; {REMEDY}"


@pytest.mark.parametrize("dry_run", [False, True])
@pytest.mark.parametrize(
    ("networks", "message"),
    [
        (["10.88.0.0/16"], "10.88.0.0/16 overlaps task_network 10.88.1.0/24"),
        (["10.86.4.0/24"], "10.86.4.0/24 overlaps mesh_network 10.86.0.0/16"),
        (["10.92.0.0/14"], "10.92.0.0/14 overlaps vip_network 10.92.0.0/16"),
        ([EXTRA, EXTRA], f"{EXTRA} overlaps extra_task_networks {EXTRA}"),
        (["10.96.0.0/25"], "10.96.0.0/25 is smaller than the subnet of one node, which is a /24"),
        (["169.254.8.0/24"], "169.254.8.0/24 overlaps the reserved network 169.254.0.0/16"),
        (["192.0.0.0/16"], "192.0.0.0/16 contains the address 192.0.2.1 of node m1"),
    ],
)
async def test_an_unusable_network_is_rejected(
    networks: list[str], message: str, *, dry_run: bool
) -> None:
    async with a_kit(a_cluster()) as kit:
        with pytest.raises(WarrenError) as refused:
            await set_networks(kit, *networks, dry_run=dry_run)

    assert (str(refused.value), kit.log.entries) == (f"{PATH}: {message}", [])


async def test_only_an_unused_network_can_be_removed() -> None:
    async with a_kit(a_cluster(IN_EXTRA, extra_task_networks=(EXTRA, "10.20.0.0/24"))) as kit:
        with pytest.raises(FailedPrecondition) as refused:
            await set_networks(kit, "10.20.0.0/24", dry_run=True)

        assert await set_networks(kit, EXTRA)

    assert str(refused.value) == (
        f"{PATH}: {EXTRA} cannot be removed, because it contains the task subnets of w2; keep it "
        "in the list, or remove these nodes first"
    )


def test_of_a_concurrent_join_and_removal_only_the_first_is_applied() -> None:
    state = a_cluster(extra_task_networks=(EXTRA,))
    assert state.cluster is not None
    joining = AddNode(node=IN_EXTRA, extra_task_network=EXTRA)
    spec = replace(state.cluster.spec, extra_task_networks=())
    removal = PutClusterSpec(spec=spec, expected_version=state.cluster.version)

    orders: list[tuple[Command, Command]] = [(joining, removal), (removal, joining)]
    outcomes = [apply(apply(state, a)[0], b)[1] for a, b in orders]

    assert [each.message for each in outcomes if isinstance(each, Rejected)] == [
        f"a node has a subnet in task network {EXTRA}",
        f"task network {EXTRA} was removed",
    ]
    assert versions.version_of(joining) == 6


async def test_older_managers_prevent_adding_a_network_even_in_a_dry_run() -> None:
    async with a_kit(a_cluster()) as kit:
        kit.log.known_version = 5

        assert not await set_networks(kit)
        with pytest.raises(FailedPrecondition, match="not all managers have been upgraded yet"):
            await set_networks(kit, EXTRA, dry_run=True)


async def test_older_agents_prevent_adding_a_network() -> None:
    async with a_kit(a_cluster(OLDER)) as kit:
        with pytest.raises(FailedPrecondition, match="the agents of w2 are too old"):
            await set_networks(kit, EXTRA)

    async with a_kit(a_cluster(replace(OLDER, conditions=(a_condition("mesh"),)))) as kit:
        assert await set_networks(kit, EXTRA)


async def test_an_older_agent_cannot_join_a_cluster_with_an_extra_network() -> None:
    async with a_kit(a_cluster(extra_task_networks=(EXTRA,))) as kit:
        assert await refusal(kit, a_request(await a_token(kit))) == (
            "FailedPrecondition: cluster warren has extra_task_networks, which the agent of w1 "
            "does not support: upgrade the agent, and join again"
        )


async def test_a_downgraded_agent_is_reported() -> None:
    view = await view_of(a_cluster(OLDER, extra_task_networks=(EXTRA,)))

    assert view.network_warnings == (
        "the agents of w2 are too old for extra_task_networks, so their traffic to and from tasks "
        "in these networks can fail; run upgrade.yml",
    )


async def test_the_view_has_the_usage_of_each_network() -> None:
    view = await view_of(a_cluster(IN_EXTRA, services=1, extra_task_networks=(EXTRA,)))

    assert view.networks == (
        NetworkUsage(network="mesh", used=2, capacity=65534),
        NetworkUsage(network="task", used=2, capacity=3),
        NetworkUsage(network="vip", used=1, capacity=65534),
    )
    assert view.network_warnings == ()


async def test_warnings_begin_at_80_percent() -> None:
    nodes = [a_node(f"w{number}") for number in (2, 3, 4)]
    settings = {"task_network": "10.88.0.0/22", "extra_task_networks": ("10.88.4.0/24",)}
    small = {"mesh_network": "10.86.0.0/29", "vip_network": "10.92.0.0/30"}

    view = await view_of(a_cluster(*nodes, services=2, **settings, **small))

    assert view.network_warnings == (
        f"task_network is nearly full: 4 of 5 node subnets are in use; {REMEDY}",
        "vip_network is full: 2 of 2 virtual IPs are in use; remove unused services, because this "
        "network cannot be enlarged",
    )
