"""Compares the throughput of a volume's move with that of plain TCP through the mesh."""

import shlex
from concurrent.futures import ThreadPoolExecutor

from warren.client.readiness import volume_moves

from tests.harness.shared import on_host
from tests.hosts.support.volume_moves import assert_counts_on, counting, fill, volume_of

NAME = "bench-move"
MEGABYTES = 768
SMALL_FILES = 20_000
CREATE = f"""
import os, pathlib, sys
for number in range({SMALL_FILES}):
    path = pathlib.Path(sys.argv[1], str(number // 200), str(number))
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(os.urandom(4096))
"""
PORT = 19872
SEND = f"""
import socket, sys
with socket.create_server((sys.argv[1], {PORT})) as listener, open(sys.argv[2], "rb") as file:
    listener.settimeout(30)
    with listener.accept()[0] as connection:
        connection.sendfile(file)
"""
RECEIVE = f"""
import socket, sys, time
for _ in range(200):
    connection = socket.socket()
    if connection.connect_ex((sys.argv[1], {PORT})) == 0:
        break
    time.sleep(0.05)
began, buffer, total = time.monotonic(), bytearray(1 << 20), 0
while count := connection.recv_into(buffer):
    total += count
print(total, time.monotonic() - began)
"""
"""Receives the bytes and discards them, so the mesh is the only limit."""


def test_a_move_against_plain_tcp(client, capsys):
    with counting(client, NAME, "w1") as path:
        fill("w1", f"{path}/random", MEGABYTES)
        plain = _plain_seconds(client, "w1", "w2")
        move = volume_moves.wait(client, client.move_volume(NAME, "w2")).move
        assert_counts_on(client, NAME, "w2")
        (task,) = (each for each in client.get_service(NAME).tasks if each.ready)

    assert move.copied_bytes >= MEGABYTES << 20
    whole = (move.ended_at - move.started_at).total_seconds()
    stop = (task.status.since - move.stopped_at).total_seconds()
    with capsys.disabled():
        print(
            f"\n{MEGABYTES} MiB: plain TCP {MEGABYTES / plain:.0f} MiB/s; the move, from its start "
            f"to the switch, {MEGABYTES / whole:.0f} MiB/s ({plain / whole:.0%}); the service was "
            f"stopped for {stop:.1f} s"
        )


def test_a_move_of_small_files(client, capsys):
    with counting(client, NAME, "w1") as path:
        _python("w1", CREATE, path)
        move = volume_moves.wait(client, client.move_volume(NAME, "w2")).move
        assert_counts_on(client, NAME, "w2")

    assert move.copied_bytes >= SMALL_FILES * 4096
    whole = (move.ended_at - move.started_at).total_seconds()
    last = (move.ended_at - move.stopped_at).total_seconds()
    with capsys.disabled():
        print(
            f"\n{SMALL_FILES} files of 4 KiB: {move.copied_bytes / 2**20 / whole:.0f} MiB/s, "
            f"{whole:.1f} s in all, {last:.1f} s from the stop to the switch"
        )


def _plain_seconds(client, source, target):
    address = client.get_node(source).node.mesh.address
    file = f"/var/lib/warren-volumes/{volume_of(client, NAME).directory}/random"
    on_host(source, f"cat {file} > /dev/null")  # Both transfers then read from the page cache.
    with ThreadPoolExecutor() as pool:
        sent = pool.submit(_python, source, SEND, address, file)
        total, seconds = _python(target, RECEIVE, address).split()
        sent.result()
    assert int(total) == MEGABYTES << 20
    return float(seconds)


def _python(node, program, *arguments):
    return on_host(node, shlex.join(("/opt/warren/venv/bin/python", "-c", program, *arguments)))
