"""Tests that drivers and their data survive `upgrade.yml`, and what `reset.yml` does with them.

The cluster is a separate one, because these playbooks replace the agent. It installs from a bundle,
on m1 with the system runtime and on w1 with the portable one.
"""

import json
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.vm.cluster import Cluster, empty_cluster, wait_for

HOSTS = ("m1", "w1")
IMAGES = "/var/lib/warren-volumes/drivers/loop"
LOOP_NODES = "c /dev/loop-control 0600 - - - 10:237\n" + "".join(
    f"b /dev/loop{number} 0600 - - - 7:{number}\n" for number in range(16)
)
"""The device nodes, which a container does not get from udev."""


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    with empty_cluster("drivers", "10.47.0.0/24", tmp_path) as cluster:
        for name in HOSTS:
            cluster.create_host(name, "--release", "bookworm")
            (cluster.fleet.host(name).root / "etc/tmpfiles.d/loop.conf").write_text(LOOP_NODES)
            cluster.fleet_command("start", name)
        cluster.fleet_command("registry up")
        cluster.run("examples/hello/build.sh", cluster.registry)
        cluster.write_inventory(
            managers="m1",
            workers="m1,w1",
            warren_runtime="{{ 'portable' if inventory_hostname == 'w1' else 'system' }}",
            warren_volume_drivers={"loop": {}},
        )
        cluster.play("site.yml")
        yield cluster


def a_wheel(directory: Path, name: str, entry_points: str = "") -> Path:
    path, info = directory / f"{name}-1-py3-none-any.whl", f"{name}-1.dist-info"
    with zipfile.ZipFile(path, "w") as wheel:
        wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n")
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
        wheel.writestr(f"{info}/entry_points.txt", entry_points)
        wheel.writestr(f"{info}/RECORD", "")
    return path


def drivers_of(cluster: Cluster, host: str) -> list[str]:
    return list(cluster.warren_json("node", "inspect", host)["description"]["volume_drivers"])


def test_drivers_and_their_data_survive_an_upgrade_and_a_reboot(cluster: Cluster) -> None:
    def read() -> str:
        return str(cluster.attempt("warren", "exec", "db", "--", "busybox", "cat", "/d/row").stdout)

    def packages(*wheels: Path) -> tuple[str, str]:
        return "-e", json.dumps({"warren_agent_packages": list(map(str, wheels))})

    cluster.warren("volume", "create", "db", "--driver=loop", "--option=size=16MiB", "--node=w1")
    mounts = [{"source": "db", "target": "/d"}]
    cluster.deploy({"name": "db", "image": f"{cluster.registry}/hello:1", "mounts": mounts})
    fill = "busybox dd if=/dev/zero of=/d/big bs=1M count=17 2>&1; busybox rm /d/big"
    assert "No space left on device" in cluster.in_task("db", fill)
    cluster.in_task("db", "echo kept > /d/row; busybox sync /d/row /d")
    assert cluster.warren_json("volume", "inspect", "db")["capacity"] == 16 * 2**20
    assert "cannot shrink" in cluster.attempt("warren", "volume", "resize", "db", "8MiB").stderr

    points = "mine = warren.drivers.volumes:LocalVolumes\nbroken = no_such_module:Driver\n"
    driver = a_wheel(cluster.directory, "my_driver", f"[warren.volume_drivers]\n{points}")
    other = a_wheel(cluster.directory, "other")  # Like a new version, it needs a new environment.
    venv = cluster.fleet.host("m1").root / "opt/warren/venv"
    zipfile.ZipFile(driver).extractall(next(venv.glob("lib/python*/site-packages")))
    inventory = ("-i", str(cluster.directory / "inventory"))
    refused = cluster.attempt("ansible-playbook", *inventory, "upgrade.yml", *packages(other))
    assert "would lack the volume drivers of my-driver" in refused.stdout
    before = venv.readlink()
    cluster.play("upgrade.yml", *packages(other, driver))
    assert venv.readlink() != before
    for host in HOSTS:
        wait_for(lambda h=host: drivers_of(cluster, h), ["local", "loop", "mine"].__eq__)
    assert read() == "kept\n"

    cluster.fleet_command("kill", "w1")
    cluster.fleet_command("start", "w1")
    wait_for(read, "kept\n".__eq__)

    cluster.play("reset.yml", "--limit", "w1", "-e", "warren_reset_confirm=yes")
    assert "warren-mounts" not in cluster.on_host("w1", "cat /proc/mounts")
    assert cluster.on_host("w1", f"debugfs -R 'cat /data/row' {IMAGES}/db.*.ext4") == "kept"
