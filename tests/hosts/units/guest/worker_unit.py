"""Tests that `test_units.py` runs on a host, in a copy of the worker's unit."""

import os
import socket
import subprocess
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.balancer import selftest
from warren.drivers.host import transient_units
from warren.drivers.host.host_mounts import SystemMounts
from warren.drivers.host.protocols import Mount
from warren.drivers.host.transient_units import Program
from warren.drivers.runtime.image_files import VolumePopulator
from warren.model.errors import DriverError

from tests.unit.drivers.runtime.test_image_files import Channel

OWN_UNIT = "$(basename $(grep -m1 -o '/warren-run-.*service' /proc/self/cgroup))"


def test_these_tests_run_in_the_sandbox(tmp_path):
    with pytest.raises(PermissionError):
        tmp_path.chmod(0o2755)
    assert subprocess.run(["unshare", "--user", "true"]).returncode


def test_the_host_has_no_bus():
    with socket.socket(socket.AF_UNIX) as bus:
        assert bus.connect_ex("/run/dbus/system_bus_socket")


@pytest.mark.parametrize("layout", selftest.LAYOUTS)
async def test_the_self_test_runs(layout, caplog):
    assert (await selftest.check_layout(layout), caplog.messages) == ("", [])


async def test_the_self_test_rejects_rules_that_load_and_do_nothing():
    assert "timed out" in await selftest.check_layout("ranges", ("sh", "-c", "cat > /dev/null"))


async def test_a_unit_has_a_deadline_and_no_secrets():
    command = ("sh", "-c", f"systemctl show {OWN_UNIT} # s3cret")
    program = Program(command=command, environment={"A": "s3cret"}, deadline=timedelta(seconds=50))

    done = await transient_units.run(program, b"s3cret")

    assert b"RuntimeMaxUSec=1min\n" in done.output
    assert b"s3cret" not in done.output
    assert not [each for each in os.listdir("/run/warren") if each.startswith("warren-run-")]  # noqa: PTH208


async def test_a_unit_for_volumes_writes_only_in_its_directory(tmp_path):
    (writable := tmp_path / 'a "b" $c').mkdir()
    command = ("install", "-d", "-m", "2755", str(writable / "new"), str(tmp_path / "new"))

    await transient_units.run(
        Program(command=command, sandbox=transient_units.for_volumes(writable))
    )

    assert [(each.parent, each.stat().st_mode) for each in tmp_path.rglob("new")] == [
        (writable, 0o42755)
    ]


async def test_a_volume_is_filled_from_a_layer_that_the_unit_hides(tmp_path):
    layer = Path("/home/containerd/layer")
    await transient_units.run(Program(command=("mkdir", "-p", str(layer / "www/pages"))))
    (volume := tmp_path / "volume").mkdir()
    mounts = [Mount(source=volume, target="/www", from_image=True)]

    await VolumePopulator(SystemMounts(), tmp_path / "image").fill(Channel(layer), "c1", mounts)

    assert list(volume.iterdir()) == [volume / "pages"]


async def test_a_unit_that_cannot_start_is_an_error(tmp_path):
    program = Program(command=("true",), sandbox=transient_units.for_volumes(tmp_path / "missing"))

    with pytest.raises(DriverError, match=r"cannot start a unit: .*journalctl -u warren-run-"):
        await transient_units.run(program)
