"""Tests that check mode and diff show the digest for `resolve: true` in warren_service."""

from typing import Any

from warren.model.image_settings import ImageSettings
from warren.model.images import ImageFindings

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task

ONE, OTHER = f"sha256:{'1' * 64}", f"sha256:{'2' * 64}"
WEB: dict[str, Any] = {"name": "web", "image": "web:stable", "resolve": True}


def test_a_tag_that_has_not_moved_is_no_change(play: Play, manager: InMemoryManager) -> None:
    manager.hosts.image_findings["web:stable"] = ImageFindings(digest=ONE, volumes=("/data",))

    played = play(
        task("warren_service", WEB, check=True, diff=True),
        task("warren_service", WEB),
        task("warren_service", WEB, check=True, diff=True),
    )

    assert [result["changed"] for result in played.results] == [True, True, False]
    assert f"+image: web:stable@{ONE}" in played.output
    assert played.results[1]["service"]["image"] == f"web:stable@{ONE}"
    assert "declares a volume at /data" in played.results[1]["warnings"][0]


def test_a_tag_that_has_moved_is_a_new_revision(call: Call, manager: InMemoryManager) -> None:
    manager.hosts.image_findings["web:stable"] = ImageFindings(digest=ONE)
    call(task("warren_service", WEB))
    manager.hosts.image_findings["web:stable"] = ImageFindings(digest=OTHER)

    moved = call(task("warren_service", WEB)).result

    assert moved["changes"] == [
        {"path": "image", "before": f"web:stable@{ONE}", "after": f"web:stable@{OTHER}"}
    ]
    assert manager.state.services["web"].revision == 2


def test_a_compose_project_keeps_its_digest_until_a_pull(call, manager, tmp_path):
    file = tmp_path / "compose.yaml"
    file.write_text("name: shop\nservices: {web: {image: 'web:stable'}}")
    options = {"src": [str(file)], "wait": False}
    settings = ImageSettings(test=("CMD", "ok"))
    manager.hosts.image_findings["web:stable"] = ImageFindings(digest=ONE, settings=settings)
    call(task("warren_apply", {"compose": [str(file)], "wait": False}))
    manager.hosts.image_findings["web:stable"] = ImageFindings(digest=OTHER, settings=settings)

    planned = call(task("warren_compose", options | {"pull": "always"}, check=True)).result
    kept = call(task("warren_compose", options)).result
    call(task("warren_compose", options | {"pull": "always"}))

    spec = manager.state.services["shop-web"].spec
    assert (planned["changed"], kept["changed"]) == (True, False)
    assert (spec.image, spec.health.exec.command) == (f"web:stable@{OTHER}", ("ok",))
