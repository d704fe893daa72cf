"""Backs up and restores volumes with S3 and SFTP, through power cuts, moves and lost nodes.

w1 is a foreign host with an old C library. The tests share the hosts and run in order.
"""

import shutil
from collections.abc import Iterator
from datetime import timedelta

import pytest
import yaml
from warren.client.waits import wait_service

from tests.harness import backup_storage
from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.waiting import wait_for, wait_until
from tests.hosts.extensions.test_volume_driver_upgrade import LOOP_NODES

CLUSTER = Cluster(
    name="snapshots",
    managers=("m1",),
    workers=("w1", "w2"),
    release="bookworm",  # Its base image has mkfs.ext4, for the loop driver.
    other_releases={"w1": "foreign"},
    variables={
        "warren_backups": True,
        "warren_cluster_node_down_after": "20s",
        "warren_volume_drivers": {"loop": {}},
    },
)
STORAGE = CLUSTER.directory / "s3"
LIVE = {"target": "s3", "live": True, "schedule": "never", "restore_test": {"schedule": "never"}}
FILL = """cd /data; umask 077; echo one > file; busybox ln file hard; busybox ln -s file soft
busybox truncate -s 100M sparse; busybox mkdir dir; busybox chown -R 999:998 .; busybox chmod 2750 .
"""
DESCRIBE = """cd /data; busybox stat -c '%u:%g %a' . dir; busybox ls -A; busybox cat file
busybox stat -c '%N %u:%g %a %h %s' file hard soft sparse
"""
BIG = "busybox head -c 400000000 /dev/urandom > /data/big; busybox sync"


@pytest.fixture(scope="module", autouse=True)
def targets() -> Iterator[None]:
    with CLUSTER.installed(), backup_storage.s3(STORAGE, CLUSTER.gateway) as bucket:
        for host in ("m1", "w2"):
            (CLUSTER.root(host) / "etc/tmpfiles.d/loop.conf").write_text(LOOP_NODES)
            CLUSTER.ssh(
                host, "systemd-tmpfiles --create loop.conf; systemctl restart warren-worker"
            )
        key = CLUSTER.directory / "sftp.key"
        key.unlink(missing_ok=True)
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
        CLUSTER.ssh(
            "m1", f"echo '{key.with_suffix('.key.pub').read_text()}' >> .ssh/authorized_keys"
        )
        host_key = CLUSTER.ssh("m1", "cat /etc/ssh/ssh_host_ed25519_key.pub")
        password = {"password": backup_storage.PASSWORD}
        s3 = {"repository": bucket, **password, "env": backup_storage.S3_KEYS}
        sftp = {
            "repository": f"sftp:root@{CLUSTER.address('m1')}:/srv/backups",
            **password,
            "ssh_key": key.read_text(),
            "known_hosts": f"{CLUSTER.address('m1')} {host_key}",
        }
        expired = {**s3, "env": {**s3["env"], "AWS_ACCESS_KEY_ID": "expired"}}
        apply(backup_targets={"s3": s3, "sftp": sftp, "expired": expired})
        yield


def apply(**sections) -> None:
    path = CLUSTER.directory / "apply.yml"
    path.write_text(yaml.safe_dump(sections))
    CLUSTER.warren("apply", "-f", path)


def deploy(name: str, node: str, backup: dict = LIVE, **volume) -> None:
    service = {
        "image": f"{CLUSTER.registry}/hello:1",
        "user": "0",
        "mounts": [{"source": name, "target": "/data"}],
        "stop_grace_period": "1s",
    }
    apply(volumes={name: {"node": node, "backup": backup, **volume}}, services={name: service})
    CLUSTER.in_task(name, FILL)
    wait_until(
        lambda: CLUSTER.attempt("warren", "volume", "backup", name, "--dry-run").returncode == 0,
        seconds=30,
    )


def read(name: str, script: str = DESCRIBE) -> str:
    with CLUSTER.client() as client:
        wait_service(client, name, timeout=timedelta(minutes=3))
    return CLUSTER.in_task(name, script)


def last_run(name: str) -> dict:
    return CLUSTER.warren_json("volume", "inspect", name)["backup_runs"][-1]


def wait_copying(name: str, host: str) -> None:
    wait_until(lambda: "libexec/restic" in processes(host), seconds=60)
    assert last_run(name)["phase"] == "copying"


def processes(host: str) -> str:
    return CLUSTER.ssh(host, "cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\\0' ' '; true")


def wait_ended(name: str) -> dict:
    wait_until(lambda: last_run(name)["ended_at"], seconds=300)
    return last_run(name)


def directories(host: str, name: str) -> list[str]:
    return CLUSTER.ssh(host, f"ls -A /var/lib/warren-volumes | grep {name} || true").split()


@pytest.mark.parametrize(("target", "node"), [("s3", "w1"), ("sftp", "w2")])
def test_a_restore_brings_back_files_owners_links_holes_and_attributes(target, node):
    name = f"on-{target}"
    deploy(name, node, {**LIVE, "target": target})
    python = "/opt/warren/venv/bin/python -c 'import glob, os; (path,) = glob.glob(\"{}\"); {}'"
    path = f"/var/lib/warren-volumes/{name}.*/sparse"
    CLUSTER.ssh(node, python.format(path, 'os.setxattr(path, "user.a", b"b")'))
    saved, task = read(name), CLUSTER.warren_json("service", "ps", name)
    CLUSTER.warren("volume", "backup", name)
    CLUSTER.warren("volume", "backup", name, "--test")
    assert CLUSTER.warren_json("service", "ps", name) == task
    CLUSTER.in_task(name, "cd /data; echo two > file; echo new > new; busybox chmod 0777 .")

    planned = CLUSTER.warren("volume", "restore", name, "--dry-run")
    assert read(name) != saved
    CLUSTER.warren("volume", "restore", name)

    assert f"{name}.1 will stop briefly" in planned
    assert read(name) == saved
    wait_until(lambda: len(directories(node, name)) == 1, seconds=30)
    facts = 'print(os.getxattr(path, "user.a"), os.stat(path).st_blocks < 100)'
    assert CLUSTER.ssh(node, python.format(path, facts)) == "b'b' True"


def test_a_volume_of_a_driver_is_restored_inside_itself():
    deploy("limited", "w2", driver="loop", options={"size": "300MiB"})
    saved = read("limited")
    CLUSTER.warren("volume", "backup", "limited")
    CLUSTER.warren("volume", "backup", "limited", "--test")
    CLUSTER.in_task(
        "limited", "cd /data; echo two > file; busybox head -c 220000000 /dev/zero > full"
    )

    refused = CLUSTER.warren("volume", "restore", "limited", succeeds=False)
    assert "its disk has room for" in refused
    assert CLUSTER.in_task("limited", "busybox rm /data/full; busybox cat /data/file") == "two"
    CLUSTER.warren("volume", "restore", "limited")

    assert read("limited") == saved


def test_the_volumes_of_slots_are_backed_up_on_the_schedule():
    service = {
        "image": f"{CLUSTER.registry}/hello:1",
        "replicas": 2,
        "stateful": True,
        "mounts": [{"source": "slot", "target": "/data", "per_slot": True}],
        "slot_backup": {"target": "s3", "live": True, "schedule": "* * * * *"},
    }

    apply(services={"slots": service})

    def tested():
        found = CLUSTER.warren_json("volume", "ls")
        return [each["name"] for each in found if each["backups"] and each["backups"]["tested_at"]]

    wait_until(lambda: {"slot-1", "slot-2"} <= set(tested()), seconds=200)
    CLUSTER.warren("service", "rm", "slots")
    CLUSTER.warren("volume", "rm", "slot-1", "slot-2")
    assert list((STORAGE / "bucket/slot-1/snapshots").iterdir())


def test_an_expired_key_fails_quickly_and_names_the_cause():
    deploy("denied", "w2", {**LIVE, "target": "expired"})

    output = CLUSTER.warren("volume", "backup", "denied", succeeds=False)

    assert "backup failed: " in output
    assert "access key" in output.lower()
    assert not (STORAGE / "bucket/denied").exists()


def test_a_backup_continues_after_a_restart_of_the_leader_and_a_power_cut():
    deploy("large", "w2")
    CLUSTER.in_task("large", BIG)
    CLUSTER.warren("volume", "backup", "large", "--detach")
    wait_copying("large", "w2")
    secrets = (backup_storage.PASSWORD, backup_storage.S3_KEYS["AWS_SECRET_ACCESS_KEY"])
    assert [each for each in secrets if each in processes("w2")] == []

    CLUSTER.fleet("kill", "w2")
    CLUSTER.ssh("m1", "systemctl restart warren-manager")
    CLUSTER.fleet("start", "w2")

    ended = wait_ended("large")
    assert (ended["phase"], ended["snapshot"]["size"] > 400_000_000) == ("succeeded", True)
    journals = "".join(CLUSTER.ssh(host, "journalctl --no-pager") for host in ("m1", "w2"))
    assert [each for each in secrets if each in journals + CLUSTER.warren("audit")] == []


def test_a_restore_continues_after_a_power_cut():
    saved = read("large", "busybox md5sum /data/big")
    CLUSTER.in_task("large", "busybox rm /data/big; busybox sync")
    CLUSTER.warren("volume", "restore", "large", "--detach")
    wait_copying("large", "w2")

    CLUSTER.fleet("kill", "w2")
    CLUSTER.fleet("start", "w2")

    assert wait_ended("large")["phase"] == "succeeded"
    assert read("large", "busybox md5sum /data/big") == saved
    wait_until(lambda: len(directories("w2", "large")) == 1, seconds=30)


def test_a_move_postpones_a_test_and_the_next_backup_sends_little():
    CLUSTER.warren("volume", "backup", "large", "--test", "--detach")
    wait_copying("large", "w2")

    CLUSTER.warren("volume", "move", "large", "w1")

    assert last_run("large")["phase"] == "postponed"
    wait_until(lambda: directories("w2", "large") == [], seconds=60)
    sent = CLUSTER.warren_json("volume", "backup", "large")["run"]["snapshot"]["added"]
    assert sent < 100_000


def test_an_emptied_bucket_fails_until_a_user_starts_over():
    shutil.rmtree(STORAGE / "bucket/large")
    CLUSTER.in_task("large", "busybox rm /data/big")

    output = CLUSTER.warren("volume", "backup", "large", succeeds=False)

    assert "although earlier backups were stored there" in output
    assert not (STORAGE / "bucket/large").exists()
    CLUSTER.warren("volume", "backup", "large", "--create")


def test_the_volumes_of_a_lost_node_are_restored_on_another():
    saved = read("on-sftp")
    CLUSTER.destroy_host("w2")
    wait_for(lambda: CLUSTER.warren("node", "ls"), lambda table: "down" in table)

    refused = CLUSTER.warren("volume", "restore", "on-sftp", succeeds=False)
    for name in ("on-sftp", "limited"):
        CLUSTER.warren("volume", "restore", name, "--node", "m1")

    assert "node: is required to restore volume on-sftp, because w2 is not ready" in refused
    assert [read("on-sftp"), read("limited", "busybox cat /data/file")] == [saved, "one"]
