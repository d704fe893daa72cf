"""Tests warren_admission_policy, its info module, and how other modules report policies."""

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

POLICY = {
    "name": "named",
    "kinds": ["service", "volume"],
    "require": "object.name.startsWith('shop-')",
    "msg": "use the prefix shop-",
}
VIOLATION = "volume old violates admission policy named: use the prefix shop-"


def test_a_policy_is_kept_and_enforced(call: Call, manager: InMemoryManager) -> None:
    lax = {"admission_policies": {"named": {"action": "warn"}}, "volumes": [{"name": "second"}]}
    played = call(
        task("warren_volume", {"name": "old"}),
        task("warren_admission_policy", POLICY, check=True, diff=True),
        task("warren_admission_policy", POLICY, diff=True),
        task("warren_admission_policy", POLICY),
        task("warren_admission_policy_info", {"name": "named"}),
        task("warren_service", {"name": "web", "image": "web:1"}, check=True),
        task("warren_apply", lax),
        task("warren_volume", {"name": "third"}),
        task("warren_admission_policy", {"name": "named", "state": "absent"}),
    )

    _, planned, created, again, info, denied, applied, warned, removed = played.results
    assert [each["changed"] for each in (planned, created, again, removed)] == [1, 1, 0, 1]
    assert planned["diff"] == created["diff"]
    assert (created["plan"], created["diff"]["prepared"]) == ([VIOLATION], f"{VIOLATION}\n")
    assert info["policies"][0]["violations"] == [
        {"kind": "volume", "name": "old", "reason": "use the prefix shop-"}
    ]
    assert denied["msg"] == "admission policy named denied service web: use the prefix shop-"
    assert VIOLATION in applied["summary"]
    assert [applied["warnings"], warned["warnings"]] == [
        [f"admission policy named warns about volume {name}: use the prefix shop-"]
        for name in ("second", "third")
    ]
    assert not manager.state.admission_policies
