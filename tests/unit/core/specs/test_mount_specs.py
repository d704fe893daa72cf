"""Tests which mounts an Apply rejects, and with which messages."""

from typing import Any

import pytest
from warren.core.specs import mount_specs
from warren.model.errors import WarrenError
from warren.model.rollouts import Strategy, UpdateOrder, UpdatePolicy
from warren.model.secrets import ConfigReference
from warren.model.services import MountSpec, ServiceMode, ServiceSpec
from warren.model.units import Bytes
from warren.model.volumes import MountKind, Volume
from warren.testing.builders import a_mount, a_node, a_service, a_spec, a_state, a_volume

TMPFS, BIND = MountKind.TMPFS, MountKind.BIND


def refusal(spec: ServiceSpec, *volumes: Volume, services: Any = ()) -> str:
    state = a_state(nodes=[a_node("n1")], services=services, volumes=volumes or [a_volume()])
    with pytest.raises(WarrenError) as caught:
        mount_specs.check(spec, state)
    return str(caught.value)


def a_pg(*mounts: MountSpec, **values: Any) -> ServiceSpec:
    return a_spec("pg", mounts=mounts or (a_mount(),), **values)


def accepts(spec: ServiceSpec, *volumes: Volume, services: Any = ()) -> None:
    state = a_state(nodes=[a_node("n1")], services=services, volumes=volumes or [a_volume()])
    mount_specs.check(spec, state)


@pytest.mark.parametrize(
    ("target", "message"),
    [
        (
            "data",
            "pg.mounts[0].target: 'data' must be an absolute, normalized container path other "
            "than /",
        ),
        (
            "/",
            "pg.mounts[0].target: '/' must be an absolute, normalized container path other than /",
        ),
        (
            "/a/../b",
            "pg.mounts[0].target: '/a/../b' must be an absolute, normalized container path other "
            "than /",
        ),
        (
            "/a//b",
            "pg.mounts[0].target: '/a//b' must be an absolute, normalized container path other "
            "than /",
        ),
        (
            "/proc/sys",
            "pg.mounts[0].target: /proc/sys is inside /proc, where mounts are not allowed",
        ),
        (
            "/run/secrets/a",
            "pg.mounts[0].target: /run/secrets/a is inside /run/secrets, where mounts are not "
            "allowed",
        ),
    ],
)
def test_rejects_invalid_targets(target: str, message: str) -> None:
    assert refusal(a_pg(a_mount(target=target))) == message


def test_rejects_two_mounts_with_one_target() -> None:
    spec = a_pg(a_mount(), MountSpec(type=TMPFS, target="/data"))

    assert refusal(spec) == "pg.mounts[1].target: /data is already the target of mounts[0]"


def test_rejects_a_mount_where_a_config_is() -> None:
    config = ConfigReference(name="settings", target="/data")

    message = "pg.mounts[0].target: /data is already the target of secret or config settings"
    assert refusal(a_pg(configs=(config,))) == message


@pytest.mark.parametrize(
    ("mount", "message"),
    [
        (MountSpec(target="/d"), "pg.mounts[0].source: is required: specify the name of a volume"),
        (
            MountSpec(type=BIND, source="etc", target="/d"),
            "pg.mounts[0].source: 'etc' must be an absolute, normalized path on the node",
        ),
        (
            MountSpec(type=BIND, source="/srv/../etc", target="/d"),
            "pg.mounts[0].source: '/srv/../etc' must be an absolute, normalized path on the node",
        ),
        (
            MountSpec(type=TMPFS, source="data", target="/d"),
            "pg.mounts[0].source: is only valid for a tmpfs in a service with sidecars, which "
            "share it by this name",
        ),
        (
            MountSpec(type=TMPFS, target="/d", read_only=True),
            "pg.mounts[0].read_only: is not valid for a tmpfs, which would stay empty",
        ),
        (
            MountSpec(source="data", target="/d", mode="0700"),
            "pg.mounts[0].mode: is only valid for type tmpfs, not volume",
        ),
        (
            MountSpec(type=TMPFS, target="/d", from_image=True),
            "pg.mounts[0].from_image: is only valid for type volume, not tmpfs",
        ),
    ],
)
def test_rejects_options_of_another_mount_type(mount: MountSpec, message: str) -> None:
    assert refusal(a_pg(mount)) == message


@pytest.mark.parametrize(("size", "shm_size"), [(0, 0), (1, 0), (0, 1), (1, 1)])
def test_accepts_a_tmpfs_at_dev_shm(size: Bytes, shm_size: Bytes) -> None:
    accepts(a_pg(MountSpec(type=TMPFS, target="/dev/shm", size=size), shm_size=shm_size))


def test_rejects_two_sizes_for_dev_shm() -> None:
    mount = MountSpec(type=TMPFS, target="/dev/shm", size=Bytes(2**20))

    assert refusal(a_pg(mount, shm_size=Bytes(2**30))) == (
        "pg.mounts[0].size: 1MiB differs from shm_size, 1GiB: set only one of them"
    )


def test_rejects_a_volume_at_dev_shm() -> None:
    assert refusal(a_pg(a_mount(target="/dev/shm"))) == (
        "pg.mounts[0].type: only a tmpfs can be mounted at /dev/shm"
    )


def test_rejects_a_missing_volume() -> None:
    assert refusal(a_pg(a_mount("logs"))) == "pg.mounts[0].source: volume logs not found"


def test_rejects_more_tasks_than_writers() -> None:
    assert refusal(a_pg(replicas=3)) == (
        "pg.mounts[0].source: volume data is not shared, so it allows only one writer, but the "
        "service has 3 replicas"
    )


def test_many_tasks_may_read_or_share() -> None:
    accepts(a_pg(a_mount(read_only=True), replicas=3))
    accepts(a_pg(replicas=3), a_volume(shared=True))


def test_rejects_a_local_volume_to_a_global_service() -> None:
    assert refusal(a_pg(mode=ServiceMode.GLOBAL), a_volume(shared=True)) == (
        "pg.mounts[0].source: volume data is local to one node, but a global service runs on all "
        "nodes"
    )
    accepts(a_pg(mode=ServiceMode.GLOBAL), a_volume(driver="nfs", shared=True))


def test_rejects_strategies_that_have_two_writers() -> None:
    assert refusal(a_pg(update=UpdatePolicy(strategy=Strategy.BLUE_GREEN))) == (
        "pg.update.strategy: blue_green runs old and new tasks at the same time, but volume data "
        "is not shared, so it allows only one writer"
    )


def test_rejects_an_update_that_could_not_stop_the_writer() -> None:
    assert refusal(a_pg(update=UpdatePolicy(min_healthy="1"))) == (
        "pg.update.min_healthy: 1 prevents the old task from stopping before the new one starts: "
        "volume data is not shared, so it allows only one writer"
    )
    accepts(a_pg(update=UpdatePolicy(order=UpdateOrder.START_FIRST)))


def test_rejects_a_second_service_that_writes() -> None:
    other = a_service("dump", mounts=(a_mount(),))

    assert refusal(a_pg(), services=[other]) == (
        "pg.mounts[0].source: volume data is not shared, and service dump already writes to it"
    )
    accepts(a_pg(a_mount(read_only=True)), services=[other])


def test_rejects_volumes_on_different_nodes() -> None:
    spec = a_pg(a_mount("data"), a_mount("logs", "/logs"))

    assert refusal(spec, a_volume(node="n1"), a_volume("logs", node="n2")) == (
        "pg.mounts[1].source: volume logs is on n2, but volume data is on n1"
    )
