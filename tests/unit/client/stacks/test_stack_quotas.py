"""Tests the quotas of stacks on an in-memory manager."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from warren.model import manifest
from warren.model.declarations import Ownership
from warren.model.errors import FailedPrecondition
from warren.model.stack_settings import StackQuota
from warren.store.store import Store

from tests.harness.stacks import STACKS, apply

GIB = 2**30
LIMITS = {"resources": {"limits": {"cpus": 0.1, "memory": "1GiB"}}}
WEB = {"name": "shop-web", "image": "web:1", **LIMITS}
JOB = {**WEB, "name": "shop-job", "mode": "job"}


def set_quota(operator, **quota):
    return apply(operator, cluster={"stacks": {**STACKS, "shop": {"quota": quota}}})


def refusal(action):
    with pytest.raises(FailedPrecondition) as refused:
        action()
    return str(refused.value)


def used(client):
    return next(each.used for each in client.get_cluster().quotas if each.stack == "shop")


@pytest.mark.parametrize("dry_run", [False, True])
@pytest.mark.parametrize(
    ("quota", "needed", "limit"),
    [
        ({"tasks": 3}, "4 tasks", "3 tasks"),
        ({"cpus": 0.3}, "0.4 CPUs", "0.3 CPUs"),
        ({"memory": "3GiB"}, "4GiB of memory", "3GiB of memory"),
    ],
)
def test_a_quota_can_be_used_up_but_not_exceeded(operator, quota, needed, limit, dry_run):
    set_quota(operator, **quota)
    apply(operator, services=[{**WEB, "replicas": 2}, {**WEB, "name": "shop-db"}])

    found = refusal(lambda: apply(operator, dry_run=dry_run, services=[{**WEB, "replicas": 3}]))

    assert found == f"shop-web: the stack shop would need {needed}, but its quota is {limit}"


@pytest.mark.parametrize(
    ("keys", "tasks", "gib"),
    [
        (
            {
                "autoscale": {"min": 1, "max": 5, "cpu_percent": 50},
                "resources": {**LIMITS["resources"], "reservations": {"cpus": 0.1}},
            },
            5,
            5,
        ),
        ({"mode": "global"}, 3, 3),
        ({"mode": "global", "placement": {"constraints": ["node.name != m1"]}}, 2, 2),
        ({"job": {"completions": 9, "parallelism": 4}}, 4, 4),
        ({"replicas": 2, "sidecars": [{"name": "side", "image": "side:1", **LIMITS}]}, 2, 4),
        ({"sidecars": [{"name": "init", "image": "side:1", "once": True, **LIMITS}]}, 1, 1),
    ],
)
def test_every_task_that_needs_no_further_request_counts(shop, keys, tasks, gib):
    apply(shop, services=[{**WEB, **keys}])

    assert used(shop) == StackQuota(tasks=tasks, memory=gib * GIB, cpus=round(gib * 0.1, 6))


def test_a_declaration_counts_as_a_whole(operator, shop):
    set_quota(operator, tasks=3)
    owner = Ownership(owner="shop", prune=True)
    apply(shop, owner, services=[{**WEB, "replicas": 3}])

    apply(shop, owner, services=[{**WEB, "name": "shop-a", "replicas": 2}, {**WEB, "replicas": 1}])
    apply(shop, owner, services=[{**WEB, "name": "shop-b", "replicas": 3}])

    assert used(shop).tasks == 3


def test_a_service_must_say_how_much_it_can_use(operator, shop):
    apply(shop, services=[{"name": "shop-old", "image": "old:1"}])
    set_quota(operator, memory="8GiB")
    bare, nightly = {"name": "side", "image": "side:1"}, {"schedule": "@daily"}

    assert [
        refusal(lambda: apply(shop, services=[{**WEB, "sidecars": [bare]}])),
        refusal(
            lambda: apply(shop, services=[{"name": "shop-old", "image": "old:1", "replicas": 2}])
        ),
        refusal(lambda: apply(shop, services=[{**JOB, "job": nightly}])),
    ] == [
        f"{each}, because the stack shop has a quota"
        for each in (
            "shop-web.sidecars[0].resources.limits.memory: is required",
            "shop-old.resources.limits.memory: is required",
            "shop-job.job.concurrency: must be forbid or replace for a scheduled job",
        )
    ]
    assert apply(shop, services=[{"name": "shop-old", "image": "old:2"}]).changed


def test_concurrent_runs_of_a_job_count(operator, shop):
    set_quota(operator, tasks=2)
    apply(shop, services=[{**JOB, "image": "stays-job:1"}])
    shop.run_job("shop-job")
    shop.run_job("shop-job")

    assert refusal(lambda: shop.run_job("shop-job")) == (
        "shop-job: the stack shop would need 3 tasks, but its quota is 2 tasks"
    )


def test_a_lowered_quota_stops_nothing_and_blocks_no_recovery(operator, shop, manager):
    apply(shop, services=[{**WEB, "replicas": 3, "update": {"monitor": "0s"}}])
    small = {**WEB, "resources": {"limits": {"cpus": 0.1, "memory": "512MiB"}}}
    apply(shop, services=[small])

    lowered = set_quota(operator, memory="1GiB")
    assert shop.roll_back_service("shop-web").view.rollout.rollback
    manager.crash(next(t.node_id for t in manager.state.tasks_of("shop-web") if t.node_id != "m1"))
    shop.restart_service("shop-web")
    apply(shop, services=[{**WEB, "image": "web:2"}])

    assert lowered.cluster.warnings == (
        "the stack shop has 1536MiB of memory, above its quota of 1GiB of memory; its tasks keep "
        "running, but it cannot grow",
    )
    assert (used(shop).memory, shop.get_service("shop-web").status.running) == (3 * GIB, 3)


def test_two_applies_cannot_both_take_the_last_part(operator, shop, monkeypatch):
    set_quota(operator, tasks=1)
    commit = Store.commit

    async def slow_commit(self, command, **options):
        """Lets the other request be decided first, unless it has to wait for this one."""
        await asyncio.wait([asyncio.ensure_future(asyncio.Event().wait())], timeout=0.2)
        return await commit(self, command, **options)

    def create(name):
        try:
            return shop.apply_service(*manifest.parse_service({**WEB, "name": name})).changed
        except FailedPrecondition:
            return False

    monkeypatch.setattr(Store, "commit", slow_commit)
    with ThreadPoolExecutor() as pool:
        assert sorted(pool.map(create, ("shop-a", "shop-b"))) == [False, True]
