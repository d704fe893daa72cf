"""Tests the driver `loop` on Debian's kernel. Containers may lack the right to grow volumes."""

import json

import pytest

from tests.harness import ROOT
from tests.harness.cluster import Cluster

pytestmark = pytest.mark.fleet

MIB = 2**20


def test_a_volume_is_limited_grows_and_survives_a_power_failure():
    def call(verb, mebibytes):
        variables = (
            f"NAME=db ID=1 DIRECTORY=/mnt DATA_DIRECTORY=/srv SIZE={mebibytes * MIB} UID=7 GID=8 "
            "MODE=0750"
        )
        environment = " ".join(f"WARREN_VOLUME_{each}" for each in variables.split())
        return json.loads(cluster.ssh("m1", f"{environment} /opt/loop {verb}") or "{}")

    def write(mebibytes):
        fill = f"dd if=/dev/zero of=/mnt/data/big bs=1M count={mebibytes} conv=fsync status=none"
        return cluster.ssh("m1", f"{fill} 2>&1; rm /mnt/data/big")

    cluster = Cluster(name="vm-loop", managers=("m1",), vms=("m1",), release="bookworm")
    with cluster.bare(boot=False):
        program = cluster.root("m1") / "opt/loop"
        program.write_bytes((ROOT / "extensions/volume-drivers/loop").read_bytes())
        program.chmod(0o755)
        cluster.fleet("start", "m1")
        mounted = {"path": "/mnt/data", "warning": ""}

        assert call("describe", 0)["resizable"]
        assert call("mount", 16) == mounted
        assert cluster.ssh("m1", "stat -c '%u %g %a' /mnt/data") == "7 8 750"
        assert "No space left on device" in write(20)
        cluster.ssh("m1", "echo kept > /mnt/data/row && sync /mnt/data/row /mnt/data")

        assert call("mount", 200) == mounted
        assert (write(20), call("measure", 200)["capacity"]) == ("", 200 * MIB)
        assert "but the disk has only" in call("mount", 2**20)["warning"]

        cluster.fleet("kill", "m1")
        cluster.fleet("start", "m1")
        call("describe", 0)
        assert call("mount", 16) == mounted
        assert cluster.ssh("m1", "cat /mnt/data/row") == "kept"
        assert call("measure", 16)["capacity"] == 200 * MIB

        call("unmount", 200)
        assert call("mount", 300) == mounted
        call("unmount", 300)
        assert call("measure", 300)["capacity"] == 300 * MIB
        cluster.ssh("m1", "e2fsck -fn /srv/db.1.ext4")
        call("delete", 300)
        assert cluster.ssh("m1", "ls -A /srv") == ""
