"""Tests the descriptors of memory and of processes against the kernel."""

import os
import select
import signal
import subprocess
from pathlib import Path

import pytest
from warren.drivers.host import descriptors


def test_a_file_in_memory_keeps_data_and_is_not_inherited():
    with os.fdopen(descriptors.open_memory("input"), "w+b") as file:
        os.pwrite(file.fileno(), b"secret", 0)

        assert file.read() == b"secret"
        assert str(Path(f"/proc/self/fd/{file.fileno()}").readlink()) == "/memfd:input (deleted)"
        assert not os.get_inheritable(file.fileno())


def test_a_process_is_signaled_and_then_gone():
    with (
        subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process,
        os.fdopen(descriptors.open_process(process.pid)) as handle,
    ):
        assert select.select([handle], [], [], 0)[0] == []

        descriptors.signal_process(handle.fileno(), signal.SIGTERM)

        assert select.select([handle], [], [], 30)[0] == [handle]
        assert process.wait() == -signal.SIGTERM
        with pytest.raises(ProcessLookupError):
            descriptors.signal_process(handle.fileno(), signal.SIGTERM)
        with pytest.raises(ProcessLookupError):
            descriptors.open_process(process.pid)
