"""Tests the effects that the simulation of the leader has no model for, and the verdict."""

from dataclasses import replace
from datetime import timedelta
from unittest import mock

import pytest
from warren.core.base import decisions
from warren.core.outage_plans import domains, simulation
from warren.core.outage_plans.effects import ControlPlane, EffectFinder
from warren.core.outage_plans.planner import OutagePlanner
from warren.model import manifest
from warren.model.backups import BackupPolicy, BackupRun, BackupStatus, Snapshot
from warren.model.errors import WarrenError
from warren.model.nodes import NodeRole
from warren.model.outage_plans import Impact
from warren.model.pushed_images import PushedImage
from warren.model.routes import NamedRoute
from warren.model.services import Placement
from warren.model.stores import EtcdEndpointView, EtcdView
from warren.model.tasks import Health
from warren.state.apply import apply
from warren.state.commands import PutService
from warren.testing.builders import (
    NOON,
    a_floating_node,
    a_job,
    a_node,
    a_run,
    a_run_task,
    a_service,
    a_state,
    a_task,
    a_volume,
    an_update,
)

NOW = NOON + timedelta(hours=3)
MANAGER = a_node("m1", number=100, roles=(NodeRole.MANAGER,))
W1, W2, W3 = (a_node(f"w{n}", labels={"zone": zone}) for n, zone in enumerate("aab", 1))
ON_W1 = {"constraints": ["node.name == w1"]}
ROUTE = NamedRoute(name="www", host="shop.example", service="web")
DIGEST = "sha256:" + "1" * 64


def a_cluster(*services, nodes=(W1, W2, W3), **content):
    state = a_state(nodes=(MANAGER, *nodes), **content)
    for each in services:
        spec, _ = manifest.parse_service({"image": "app:1", **each})
        state, _ = apply(state, PutService(spec=spec, expected_version=0, now=NOON))
    return state


def plan(state, *nodes, label="", each="", fail_on=Impact.DOWN, ignore=(), **control):
    finished = simulation.finish_rollouts(state.fork(), NOW)
    planner = decisions.complete(OutagePlanner.of(finished, ControlPlane(**control), NOW))
    chosen = domains.select(state, nodes=nodes, label=label, each=each)
    return decisions.complete(planner.plan(state, chosen, fail_on, ignore))


def effects(state, *nodes, **options):
    (outage,) = plan(state, *nodes, **options).outages
    return [f"{each.impact.value} {each.subject}: {each.message}" for each in outage.effects]


def memory(amount):
    return {"resources": {"reservations": {"memory": amount}}}


def test_each_cause_is_named_with_its_own_remedy():
    state = a_cluster(
        {"name": "big", "replicas": 3, **memory("3GiB")},
        {"name": "db", "mounts": [{"source": "data", "target": "/data"}]},
        {"name": "pinned", "placement": ON_W1},
        {"name": "shop", "replicas": 3, "depends_on": ["db"]},
        {"name": "agent", "mode": "global"},
        {"name": "report", "mode": "job", "placement": ON_W1},
        volumes=[a_volume("data", node="w1")],
    )

    (outage,) = plan(state, "w1").outages

    assert [(e.impact.value, e.subject, e.message, e.remedy[:26]) for e in outage.effects] == [
        (
            "down",
            "service db",
            "0 of 1 ready: volume data is on w1; it is a dependency of shop",
            "replicate its data with a ",
        ),
        (
            "down",
            "service pinned",
            "0 of 1 ready: no suitable node (4 nodes): 2 do not meet node.name == w1, "
            "1 is not ready, 1 is not a worker",
            "add a node that meets its ",
        ),
        (
            "degraded",
            "volume data",
            "stranded on w1; it has no scheduled backup",
            "set the backup of volume d",
        ),
        (
            "degraded",
            "service big",
            "2 of 3 ready: no suitable node (4 nodes): 2 have less than 3 GiB of memory free, "
            "1 is not ready, 1 is not a worker",
            "add a node, lower reservat",
        ),
        (
            "degraded",
            "job report",
            "its runs cannot start: only w1 can run it",
            "add a node that meets its ",
        ),
    ]
    assert (outage.replaced_tasks, outage.intact) == (1, ("quorum",))


def test_a_service_that_loses_its_room_to_another_is_listed():
    state = a_cluster(
        {"name": "api", "priority": "high", "preempts": True, **memory("3GiB")},
        {"name": "batch", "priority": "low", **memory("3GiB")},
        nodes=(W1, W2),
    )

    found = [line.partition(":")[0] for line in effects(state, "w1")]

    assert found == ["down service batch", "interrupted service api"]


def test_if_room_is_short_every_service_that_may_lose_the_race_is_listed():
    state = a_cluster({"name": "a", **memory("3GiB")}, {"name": "b", **memory("3GiB")})

    found = effects(state, label="zone=a")

    assert [line.partition(":")[0] for line in found] == ["down service a", "down service b"]
    assert all(line.endswith("which nodes are marked as down first") for line in found)


def test_a_stranded_volume_has_the_age_of_the_backup_that_restores_it():
    snapshot = Snapshot(id="s", created_at=NOON)
    status = BackupStatus(backed_up=BackupRun(id="r", started_at=NOON, snapshot=snapshot))
    dump = a_volume("dump", node="w2", backup=BackupPolicy(target="s3", copy_of="data"))
    new = a_volume("new", node="w1", backup=BackupPolicy(target="s3"))
    shared = a_volume("shared", driver="nfs", options={"server": "192.0.2.1", "path": "/srv"})
    volumes = [a_volume("data", node="w1"), replace(dump, backups=status), new, shared]

    (outage,) = plan(a_cluster(volumes=volumes), "w1").outages

    assert [(e.impact.value, e.name, e.message, e.backed_up_at) for e in outage.effects] == [
        (
            "down",
            "shared",
            "its NFS server 192.0.2.1 is lost, so its tasks hang; it has no scheduled backup",
            None,
        ),
        ("degraded", "data", "stranded on w1; its last backup is 3h old", NOON),
        ("degraded", "new", "stranded on w1; no backup has succeeded yet", None),
    ]


def test_a_task_starts_without_a_holder_only_where_its_image_runs():
    state = a_cluster({"name": "a", "replicas": 3}, {"name": "b", "placement": {"pack": True}})
    services = {}
    for name, digest in (("a", DIGEST), ("b", DIGEST.replace("1", "2"))):
        image = PushedImage(digest=digest, names=(name,), holders=("w1",), pushed_at=NOON)
        spec = replace(state.services[name].spec, image=f"{name}@{digest}", pushed=True)
        services[name] = replace(state.services[name], spec=spec)
        state = replace(state, images={**state.images, digest: image})

    found = effects(replace(state, services=services), "w1")

    assert found == [
        "down service b: 0 of 1 ready: no copy of image b remains",
        "degraded image a: its only copies are on w1",
        "degraded image b: its only copies are on w1",
    ]


MANAGERS = [replace(n, spec=replace(n.spec, roles=tuple(NodeRole))) for n in (W1, W2)]
ETCD = EtcdView(
    prefix="/",
    endpoints=tuple(
        EtcdEndpointView(endpoint=f"https://{host}:2379") for host in ("192.0.2.3", "W2", "etcd")
    ),
)


@pytest.mark.parametrize(
    ("lost", "control", "left"),
    [
        (["w1"], {}, ""),
        (["w1", "w2"], {}, "1 of 3 managers remain, and it takes 2"),
        (["w1"], {"unreachable": frozenset({"m1"})}, "1 of 3 managers remain, and it takes 2"),
        (["w1"], {"joining": frozenset({"m1"})}, "1 of 2 managers remain, and it takes 2"),
        (["w1", "w2"], {"etcd": ETCD}, ""),
        (["m1", "w1", "w2"], {"etcd": ETCD}, "0 of 3 managers remain, and it takes 1"),
        (["w2", "w3"], {"etcd": ETCD}, "1 of 3 members of etcd remain, and it takes 2"),
    ],
)
def test_the_quorum_counts_the_votes_that_remain(lost, control, left):
    found = effects(a_cluster(nodes=(*MANAGERS, W3)), *lost, **control)

    assert [line.partition(";")[0] for line in found] == [f"down quorum: {left}"] * bool(left)


def test_without_a_quorum_no_task_is_replaced():
    state = a_cluster({"name": "web", "replicas": 3})

    assert effects(state, "m1", "w1")[1:] == [
        "degraded service web: 2 of 3 ready: no leader can replace its tasks"
    ]


@pytest.mark.parametrize(
    ("edges", "expected"),
    [
        ([a_node("w1", edge=True)], ["down ingress"]),
        ([a_node("w1", edge=True), a_node("w2", edge=True)], ["interrupted ingress"]),
        ([a_floating_node("w1"), a_floating_node("w2", held=True)], []),
        (
            [a_floating_node("w1", held=True), a_floating_node("w2")],
            ["interrupted address 192.0.2.100"],
        ),
        (
            [a_floating_node("w1", held=True), a_floating_node("w2", problem="its hook fails")],
            ["down address 192.0.2.100"],
        ),
    ],
)
def test_the_ingress_and_its_address_need_a_node_that_can_take_over(edges, expected):
    found = effects(a_cluster(nodes=edges, routes=[ROUTE]), "w1")

    assert [line.partition(":")[0] for line in found] == expected


def test_the_peerings_need_one_border_node():
    borders = [replace(each, spec=replace(each.spec, border=True)) for each in (W1, W2)]
    state = replace(a_cluster(nodes=(*borders, W3)), peerings={"east": mock.Mock()})

    found = (
        list(EffectFinder(state, ControlPlane(), NOW).of_nodes(lost))
        for lost in (["w1"], ["w1", "w2"])
    )

    assert [[each.message for each in effects] for effects in found] == [
        [],
        ["no border node remains to connect east"],
    ]


def test_the_verdict_follows_the_threshold_and_leaves_out_what_is_ignored():
    state = a_cluster(
        {"name": "db", "placement": ON_W1},
        {"name": "wide", "replicas": 3, "placement": {"max_per_node": 1}},
    )

    strict = plan(state, each="zone", ignore=["db", "quorum"], fail_on=Impact.DEGRADED)
    usual = plan(state, each="node.labels.zone", ignore=["quorum"])

    assert strict.failure.startswith("without zone=a, service wide is degraded: 1 of 3 ready")
    assert strict.failure.endswith("(and 1 more outage)")
    assert [(each.name, each.nodes, each.survives) for each in usual.outages] == [
        ("the nodes that have no zone", ("m1",), True),
        ("zone=a", ("w1", "w2"), False),
        ("zone=b", ("w3",), True),
    ]


def test_a_rollout_finishes_first_however_long_its_plan_is():
    service = an_update(replicas=40, placement=Placement(constraints=("node.name == w1",)))
    tasks = [a_task(slot, "w2") for slot in range(1, 41)]
    old = replace(service.revisions[0], template=tasks[0].template)
    service = replace(service, revisions=(old, service.revisions[1]))

    found = plan(a_cluster(services=[service], tasks=tasks), "w1")

    assert found.failure.startswith("without w1, service web is down: 0 of 40 ready")
    assert found.warnings == ("the rollouts of these services are assumed to succeed first: web",)


def test_a_long_run_ends_at_once_and_frees_its_room():
    policy = {"completions": 10_000, "parallelism": 1}
    job = a_job(runs=[a_run(**policy)], **policy)
    state = a_cluster({"name": "web", "replicas": 2}, services=[job], tasks=[a_run_task()])

    assert effects(state, "w1") == []


def test_a_task_that_fails_its_health_check_is_not_counted_on():
    sick = a_task(2, "w2", health=Health.STARTING, health_output="connection refused")
    state = a_cluster(services=[a_service(replicas=2)], tasks=[a_task(1, "w1"), sick])

    assert effects(state, "w1") == [
        "interrupted service web: has no ready task until its replacement has started"
    ]


def test_what_is_already_missing_is_a_warning_and_not_an_effect():
    silent = a_node("w2", silent_since=NOON)
    state = a_cluster({"name": "huge", **memory("9GiB")}, nodes=(W1, silent, W3))

    found = plan(state, "w1", "w2", "w3", etcd=ETCD, ignore=["quorum"])

    assert found.failure == ""
    assert [each.rpartition(": ")[2] for each in found.warnings[:3]] == [
        "w2",
        "huge",
        "https://etcd:2379",
    ]


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"each": "Zone"}, "no node has the label Zone; use node or zone"),
        ({"label": "zone"}, "label: must be KEY=VALUE; for any one value, use each zone"),
        ({"label": "zone=c"}, "no node has the label zone=c; there are .*zone=a and zone=b"),
        ({"label": "zone=a", "each": "zone"}, "give only one of nodes, label and each"),
    ],
)
def test_a_selection_that_matches_nothing_is_an_error(given, message):
    with pytest.raises(WarrenError, match=message):
        plan(a_cluster(), **given)


def test_a_label_can_be_written_as_in_a_constraint():
    assert plan(a_cluster(), label="node.labels.zone == a") == plan(a_cluster(), label="zone=a")


def test_too_many_outages_are_refused():
    nodes = [a_node(f"w{n}", number=1) for n in range(domains.OUTAGES_MAX)]

    with pytest.raises(WarrenError, match="251 outages, and a plan has at most 250"):
        domains.of_each(a_cluster(nodes=nodes), "node")
