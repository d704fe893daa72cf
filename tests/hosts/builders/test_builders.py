"""Runs the contract of builders with Podman, and with a Docker engine on a host of its own."""

import json
import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from warren.images import tools
from warren.model.errors import DriverError

from tests.harness import debs
from tests.harness.cluster import Cluster
from tests.unit.images import builder_contract
from tests.unit.images.image_kit import use_builder, write_files

FLEET = Cluster(name="builders", managers=("m1",), variables={"warren_bundle": ""})
SOCKET = "opt/docker/engine.sock"
"""The engine listens on the host's disk too, where this machine reaches it."""


@pytest.fixture(scope="module")
def host() -> Iterator[Path]:
    """Yields the root directory of a host on which Docker is installed."""
    with FLEET.bare():
        root = FLEET.root("m1")
        shutil.copytree(debs.fetched("docker.io"), root / "opt/docker")
        write_files(
            root / "etc/systemd/system/docker.socket.d",
            {"disk.conf": f"[Socket]\nListenStream=/{SOCKET}\n"},
        )
        FLEET.ssh("m1", "DEBIAN_FRONTEND=noninteractive dpkg --install /opt/docker/*.deb")
        yield root


@pytest.fixture(scope="module")
def programs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns a directory with Docker's client, which is also its configuration directory."""
    directory = tmp_path_factory.mktemp("docker")
    (directory / "docker").symlink_to(debs.program("docker-cli", directory, "usr/bin/docker"))
    buildx = debs.program(
        "docker-buildx", directory, "usr/libexec/docker/cli-plugins/docker-buildx"
    )
    (directory / "cli-plugins").mkdir()
    (directory / "cli-plugins/docker-buildx").symlink_to(buildx)
    return directory


class DockerEngine:
    uses_containerd_store = False
    uses_buildx = True

    @pytest.fixture(scope="class")
    @classmethod
    def engine(cls, host: Path) -> str:
        settings = {"features": {"containerd-snapshotter": cls.uses_containerd_store}}
        write_files(host / "etc/docker", {"daemon.json": json.dumps(settings)})
        FLEET.ssh("m1", "systemctl reset-failed && systemctl restart docker")
        return f"unix://{host / SOCKET}"

    @pytest.fixture
    def tool(self, engine: str, programs: Path, monkeypatch: pytest.MonkeyPatch) -> tools.Tool:
        monkeypatch.setenv("PATH", f"{programs}:{os.environ['PATH']}")
        monkeypatch.setenv("DOCKER_HOST", engine)
        monkeypatch.setenv("DOCKER_CONFIG", str(programs))
        monkeypatch.setenv("DOCKER_BUILDKIT", str(int(self.uses_buildx)))
        return next(tools.usable_tools("docker"))


class TestDockerWithBuildx(DockerEngine, builder_contract.FullBuilderContract):
    pass


class TestDockerWithContainerdStore(DockerEngine, builder_contract.FullBuilderContract):
    uses_containerd_store = True


class TestDockerWithoutBuildx(DockerEngine, builder_contract.BuilderContract):
    uses_buildx = False

    def test_an_ignore_file_that_it_would_not_read_is_refused(
        self, tool: tools.Tool, tmp_path: Path
    ) -> None:
        files = {"Dockerfile": "FROM scratch\nCOPY . /\n", ".containerignore": "key"}

        with pytest.raises(DriverError, match="Docker needs its buildx plugin for"):
            builder_contract.build(tool, write_files(tmp_path / "app", files))


class TestPodman(builder_contract.FullBuilderContract):
    @pytest.fixture
    def tool(self, monkeypatch: pytest.MonkeyPatch) -> Iterator[tools.Tool]:
        with tempfile.TemporaryDirectory() as directory:  # Podman needs a short path.
            use_builder(monkeypatch, Path(directory), "podman")
            yield next(tools.usable_tools())
