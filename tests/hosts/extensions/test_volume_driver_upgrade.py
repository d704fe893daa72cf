"""Tests the driver `loop` with a task, and that drivers and data survive `upgrade.yml`.

The cluster is a separate one, because these playbooks replace the agent. Its only host installs the
portable runtime from a bundle.
"""

import json
import shutil
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.harness import ROOT
from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_for

IMAGES = "/var/lib/warren-volumes/drivers/loop"
LOOP_NODES = "c /dev/loop-control 0600 - - - 10:237\n" + "".join(
    f"b /dev/loop{number} 0600 - - - 7:{number}\n" for number in range(16)
)
"""The device nodes, which a container does not get from udev."""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    variables = {"warren_runtime": "portable", "warren_volume_drivers": {"loop": {}}}
    cluster = Cluster(name="drivers", managers=("m1",), release="bookworm", variables=variables)
    with cluster.bare(boot=False):
        install(cluster)
        yield cluster


def install(cluster: Cluster) -> None:
    """Installs the cluster, with a service that has written to a volume of 16 MiB."""
    root = cluster.root("m1")
    (root / "etc/tmpfiles.d/loop.conf").write_text(LOOP_NODES)
    shutil.copytree(ROOT / "bundle/debs/bookworm", root / "srv/debs")
    (root / "etc/apt/sources.list").write_text("deb [trusted=yes] file:/srv/debs ./\n")
    cluster.fleet("start", "m1")
    cluster.ssh("m1", "apt-get update; apt-get install -y --no-install-recommends nftables")
    cluster.install()
    cluster.warren("volume", "create", "db", "--driver=loop", "--option=size=16MiB", "--node=m1")
    mounts = [{"source": "db", "target": "/d"}]
    cluster.deploy({"name": "db", "image": f"{cluster.registry}/hello:1", "mounts": mounts})
    cluster.in_task("db", "echo kept > /d/row; busybox sync")


def a_wheel(directory: Path, name: str, entry_points: str = "") -> Path:
    path, info = directory / f"{name}-1-py3-none-any.whl", f"{name}-1.dist-info"
    with zipfile.ZipFile(path, "w") as wheel:
        wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n")
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
        wheel.writestr(f"{info}/entry_points.txt", entry_points)
        wheel.writestr(f"{info}/RECORD", "")
    return path


def read(cluster: Cluster) -> str:
    done = cluster.attempt("warren", "exec", "db", "--", "/bin/busybox", "cat", "/d/row")
    return str(done.stdout.strip())


def test_a_write_beyond_the_limit_fails(cluster: Cluster) -> None:
    fill = "busybox dd if=/dev/zero of=/d/big bs=1M count=17 2>&1; busybox rm /d/big"

    assert "No space left on device" in cluster.in_task("db", fill)
    assert cluster.warren_json("volume", "inspect", "db")["capacity"] == 16 * 2**20
    assert "cannot shrink" in cluster.attempt("warren", "volume", "resize", "db", "8MiB").stderr


def test_a_volume_that_cannot_grow_says_why_and_keeps_working(cluster: Cluster) -> None:
    cluster.warren("volume", "resize", "db", "1000TiB")

    wait_for(
        lambda: cluster.warren_json("volume", "inspect", "db")["trouble"],
        lambda trouble: "but the disk has only" in trouble,
    )
    assert read(cluster) == "kept"


def test_an_upgrade_keeps_python_drivers_and_data(cluster: Cluster) -> None:
    def packages(*wheels: Path) -> tuple[str, str]:
        return "-e", json.dumps({"warren_agent_packages": list(map(str, wheels))})

    points = "mine = warren.drivers.volumes.builtin:LocalVolumes\nbroken = no_such_module:Driver\n"
    driver = a_wheel(cluster.directory, "my_driver", f"[warren.volume_drivers]\n{points}")
    other = a_wheel(cluster.directory, "other")  # Like a new version, it needs a new environment.
    venv = cluster.root("m1") / "opt/warren/venv"
    with zipfile.ZipFile(driver) as wheel:
        wheel.extractall(next(venv.glob("lib/python*/site-packages")))
    before = venv.readlink()

    refused = cluster.refusal("upgrade.yml", *packages(other))
    cluster.play("upgrade.yml", *packages(other, driver))

    assert "would lack the volume drivers of my-driver" in " ".join(refused.split())
    assert venv.readlink() != before
    wait_for(
        lambda: cluster.warren_json("node", "inspect", "m1")["description"]["volume_drivers"],
        lambda names: names == ["local", "loop", "mine"],
    )
    assert read(cluster) == "kept"


def test_a_missing_image_file_is_not_created_again(cluster: Cluster) -> None:
    cluster.fleet("stop", "m1")
    (image,) = (cluster.root("m1") / IMAGES[1:]).glob("db.*.ext4")
    away = image.rename(image.parent.with_name("away"))
    cluster.fleet("start", "m1")

    wait_for(lambda: cluster.attempt("warren", "ps", "db").stdout, lambda text: "missing" in text)

    assert not image.exists()
    away.rename(image)
    wait_for(lambda: read(cluster), lambda row: row == "kept")


def test_data_survives_a_power_failure_and_a_reset(cluster: Cluster) -> None:
    cluster.fleet("kill", "m1")
    cluster.fleet("start", "m1")
    wait_for(lambda: read(cluster), lambda row: row == "kept")

    cluster.play("reset.yml", "-e", "warren_reset_confirm=yes")

    assert "warren-mounts" not in cluster.ssh("m1", "cat /proc/mounts")
    assert cluster.ssh("m1", f"debugfs -R 'cat /data/row' {IMAGES}/db.*.ext4") == "kept"
