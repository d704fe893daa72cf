"""The verdicts of a soak test, each with a record that fails it."""

from datetime import UTC, datetime
from typing import Any

from warren.model.backups import BackupPhase, BackupRun

from tests.faults.soak import verdicts
from tests.faults.soak.trends import Sample
from tests.faults.soak.verdicts import Write

RESTART = "m2 systemd[1]: warren-worker.service: Scheduled restart job, restart counter is at 1.\n"
WRITES = (
    Write(record="early", sent_at=1, acknowledged_at=2),
    Write(record="unacknowledged", sent_at=3),
    Write(record="concurrent", sent_at=9, acknowledged_at=11),
    Write(record="late", sent_at=21, acknowledged_at=22),
)


def a_sample(host: str = "w1", **parts: Any) -> Sample:
    empty: dict[str, Any] = {"daemons": {}, "disk": {}, "objects": {}, "retained": {}}
    return Sample(at=0, host=host, leads=False, **empty | parts)


def test_an_application_must_have_every_acknowledged_record_once() -> None:
    complete = ["early", "concurrent", "late"]

    assert verdicts.lost_records({"db": WRITES}, {"db": complete}) == []
    assert verdicts.lost_records({"db": WRITES}, {"db": ["early", "early", "late"]}) == [
        "db lacks 1 of 3 records, from concurrent",
        "db has early 2 times",
    ]


def test_an_application_that_never_worked_cannot_pass() -> None:
    assert verdicts.lost_records({"db": WRITES[1:2]}, {"db": []}) == ["db acknowledged no write"]


def test_a_restore_has_all_records_from_before_its_backup_and_none_from_after_it() -> None:
    copied = (10, 20)

    assert verdicts.wrong_restore(WRITES, ["early"], copied) == []
    assert verdicts.wrong_restore(WRITES, ["early", "unacknowledged", "concurrent"], copied) == []
    assert verdicts.wrong_restore(WRITES, ["late"], copied) == [
        "the restored volume wrongly lacks 1 records, such as early",
        "the restored volume wrongly has 1 records, such as late",
    ]


def test_no_backup_may_fail() -> None:
    runs = [
        BackupRun(id="", phase=phase, started_at=datetime.now(UTC), message="no route")
        for phase in (BackupPhase.SUCCEEDED, BackupPhase.POSTPONED, BackupPhase.FAILED)
    ]

    assert verdicts.failed_runs("uploads", runs) == ["uploads: backup failed: no route"]


def test_a_gap_counts_at_the_start_in_the_middle_and_at_the_end() -> None:
    assert verdicts.gaps("response", [110, 120], (100, 130), most=10) == []
    assert verdicts.gaps("response", [99, 111, 112, 124, 141], (100, 140), most=10) == [
        "no response for 11 s, from second 0",
        "no response for 12 s, from second 12",
        "no response for 16 s, from second 24",
    ]


def test_a_limited_credential_must_be_refused_each_time_and_at_least_once() -> None:
    forbidden = ("read", "write")

    assert verdicts.overstepped(forbidden, {"read": 1, "write": 9}, set()) == []
    assert verdicts.overstepped(forbidden, {"write": 9}, {"write"}) == [
        "it could write",
        "it was never refused to read",
    ]


def test_every_replica_must_have_every_acknowledged_key() -> None:
    stored = {1: {"a", "b", "unacknowledged"}, 2: {"a"}}

    assert verdicts.lost_keys({"a", "b"}, stored) == ["replica 2 lacks 1 of 2 keys, such as b"]


def test_a_restart_that_no_kill_explains_is_a_crash() -> None:
    kills = {("m2", "warren-worker"): 1}

    assert verdicts.crashes({"m2": RESTART}, kills) == []
    assert verdicts.crashes({"m2": RESTART * 2, "m3": RESTART}, kills) == [
        "m2: warren-worker exited 2 times, and was killed 1",
        "m3: warren-worker exited 1 times, and was killed 0",
    ]


def test_a_traceback_fails_even_if_the_daemon_survives() -> None:
    line = "m1 warren-manager[7]: Traceback (most recent call last):"

    assert verdicts.crashes({"m1": f"fine\n{line}\n"}, {}) == [
        f"m1: 1 tracebacks, the first at {line}"
    ]


def test_only_the_spared_hosts_must_keep_their_processes() -> None:
    samples = [
        a_sample(host, daemons={"containerd": {"lifetime": lifetime}})
        for host in ("w1", "w2")
        for lifetime in ("a", "b")
    ]

    assert verdicts.restarts(samples, ["w1"]) == ["w1: containerd was restarted"]


def test_objects_that_outlive_the_services_are_leftovers() -> None:
    before = a_sample(objects={"mounts": 2, "containers": 1})
    after = a_sample(objects={"mounts": 3, "containers": 1})

    assert verdicts.leftovers([before], [after]) == ["w1: 3 mounts, and 2 before the run"]


def test_a_host_is_idle_with_its_sandbox_reserve_and_no_task_logs() -> None:
    idle = a_sample("m1", objects={"containers": 1, "task log directories": 0})
    unused = a_sample("w1", objects={"containers": 0, "task log directories": 0})
    stopping = a_sample("w2", objects={"containers": 1, "task log directories": 1})

    assert verdicts.not_idle([idle, unused, stopping], 1) == [
        "w1: 0 containers instead of 1",
        "w2: 1 task log directories instead of 0",
    ]


def test_retained_data_may_reach_its_limit_but_not_exceed_it() -> None:
    retained = {"Raft snapshots": 3, "audit files": 100}

    assert verdicts.over_limit(retained) == ["3 Raft snapshots, and the limit is 2"]


def test_a_feature_that_never_worked_fails() -> None:
    activity = {"scale-ups": 2, "scale-downs": 0}

    assert verdicts.unused(activity, [*activity, "etcd writes"]) == [
        "no scale-downs",
        "no etcd writes",
    ]
