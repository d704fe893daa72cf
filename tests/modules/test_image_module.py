"""Tests warren_image against an in-memory manager."""

from pathlib import Path

from tests.harness.in_memory.images import an_archive
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task


def test_check_mode_predicts_a_push_and_its_rollout(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    old, new = ({"name": "shop:1", "source": str(an_archive(tmp_path, each))} for each in (1, 2))
    first, again, _, checked = call(
        task("warren_image", old),
        task("warren_image", old),
        task("warren_service", {"name": "web", "image": "shop:1", "update": {"monitor": "0s"}}),
        task("warren_image", new, check=True),
    ).results
    service = {"name": "web", "image": checked["reference"], "pushed": True}
    assert list(manager.state.images) == [first["digest"]]

    planned, pushed, applied = call(
        task("warren_service", service, check=True),
        task("warren_image", new),
        task("warren_service", service),
    ).results

    assert [each["changed"] for each in (first, again, checked)] == [True, False, True]
    assert checked["diff"]["before"] == f"{first['reference']}\n"
    assert checked["diff"]["after"] == f"{pushed['reference']}\n"
    assert (again["sent_bytes"], checked["sent_bytes"]) == (0, pushed["sent_bytes"])
    assert planned["changes"] == applied["changes"] != []


def test_an_image_is_removed_once(call: Call, manager: InMemoryManager, tmp_path: Path) -> None:
    absent = {"name": "shop:1", "state": "absent"}

    pushed, checked, removed, again = call(
        task("warren_image", {"name": "shop:1", "source": str(an_archive(tmp_path))}),
        task("warren_image", absent, check=True),
        task("warren_image", absent),
        task("warren_image", absent),
    ).results

    assert [each["changed"] for each in (checked, removed, again)] == [True, True, False]
    assert checked["diff"] == removed["diff"]
    assert removed["diff"]["before"] == f"{pushed['reference']}\n"
    assert manager.state.images == {}


def test_check_mode_predicts_a_prune(call: Call, manager: InMemoryManager, tmp_path: Path) -> None:
    pushes = (
        task("warren_image", {"name": name, "source": str(an_archive(tmp_path, version))})
        for version, name in enumerate(("tools:1", "tools:2", "shop:1", "shop:2"))
    )
    pruned = {"name": "shop", "state": "pruned", "keep": 1, "older_than": "0s"}

    *_, old, _, by_default, checked, removed, again = call(
        *pushes,
        task("warren_image", {"state": "pruned"}),
        task("warren_image", pruned, check=True),
        task("warren_image", pruned),
        task("warren_image", pruned),
    ).results

    changed = [each["changed"] for each in (by_default, checked, removed, again)]
    assert changed == [False, True, True, False]
    assert (checked["diff"], checked["removed"]) == (removed["diff"], removed["removed"])
    assert removed["diff"]["before"] == f"{old['reference']}\n"
    assert len(manager.state.images) == 3
