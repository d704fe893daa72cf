"""Tests which surviving manager is chosen, and which data loss is reported."""

from typing import Any

from ansible_collections.warren.core.plugins.filter.recovery_plan import recovery_plan

NAMES = {f"id{number}": f"m{number}" for number in range(1, 6)}
RESTORED = "etcd was restored; run recover.yml to continue"


def a_log(number: int, last: int = 100, term: int = 4, *, managers: int = 3, **values: Any) -> Any:
    return {
        "node_id": f"id{number}",
        "has_log": True,
        "trouble": "",
        "kept": [],
        "written_at": "2026-06-01T12:00:00+00:00",
        "names": NAMES,
        "term": term,
        "last_index": last,
        "last_term": term,
        "committed_index": last,
        "members": [
            {"node_id": f"id{n}", "address": f"10.86.0.{n}:7445", "voter": True}
            for n in range(1, managers + 1)
        ],
        **values,
    }


def no_log(number: int, **values: Any) -> Any:
    return {**a_log(number), "has_log": False, **values}


def test_the_only_survivor_is_chosen_and_possible_loss_is_reported() -> None:
    plan = recovery_plan({"m1": a_log(1, committed_index=98)})

    assert plan == {
        "survivor": "m1",
        "others": [],
        "removed": ["id2", "id3"],
        "given_up": ["m2", "m3"],
        "majority": False,
        "lossless": False,
        "leaves_etcd": False,
        "lines": [
            "m1 has the most up-to-date remaining log, so the cluster is recovered from it: it "
            "ends with entry 100 of term 4, written at 2026-06-01T12:00:00Z. Entries 99 to 100 "
            "are kept, whether or not they were acknowledged to clients",
            "any writes that m2, m3 acknowledged after entry 100 are lost: the remaining "
            "managers cannot determine whether there were any",
        ],
    }


def test_a_newer_term_beats_a_longer_log() -> None:
    logs = {"m1": a_log(1, 120, 3, managers=5), "m2": a_log(2, 100, 4, managers=5)}

    plan = recovery_plan(logs)

    assert (plan["survivor"], plan["others"]) == ("m2", ["m1"])
    assert plan["lines"][1] == (
        "m1 ends with entry 120 of term 3: its diverging entries were never acknowledged and are "
        "discarded"
    )


def test_the_longer_log_is_chosen_within_a_term() -> None:
    logs = {"m1": a_log(1, 99, managers=5), "m2": a_log(2, 100, managers=5)}

    plan = recovery_plan(logs)

    assert (plan["survivor"], plan["removed"]) == ("m2", ["id3", "id4", "id5"])
    assert plan["lines"][1] == "m1 ends with entry 99 of term 4: none of its entries are lost"


def test_half_of_an_even_number_loses_nothing() -> None:
    plan = recovery_plan({"m1": a_log(1, managers=4), "m2": a_log(2, managers=4)})

    assert (plan["majority"], plan["lossless"]) == (False, True)
    assert plan["lines"][-1] == (
        "no acknowledged write is lost: m3, m4 could not form a quorum alone"
    )


def test_an_existing_quorum_is_detected() -> None:
    assert recovery_plan({"m1": a_log(1), "m2": a_log(2)})["majority"]


def test_a_corrupt_log_does_not_count() -> None:
    plan = recovery_plan({"m1": a_log(1), "m2": no_log(2, trouble="journal-1 is corrupt")})

    assert (plan["survivor"], plan["majority"], plan["others"]) == ("m1", False, ["m2"])
    assert plan["removed"] == ["id3"]
    assert plan["lines"][1] == "the log of m2 cannot be used: journal-1 is corrupt"


def test_recovery_is_impossible_without_a_log() -> None:
    plan = recovery_plan({"m1": no_log(1, kept=["raft.before-x"])})

    assert plan["survivor"] == ""
    assert plan["lines"] == ["m1 has no log; an earlier copy is kept in raft.before-x"]


def test_an_interrupted_recovery_is_resumed() -> None:
    alone = a_log(1, members=[{"node_id": "id1", "address": "10.86.0.1:7445", "voter": True}])

    plan = recovery_plan({"m1": alone, "m2": no_log(2)})

    assert (plan["survivor"], plan["majority"], plan["removed"]) == ("m1", True, [])


def on_etcd(number: int, last: int = 100, error: str = RESTORED, **values: Any) -> Any:
    return a_log(number, last, engine="etcd", store_error=error, applied_index=last) | values


def test_one_manager_that_can_use_etcd_needs_no_recovery() -> None:
    plan = recovery_plan({"m1": on_etcd(1, error="")})

    assert (plan["majority"], plan["leaves_etcd"]) == (True, False)
    assert plan["lines"] == ["etcd holds the complete log, so no recovery is needed"]


def test_without_etcd_even_a_majority_recovers_from_the_highest_index() -> None:
    plan = recovery_plan({"m1": on_etcd(1, 90, "", last_term=9), "m2": on_etcd(2)})

    assert plan == {
        "survivor": "m2",
        "others": ["m1"],
        "removed": ["id3"],
        "given_up": ["m3"],
        "majority": False,
        "lossless": False,
        "leaves_etcd": True,
        "lines": [
            "m2: etcd was restored",
            "m2 has the most recent state, so the cluster is recovered from it: it ends with "
            "entry 100 of term 4",
            "any writes after entry 100 are lost: there are none if the last leader is among "
            "these managers, and has not crashed since its last write",
            "the recovered cluster uses raft, not etcd; if etcd is only down, start it instead",
        ],
    }


def test_entries_that_were_applied_but_not_saved_are_reported_as_lost() -> None:
    plan = recovery_plan({"m1": on_etcd(1), "m2": on_etcd(2, 80, applied_index=120)})

    assert "at least the entries 101 to 120 are lost: no manager has saved them" in plan["lines"]


def test_a_recovery_from_etcd_resumes_after_the_other_logs_were_set_aside() -> None:
    plan = recovery_plan({"m1": no_log(1), "m2": on_etcd(2)})

    assert (plan["survivor"], plan["leaves_etcd"]) == ("m2", True)
    assert "m1 has no log" in plan["lines"]
