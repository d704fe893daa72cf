"""Tests that a Swarm is converted to files that `warren apply` accepts unchanged.

Docker is a fake that listens on a temporary socket.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run
from tests.unit.swarm import answers
from tests.unit.swarm.fake_engine import FakeEngine, running


@pytest.fixture
def docker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeEngine]:
    socket = tmp_path / "docker.sock"
    monkeypatch.setenv("DOCKER_HOST", f"unix://{socket}")
    monkeypatch.chdir(tmp_path)
    with running(socket, answers.swarm()) as engine:
        yield engine


def files_in(directory: Path) -> dict[str, bytes]:
    return {
        str(path.relative_to(directory)): path.read_bytes()
        for path in directory.rglob("*")
        if path.is_file()
    }


def test_a_running_swarm_becomes_files(warren: Run, docker: FakeEngine) -> None:
    ran = warren("swarm", "import", "out")

    assert (ran.code, ran.out) == (
        0,
        "STACK  SERVICES  CONFIGS  VOLUMES  STEP  DECISIONS  NOTES\n"
        "swarm  1         0        0        1     0          0\n"
        "shop   2         1        1        2     1          0\n"
        "watch  1         0        0        1     0          1\n"
        "next, follow the plan in out/PLAN.md\n",
    )
    assert ran.err.startswith(f"reading services from unix://{Path.cwd()}/docker.sock\n")
    assert sorted(files_in(Path("out"))) == [
        ".swarm.json",
        ".written.json",
        "PLAN.md",
        "secrets.example.yml",
        "shop/configs/shop-settings",
        "shop/services.yml",
        "shop/undecided/other-services.yml",
        "shop/volumes.yml",
        "swarm/services.yml",
        "volumes.md",
        "watch/services.yml",
    ]


def test_the_steps_of_the_plan_bring_a_stack_into_the_cluster(
    warren: Run, docker: FakeEngine, manager: InMemoryManager
) -> None:
    nodes = answers.swarm()["nodes"]
    # These are the cluster's node names.
    for node, name in zip(nodes, ("m1", "m2", "m3"), strict=True):
        node["Description"]["Hostname"] = name
    docker.answers["/nodes"] = (200, nodes)
    warren("swarm", "import", "out")
    secret = Path("out/secrets/shop-db-password")
    secret.parent.mkdir()
    secret.write_text("hidden")
    Path("out/shop/undecided/other-services.yml").rename("out/shop/other-services.yml")

    ran = [
        warren("apply", "-f", "out/secrets.example.yml"),
        warren("apply", "-f", "out/shop/volumes.yml", "--owner", "shop"),
        warren("apply", "-f", "out/shop", "--owner", "shop", "--detach"),
    ]

    assert [(each.code, each.err) for each in ran] == [(0, ""), (0, ""), (0, "")]
    services = manager.state.services
    assert {name: service.spec.stack for name, service in services.items()} == {
        "shop-db": "shop",
        "shop-web": "shop",
    }
    assert manager.state.volumes["shop-data"].spec.node == "m2"


def test_the_same_swarm_gives_the_same_files(warren: Run, docker: FakeEngine) -> None:
    first = warren("swarm", "import", "first")
    before = files_in(Path("first"))
    for found in docker.answers.values():
        if isinstance(found[1], list):
            found[1].reverse()

    second = warren("swarm", "import", "second")

    assert (first.code, second.code) == (0, 0)
    assert b"name: shop-db" in before["shop/services.yml"]
    assert files_in(Path("second")) == before


def test_edited_files_are_kept_and_reported(warren: Run, docker: FakeEngine) -> None:
    warren("swarm", "import", "out")
    manifest = Path("out/swarm/services.yml")
    made = manifest.read_text()
    manifest.write_text("# mine\n")

    kept = warren("swarm", "import", "out")
    text = manifest.read_text()
    warren("swarm", "import", "out", "--force")

    said = "out/swarm/services.yml: skipped because you edited it; use --force to overwrite it\n"
    assert said in kept.err
    assert (text, manifest.read_text()) == ("# mine\n", made)


def test_saved_files_are_read_instead(warren: Run, tmp_path: Path) -> None:
    saved = tmp_path / "saved"
    saved.mkdir()
    for name, found in answers.swarm().items():
        (saved / f"{name}.json").write_text(json.dumps(found))

    ran = warren(
        "swarm", "import", "--from", str(saved), "--stack", "watch", str(tmp_path / "out"),
        "--dry-run", "-o", "json",
    )  # fmt: skip

    data = json.loads(ran.out)
    assert [each["name"] for each in data["stacks"]] == ["watch"]
    assert data["files"] == {
        f"{tmp_path}/out/{name}": "new"
        for name in ("PLAN.md", "volumes.md", "secrets.example.yml", "watch/services.yml")
    }
    assert not (tmp_path / "out").exists()


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (
            ("--stack", "shopp"),
            "stack shopp not found in the Swarm; available stacks: swarm, shop, watch",
        ),
        (("--from", "nowhere"), "nowhere: is not a directory"),
        (("--socket", "no.sock"), "cannot reach Docker at unix://no.sock: No such file or direct"),
    ],
)
def test_invalid_input_gives_a_one_line_error(
    warren: Run, docker: FakeEngine, words: tuple[str, ...], message: str
) -> None:
    ran = warren("swarm", "import", "out", *words)

    assert ran.code == 1
    assert ran.err.splitlines()[-1].startswith(f"warren: {message}")
    assert not Path("out").exists()


def test_an_incompletely_converted_service_needs_a_decision(
    warren: Run, docker: FakeEngine, tmp_path: Path
) -> None:
    mount = {"Type": "bind", "Source": "/var/run/docker.sock", "Target": "/var/run/docker.sock"}
    ui: dict[str, Any] = answers.service("ui", "", {"Image": "ui:1", "Mounts": [mount]})
    docker.answers["/services"] = (200, [ui, answers.registry()])

    ran: CliResult = warren("swarm", "import", "out", "-o", "json")

    [stack] = json.loads(ran.out)["stacks"]
    assert stack["undecided"] == ["swarm-ui"]
    assert stack["refusals"][0]["path"] == "services.ui.volumes[0]"
    assert "name: swarm-ui" not in Path("out/swarm/services.yml").read_text()
    assert "name: swarm-ui" in Path("out/swarm/undecided/other-services.yml").read_text()
