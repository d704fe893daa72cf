"""The steps in the life of an application, all of which its data must survive.

Each step replaces containers of every service of the applications that it is given. A step that
ends with a deployment or a restart asserts that the tasks are ready, as that command has reported.
"""

import tempfile
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from datetime import datetime
from pathlib import Path
from typing import TypeVar

from warren.model.errors import WarrenError

from tests.harness.cluster import Cluster
from tests.harness.fleet import fleets
from tests.harness.waiting import wait_until
from tests.hosts.support.lifecycle_applications import PATIENCE, Application

Applications = Sequence[Application]
Step = Callable[[Applications], None]
Records = dict[str, list[str]]
Item = TypeVar("Item")
Result = TypeVar("Result")
VOLUMES = "var/lib/warren-volumes"
SECONDS = PATIENCE.total_seconds()


def install(applications: Applications) -> None:
    """Deploys each application for the first time, on its `node`."""
    cluster = applications[0].cluster
    with _unavailable(cluster, {each.spare_node for each in applications}):
        for each in applications:
            each.write_file("first")
        in_parallel(_up, applications)


def write(applications: Applications, record: str) -> Records:
    """Stores one more record in every task, and returns all records."""
    in_parallel(lambda each: each.write(record), applications)
    records = read(applications)
    assert all(found[-1:] == [f"{record}@{task}"] for task, found in records.items()), records
    return records


def read(applications: Applications) -> Records:
    found = in_parallel(lambda each: each.read(), applications)
    return {task: records for each in found for task, records in each.items()}


def perform(step: Step, applications: Applications) -> None:
    """Runs the step, and waits until every service has a new container and all tasks are ready."""
    before = _starts(applications)
    services = {service for service, _, _ in before}
    step(applications)

    def all_are_new() -> bool:
        with suppress(WarrenError):
            return {service for service, _, _ in _starts(applications) - before} == services
        return False

    wait_until(all_are_new, seconds=SECONDS)
    in_parallel(lambda each: each.wait_ready(), applications)


def update(applications: Applications) -> None:
    for each in applications:
        each.write_file(uuid.uuid4().hex)
    in_parallel(_up, applications)


def update_one_by_one(applications: Applications) -> None:
    for each in applications:
        each.write_file(uuid.uuid4().hex)
    in_parallel(lambda each: each.up_one_by_one(), applications)


def stop_and_start(applications: Applications) -> None:
    def stop_and_start_one(application: Application) -> None:
        for command in ("stop", "start"):
            application.cluster.warren("service", command, *application.services)
        assert application.unready() == {}, application.unready()

    in_parallel(stop_and_start_one, applications)


def failed_update(applications: Applications) -> None:
    """Deploys a version that crashes, and waits for the rollback."""

    def fail(application: Application) -> None:
        working = application.file.read_text()
        application.write_file("broken", crashes=True)
        try:
            application.up(succeeds=False)
            wait_until(lambda: _is_rolled_back(application), seconds=SECONDS)
        finally:
            application.file.write_text(working)

    in_parallel(fail, applications)


def restart(applications: Applications) -> None:
    def restart_one(application: Application) -> None:
        application.cluster.warren("restart", *application.services)
        assert application.unready() == {}, application.unready()

    in_parallel(restart_one, applications)


def down_and_up(applications: Applications) -> None:
    in_parallel(lambda each: each.down(), applications)
    in_parallel(lambda each: each.wait_gone(), applications)
    in_parallel(_up, applications)


def clean_exit_and_up(applications: Applications) -> None:
    _exit_cleanly(applications)
    in_parallel(_up, applications)


def clean_exit_and_restart(applications: Applications) -> None:
    _exit_cleanly(applications)
    restart(applications)


def reboot(applications: Applications) -> None:
    with _hosts_off(applications, "stop"):
        pass


def power_cut(applications: Applications) -> None:
    with _hosts_off(applications, "kill"):
        pass


def reboot_without_the_disk(applications: Applications) -> None:
    """Boots with an empty mount point in place of the volumes, and brings them back later."""
    cluster = applications[0].cluster
    with _hosts_off(applications, "stop") as hosts:
        roots = [fleets.existing(cluster.fleet_name).host(host).root for host in hosts]
        for root in roots:
            (root / "disk").mkdir()
            _move_entries(root / VOLUMES, root / "disk")
    try:
        wait_for_missing_data(applications)
    finally:
        for root in roots:
            _move_entries(root / "disk", root / VOLUMES)
            (root / "disk").rmdir()


def drain_with_a_move(applications: Applications) -> None:
    cluster, nodes = applications[0].cluster, _nodes(applications)
    try:
        in_parallel(lambda node: cluster.warren("node", "drain", node, "--move-volumes"), nodes)
        in_parallel(lambda each: each.wait_ready(), applications)
    finally:
        for node in nodes:
            cluster.warren("node", "update", node, "--availability", "active")
    assert nodes.isdisjoint(_nodes(applications)), _nodes(applications)


def backup_and_restore(applications: Applications) -> None:
    """Backs up every volume, writes a record, and discards it by restoring the backups."""
    records = read(applications)
    with tempfile.TemporaryDirectory() as directory:
        back_up_volumes(applications, Path(directory))
        assert read(applications) == records, (read(applications), records)
        write(applications, "after-the-backup")
        restore_volumes(applications, Path(directory), volume_quiesce="stop")


def back_up_volumes(applications: Applications, directory: Path) -> None:
    def back_up(application: Application) -> None:
        for name in _volume_names(application):
            application.cluster.play("backup-volume.yml", volume_name=name, volume_dest=directory)
            assert application.unready() == {}, application.unready()

    in_parallel(back_up, applications)


def restore_volumes(applications: Applications, directory: Path, **variables: str) -> None:
    def restore(application: Application) -> None:
        for name in _volume_names(application):
            (archive,) = directory.glob(f"{name}-????????T*.volume")
            application.cluster.play(
                "restore-volume.yml", volume_name=name, volume_archive=archive, **variables
            )

    in_parallel(restore, applications)


def wait_for_missing_data(applications: Applications) -> None:
    """Waits until every task says that it waits for a restore, and checks that no volume exists."""

    def is_waiting(application: Application) -> bool:
        with suppress(WarrenError):
            states = application.unready()
            return all("restore" in states.get(task, "") for task in application.slots())
        return False

    wait_until(lambda: all(map(is_waiting, applications)), seconds=SECONDS)
    missing = [view.data_missing for each in applications for view in each.volumes()]
    assert set(missing) == {True}, missing
    hosts = fleets.existing(applications[0].cluster.fleet_name).hosts
    created = [
        path
        for each in applications
        for name in _volume_names(each)
        for host in hosts
        for path in (host.root / VOLUMES).glob(f"{name}.*")
    ]
    assert created == [], created


def in_parallel(function: Callable[[Item], Result], items: Iterable[Item]) -> list[Result]:
    with ThreadPoolExecutor(max_workers=8) as pool:
        return list(pool.map(function, items))


def _up(application: Application) -> None:
    output = application.up()
    assert application.unready() == {}, f"{application.unready()} after:\n{output}"


def _exit_cleanly(applications: Applications) -> None:
    """Sends SIGTERM to every program, and waits until the cluster knows that they have exited."""
    before = _starts(applications)
    for each in applications:
        with each.cluster.client() as client:
            for task in each.slots():
                with suppress(WarrenError):  # The command can end with its container.
                    client.execute(task, ("busybox", "kill", "1"), timeout=PATIENCE)
    wait_until(lambda: before.isdisjoint(_starts(applications)), seconds=SECONDS)


def _is_rolled_back(application: Application) -> bool:
    with application.cluster.client() as client:
        views = [client.get_service(service) for service in application.services]
    return all(
        view.status.converged and view.service.spec.env["VERSION"] != "broken" for view in views
    )


@contextmanager
def _hosts_off(applications: Applications, verb: str) -> Iterator[set[str]]:
    """Turns off the hosts of the applications during the block, and yields their names."""
    cluster, hosts = applications[0].cluster, _nodes(applications)
    try:
        for host in hosts:
            cluster.fleet(verb, host)
        yield hosts
    finally:
        for host in hosts:
            cluster.fleet("start", host)


@contextmanager
def _unavailable(cluster: Cluster, nodes: set[str]) -> Iterator[None]:
    try:
        for node in nodes:
            cluster.warren("node", "update", node, "--availability", "pause")
        yield
    finally:
        for node in nodes:
            cluster.warren("node", "update", node, "--availability", "active")


def _move_entries(source: Path, target: Path) -> None:
    for path in source.iterdir():
        path.rename(target / path.name)


def _starts(applications: Applications) -> set[tuple[str, str, datetime]]:
    """Returns the service, the ID and the time of the last state change of each task."""
    tasks = [task for each in applications for task, _ in each.tasks().values()]
    return {(task.name.rpartition(".")[0], task.id, task.status.since) for task in tasks}


def _nodes(applications: Applications) -> set[str]:
    return {node for each in applications for _, node in each.tasks().values()}


def _volume_names(application: Application) -> list[str]:
    return [view.volume.spec.name for view in application.volumes()]
