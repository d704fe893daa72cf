"""Tests that the kernel's list of listeners agrees with /proc, which is the fallback."""

import os
import socket
from pathlib import Path

import pytest
from warren.drivers.host import socket_dumps


@pytest.mark.parametrize(
    ("family", "address", "table"),
    [(socket.AF_INET, "127.0.0.1", "tcp"), (socket.AF_INET6, "::1", "tcp6")],
)
def test_only_listeners_are_listed_as_in_proc(family, address: str, table: str) -> None:
    with socket.create_server((address, 0), family=family) as server:
        port, inode = server.getsockname()[1], str(os.fstat(server.fileno()).st_ino)
        with socket.create_connection((address, port)):
            found = [each for each in socket_dumps.tcp_listeners(family) if each[1] == port]
            rows = map(str.split, Path("/proc/net", table).read_text().splitlines())

    (local,) = (row[1] for row in rows if row[9] == inode)
    assert found == [(local.partition(":")[0], port, inode)]
