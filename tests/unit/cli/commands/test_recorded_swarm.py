"""Tests importing the recorded responses of a real Swarm, including again during a migration."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.unit.cli.command import Run
from tests.unit.swarm import fake_engine, pages
from tests.unit.swarm.fake_engine import FakeEngine


@pytest.fixture(autouse=True)
def docker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeEngine]:
    monkeypatch.setenv("DOCKER_HOST", f"unix://{tmp_path}/docker.sock")
    monkeypatch.chdir(tmp_path)
    with fake_engine.replaying(tmp_path / "docker.sock") as engine:
        yield engine


def imported(warren: Run, *options: str) -> dict[str, dict[str, Any]]:
    """Runs the import and returns all services by name, including those that need a decision."""
    assert warren("swarm", "import", "out", *options).code == 0
    files = Path("out").rglob("*services.yml")
    found = (yaml.safe_load(path.read_text()).get("services", ()) for path in files)
    return {service["name"]: service for services in found for service in services}


def text(name: str) -> str:
    return Path("out", name).read_text()


@pytest.mark.parametrize("source", ["the API", "the API without tasks", "saved files"])
def test_a_service_on_the_host_network_keeps_it(
    warren: Run, docker: FakeEngine, source: str
) -> None:
    for name in ("services", "nodes", "tasks", "networks"):
        Path(f"{name}.json").write_text(json.dumps(docker.answers[f"/{name}"][1]))
    if source == "the API without tasks":
        docker.answers["/tasks"] = (200, [])

    services = imported(warren, *(("--from", ".") if source == "saved files" else ()))

    assert "name: swarm-exporter" in text("swarm/services.yml")
    assert services["swarm-exporter"]["network_mode"] == "host"
    assert not {"allow_from", "open_ports"} & services["swarm-exporter"].keys()
    assert "    warren_allow_host_network: true" in text("PLAN.md")


def test_jobs_become_jobs(warren: Run) -> None:
    services = imported(warren)

    replicated, global_ = services["shop-migrate"], services["swarm-prune"]
    counts = {"completions": 2, "parallelism": 2}
    assert (replicated["mode"], replicated["job"]) == ("job", counts)
    assert (global_["mode"], global_["job"]) == ("job", counts)
    assert global_["placement"] == {"max_per_node": 1}
    assert text("PLAN.md").count("becomes a job. Its last task has completed") == 2
    assert "becomes a service" not in text("PLAN.md")


def test_the_health_check_of_the_image_and_the_size_of_shared_memory_are_kept(warren: Run) -> None:
    web = imported(warren)["shop-web"]

    assert web["health"]["exec"] == {"command": ["/bin/busybox", "true"]}
    assert (web["health"]["interval"], web["shm_size"]) == ("2s", "128MiB")
    assert "HEALTHCHECK" not in text("PLAN.md")


def test_an_image_that_the_manager_lacks_is_named(warren: Run, docker: FakeEngine) -> None:
    docker.answers = {path: each for path, each in docker.answers.items() if "checked" not in path}

    assert "health" not in imported(warren)["shop-web"]
    assert "\n  - `10.66.0.1:5000/checked:1@sha256:" in text("PLAN.md")


def test_a_service_that_is_scaled_to_0_keeps_its_volume_and_gets_a_note(warren: Run) -> None:
    imported(warren)

    assert "name: shop-archive" in text("shop/undecided/other-services.yml")
    assert "name: shop-archive" in text("shop/volumes.yml")
    assert "`replicas: 0`. Its replica count was 1 before its last update" in text("PLAN.md")
    assert "test -d /var/lib/docker/volumes/shop_archive/_data" in text("volumes.md")


def scale_to_0(docker: FakeEngine) -> None:
    """Scales all replicated services to 0 and deletes their tasks, as Swarm does."""
    for service in docker.answers["/services"][1]:
        if "Replicated" in service["Spec"]["Mode"]:
            service["Spec"]["Mode"]["Replicated"]["Replicas"] = 0
            tasks = [t for t in docker.answers["/tasks"][1] if t["ServiceID"] != service["ID"]]
            docker.answers["/tasks"] = (200, tasks)


def worker(docker: FakeEngine) -> dict[str, Any]:
    return next(node for node in docker.answers["/nodes"][1] if "ManagerStatus" not in node)


def drain_the_worker(docker: FakeEngine) -> None:
    worker(docker)["Spec"]["Availability"] = "drain"


def stop_the_worker(docker: FakeEngine) -> None:
    worker(docker)["Status"]["State"] = "down"


def remove_the_worker(docker: FakeEngine) -> None:
    docker.answers["/nodes"][1].remove(worker(docker))


def remove_the_stack(docker: FakeEngine) -> None:
    for path in ("/services", "/configs", "/secrets", "/networks"):
        kept = [each for each in docker.answers[path][1] if "shop_" not in json.dumps(each)]
        docker.answers[path] = (200, kept)


def test_an_import_at_any_stage_of_the_migration_gives_the_same_plan(
    warren: Run, docker: FakeEngine
) -> None:
    first = imported(warren), text("PLAN.md"), text("volumes.md")

    for change in (
        scale_to_0,
        drain_the_worker,
        stop_the_worker,
        remove_the_worker,
        remove_the_stack,
    ):
        change(docker)

        assert (imported(warren), text("PLAN.md"), text("volumes.md")) == first, change
    said = warren("swarm", "import", "out").err
    assert "from the earlier import: journal is scaled to 0, and keeps replicas: 1\n" in said
    assert "from the earlier import: w1 has left the Swarm, and keeps its step\n" in said


def test_a_later_import_follows_data_that_the_swarm_has_moved(
    warren: Run, docker: FakeEngine
) -> None:
    imported(warren)
    drain_the_worker(docker)
    for task in docker.answers["/tasks"][1]:
        task["NodeID"] = next(n["ID"] for n in docker.answers["/nodes"][1] if "ManagerStatus" in n)

    assert imported(warren)["shop-uploads"]["placement"] == {"constraints": ["node.name == m1"]}


def test_without_the_snapshot_copies_are_kept_and_zero_replicas_are_reported(
    warren: Run, docker: FakeEngine
) -> None:
    scale_to_0(docker)
    stop_the_worker(docker)

    services = imported(warren)

    stopped = [name for name, service in services.items() if service.get("replicas") == 0]
    assert len(stopped) == text("PLAN.md").count("is scaled to 0 in the Swarm") == 5
    assert len(pages.blocks(text("volumes.md"))) == 3


def test_a_damaged_snapshot_is_named(warren: Run) -> None:
    imported(warren)
    Path("out/.swarm.json").write_text("{")

    ran = warren("swarm", "import", "out")

    assert ran.code == 1
    assert ran.err.endswith(
        "out/.swarm.json: is corrupt: delete it to import only the Swarm's current state\n"
    )
