"""Tests that users' changes and the autoscaler's steps do not undo each other, and bad input."""

from dataclasses import replace

import pytest
from warren.core.rollouts import starts
from warren.model.autoscaling import ScalingStep
from warren.model.errors import Conflict, InvalidInput
from warren.state.commands import PutService, ScaleService
from warren.testing.builders import NOON

from tests.unit.manager.declaration_kit import apply
from tests.unit.manager.manager_kit import a_kit

POLICY = {"min": 2, "max": 8, "cpu_percent": 50}
PLAIN = {"image": "web:1", "resources": {"limits": {"cpus": 1}}}
WEB = {**PLAIN, "autoscale": POLICY}
QUERY = {"url": "http://prometheus.example", "query": "up", "target": 1}


def a_step(kit, replicas):
    service = kit.state.services["web"]
    step = ScalingStep(
        at=NOON, from_replicas=service.spec.replicas, to_replicas=replicas, reason=""
    )
    return ScaleService(name="web", expected_version=service.version, step=step)


async def scaled_to(kit, replicas, web=WEB):
    await apply(kit, services={"web": web}, owner="shop")
    await kit.context.store.commit(a_step(kit, replicas))


def count(kit):
    return kit.state.services["web"].spec.replicas


@pytest.mark.parametrize(
    ("replicas", "first"), [({}, 2), ({"replicas": 3}, 3), ({"replicas": 9}, 8)]
)
async def test_replicas_is_only_the_initial_count(replicas, first):
    async with a_kit() as kit:
        await apply(kit, services={"web": WEB | replicas})
        created = kit.state.services["web"]
        await kit.context.store.commit(a_step(kit, 5))

        answers = [await apply(kit, services={"web": WEB | replicas}, dry_run=d) for d in (1, 0)]

        after = kit.state.services["web"]
        assert [each.changed for each in answers] == [False, False]
        assert (created.spec.replicas, after.spec.replicas) == (first, 5)
        assert (after.version, after.provenance) == (created.version, created.provenance)


@pytest.mark.parametrize(
    ("change", "replicas"),
    [
        ({"image": "web:2"}, 5),
        ({"autoscale": POLICY | {"max": 3}}, 3),
        ({"autoscale": POLICY | {"min": 7}}, 7),
        ({"autoscale": None}, 5),
        ({"autoscale": {}, "replicas": 1}, 1),
        ({"replicas": 0}, 0),
    ],
)
async def test_a_dry_run_shows_the_count_that_a_change_leaves(change, replicas):
    async with a_kit() as kit:
        await scaled_to(kit, 5)

        (predicted,) = (await apply(kit, services={"web": change}, dry_run=True)).services
        await apply(kit, services={"web": change})

        shown = [each.after for each in predicted.changes if each.path == "replicas"]
        assert (count(kit), shown) == (replicas, [] if replicas == 5 else [str(replicas)])


async def test_adding_autoscale_keeps_the_count_and_replicas_is_no_dropped_key():
    async with a_kit() as kit:
        await apply(kit, services={"web": PLAIN | {"replicas": 6}}, owner="shop")

        applied = await apply(kit, services={"web": WEB}, owner="shop")
        pruned = await apply(kit, services={"web": WEB}, owner="shop", prune_keys=True)

        assert (count(kit), applied.undeclared_keys, pruned.changed) == (6, (), False)


@pytest.mark.parametrize(
    ("change", "replicas"), [({"image": "web:2"}, 0), ({"replicas": 5}, 5), (WEB, 2)]
)
async def test_a_suspended_service_resumes_by_a_count_or_its_manifest(change, replicas):
    async with a_kit() as kit:
        await scaled_to(kit, 5)
        await apply(kit, services={"web": {"replicas": 0}})

        await apply(kit, services={"web": change})

        assert count(kit) == replicas


async def test_a_change_that_was_decided_before_a_step_does_not_undo_it():
    async with a_kit() as kit:
        await apply(kit, services={"web": WEB})
        await apply(kit, services={"web": {"image": "web:2"}})
        seen = kit.state.services["web"]
        await kit.context.store.commit(a_step(kit, 5))

        await kit.context.store.commit(
            starts.rollback_command(
                seen, 1, expected_version=seen.version, new_id="a", by="ann", now=NOON
            )
        )
        seen = kit.state.services["web"]
        await kit.context.store.commit(a_step(kit, 6))
        spec = replace(seen.spec, labels={"a": "b"})
        await kit.context.store.commit(
            PutService(spec=spec, expected_version=seen.version, now=NOON)
        )

        assert (seen.spec.image, seen.spec.replicas, count(kit)) == ("web:1", 5, 6)


async def test_a_step_that_was_decided_before_a_change_or_another_step_is_rejected():
    async with a_kit() as kit:
        await apply(kit, services={"web": WEB})
        before_change = a_step(kit, 5)
        await apply(kit, services={"web": {"labels": {"a": "b"}}})
        before_step = a_step(kit, 5)

        with pytest.raises(Conflict):
            await kit.context.store.commit(before_change)
        await kit.context.store.commit(a_step(kit, 3))
        with pytest.raises(Conflict):
            await kit.context.store.commit(before_step)


async def test_a_standalone_route_of_the_same_declaration_counts():
    web = {**PLAIN, "ports": [{"target": 80}], "autoscale": {"max": 3, "requests_per_second": 9}}
    route = {"host": "shop.example", "tls": "off", "service": "web"}
    async with a_kit() as kit:
        assert (await apply(kit, services={"web": web}, routes={"www": route})).changed


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"autoscale": POLICY | {"min": 9}}, "autoscale.min: 9 is above max, which is 8"),
        ({"autoscale": POLICY | {"min": 0}}, "autoscale.min: 0 is not between 1 and 10000"),
        ({"autoscale": {"cpu_percent": 50}}, "autoscale.max: is required"),
        ({"autoscale": {"max": 3}}, "autoscale: has no target: set cpu_percent, memory_percent"),
        ({"mode": "global"}, "autoscale: is only valid in replicated mode, but the mode is global"),
        ({"mode": "job"}, "autoscale: is only valid in replicated mode, but the mode is job"),
        ({"resources": None}, "autoscale.cpu_percent: needs resources.reservations.cpus or"),
        (
            {"autoscale": {"max": 3, "memory_percent": 50}},
            "autoscale.memory_percent: needs resources.reservations.memory or",
        ),
        (
            {"autoscale": POLICY | {"cpu_percent": 95}},
            "autoscale.cpu_percent: 95 would never add a task: resources.limits.cpus holds",
        ),
        (
            {"autoscale": {"max": 3, "requests_per_second": 5}},
            "autoscale.requests_per_second: counts requests at the ingress, but the service has no",
        ),
        (
            {"autoscale": {"max": 3, "prometheus": QUERY | {"target": 0}}},
            "autoscale.prometheus.target: 0 is not above 0",
        ),
        (
            {"autoscale": POLICY | {"scale_down_window": "2h"}},
            "autoscale.scale_down_window: 2h is longer than 1h",
        ),
        (
            {"autoscale": POLICY | {"min": 1}, "mounts": [{"source": "data", "target": "/data"}]},
            "mounts[0].source: volume data is not shared, so it allows only one writer, but "
            "autoscale.max is 8",
        ),
        (
            {"replicas": 5, "update": {"order": "stop_first", "min_healthy": 2}},
            "update.min_healthy: 2 of 2 allows no task to stop",
        ),
    ],
)
async def test_bad_input_is_refused_with_its_path(keys, message):
    async with a_kit() as kit:
        with pytest.raises(InvalidInput) as refusal:
            await apply(kit, services={"web": WEB | keys}, volumes={"data": {}})

        assert str(refusal.value).startswith(f"web.{message}")
        assert not kit.state.services
