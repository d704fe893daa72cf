"""Tests that a move stops no task before the target has the task's images."""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.manager.leader import prepuller
from warren.model.backoff import Backoff
from warren.model.images import NO_RESPONSE
from warren.model.views import NodeImage, NodeImages
from warren.model.volume_moves import MovePhase, VolumeMove
from warren.testing.builders import a_node

from tests.harness.in_memory.images import an_archive
from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

Deploy = Callable[..., None]
DRAIN = "node drain m1 --move-volumes --wait-timeout 1ms --keep-drained"
SIDECARS = [{"name": "exporter", "image": "exporter:1"}]
DELETED = "image pg:1 does not exist in its registry"
NEVER = "m2 does not have image pg:1, and the pull policy is never"
DOWN = f"{NO_RESPONSE} pg:1 at https://registry.example: timed out"


@pytest.fixture
def deploy(warren: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Deploy:
    """Returns a function that applies the service pg, whose volume is on m1."""
    monkeypatch.setattr(prepuller, "BACKOFF", Backoff(first=timedelta(milliseconds=1)))

    def apply(**values: Any) -> None:
        service = {"image": "pg:1", "mounts": [{"source": "data", "target": "/data"}], **values}
        file = tmp_path / "manifest.yml"
        manifest = {"services": {"pg": service}, "volumes": {"data": {"node": "m1"}}}
        file.write_text(yaml.safe_dump(manifest))
        assert warren("apply", "-f", str(file), "--detach").code == 0

    return apply


def tasks(manager: InMemoryManager) -> list[tuple[str, bool]]:
    return [(task.node_id, task.ready) for task in manager.state.tasks_of("pg") if task.node_id]


def wait_move(manager: InMemoryManager, condition: Callable[[VolumeMove], object]) -> VolumeMove:
    manager.wait_until(lambda state: (move := state.volumes["data"].move) and condition(move))
    move = manager.state.volumes["data"].move
    assert move is not None
    return move


def import_image(manager: InMemoryManager, node: str) -> None:
    image = NodeImage(id="sha256:1", names=("docker.io/library/pg:1",), last_used=datetime.now(UTC))
    manager.hosts.images[node] = NodeImages(node=node, images=(image,))


def test_the_target_pulls_the_image_of_every_container(
    warren: Run, manager: InMemoryManager, deploy: Deploy
) -> None:
    deploy(sidecars=SIDECARS)

    moved = warren("volume", "move", "data", "m2")

    assert moved.code == 0
    assert manager.hosts.prepulled == [("m2", "pg:1"), ("m2", "exporter:1")]


@pytest.mark.parametrize("command", ["volume move data m2 --detach", DRAIN])
def test_a_failed_pull_ends_the_move_before_a_task_stops(
    warren: Run, manager: InMemoryManager, deploy: Deploy, command: str
) -> None:
    deploy(sidecars=SIDECARS)
    manager.hosts.image_errors["exporter:1"] = "its disk is full"

    warren(*command.split())
    move = wait_move(manager, lambda move: not move.live)

    assert (move.phase, move.message) == (MovePhase.FAILED, "m2: its disk is full")
    assert tasks(manager) == [("m1", True)]


def test_the_move_is_copying_while_the_target_pulls(
    warren: Run, manager: InMemoryManager, deploy: Deploy
) -> None:
    deploy()
    manager.hosts.slow_images.add("pg:1")

    warren("volume", "move", "data", "m2", "--detach")
    move = wait_move(manager, lambda move: move.total_bytes)

    assert move.phase is MovePhase.COPYING
    assert move.summary == "is moving from m1 to m2: pulling the images of its tasks"
    assert tasks(manager) == [("m1", True)]


def test_a_pull_that_times_out_fails_the_move(
    warren: Run, manager: InMemoryManager, deploy: Deploy, monkeypatch: pytest.MonkeyPatch
) -> None:
    deploy()
    manager.hosts.slow_images.add("pg:1")
    monkeypatch.setattr(prepuller, "PULL_TIMEOUT", timedelta(milliseconds=1))

    moved = warren("volume", "move", "data", "m2")

    assert moved.err.endswith("stays on m1: m2: the pull of image pg:1 timed out\n")
    assert tasks(manager) == [("m1", True)]


def test_an_image_that_is_deployed_while_the_move_waits_is_pulled_too(
    warren: Run, manager: InMemoryManager, deploy: Deploy
) -> None:
    deploy()
    deploy(env={"A": "1"}, update={"monitor": "1h"})
    warren("volume", "move", "data", "m2", "--detach")
    wait_move(manager, lambda move: "rollout" in move.message)

    deploy(image="pg:2", update={"monitor": "0s"})
    move = wait_move(manager, lambda move: not move.live)

    assert move.phase is MovePhase.DONE
    assert ("m2", "pg:2") in manager.hosts.prepulled


def test_the_source_pulls_a_new_image_in_case_the_move_fails(
    warren: Run, manager: InMemoryManager, deploy: Deploy
) -> None:
    deploy()
    warren("node", "update", "m1", "--availability", "pause")
    deploy(image="pg:2")

    warren(*DRAIN.split())
    move = wait_move(manager, lambda move: not move.live)

    assert move.phase is MovePhase.DONE
    assert ("m1", "pg:2") in manager.hosts.prepulled


@pytest.mark.parametrize("flags", [(), ("--dry-run",)])
@pytest.mark.parametrize(("pull", "reason"), [("missing", DELETED), ("never", NEVER)])
def test_an_image_that_the_target_cannot_get_is_refused(
    warren: Run,
    manager: InMemoryManager,
    deploy: Deploy,
    pull: str,
    reason: str,
    flags: tuple[str, ...],
) -> None:
    deploy(pull=pull)
    manager.hosts.image_errors["pg:1"] = DELETED

    refused = warren("volume", "move", "data", "m2", *flags)

    assert refused == CliResult(1, "", f"warren: cannot move volume data to m2: {reason}\n")


@pytest.mark.parametrize("pull", ["missing", "never"])
def test_an_image_that_is_on_the_target_needs_no_registry(
    warren: Run, manager: InMemoryManager, deploy: Deploy, pull: str
) -> None:
    deploy(pull=pull)
    import_image(manager, "m2")
    manager.hosts.image_errors["pg:1"] = DELETED

    planned = warren("volume", "move", "data", "m2", "--dry-run")

    assert (planned.code, planned.err) == (0, "")


def test_a_pushed_image_whose_holders_are_down_is_refused(
    warren: Run, manager: InMemoryManager, deploy: Deploy, tmp_path: Path
) -> None:
    for name in ("w4", "w5"):
        manager.add_node(a_node(name))
    for availability in ("drain", "active"):
        for name in ("m1", "m2", "m3"):
            warren("node", "update", name, "--availability", availability)
        warren("image", "push", str(an_archive(tmp_path)), "--name", "pg:1")
    deploy()
    accepted = warren("volume", "move", "data", "m2", "--dry-run")
    manager.disconnect("w4", "w5")

    refused = warren("volume", "move", "data", "m2", "--dry-run")

    assert (accepted.code, accepted.err) == (0, "")
    assert refused.err.endswith("to m2: no node that holds pushed image pg:1 is connected\n")


def test_a_dry_run_warns_if_the_registry_does_not_respond(
    warren: Run, manager: InMemoryManager, deploy: Deploy
) -> None:
    deploy()
    manager.hosts.image_errors["pg:1"] = DOWN

    planned = warren("volume", "move", "data", "m2", "--dry-run")

    assert (planned.code, planned.err) == (
        0,
        f"warning: volume data moves only if m2 can get image pg:1: {DOWN}\n",
    )


def test_a_drain_pulls_no_imported_image_and_warns_if_no_target_has_it(
    warren: Run, manager: InMemoryManager, deploy: Deploy
) -> None:
    deploy(pull="never")
    without = warren("node", "drain", "m1", "--move-volumes", "--dry-run")
    import_image(manager, "m3")
    planned = warren("node", "drain", "m1", "--move-volumes", "--dry-run")

    warren(*DRAIN.split())
    move = wait_move(manager, lambda move: not move.live)

    assert without.err == f"warning: volume data cannot move, so the drain will wait: {NEVER}\n"
    assert planned.err == ""
    assert (move.phase, move.message) == (MovePhase.FAILED, NEVER)
    assert manager.hosts.prepulled == []
