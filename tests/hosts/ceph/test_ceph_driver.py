"""Calls the driver `ceph` directly, on two VMs that share a real Ceph."""

import json
import secrets
import shlex
import signal
from dataclasses import dataclass, field

import pytest

from tests.harness import commands
from tests.harness.waiting import wait_for
from tests.hosts.support import ceph
from tests.hosts.support.ceph import CLUSTER, NODES, STORAGE
from tests.hosts.vm import services

pytestmark = pytest.mark.fleet

DRIVER = "/etc/warren/volume-drivers/ceph"
MOUNTED = {"path": "/mnt/data"}
MIB = 2**20


@dataclass(frozen=True)
class Volume:
    id: str = field(default_factory=lambda: secrets.token_hex(4))

    @property
    def image(self):
        return f"direct.{self.id}"

    def attempt(self, host, verb, *, prefix="", **changes):
        request = {"name": "direct", "id": self.id, "directory": "/mnt", "size": 32 * MIB}
        request |= {"uid": 7, "gid": 8, "mode": "0750", "options": {}, **changes}
        script = f"echo {shlex.quote(json.dumps(request))} | {prefix} {DRIVER} {verb}"
        return commands.attempt(*CLUSTER.ssh_command(host, script), timeout=300)

    def call(self, host, verb, **changes):
        return json.loads(commands.checked(self.attempt(host, verb, **changes)).stdout)

    def refusal(self, host, verb, **changes):
        done = self.attempt(host, verb, **changes)
        assert done.returncode == 1, done
        return done.stderr.splitlines()[-1]

    def images(self):
        return [name for name in ceph.images() if name.startswith(self.image)]

    def rbd(self, verb, suffix=""):
        return CLUSTER.ssh(STORAGE, f"rbd {verb} warren/{self.image}{suffix}")


@pytest.fixture(scope="module", autouse=True)
def udev(cluster):
    """Runs udev on w1, as on a real server. The fleet's VMs boot without it."""
    cluster.ssh(
        "w1", "systemd-run --unit=udev-for-ceph -p Type=notify /usr/lib/systemd/systemd-udevd"
    )
    yield
    cluster.ssh("w1", "systemctl stop udev-for-ceph")


@pytest.fixture
def volume():
    volume = Volume()
    yield volume
    for host in NODES:
        volume.call(host, "unmount")
    volume.call("w1", "delete")
    assert volume.images() == []


@pytest.fixture
def used(volume):
    """Returns a volume that is mounted on w1 and has the file `row`."""
    volume.call("w1", "mount")
    CLUSTER.ssh("w1", "echo kept > /mnt/data/row && sync /mnt/data/row /mnt/data")
    return volume


def test_the_driver_passes_the_conformance_checks():
    output = CLUSTER.ssh("w1", f"warren volume check-driver {DRIVER}")

    assert output.endswith(" passed, 0 failed")
    assert [name for name in ceph.images() if name.startswith("check-")] == []


def test_exit_handlers_never_run_beside_the_threads_of_ceph(volume):
    """They free memory that the threads use, which crashes a call now and then."""
    hook = "import atexit, os; atexit.register(lambda: os.listdir(TASKS)[1:] and os.abort())"
    script = shlex.quote(f"TASKS = '/proc/self/task'; {hook}")
    CLUSTER.ssh("w1", f"mkdir -p /run/hook && echo {script} > /run/hook/sitecustomize.py")
    hooked = "PYTHONPATH=/run/hook"

    assert volume.call("w1", "delete", prefix=hooked) == {}
    assert "is missing" in volume.refusal("w1", "mount", prefix=hooked, has_data=1)


def test_a_mounted_volume_can_be_neither_mounted_nor_deleted_by_another_node(used):
    refusals = {used.refusal("w2", verb) for verb in ("mount", "delete")}
    used.call("w1", "unmount")

    assert refusals == {"it is in use on w1, and only one node can mount it at a time"}
    assert used.rbd("lock ls") == ""
    assert used.call("w2", "mount", has_data=1) == MOUNTED
    assert CLUSTER.ssh("w2", "stat -c '%u %g %a' /mnt/data; cat /mnt/data/row") == "7 8 750\nkept"


def test_the_lock_stays_while_another_namespace_has_the_volume_mounted(used):
    CLUSTER.ssh(
        "w1", "systemd-run --unit=holder -p Type=exec -p BindPaths=/mnt/data:/srv sleep 600"
    )
    refusal, locks = used.refusal("w1", "unmount"), used.rbd("lock ls")
    CLUSTER.ssh("w1", "systemctl stop holder")

    assert "busy" in refusal
    assert "warren w1" in locks


def test_a_fenced_node_cannot_write_and_gets_a_new_mapping_with_its_next_mount(used):
    with ceph.partition("w1", STORAGE):
        CLUSTER.ssh("w1", "echo stale > /mnt/data/row")
        used.call("w2", "mount")
        used.call("w2", "unmount")
    late = CLUSTER.ssh("w1", "sync /mnt/data/row 2> /dev/null || echo refused")

    assert late == "refused"
    assert used.call("w1", "mount") == MOUNTED
    assert CLUSTER.ssh("w1", "cat /mnt/data/row && touch /mnt/data/new") == "kept"


def test_an_unreachable_ceph_is_not_taken_for_a_missing_image(used):
    used.call("w1", "unmount")

    with ceph.partition("w2", STORAGE):
        refusals = [used.refusal("w2", verb) for verb in ("mount", "delete")]

    assert all(each.startswith("cannot open the pool warren as client.warren") for each in refusals)
    assert used.images() == [used.image]


def test_an_image_without_a_file_system_is_never_formatted(volume):
    volume.rbd("create --size 32M --image-feature layering")

    assert volume.refusal("w1", "mount").startswith("mount failed")
    assert volume.rbd("diff --format json") == "[]"


def test_an_image_with_the_default_features_of_ceph_is_not_mounted(volume):
    volume.rbd("create --size 32M")

    assert "exclusive-lock" in volume.refusal("w1", "mount")


def test_a_mounted_volume_can_have_snapshots_which_prevent_its_deletion(used):
    used.rbd("snap create", "@nightly")
    used.call("w1", "unmount")

    refusal = used.refusal("w1", "delete")
    used.rbd("snap purge")

    assert refusal == f"its image has snapshots: run rbd snap purge warren/{used.image}"


def test_a_large_volume_grows_while_it_is_mounted_up_to_the_limit(used):
    assert used.call("w1", "mount", size=40 * 2**30) == MOUNTED
    assert "between 8MiB and 16TiB" in used.call("w1", "mount", size=2**60)["warning"]
    assert used.call("w1", "measure")["capacity"] == 40 * 2**30


@pytest.mark.parametrize("pool", ["other", "--help", "warren/x", ""])
def test_a_volume_can_use_only_the_pools_that_the_host_allows(pool):
    volume, options = Volume(), {"pool": pool}

    assert "is not allowed" in volume.refusal("w1", "mount", options=options)
    assert "is not allowed" in volume.refusal("w1", "delete", options=options, has_data=1)
    assert volume.call("w1", "delete", options=options) == {}


def test_the_settings_choose_the_user_and_the_pools():
    volume, options = Volume(), {"pool": "fast"}
    caps = "mon 'profile rbd' osd 'profile rbd pool=fast'"
    keyring = CLUSTER.ssh(
        STORAGE, f"ceph osd pool create fast 8 && ceph auth get-or-create client.shop {caps}"
    )
    CLUSTER.ssh("w1", f"echo '{keyring}' > /etc/ceph/ceph.client.shop.keyring")
    CLUSTER.ssh(
        "w1", """echo '{"user": "shop", "pools": ["warren", "fast"]}' > /etc/ceph/warren.json"""
    )
    try:
        answers = [volume.call("w1", v, options=options) for v in ("mount", "unmount", "delete")]
        forbidden = volume.refusal("w1", "mount")
    finally:
        CLUSTER.ssh("w1", "rm /etc/ceph/warren.json")

    assert answers == [MOUNTED, {}, {}]
    assert "permission" in forbidden.lower()


def test_each_call_completes_the_work_of_calls_that_were_killed(volume):
    def kills_until_done(verb):
        """Gives each attempt more time than the last. Returns the number of killed ones."""
        for count in range(25):
            done = volume.attempt("w1", verb, prefix=f"timeout -s KILL {0.5 * 1.3**count:.1f}")
            if done.returncode == 0:
                return count
            assert done.returncode == 128 + signal.SIGKILL, done.stderr
        pytest.fail(f"{verb} never finished")

    kills = [kills_until_done("mount")]
    CLUSTER.ssh("w1", "echo kept > /mnt/data/row")
    kills.append(kills_until_done("unmount"))
    volume.call("w2", "mount")
    row, images = CLUSTER.ssh("w2", "cat /mnt/data/row"), volume.images()
    volume.call("w2", "unmount")
    kills.append(kills_until_done("delete"))

    assert all(kills)
    assert (row, images, volume.images()) == ("kept", [volume.image], [])


def test_a_deletion_waits_for_the_watch_of_one_that_was_killed(used):
    used.call("w1", "unmount")
    removal = f"""
import os, rados, rbd
with rados.Rados(conffile="") as cluster:
    pool = cluster.open_ioctx("warren")
    rbd.RBD().remove(pool, "{used.image}", on_progress=lambda *_: os._exit(0))
"""
    CLUSTER.ssh(STORAGE, f"python3 -c {shlex.quote(removal)}")
    left = used.images()

    used.call("w1", "delete")

    assert (left, used.images()) == ([used.image], [])


def test_a_node_that_never_had_a_volume_does_not_create_its_lost_image_again():
    def run_on(node):
        return services.hello(CLUSTER, "lost", node, mounts=[{"source": "lost", "target": "/data"}])

    def messages():
        with CLUSTER.client() as client:
            return " ".join(task.status.message for task in client.get_service("lost").tasks)

    CLUSTER.warren("volume", "create", "lost", "--driver", "ceph", "--option", "size=8MiB")
    CLUSTER.deploy(run_on("w1"))
    CLUSTER.warren("service", "rm", "lost")
    (image,) = (name for name in ceph.images() if name.startswith("lost."))
    status = f"rbd status warren/{image}"
    wait_for(lambda: CLUSTER.ssh(STORAGE, status), lambda text: "Watchers: none" in text)
    assert CLUSTER.ssh(STORAGE, f"rbd lock ls warren/{image}") == ""
    CLUSTER.ssh(STORAGE, f"rbd rm --no-progress warren/{image}")

    CLUSTER.run_module("warren_service", **run_on("w2"), wait=False)
    message = wait_for(messages, lambda text: "cannot mount" in text)
    CLUSTER.warren("service", "rm", "lost")
    CLUSTER.warren("volume", "rm", "lost")

    assert f"its image warren/{image} is missing" in message
    assert image not in ceph.images()


def test_a_node_that_is_reset_releases_its_volumes():
    """This is the suite's last test, because the node is gone afterward."""
    mounts = [{"source": "left", "target": "/data"}]
    CLUSTER.warren("volume", "create", "left", "--driver", "ceph", "--option", "size=8MiB")
    CLUSTER.deploy(services.hello(CLUSTER, "left", "w2", mounts=mounts))
    (image,) = (name for name in ceph.images() if name.startswith("left."))

    CLUSTER.play("reset.yml", "--limit", "w2", warren_reset_confirm="yes")

    assert CLUSTER.ssh("w2", "ls /sys/bus/rbd/devices") == ""
    assert CLUSTER.ssh(STORAGE, f"rbd lock ls warren/{image}") == ""
