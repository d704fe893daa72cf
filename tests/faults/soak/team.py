"""Runs the applications of the life cycle suite with a credential that is limited to their stacks.

The credential deploys and updates them, writes and reads their records, and keeps trying what it
must not do.
"""

import itertools
import time
import uuid
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any

from warren.client import contexts, issuing
from warren.client.client import Client
from warren.client.connection import ConnectionOptions, resolve
from warren.model.accesses import AccessRole
from warren.model.errors import DeadlineExceeded, PermissionDenied, Unavailable, WarrenError
from warren.model.secrets import SecretSpec
from warren.model.stack_settings import stack_of

from tests.faults.soak.cluster import BACKUP_TARGET, NAME, STACKS
from tests.faults.soak.verdicts import Write
from tests.harness.cluster import Cluster
from tests.hosts.support import lifecycle
from tests.hosts.support.lifecycle_applications import (
    MARIADB,
    POSTGRES,
    REDIS,
    UPLOADS,
    ComposeProject,
)

BACKUP = {
    "target": BACKUP_TARGET,
    "live": True,
    "schedule": "*/2 * * * *",
    "keep": {"last": 20},
    "restore_test": {"schedule": "*/5 * * * *"},
}
FORBIDDEN: Mapping[str, Callable[[Client], object]] = {
    "read a service": lambda client: client.get_service("api", stale=True),
    "remove a service": lambda client: client.delete_service("report"),
    "enter a task": lambda client: client.execute("web", ["true"], timeout=timedelta(seconds=20)),
    "write a secret": lambda client: client.apply_secret(SecretSpec(name="password"), (), b"x"),
    "list the credentials": lambda client: client.list_accesses(),
    "back up the state": lambda client: client.run_backup(),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class TeamCluster(Cluster):
    """The cluster as the team uses it. Its name is that of the limited credential's context."""

    @property
    def fleet_name(self) -> str:
        return NAME


@dataclass(frozen=True, slots=True, kw_only=True)
class BackedUpProject(ComposeProject):
    """A project whose uploads are backed up. They can be copied live, because they never change."""

    def declaration(self, version: str, *, crashes: bool) -> dict[str, Any]:
        project = ComposeProject.declaration(self, version, crashes=crashes)
        project["volumes"][UPLOADS.name] = {"x-warren": {"backup": BACKUP}}
        return project


CLUSTER = TeamCluster(name=f"{NAME}-team")
SHOP = BackedUpProject(
    cluster=CLUSTER,
    name="shop",
    programs=(POSTGRES, replace(UPLOADS, mount="/srv/uploads")),
    node="m2",
    spare_node="m2",
)
WIKI = ComposeProject(
    cluster=CLUSTER, name="wiki", programs=(MARIADB, REDIS), node="m3", spare_node="m3"
)
PROJECTS = (SHOP, WIKI)
SERVICES = tuple(service for project in PROJECTS for service in project.services)
TASKS = {task: project for project in PROJECTS for task in project.slots()}
ACTIVITY = (*(f"writes to {task}" for task in TASKS), *(f"updates of {p.name}" for p in PROJECTS))


class Team:
    def __init__(self) -> None:
        self.activity: Counter[str] = Counter()
        self.writes: dict[str, list[Write]] = {task: [] for task in TASKS}
        self.refused: Counter[str] = Counter()
        self.not_refused: set[str] = set()
        self._projects = itertools.cycle(PROJECTS)
        self._turns = itertools.count()

    def deploy(self, operator: Client) -> None:
        role, valid = AccessRole.DEPLOYER, timedelta(days=2)
        context = issuing.issue(operator, CLUSTER.name, role=role, valid=valid, stacks=[*STACKS])
        contexts.save(CLUSTER.name, context)
        lifecycle.update(PROJECTS)

    def update(self) -> None:
        """Replaces the tasks of the next project. Faults may make that fail."""
        project = next(self._projects)
        project.write_file(uuid.uuid4().hex)
        done = CLUSTER.attempt("warren", "compose", "-f", project.file, "up")
        self.activity[f"updates of {project.name}{' failed' if done.returncode else ''}"] += 1

    def write(self, task: str) -> None:
        """Stores one more record. It is acknowledged if the program's own client has succeeded."""
        project, writes = TASKS[task], self.writes[task]
        write = Write(record=f"record-{len(writes)}", sent_at=time.time())
        with suppress(AssertionError, WarrenError):
            project.shell(task, project.slots()[task].write, write.record)
            write = replace(write, acknowledged_at=time.time())
        writes.append(write)
        self.activity[f"writes to {task}{'' if write.acknowledged_at else ' failed'}"] += 1

    def overstep(self) -> None:
        """Asks the next manager for everything that is forbidden."""
        connection = resolve(ConnectionOptions(context=CLUSTER.name))
        endpoint = connection.endpoints[next(self._turns) % len(connection.endpoints)]
        with (
            suppress(Unavailable, DeadlineExceeded),
            Client(replace(connection, endpoints=(endpoint,))) as client,
        ):
            for what, call in FORBIDDEN.items():
                try:
                    call(client)
                except PermissionDenied:
                    self.refused[what] += 1
                    self.activity["calls outside the stacks refused"] += 1
                else:
                    self.not_refused.add(what)
            names = (view.service.spec.name for view in client.list_services(summary=True))
            self.not_refused |= {f"list {name}" for name in names if not stack_of(name, STACKS)}
