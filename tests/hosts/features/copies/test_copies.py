"""`warren cp`, `warren exec --user` and Compose's folders, under the worker's systemd unit."""

import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from tests.harness.shared import FLEET, REGISTRY

Warren = Callable[..., str]


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The service copied-app runs as user 1234, and mounts a folder with one file."""
    directory = tmp_path_factory.mktemp("copied")
    (directory / "data").mkdir()
    (directory / "data/table").write_text("first\n")
    app = {
        "image": f"{REGISTRY}/hello:1",
        "entrypoint": ["/bin/busybox", "sleep", "9999"],
        "init": True,
        "volumes": ["./data:/data"],
        "x-warren": {"user": "1234:1234"},
    }
    compose = {"name": "copied", "services": {"app": app}}
    (directory / "compose.yaml").write_text(yaml.safe_dump(compose))
    return directory


@pytest.fixture(scope="module")
def warren(project: Path) -> Iterator[Warren]:
    """Runs the command in the project's directory, while the project is deployed."""

    def run(*words: str) -> str:
        environment = {**os.environ, "WARREN_CONTEXT": FLEET}
        done = subprocess.run(
            ["warren", *words], cwd=project, env=environment, capture_output=True, text=True
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    try:
        run("compose", "up")
        yield run
    finally:
        run("compose", "down", "--volumes")


def shell(warren: Warren, script: str, *options: str) -> str:
    return warren("exec", "-n", *options, "copied-app", "--", "/bin/busybox", "sh", "-c", script)


def test_a_compose_folder_fills_its_volume_once(warren: Warren, project: Path) -> None:
    shell(warren, "echo second >> /data/table")
    (project / "data/README.md").touch()

    warren("compose", "up")

    assert shell(warren, "busybox cat /data/*") == "first\nsecond\n"


def test_files_go_into_a_task_and_come_back_from_its_volume(warren: Warren, project: Path) -> None:
    (project / "site").mkdir()
    (project / "site/a b").write_bytes(content := os.urandom(3 * 2**20))

    warren("cp", "site", "copied-app:/")
    owner = shell(warren, "busybox stat -c %u '/site/a b'")
    user = shell(warren, "busybox id -u && busybox mv /site /data/", "--user", "0")
    warren("cp", "volume:copied-data/site", "back")

    assert (owner, user) == ("1234\n", "0\n")
    assert (project / "back/a b").read_bytes() == content
