"""Real programs that store data, and the ways in which a user deploys them.

Records are written and read through each program's own client, never through its files.
"""

import shutil
from abc import ABC, abstractmethod
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Any

import yaml
from warren.client.waits import wait_service_gone
from warren.model.errors import WarrenError
from warren.model.tasks import Task
from warren.model.views import VolumeView

from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_until

PATIENCE = timedelta(minutes=8)
CRASH = ["sh", "-c", "exit 3"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Program:
    """An image, with shell commands that run in its container."""

    name: str
    image: str
    port: int
    check: str
    write: str
    """Stores the record in `$0`."""
    read: str
    """Prints all records in order, one on each line."""
    mount: str = ""
    """The path at which the user mounts a volume, if any."""
    arguments: tuple[str, ...] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    slots: int = 0
    """The number of replicas with a volume each. Only manifests use it."""


_PSQL = "psql -X -q -A -t -v ON_ERROR_STOP=1 -c 'CREATE TABLE IF NOT EXISTS t (i serial, r text)'"
_MARIADB = 'mariadb -N shop -e "CREATE TABLE IF NOT EXISTS t (i serial, r text); {}"'
_WGET = "busybox wget -q -O - {} http://127.0.0.1:8000/"

POSTGRES = Program(
    name="postgres",
    image="postgres:official",
    port=5432,
    check="pg_isready -q",
    write=f"{_PSQL} -c \"INSERT INTO t (r) VALUES ('$0')\"",
    read=f"{_PSQL} -c 'SELECT r FROM t ORDER BY i'",
    mount="/var/lib/postgresql",
)
"""Its VOLUME, /var/lib/postgresql/data, is below the mount."""
MARIADB = Program(
    name="mariadb",
    image="apps/mariadb:1",
    port=3306,
    check="mariadb shop -e 'SELECT 1'",
    write=_MARIADB.format("INSERT INTO t (r) VALUES ('$0')"),
    read=_MARIADB.format("SELECT r FROM t ORDER BY i"),
    mount="/var/lib/mysql",
    arguments=("--innodb-log-file-size=4M",),
    environment={"MARIADB_DATABASE": "shop", "MARIADB_PASSWORD": "shop"},
)
"""Its VOLUME is the mount."""
REDIS = Program(
    name="redis",
    image="apps/redis:1",
    port=6379,
    check="redis-cli -e ping",
    write='redis-cli -e rpush records "$0"',
    read="redis-cli -e lrange records 0 -1",
    arguments=("redis-server", "--appendonly", "yes", "--appendfsync", "always"),
)
"""Its VOLUME, /data, is not mounted."""
UPLOADS = Program(
    name="uploads",
    image="apps/uploads:1",
    port=8000,
    check=_WGET.format(""),
    write=_WGET.format('--post-data "$0"'),
    read=_WGET.format(""),
)
"""Its VOLUME, /srv/uploads, is not mounted, and has a file in the image."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Application(ABC):
    """Programs that are deployed together from one file, as the services `<name>-<program>`."""

    cluster: Cluster
    name: str
    programs: tuple[Program, ...]
    node: str
    """The node on which the application is installed."""
    spare_node: str
    """The only other node on which it may run."""

    @abstractmethod
    def declaration(self, version: str, *, crashes: bool) -> dict[str, Any]:
        """Returns the content of the file."""

    @abstractmethod
    def up(self, *, succeeds: bool = True) -> str:
        """Deploys the file, and returns the output."""

    @abstractmethod
    def down(self) -> None:
        """Removes the services, and keeps the volumes."""

    def up_one_by_one(self) -> None:
        """Deploys each service by itself, if the tool can."""
        self.up()

    @property
    def file(self) -> Path:
        return self.cluster.directory / self.name / "application.yml"

    @property
    def services(self) -> dict[str, Program]:
        return {f"{self.name}-{program.name}": program for program in self.programs}

    @property
    def constraints(self) -> list[str]:
        return [f"node.name in {self.node}, {self.spare_node}"]

    def write_file(self, version: str, *, crashes: bool = False) -> None:
        self.file.parent.mkdir(parents=True, exist_ok=True)
        self.file.write_text(yaml.safe_dump(self.declaration(version, crashes=crashes)))

    def tasks(self) -> dict[str, tuple[Task, str]]:
        """Returns the newest task of each slot and its node, by the task's name."""
        with self.cluster.client() as client:
            views = [client.get_service(service) for service in self.services]
        pairs = [pair for view in views for pair in zip(view.tasks, view.node_names, strict=True)]
        return {task.name: (task, node) for task, node in reversed(pairs)}

    def volumes(self) -> list[VolumeView]:
        with self.cluster.client() as client:
            views = client.list_volumes()
        return [view for view in views if self.services.keys() & set(view.services)]

    def write(self, record: str) -> None:
        for task, program in self.slots().items():
            self.shell(task, program.write, f"{record}@{task}")

    def read(self) -> dict[str, list[str]]:
        """Returns the records of each task."""
        return {task: self.shell(task, each.read).split() for task, each in self.slots().items()}

    def slots(self) -> dict[str, Program]:
        return {
            f"{service}.{slot + 1}": program
            for service, program in self.services.items()
            for slot in range(program.slots or 1)
        }

    def shell(self, task: str, *script: str) -> str:
        with self.cluster.client() as client:
            done = client.execute(task, ("sh", "-c", *script), timeout=timedelta(minutes=2))
        assert done.exit_code == 0, f"{task}: {done.stderr.decode()}"
        return done.stdout.decode()

    def wait_ready(self) -> None:
        """Waits until each slot has a ready task whose node has a session with the leader."""

        def is_ready() -> bool:
            with suppress(WarrenError):
                return not self.unready() and all(self.shell(t, "echo ok") for t in self.slots())
            return False

        wait_until(is_ready, seconds=PATIENCE.total_seconds())

    def unready(self) -> dict[str, str]:
        """Returns the state of each slot that has no ready task."""
        states = dict.fromkeys(self.slots(), "no task")
        for name, (task, _) in self.tasks().items():
            states[name] = "" if task.ready else f"{task.status.state}: {task.status.message}"
        return {name: state for name, state in states.items() if state}

    def wait_gone(self) -> None:
        with self.cluster.client() as client:
            for service in self.services:
                wait_service_gone(client, service, timeout=PATIENCE)

    def remove(self) -> None:
        """Removes the services and their data."""
        volumes = [view.volume.spec.name for view in self.volumes()]
        self.down()
        self.wait_gone()
        if volumes:
            self.cluster.warren("volume", "rm", *volumes)
        shutil.rmtree(self.file.parent)

    def _play(self, *, succeeds: bool = True, **variables: Any) -> str:
        play = self.cluster.play if succeeds else self.cluster.refusal
        timeout = int(PATIENCE.total_seconds())
        return play("deploy-service.yml", deploy_wait_timeout=timeout, **variables)


@dataclass(frozen=True, slots=True, kw_only=True)
class ComposeProject(Application):
    """A Compose file, deployed with `warren compose up` or with deploy-service.yml."""

    by_playbook: bool = False

    def declaration(self, version: str, *, crashes: bool) -> dict[str, Any]:
        services = {
            program.name: {
                "image": f"{self.cluster.registry}/{program.image}",
                "environment": {**program.environment, "VERSION": version},
                "expose": [program.port],
                "volumes": [f"{program.name}:{program.mount}"] if program.mount else [],
                "healthcheck": {"test": program.check, **_HEALTH},
                "stop_grace_period": "1m",
                "x-warren": {"placement": {"constraints": self.constraints}},
                **({"command": list(program.arguments)} if program.arguments else {}),
                **({"entrypoint": CRASH} if crashes else {}),
            }
            for program in self.programs
        }
        volumes = {program.name: {} for program in self.programs if program.mount}
        return {"name": self.name, "services": services, "volumes": volumes}

    def up(self, *, succeeds: bool = True) -> str:
        if self.by_playbook:
            return self._play(succeeds=succeeds, compose=self.file)
        return self.cluster.warren("compose", "-f", str(self.file), "up", succeeds=succeeds)

    def up_one_by_one(self) -> None:
        """Also runs a one-off job beside each service first, as for a migration."""
        compose = ("compose", "-f", str(self.file))
        for program in self.programs:
            self.cluster.warren(
                *compose, "run", "-T", "--entrypoint", "sh", program.name, "-c", ":"
            )
            self.cluster.warren(*compose, "up", "--remove-orphans", program.name)

    def down(self) -> None:
        self.cluster.warren("compose", "-f", str(self.file), "down")


@dataclass(frozen=True, slots=True, kw_only=True)
class Manifests(Application):
    """A file of manifests, deployed with deploy-service.yml."""

    def declaration(self, version: str, *, crashes: bool) -> dict[str, Any]:
        services = {
            service: {
                "image": f"{self.cluster.registry}/{program.image}",
                "command": CRASH if crashes else [],
                "args": list(program.arguments),
                "env": {**program.environment, "VERSION": version},
                "ports": [{"target": program.port}],
                "replicas": program.slots or 1,
                "stateful": bool(program.slots),
                "mounts": [
                    {"source": service, "target": program.mount, "per_slot": bool(program.slots)}
                ]
                if program.mount
                else [],
                "health": {"exec": {"command": ["sh", "-c", program.check]}, **_HEALTH},
                "stop_grace_period": "1m",
                "placement": {"constraints": self.constraints},
            }
            for service, program in self.services.items()
        }
        volumes = {
            name: {} for name, each in self.services.items() if each.mount and not each.slots
        }
        return {"services": services, "volumes": volumes}

    def up(self, *, succeeds: bool = True) -> str:
        return self._play(succeeds=succeeds, deploy_src=self.file)

    def down(self) -> None:
        self.cluster.warren("service", "rm", *self.services)


_HEALTH = {"interval": "10s", "timeout": "30s", "retries": 10, "start_period": "5m"}
