"""Tests the decisions about backups, restore tests and restores, with the state's own guards."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.backups import requests, runs, settings
from warren.core.backups.snapshots import choose
from warren.core.plans import volumes
from warren.core.problems import backups as problems
from warren.core.volume_moves import requests as move_requests
from warren.model.backups import (
    STATE,
    TEST_VARIABLE,
    BackupAction,
    BackupHook,
    BackupPhase,
    BackupPolicy,
    BackupSchedule,
    RestoreTest,
    Snapshot,
)
from warren.model.errors import WarrenError
from warren.model.jobs import Concurrency, JobPolicy
from warren.model.nodes import NodeState, NodeStatus
from warren.model.tasks import TaskState
from warren.model.volume_moves import VolumeLeftover
from warren.model.volumes import DataState
from warren.state import backups, mounts
from warren.state import commands as c
from warren.state.apply import apply
from warren.testing.builders import NOON, a_mount, a_node, a_secret, a_service, a_state, a_volume

from tests.unit.core.rollout_kit import NODES, World

UNTESTED = RestoreTest(schedule="never")
LIVE = BackupPolicy(target="s3", live=True, schedule="0 3 * * *", restore_test=UNTESTED)
DUMPED = replace(LIVE, live=False, before=BackupHook(job="dump"))
DB = a_service("db", mounts=(a_mount(),))
SNAPSHOT = Snapshot(id="ab" * 32, created_at=NOON)
NIGHT = NOON + timedelta(hours=15)
NFS = {"driver": "nfs", "options": {"server": "nas", "path": "/data"}}


def used(name="data", node="w1", backup=LIVE, **spec):
    return replace(a_volume(name, node=node, backup=backup, **spec), data=DataState.PRESENT)


def a_job(name="dump", **policy):
    return a_service(
        name, job=JobPolicy(backoff_limit=0, **policy), mounts=(a_mount(read_only=True),)
    )


class Cluster(World):
    """A cluster in which the test plays the part of restic."""

    def __init__(self, *stored, services=(DB,), nodes=NODES, **cluster):
        target = a_secret("s3", backup_target=True)
        state = a_state(nodes=nodes, services=services, volumes=stored, secrets=[target], **cluster)
        super().__init__(state)
        self.settle()

    def settle(self):
        for _ in range(50):
            commands = runs.decide(self.state, self.now, self.new_id).commands
            for command in commands:
                self.apply(command)
            if not (self.decide() | self.work() | bool(commands)):
                return
        pytest.fail("the cluster does not become idle")

    def at(self, moment):
        self.now = moment
        self.settle()
        return self

    def do(self, command):
        self.apply(command)
        self.settle()

    def status(self, name="data"):
        return backups.status_of(self.state, name)

    def run_of(self, name="data"):
        return self.status(name).runs[-1]

    def outcome(self, name="data"):
        return self.run_of(name).phase.value, self.run_of(name).message

    def copied(self, name="data"):
        run = replace(self.run_of(name), snapshot=SNAPSHOT, repository="s3:a/b")
        self.do(runs.copied(self.state, name, run, "", self.now))

    def fail(self, name="data"):
        run, failed = self.run_of(name), BackupPhase.FAILED
        self.do(runs.ended(self.state, name, run, failed, "no space", now=self.now))

    def end_job(self, name, state=TaskState.COMPLETE):
        (task,) = (each for each in self.state.tasks_of(name) if not each.status.state.terminal)
        self.do(c.SetTaskStatus(task_id=task.id, status=replace(task.status, state=state)))

    def restore(self, name="data", **origin):
        origin = requests.Origin(name=name, **origin)
        run = requests.reader(self.state, origin, self.now, self.new_id())
        plan = requests.restore(self.state, origin, replace(run, snapshot=SNAPSHOT))
        self.do(c.BeginBackupRun(name=name, run=plan.run))
        return plan

    def lose(self, node):
        self.unheard_of.add(node)
        down = NodeStatus(state=NodeState.DOWN, since=self.now)
        self.apply(c.SetNodeStatus(node_id=node, status=down))
        for task in self.state.tasks_on(node):
            lost = replace(task.status, state=TaskState.LOST, address="")
            self.apply(c.SetTaskStatus(task_id=task.id, status=lost))
        self.settle()

    def problems(self):
        return [(each.severity.value, each.message) for each in problems.find(self.state, self.now)]

    def running(self, name="db"):
        return [(each.id, each.node_id) for each in self.state.tasks_of(name) if each.ready]


def refusal(action, *arguments, **options):
    with pytest.raises(WarrenError) as raised:
        action(*arguments, **options)
    return str(raised.value)


@pytest.mark.parametrize("source", ["../state", "Data", "data\n"])
def test_a_restore_reads_only_the_repository_of_a_volume(source):
    assert "is not a DNS label" in refusal(Cluster(used()).restore, source=source)


def test_a_backup_starts_at_its_time_and_not_again_before_the_next():
    cluster = Cluster(used())
    assert (cluster.status().runs, runs.decide(cluster.state, NOON, str).wake_at) == ((), NIGHT)

    cluster.at(NIGHT + timedelta(days=3)).copied()

    assert [(each.phase, each.node_name) for each in cluster.status().runs] == [
        (BackupPhase.SUCCEEDED, "w1")
    ]
    assert runs.decide(cluster.state, cluster.now, str).wake_at == NIGHT + timedelta(days=4)


def test_a_volume_without_data_is_not_backed_up():
    new = replace(used(), data=DataState.NEW)
    missing = replace(used("gone"), data=DataState.MISSING)

    cluster = Cluster(new, missing, services=()).at(NIGHT + timedelta(hours=1))

    assert runs.live(cluster.state) == {}
    ((severity, message),) = cluster.problems()
    assert severity == "critical"
    assert "was due at 2026-06-02 03:00 UTC has not started: the data of volume gone" in message


def test_a_node_runs_two_backups_at_a_time():
    cluster = Cluster(*(used(f"v{n}") for n in range(100)), used("w", "w2"), services=()).at(NIGHT)

    def copying():
        live = runs.live(cluster.state).items()
        return sorted(name for name, run in live if run.phase is BackupPhase.COPYING)

    assert copying() == ["v0", "v1", "w"]
    cluster.at(NIGHT + timedelta(hours=5)).copied("v0")
    assert copying() == ["v1", "v10", "w"]
    assert cluster.run_of("v10").deadline == NIGHT + timedelta(hours=11)


@pytest.mark.parametrize(
    ("result", "phase"), [(TaskState.COMPLETE, "copying"), (TaskState.FAILED, "failed")]
)
def test_the_copy_starts_only_after_the_job_has_succeeded(result, phase):
    cluster = Cluster(used(backup=DUMPED), services=(DB, a_job())).at(NIGHT)
    assert cluster.outcome() == ("preparing", "")

    cluster.end_job("dump", result)

    assert cluster.outcome()[0] == phase
    assert len(cluster.problems()) == (phase == "failed")


def test_a_job_that_hangs_is_canceled_at_the_deadline():
    cluster = Cluster(used(backup=DUMPED), services=(DB, a_job())).at(NIGHT)

    cluster.at(NIGHT + LIVE.deadline)

    assert cluster.problems() == [
        ("critical", "backup failed: it was still preparing at its deadline")
    ]
    assert cluster.state.services["dump"].live_runs == ()


def test_a_backup_does_not_replace_a_running_job():
    job = a_job(concurrency=Concurrency.REPLACE)
    cluster = Cluster(used(backup=DUMPED), services=(DB, job))
    cluster.do(c.StartRun(service="dump", key="manual", now=NOON))

    assert cluster.at(NIGHT).outcome() == ("queued", "job dump is already running")
    cluster.end_job("dump")
    assert cluster.outcome() == ("preparing", "")


def test_the_first_test_follows_the_first_backup_and_leaves_its_copy_for_deletion():
    policy = replace(LIVE, restore_test=RestoreTest(job="check"))
    cluster = Cluster(used(backup=policy), services=(DB, a_job("check"))).at(NIGHT)

    cluster.copied()
    cluster.copied()
    test, (job,) = cluster.run_of(), cluster.state.services["check"].live_runs
    cluster.end_job("check")

    assert (test.snapshot, job.env) == (SNAPSHOT, {TEST_VARIABLE: f"data.{test.copy_id}"})
    assert (cluster.outcome(), cluster.status().tested_at) == (("succeeded", ""), NIGHT)
    assert cluster.state.volumes["data"].leftovers == (
        VolumeLeftover(id=test.copy_id, node_id="w1", node_name="w1", is_incoming=True),
    )


def test_the_test_job_of_a_network_volume_runs_where_the_copy_is():
    policy = replace(LIVE, restore_test=RestoreTest(job="check"))
    nodes = [a_node(name, volume_drivers=("local", "nfs")) for name in ("w1", "w2", "w3")]
    volume = a_volume(backup=policy, **NFS)
    cluster = Cluster(volume, services=(DB, a_job("check")), nodes=nodes).at(NIGHT)

    cluster.copied()
    cluster.copied()

    nodes = {node for name in ("db", "check") for _, node in cluster.running(name)}
    assert nodes == {cluster.run_of().node_id}


def test_a_failure_stays_a_problem_until_a_run_succeeds():
    cluster = Cluster(used()).at(NIGHT)
    cluster.fail()

    assert cluster.at(NIGHT + timedelta(days=1)).problems() == [
        ("critical", "backup failed: no space")
    ]
    cluster.copied()
    assert cluster.problems() == []


def test_a_backup_survives_a_reboot_but_not_a_lost_node():
    cluster = Cluster(used()).at(NIGHT)

    cluster.lose("w1")
    assert cluster.outcome() == ("copying", "")
    assert cluster.at(NIGHT + timedelta(hours=1)).outcome() == ("failed", "node w1 is not ready")


def test_a_move_postpones_a_backup_which_stays_due():
    cluster = Cluster(used()).at(NIGHT)

    cluster.do(move_requests.plan(cluster.state, "data", "w2", NIGHT, cluster.new_id)[1])
    assert (cluster.outcome()[0], cluster.problems()) == ("postponed", [])
    cluster.do(c.CancelVolumeMove(name="data", now=NIGHT))

    assert cluster.outcome() == ("copying", "")


def test_a_released_volume_begins_a_new_series():
    cluster = Cluster(used(), services=()).at(NIGHT)
    cluster.copied()
    first = cluster.status().series

    cluster.do(c.ReleaseVolume(name="data", id="v2", now=NIGHT))
    cluster.do(c.PutService(spec=DB.spec, expected_version=0, now=NIGHT))
    node = cluster.state.volumes["data"].node_id
    cluster.do(c.SetVolumeData(name="data", id="v2", node_id=node, data=DataState.PRESENT))

    assert cluster.at(NIGHT + timedelta(days=1)).status().series not in ("", first)


def test_only_a_user_starts_over_in_a_repository_that_is_gone():
    cluster = Cluster(used()).at(NIGHT)
    run = replace(cluster.run_of(), repository="s3:a/b")
    assert runs.may_create(cluster.status(), run)

    cluster.copied()

    others = (run, replace(run, creates=True), replace(run, repository="s3:a/c"))
    assert [runs.may_create(cluster.status(), each) for each in others] == [False, True, True]


def test_a_restored_copy_writes_nothing_until_it_takes_over():
    cluster = Cluster(used(), state_backup=BackupSchedule()).at(NIGHT)
    copy = replace(cluster.state.cluster, restored_at=NIGHT)
    cluster.state = replace(cluster.state, cluster=copy)

    cluster.at(NIGHT + timedelta(days=2))

    assert (runs.live(cluster.state), cluster.problems()) == ({}, [("warning", settings.PAUSED)])
    backup = (cluster.state, "data", BackupAction.BACKUP, NIGHT, "x")
    assert refusal(requests.backup, *backup) == settings.PAUSED
    cluster.do(c.TakeOver())
    assert runs.live(cluster.state).keys() == {"data", STATE}


def test_the_state_is_backed_up_at_once_and_after_the_volumes():
    cluster = Cluster(
        used(), state_backup=BackupSchedule(schedule="@monthly", restore_test=UNTESTED)
    )
    cluster.copied(STATE)

    cluster.at(NIGHT)
    assert runs.live(cluster.state).keys() == {"data"}
    cluster.copied()
    assert runs.live(cluster.state).keys() == {STATE}
    cluster.copied(STATE)
    assert runs.live(cluster.state) == {}


def test_a_restore_stops_the_tasks_only_when_the_data_is_there():
    cluster = Cluster(used())
    before = cluster.running()

    plan = cluster.restore()
    assert (cluster.running(), plan.tasks) == (before, ("db.1",))
    cluster.copied()

    volume = cluster.state.volumes["data"]
    assert (volume.id, volume.hold, cluster.outcome()) == (
        plan.run.copy_id,
        None,
        ("succeeded", ""),
    )
    assert volume.leftovers == (VolumeLeftover(id="v1", node_id="w1", node_name="w1"),)
    assert len(cluster.running()) == 1
    assert cluster.running() != before


def test_a_failed_restore_changes_nothing():
    cluster = Cluster(used())
    before, plan = cluster.running(), cluster.restore()

    cluster.fail()

    volume = cluster.state.volumes["data"]
    assert (volume.id, cluster.running()) == ("v1", before)
    assert [(each.id, each.is_incoming) for each in volume.leftovers] == [(plan.run.copy_id, True)]


def test_the_log_refuses_the_switch_while_a_task_has_the_volume():
    cluster = Cluster(used())
    run = cluster.restore().run
    cluster.apply(runs.copied(cluster.state, "data", run, "", NOON))

    done = replace(run, phase=BackupPhase.SUCCEEDED)
    switch = c.SetBackupRun(name="data", run=done, expected=BackupPhase.STOPPING, now=NOON)

    assert apply(cluster.state, switch)[1].message == "volume data is still in use"


def test_a_restore_waits_for_a_job_before_it_stops_a_service():
    cluster = Cluster(used(), services=(DB, a_job()))
    cluster.do(c.StartRun(service="dump", key="manual", now=NOON))
    before, _ = cluster.running(), cluster.restore()

    cluster.copied()

    assert (cluster.outcome(), cluster.running()) == (
        ("copying", "job dump is using the volume"),
        before,
    )


def test_a_restore_elsewhere_needs_a_lost_node_and_keeps_its_data():
    cluster = Cluster(used())
    assert "restore it there and then move it" in refusal(cluster.restore, node="w2")
    cluster.lose("w1")
    assert refusal(cluster.restore).startswith("node: is required to restore volume data")

    cluster.at(NOON + timedelta(hours=1)).restore(node="w2")
    cluster.copied()

    assert ([node for _, node in cluster.running()], cluster.state.volumes["data"].leftovers) == (
        ["w2"],
        (),
    )


def test_tasks_never_get_a_mixture_after_a_failed_replacement():
    nodes = [a_node(volume_drivers=("local", "nfs"))]
    cluster = Cluster(a_volume(backup=replace(LIVE, schedule="never"), **NFS), nodes=nodes)
    cluster.restore()
    cluster.copied()
    assert cluster.outcome() == ("replacing", "")

    cluster.fail()
    assert cluster.running() == []
    assert "run it again" in mounts.unavailable_reason(cluster.state, cluster.state.volumes["data"])
    cluster.restore()
    cluster.copied()
    cluster.copied()

    assert (len(cluster.running()), cluster.state.volumes["data"].id) == (1, "v1")


@pytest.mark.parametrize(
    "command",
    [
        c.RemoveVolume(name="data", now=NOON),
        c.ReleaseVolume(name="data", id="v2", now=NOON),
        c.ResumeVolume(name="data"),
    ],
    ids=lambda command: type(command).__name__,
)
def test_nothing_else_changes_a_volume_during_its_restore(command):
    cluster = Cluster(used(), services=())
    cluster.restore()

    assert "is being restored" in apply(cluster.state, command)[1].message
    assert "is being restored" in refusal(
        move_requests.plan, cluster.state, "data", "w2", NOON, str
    )


def test_a_volume_is_restored_from_the_snapshots_of_its_copy():
    cluster = Cluster(used(backup=None), used("base", backup=replace(LIVE, copy_of="data")))

    assert cluster.restore().run.source == "base"


def test_a_target_stays_while_a_volume_or_a_service_names_it():
    slots = a_service(
        "etcd", stateful=True, mounts=(a_mount("m", per_slot=True),), slot_backup=LIVE
    )
    cluster = Cluster(used(), services=(slots,))

    _, outcome = apply(cluster.state, c.RemoveSecret(name="s3"))

    assert outcome.message == "secret s3 is used by service etcd, volume data"
    assert backups.policies(cluster.state).keys() == {"data", "m-1"}


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"target": "s4"}, "data.backup.target: backup target s4 not found: the targets are s3"),
        ({"live": False}, "data.backup: needs before, with a job that writes a consistent copy"),
        ({"schedule": "nightly"}, "data.backup.schedule: "),
        ({"time_zone": "Berlin"}, "data.backup.time_zone: "),
        ({"restore_test": RestoreTest(schedule="")}, "data.backup.restore_test.schedule: "),
    ],
)
def test_invalid_settings_are_refused(values, message):
    spec = a_volume(backup=replace(LIVE, **values)).spec

    assert refusal(volumes.check, Cluster(services=()).state, spec).startswith(message)


def test_a_plan_says_when_the_next_backup_is_due():
    state, plain = Cluster(used(backup=None)).state, a_volume().spec
    backed_up = replace(plain, backup=LIVE)

    changes = [
        (None, plain, NOON),
        (plain, backed_up, NOON),
        (plain, backed_up, NIGHT),
        (plain, plain, NOON),
    ]

    assert [settings.plan_lines(state, *each) for each in changes] == [
        ("volume data has no backup of its own",),
        ("the next backup is due at 2026-06-02 03:00 UTC",),
        ("the next backup is due now",),
        (),
    ]


def test_a_job_that_does_not_exist_is_a_problem_before_the_backup_is_due():
    cluster = Cluster(used(backup=DUMPED))

    assert cluster.problems() == []
    assert cluster.at(NOON + timedelta(hours=1)).problems() == [("warning", "job dump not found")]


def test_a_snapshot_is_chosen_by_id_by_time_and_from_the_own_series():
    hour = timedelta(hours=1)
    first, second, foreign = found = [
        Snapshot(id=f"a{n}", created_at=NOON + n * hour, series=series)
        for n, series in enumerate(("own", "own", "other"))
    ]

    assert choose(found, "it", series="own") == second
    assert choose(found, "it", series="new") == foreign
    assert choose(found, "it", prefix="A2", series="own") == foreign
    assert choose(found, "it", at=NOON + hour / 2) == first
    assert refusal(choose, found, "it", prefix="a") == "snapshot: a matches 3 snapshots"
    assert "the oldest is a0" in refusal(choose, found, "it", at=NOON - hour)
