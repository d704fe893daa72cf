"""Runs a command with Docker Compose on the host w1, or with Warren on m1, and observes it.

Both run their containers with containerd. The observation reads containerd's bundles and the
containers' files, so it does not depend on what either CLI reports.
"""

import json
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.harness import commands, docker_hosts
from tests.harness.cluster import Cluster
from tests.harness.fleet import cgroups, fleets
from tests.harness.waiting import wait_for

CLUSTER = Cluster(name="compose", managers=("m1",), debian_only=True)
IMAGES = ("plain", "newer", "anonymous", "configured", "checked", "broken")
_DIRECTORIES = ("data", "scratch")
"""The directories whose files are compared. No scenario mounts a volume at /scratch."""
_COMMAND_SECONDS = 240
_REGISTRIES = CLUSTER.directory / "registries.conf"


@dataclass(frozen=True, slots=True, kw_only=True)
class Container:
    """A running container."""

    id: str
    pid: int
    facts: Mapping[str, str]
    has_started: bool


class Engine:
    """One side of the comparison."""

    host: str
    compose: str
    up: str
    """The arguments that start the containers in the background, and return once they run."""

    def directory(self, project: str) -> Path:
        """Returns the project's directory, as a path on this machine."""
        raise NotImplementedError

    def command(self, project: str, script: str) -> list[str]:
        """Returns the command that runs a bash script in the project's directory."""
        raise NotImplementedError

    def identify(self, root: Path, container: str, config: Mapping[str, Any]) -> tuple[str, str]:
        """Returns a container's name as PROJECT-SERVICE, and its number among the replicas."""
        raise NotImplementedError

    def run(self, project: str, script: str) -> subprocess.CompletedProcess[str]:
        """Runs a script in which `compose` and `up` are this engine's commands."""
        prelude = (
            f"export REGISTRY={CLUSTER.registry} HOST={CLUSTER.address(self.host)}\n"
            f'set -o pipefail; compose() {{ {self.compose} "$@"; }}\n'
            f'up() {{ compose {self.up} "$@"; }}\n'
        )
        return commands.attempt(
            *self.command(project, prelude + script),
            environment={
                **CLUSTER.environment(),
                "WARREN_BUILDER": "buildah",
                "CONTAINERS_REGISTRIES_CONF": str(_REGISTRIES),
            },
            timeout=_COMMAND_SECONDS,
        )

    def containers(self, project: str) -> dict[str, Container]:
        """Waits until each container has started or exited, and returns those that run.

        The first replica of `web` is named `web`, and the second `web.2`.
        """
        return wait_for(
            lambda: dict(self._containers(project)),
            lambda found: all(each.has_started for each in found.values()),
        )

    def _containers(self, project: str) -> Iterator[tuple[str, Container]]:
        root = _root_of(self.host)
        seen = set()
        for bundle in sorted(root.glob("run/containerd/io.containerd.runtime.v2.task/*/*")):
            try:
                config = json.loads((bundle / "config.json").read_text())
                service, number = self.identify(root, bundle.name, config)
                if not service.startswith(f"{project}-"):
                    continue
                pid = int((bundle / "init.pid").read_text())
                files = root / f"proc/{pid}/root"
                is_probe = (files / "bin/probe").exists()
                container = Container(
                    id=bundle.name,
                    pid=pid,
                    facts=_facts(config["process"], files if is_probe else None),
                    has_started=not is_probe or (files / "dev/shm/started").exists(),
                )
                files.stat()
            except (FileNotFoundError, ProcessLookupError, json.JSONDecodeError):
                continue  # The container has exited, or has no process yet.
            name = service.removeprefix(f"{project}-") + ("" if number == "1" else f".{number}")
            yield (f"{name} (second container)" if name in seen else name), container
            seen.add(name)


class Docker(Engine):
    host = "w1"
    compose = "docker compose"
    up = "up -d"

    def directory(self, project: str) -> Path:
        return CLUSTER.root(self.host) / "srv" / project

    def command(self, project: str, script: str) -> list[str]:
        return CLUSTER.ssh_command(self.host, f"cd /srv/{project} && bash -c {shlex.quote(script)}")

    def identify(self, root: Path, container: str, config: Mapping[str, Any]) -> tuple[str, str]:
        path = root / "var/lib/docker/containers" / container / "config.v2.json"
        labels = json.loads(path.read_text())["Config"]["Labels"]
        project, service, number = (
            labels.get(f"com.docker.compose.{key}", "1")
            for key in ("project", "service", "container-number")
        )
        return f"{project}-{service}", number


class Warren(Engine):
    host = "m1"
    compose = "warren compose"
    up = "up"

    def directory(self, project: str) -> Path:
        return CLUSTER.directory / "projects" / project

    def command(self, project: str, script: str) -> list[str]:
        return ["env", "--chdir", str(self.directory(project)), "bash", "-c", script]

    def identify(self, root: Path, container: str, config: Mapping[str, Any]) -> tuple[str, str]:
        annotations = config["annotations"]
        slot = annotations["io.kubernetes.cri.sandbox-name"].rpartition(".")[2]
        return annotations.get("io.kubernetes.cri.container-name", ""), slot


DOCKER, WARREN = ENGINES = Docker(), Warren()


def prepare() -> None:
    """Adds the Docker host to the installed cluster's fleet, and pushes the images."""
    CLUSTER.boot(DOCKER.host)
    docker_hosts.install(CLUSTER, DOCKER.host, "docker-compose")
    _REGISTRIES.write_text(f'[[registry]]\nlocation = "{CLUSTER.registry}"\ninsecure = true\n')
    commands.run("tests/harness/images/postgres/build.sh", CLUSTER.registry, "official")
    with tempfile.TemporaryDirectory() as work:
        context = shutil.copytree(Path(__file__).with_name("images"), f"{work}/context")
        shutil.copy("/bin/busybox", context)
        buildah = (
            "buildah",
            f"--root={work}/root",
            f"--runroot={work}/run",
            "--storage-driver=vfs",
        )
        # Only Docker's image format has a HEALTHCHECK.
        options = ("--format=docker", "--isolation=chroot", "--layers", "--timestamp=0")
        for image in IMAGES:
            name = f"{CLUSTER.registry}/{image}"
            commands.run(*buildah, "build", *options, "--target", image, "--tag", name, context)
            commands.run(*buildah, "push", "--tls-verify=false", name)


def move_tag(name: str, image: str) -> None:
    """Makes `name` in the registry refer to one of IMAGES."""
    source, target = (f"docker://{CLUSTER.registry}/{each}" for each in (image, name))
    insecure = ("--src-tls-verify=false", "--dest-tls-verify=false")
    commands.run("skopeo", "copy", *insecure, source, target)


def reboot() -> None:
    hosts = [each.host for each in ENGINES]
    CLUSTER.power_off(*hosts)
    CLUSTER.boot(*hosts)
    CLUSTER.start()


def _root_of(host: str) -> Path:
    """Returns the host's root directory with its mounts, such as /run and /proc."""
    group = fleets.existing(CLUSTER.fleet_name).host(host).cgroup
    return Path(f"/proc/{next(filter(cgroups.init_of_host, cgroups.processes(group)))}/root")


def _facts(process: Mapping[str, Any], files: Path | None) -> dict[str, str]:
    env = dict(each.split("=", 1) for each in process["env"])
    facts = {
        "command": shlex.join(process["args"]),
        "user": "{uid}:{gid}".format(**process["user"]),
        "directory": process["cwd"],
        **{f"${name}": value for name, value in env.items() if name != "HOSTNAME"},
    }
    if files:
        facts["image"] = (files / "version").read_text().strip()
        for path in (path for name in _DIRECTORIES for path in (files / name).rglob("*")):
            if path.is_file():
                facts[f"/{path.relative_to(files)}"] = " ".join(path.read_text().split())
    return facts
