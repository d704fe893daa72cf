"""Tests the protocol of driver programs, with real processes."""

import asyncio
import json
import os
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.volumes.custom import programs
from warren.model.errors import DriverError, DriverTimeout
from warren.model.volume_drivers import DriverTraits
from warren.model.volumes import VolumeUsage

from tests.unit.drivers.volumes.custom.driver_kit import (
    MARK,
    MOUNT,
    RESPOND,
    a_driven_volume,
    a_host,
    a_program,
)

DATA = a_driven_volume()


def a_driver(directory: Path, **calls: str) -> programs.ProgramVolumes:
    return programs.ProgramVolumes("lvm", a_program(directory / "lvm", **calls), a_host(directory))


async def test_a_program_gets_the_volume_and_no_option_in_its_environment(tmp_path: Path) -> None:
    options = {"size": "1KiB", "password": "$(secret) ü"}
    volume = a_driven_volume(traits=DriverTraits(resizable=True), options=options, uid=7)
    driver = a_driver(tmp_path, mount=f"cat > {tmp_path}/input; env > {tmp_path}/env; {MOUNT}")

    path = await driver.mount(volume)

    assert json.loads((tmp_path / "input").read_text()) == {
        "name": "data",
        "id": "v1",
        "directory": str(path),
        "data_directory": str(tmp_path / "data/drivers/lvm"),
        "size": 1024,
        "uid": 7,
        "gid": 0,
        "mode": "0755",
        "shared": False,
        "options": options,
    }
    assert "WARREN_VOLUME_SIZE=1024\n" in (tmp_path / "env").read_text()
    assert "$(secret)" not in (tmp_path / "env").read_text()


@pytest.mark.parametrize(
    ("code", "reason"),
    [
        (r"printf 'first\npool \033is full\n' >&2; exit 3", "pool  is full"),
        ("exit 3", "it exited with code 3"),
        ("echo mounted", "its output is not a JSON object: mounted"),
        ("echo '[]'", "its output is not a JSON object: []"),
        ("yes", "its output exceeds 64KiB"),
        ("yes >&2", "its error output exceeds 1MiB"),
        (MARK, 'its response must have an absolute "path"'),
        ("""echo '{"path": 1}'""", '"path" must be a string'),
        (f"""{MARK}; echo '{{"path": "/etc"}}'""", "the path /etc is outside DIR"),
        (
            f'{MARK}; ln -s /etc DIR/x; echo \'{{"path": "DIR/x"}}\'',
            "the path DIR/x is outside DIR",
        ),
        (f'{MARK}; echo \'{{"path": "DIR/x"}}\'', "the path DIR/x is not a directory"),
        (RESPOND, "it reported success, but nothing is mounted at DIR"),
    ],
)
async def test_a_bad_mount_is_one_line_that_names_the_driver(
    tmp_path: Path, code: str, reason: str
) -> None:
    directory = str(tmp_path / "run/drivers/lvm/data.v1")
    code = code.replace("DIR/", f"{directory}/")
    expected = f"volume driver lvm cannot mount volume data: {reason.replace('DIR', directory)}"

    with pytest.raises(DriverError) as caught:
        await a_driver(tmp_path, mount=code).mount(DATA)

    assert (str(caught.value), caught.value.transient) == (expected, False)


async def test_a_child_that_keeps_the_output_open_delays_nothing(tmp_path: Path) -> None:
    driver = a_driver(tmp_path, mount=f"sleep 600 & {MOUNT}")

    assert await driver.mount(DATA) == await driver.mount(DATA)


async def test_a_call_is_killed_at_its_deadline_and_can_be_repeated(tmp_path: Path) -> None:
    program = a_program(tmp_path / "lvm", mount="sleep 600")
    hasty = a_host(tmp_path, deadline=timedelta(milliseconds=100))

    with pytest.raises(DriverTimeout, match="did not finish within 100ms, and was killed"):
        await programs.ProgramVolumes("lvm", program, hasty).mount(DATA)

    assert await a_driver(tmp_path).mount(DATA)


async def test_a_call_waits_for_one_that_an_earlier_agent_started(tmp_path: Path) -> None:
    os.mkfifo(gate := tmp_path / "gate")
    earlier = a_driver(tmp_path, mount=f"cat {gate}; {MOUNT}", unmount=f"touch {tmp_path}/called")
    hasty = a_host(tmp_path, deadline=timedelta(milliseconds=200))
    mounting = asyncio.create_task(earlier.mount(DATA))

    with await asyncio.to_thread(gate.open, "w"), pytest.raises(DriverTimeout):
        await programs.ProgramVolumes("lvm", tmp_path / "lvm", hasty).unmount(DATA)

    await mounting
    assert not (tmp_path / "called").exists()


async def test_data_is_not_deleted_if_the_unmount_fails(tmp_path: Path) -> None:
    driver = a_driver(
        tmp_path,
        unmount="echo busy >&2; exit 1",
        delete=f"touch {tmp_path}/deleted",
        measure="""echo '{"size": 5, "capacity": 9}'""",
    )
    path, problem = await driver.mount(DATA), "volume driver lvm cannot unmount volume data: busy"

    with pytest.raises(DriverError, match=problem):
        await driver.delete(DATA)

    assert not (tmp_path / "deleted").exists()
    assert await driver.measure(DATA) == VolumeUsage(
        name="data", id="v1", path=str(path), size=5, capacity=9, problem=problem
    )


@pytest.mark.parametrize("size", ["-1", "1.5", '"1"', "true", str(2**63)])
async def test_a_size_must_be_a_number_of_bytes(tmp_path: Path, size: str) -> None:
    driver = a_driver(tmp_path, measure=f"""echo '{{"size": {size}}}'""")

    with pytest.raises(DriverError, match='"size" must be a number of bytes'):
        await driver.measure(DATA)


@pytest.mark.parametrize(
    ("content", "mode", "reason"),
    [
        ("#!/bin/sh\n", 0o644, "is not executable"),
        ("#!/bin/sh\n", 0o777, "any user can change it"),
        ("#!/bin/sh\r\n", 0o755, "has Windows line endings"),
        ("\ufeff#!/bin/sh\n", 0o755, "without a BOM"),
        ("#!/bin/no-such-shell\n", 0o755, "needs /bin/no-such-shell, which is not installed"),
        ("#!/bin/sh\n", 0o755, 'must have "protocol": 1'),
        ("#!/bin/sh\necho '{\"protocol\": 1}'", 0o755, 'must have "local"'),
        ('#!/bin/sh\necho \'{"protocol": 1, "local": "no"}\'', 0o755, "must be true or false"),
    ],
)
async def test_an_unusable_program_is_explained(
    tmp_path: Path, content: str, mode: int, reason: str
) -> None:
    (program := tmp_path / "lvm").write_bytes(content.encode())
    program.chmod(mode)

    with pytest.raises(DriverError, match=reason):
        await programs.describe(program, a_host(tmp_path))


async def test_describe_has_a_deadline_of_its_own(tmp_path: Path) -> None:
    host = replace(a_host(tmp_path), describe_deadline=timedelta(milliseconds=50))

    with pytest.raises(DriverError, match="describe failed: it did not finish within 50ms"):
        await programs.describe(a_program(tmp_path / "lvm", describe="sleep 600"), host)
