"""Tests that each kind of container user can read its identity, also after a renewal."""

import shutil
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.files.task_files import HostTaskFiles
from warren.drivers.runtime.containerd import Containerd
from warren.model.identities import DIRECTORY, IdentitySettings, key_access

from tests.contract.support.identities import a_stored_identity
from tests.contract.support.start_requests import a_start_request

READ = f"cd {DIRECTORY}; busybox stat -Lc '%a %u' key.pem; cat cert.pem key.pem ca.pem"
ADD_USER = "echo late:x:4321:4321::/:/bin/sh >> /etc/passwd"


@pytest.fixture
def files(tmp_path: Path) -> Iterator[HostTaskFiles]:
    directory = Path(tempfile.mkdtemp(dir="/dev/shm", prefix="warren-"))
    yield HostTaskFiles(directory, tmp_path)
    shutil.rmtree(directory)


@pytest.mark.parametrize(
    ("user", "switch", "settings", "expected"),
    [
        ("app", "", IdentitySettings(), "600 1234\ncert2key2ca2"),
        ("4321:5", "", IdentitySettings(), "600 4321\ncert2key2ca2"),
        ("", "app", IdentitySettings(), "640 0\ncert2key2ca2"),
        ("", "late", IdentitySettings(), "640 0\ncert2ca2"),
        ("", "late", IdentitySettings(uid=4321), "600 4321\ncert2key2ca2"),
    ],
)
async def test_who_can_read_the_key_after_a_renewal(
    real_runtime: Containerd,
    files: HostTaskFiles,
    log_dir: Path,
    user: str,
    switch: str,
    settings: IdentitySettings,
    expected: str,
) -> None:
    order = a_start_request(log_dir, user=user)
    identity, access = a_stored_identity(1).identity, key_access(settings)
    mount = files.place_identity(order.task.id, "", identity, access)
    started = await real_runtime.start(replace(order, mounts=(mount,)))

    files.keep_identity(order.task.id, a_stored_identity(2))

    script = f'{ADD_USER}; busybox su {switch} -c "{READ}"' if switch else READ
    output = await real_runtime.execute(started, ("sh", "-c", script), timedelta(seconds=10))
    assert output.stdout.decode() == expected, output.stderr
