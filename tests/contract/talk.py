"""A program for both ends of a connection, run in some network namespace by the tests.

`serve PORT` answers every TCP connection with the caller's address, the server's address and the
MSS, then closes, and every datagram with the two addresses; it prints a line once it listens.
`connect ADDRESS PORT COUNT [SOURCE]` prints what it heard, one line per connection: the answer,
`refused` or `silence`; `send` the same for datagrams, of a new socket each. `count ADDRESS PORT
COUNT` goes on until standard input ends, for at least COUNT connections and at most five minutes,
and prints how often it heard whom. `keep ADDRESS PORT` sends a datagram for each line that it
reads, from one socket, and prints the answers. `hold ADDRESS PORT` prints the answer of one
connection, and at the next line that it reads, whether that connection `ended` in order or there
was `silence`.
"""

import contextlib
import select
import socket
import struct
import sys
import threading
import time
from collections import Counter

_AT_ONCE = 20
"""Connections of `count`."""


def serve(port: int) -> None:
    """Without asyncio, which takes longer to import and for each connection than all the rest."""
    threading.Thread(target=_echo, args=(port,), daemon=True).start()
    answered: dict[int, socket.socket] = {}
    with socket.create_server(("", port), backlog=512) as server, select.epoll() as waiting:
        waiting.register(server, select.EPOLLIN)
        print("listening", flush=True)
        while True:
            for ready, _ in waiting.poll():
                if ready in answered:  # the caller closes first and keeps no port busy here
                    with answered.pop(ready) as connection, contextlib.suppress(ConnectionError):
                        connection.recv(1)
                else:
                    connection = _answer_caller(server)
                    answered[connection.fileno()] = connection
                    waiting.register(connection, select.EPOLLIN)


def _answer_caller(server: socket.socket) -> socket.socket:
    connection, (caller, _) = server.accept()
    segment = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)
    with contextlib.suppress(ConnectionError):
        connection.sendall(f"{caller} {connection.getsockname()[0]} {segment}\n".encode())
    return connection


def _echo(port: int) -> None:
    """The server of a namespace has one address that is not loopback: the task's."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as channel:
        channel.bind(("", port))
        while True:
            _, caller = channel.recvfrom(64)
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as way_back:
                way_back.connect(caller)
                own = way_back.getsockname()[0]
            channel.sendto(f"{caller[0]} {own}\n".encode(), caller)


def connect(address: str, port: int, count: int, source: str = "") -> None:
    for _ in range(count):
        print(_hear(address, port, source), flush=True)


def _hear(address: str, port: int, source: str) -> str:
    try:
        with socket.create_connection((address, port), 2, (source, 0)) as connection:
            return connection.makefile().readline().strip()
    except ConnectionRefusedError:
        return "refused"
    except TimeoutError:
        return "silence"


def send(address: str, port: int, count: int) -> None:
    for _ in range(count):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as channel:
            channel.connect((address, port))
            print(_answer(channel), flush=True)


def _answer(channel: socket.socket) -> str:
    channel.settimeout(2)
    try:
        channel.send(b"?")
        return channel.recv(64).decode().strip()
    except (ConnectionRefusedError, PermissionError):  # the latter: refused on the host itself
        return "refused"
    except TimeoutError:
        return "silence"


def keep(address: str, port: int) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as channel:
        channel.connect((address, port))
        for _ in sys.stdin:
            print(_answer(channel), flush=True)


def hold(address: str, port: int) -> None:
    with socket.create_connection((address, port), timeout=5) as connection:
        answer = connection.makefile()
        print(answer.readline().strip(), flush=True)
        sys.stdin.readline()
        connection.sendall(b"!")
        try:
            print(answer.readline().strip() or "ended", flush=True)
        except TimeoutError:
            print("silence", flush=True)


def count(address: str, port: int, least: int) -> None:
    end = time.monotonic() + 300
    heard: Counter[str] = Counter()
    while time.monotonic() < end:
        if heard.total() >= least and select.select([sys.stdin], [], [], 0)[0]:  # at its end, too
            break
        begun = [_begin(address, port) for _ in range(_AT_ONCE)]
        heard.update(map(_who_answers, begun))
    for whom, times in heard.items():
        print(whom, times, flush=True)


def _begin(address: str, port: int) -> socket.socket:
    connection = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    # Thousands of connections that are closed in order would use up the ports.
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.connect_ex((address, port))  # one that fails cannot be read
    return connection


def _who_answers(connection: socket.socket) -> str:
    try:
        with connection:
            connection.settimeout(30)
            return connection.recv(64).split()[1].decode()
    except (OSError, IndexError) as error:  # a timeout is an OSError
        return type(error).__name__


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["serve", port]:
            serve(int(port))
        case ["connect", address, port, times, *source]:
            connect(address, int(port), int(times), *source)
        case ["send", address, port, times]:
            send(address, int(port), int(times))
        case ["count", address, port, least]:
            count(address, int(port), int(least))
        case ["hold", address, port]:
            hold(address, int(port))
        case ["keep", address, port]:
            keep(address, int(port))
