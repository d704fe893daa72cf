"""Tests warren_import, warren_import_info, and `imports` in warren_apply."""

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

BILLING = {"name": "billing", "from": "west"}
WEB = {"image": "web:1", "ports": [{"target": 80}], "export_to": "west"}


def test_an_import_is_kept(call: Call, manager: InMemoryManager) -> None:
    played = call(
        task("warren_import", BILLING, check=True, diff=True),
        task("warren_import", BILLING, diff=True),
        task("warren_import", BILLING),
        task("warren_import_info", {"name": "billing"}),
        task("warren_import", {"name": "billing", "state": "absent"}, diff=True),
        task("warren_apply", {"services": {"web": WEB}, "imports": {"web": {"from": "west"}}}),
        task("warren_import", {"name": "web", "wait": True, "wait_timeout": 0}),
    )

    planned, created, again, info, removed, applied, waited = played.results
    assert [each["changed"] for each in played.results[:5]] == [True, True, False, False, True]
    assert planned["diff"] == created["diff"]
    assert created["diff"]["after"] == "name: billing\nfrom: [west]\n"
    assert created["diff"]["prepared"] == (
        "billing: peering west not found\n"
        "exposure: billing becomes reachable from all services\n"
        "exposure: calls to billing can now reach billing in the peered cluster west\n"
    )
    assert info["imports"] == [again["imported"]] == [created["imported"]]
    assert removed["diff"]["before"] == "name: billing\n"
    assert applied["summary"][1] == "import web: changed, peering west not found"
    assert applied["imports"][0]["imported"]["vip"] == applied["services"][0]["service"]["vip"]
    assert waited["error"] == "WaitFailed"
    assert waited["msg"] == "no peer serves import web after 0s: peering west not found"
    assert list(manager.state.imports) == ["web"]
