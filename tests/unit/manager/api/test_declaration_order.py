"""Tests that a declaration can move an exclusive resource between objects, in any order."""

import itertools

import pytest
from warren.core.assignments import assignment
from warren.model.errors import FailedPrecondition

from tests.unit.manager.declaration_kit import apply
from tests.unit.manager.manager_kit import a_kit

EXCLUSIVE = {
    "ports": lambda n: [{"target": 80, "published": 8080 + n}],
    "routes": lambda n: [{"host": f"site{n}.example", "tls": "off"}],
    "aliases": lambda n: [f"alias{n}"],
}


def service(**keys):
    return {"image": "shop:1", "stack": "shop", "ports": [{"target": 80}], **keys}


@pytest.mark.parametrize("key", EXCLUSIVE)
async def test_a_service_is_renamed_under_prune(key):
    manifest = service(**{key: EXCLUSIVE[key](1)})
    async with a_kit() as kit:
        await apply(kit, services={"shop": manifest}, owner="shop", prune=True)

        await apply(kit, services={"store": manifest}, owner="shop", prune=True)

        old, new = kit.state.services["shop"], kit.state.services["store"]
        assert (old.removing, getattr(new.spec, key)) == (True, getattr(old.spec, key))


async def test_nodes_send_a_renamed_services_port_to_the_new_service_only():
    manifest = service(ports=EXCLUSIVE["ports"](1))
    async with a_kit() as kit:
        await apply(kit, services={"shop": manifest}, owner="shop")
        before = assignment.build(kit.state)
        await apply(kit, services={"store": manifest}, owner="shop", prune=True)

        traffic = assignment.advance(before, kit.state).services

    assert {name: each.ports[0].published for name, each in traffic.items()} == {
        "shop": 0,
        "store": 8081,
    }


@pytest.mark.parametrize("key", EXCLUSIVE)
@pytest.mark.parametrize("order", list(itertools.permutations(range(3)))[1:])
async def test_services_swap_exclusive_resources_in_one_log_entry(key, order):
    def services(numbers):
        return {
            name: service(**{key: EXCLUSIVE[key](n)})
            for name, n in zip("abc", numbers, strict=True)
        }

    async with a_kit() as kit:
        await apply(kit, services=services(range(3)))
        before = kit.state

        planned = await apply(kit, services=services(order), dry_run=True)
        applied = await apply(kit, services=services(order))

        old = [before.services[name].spec for name in "abc"]
        new = [kit.state.services[name] for name in "abc"]
        assert [getattr(each.spec, key) for each in new] == [getattr(old[n], key) for n in order]
        assert [each.before for each in applied.services] == old
        assert [each.changes for each in planned.services] == [e.changes for e in applied.services]
        assert [each.revision for each in new] == [1, 1, 1]
        assert kit.state.index == before.index + 1


async def test_a_service_and_a_route_object_swap_their_hosts():
    def both(first, second):
        return {
            "services": {"web": service(routes=[{"host": first, "tls": "off"}])},
            "routes": {"www": {"host": second, "tls": "off", "redirect": "http://other.example"}},
        }

    async with a_kit() as kit:
        await apply(kit, **both("a.example", "b.example"))

        applied = await apply(kit, **both("b.example", "a.example"))

        assert kit.state.holder_of_route("b.example/") == "web"
        assert kit.state.routes["www"].spec.host == "a.example"
        assert [(c.before, c.after) for c in applied.routes[0].changes] == [
            ("b.example", "a.example")
        ]


async def test_a_volume_moves_to_a_service_further_up():
    mounts = [{"source": "data", "target": "/data"}]
    async with a_kit() as kit:
        await apply(
            kit, volumes={"data": {}}, services={"a": service(), "b": service(mounts=mounts)}
        )

        await apply(kit, services={"a": service(mounts=mounts), "b": service(mounts=[])})

        assert [len(kit.state.services[name].spec.mounts) for name in "ab"] == [1, 0]


@pytest.mark.parametrize("after", [{"proxy": service()}, {"web": service()}])
async def test_a_node_becomes_an_edge_node_while_a_service_gives_up_port_80(after):
    async with a_kit() as kit:
        proxy = service(ports=[{"target": 80, "published": 80}])
        await apply(kit, services={"proxy": proxy}, owner="shop")

        await apply(kit, nodes={"m1": {"edge": True}}, services=after, owner="shop", prune=True)

        assert kit.state.nodes["m1"].spec.edge


async def test_a_real_conflict_is_rejected_and_changes_nothing():
    one, two = (service(ports=EXCLUSIVE["ports"](n)) for n in (1, 2))
    async with a_kit() as kit:
        await apply(kit, services={"a": one, "b": two})
        before = kit.state

        with pytest.raises(
            FailedPrecondition, match=r"^a\.ports.*8082/tcp is already published by service b"
        ):
            await apply(kit, services={"a": two, "b": two})

        assert kit.state is before


@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize("order", [("shop", "migrate"), ("migrate", "shop")])
async def test_the_plan_of_a_rollout_knows_a_hook_job_that_is_declared_with_it(when, order):
    manifests = {
        "shop": service(image="shop:2", update={when: {"job": "migrate"}}),
        "migrate": {"image": "shop:2", "mode": "job"},
    }
    async with a_kit() as kit:
        await apply(kit, services={"shop": service()})

        alone = await apply(kit, services={"shop": manifests["shop"]}, dry_run=True)
        both = await apply(kit, services={name: manifests[name] for name in order}, dry_run=True)

    assert "job migrate not found" in str(alone)
    assert "job migrate not found" not in str(both)
