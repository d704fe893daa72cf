"""A test client and server that the tests run in network namespaces.

`serve PORT` responds to each TCP connection with the client address, the server address and the
MSS, and then closes it. It responds to each datagram with the two addresses. It prints a line once
it is listening.

`connect ADDRESS PORT COUNT [SOURCE]` prints one line per connection: the response, `refused` or
`silence`. `send` does the same for datagrams, each from a new socket.

`count ADDRESS PORT COUNT` connects until stdin closes, at least COUNT times and for at most five
minutes, and prints how often each server responded.

`flood ADDRESS PORT` prints `sending`, and sends datagrams from one socket until stdin closes, for
at most five minutes. It then prints how many were refused.

`keep ADDRESS PORT` sends a datagram from one socket for each input line, and prints the responses.

`hold ADDRESS PORT` prints the response on one connection. After the next input line, it prints
`ended` if the connection closed cleanly, or `silence`.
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
"""The number of concurrent connections that `count` opens."""


def serve(port: int) -> None:
    """Runs the server. It avoids asyncio, whose import and per-connection cost would dominate."""
    threading.Thread(target=_echo, args=(port,), daemon=True).start()
    answered: dict[int, socket.socket] = {}
    with socket.create_server(("", port), backlog=512) as server, select.epoll() as waiting:
        waiting.register(server, select.EPOLLIN)
        print("listening", flush=True)
        while True:
            for ready, _ in waiting.poll():
                if ready in answered:  # The client closes first, so no port stays busy here.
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
    """Responds to datagrams. The only non-loopback address in the namespace is the task's."""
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
    except (ConnectionRefusedError, PermissionError):  # PermissionError is a local rejection.
        return "refused"
    except TimeoutError:
        return "silence"


def flood(address: str, port: int) -> None:
    end, refused = time.monotonic() + 300, 0
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as channel:
        channel.connect((address, port))
        print("sending", flush=True)
        while time.monotonic() < end and not select.select([sys.stdin], [], [], 0)[0]:
            for _ in range(1000):
                try:
                    channel.send(b"?")
                except ConnectionRefusedError:
                    refused += 1
    print(refused, flush=True)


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
        if heard.total() >= least and select.select([sys.stdin], [], [], 0)[0]:  # EOF is readable.
            break
        begun = [_begin(address, port) for _ in range(_AT_ONCE)]
        heard.update(map(_who_answers, begun))
    for whom, times in heard.items():
        print(whom, times, flush=True)


def _begin(address: str, port: int) -> socket.socket:
    connection = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    # Thousands of cleanly closed connections would exhaust the ports.
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.connect_ex((address, port))  # A failure surfaces on the read.
    return connection


def _who_answers(connection: socket.socket) -> str:
    try:
        with connection:
            connection.settimeout(30)
            return connection.recv(64).split()[1].decode()
    except (OSError, IndexError) as error:  # A timeout is an OSError.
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
        case ["flood", address, port]:
            flood(address, int(port))
        case ["hold", address, port]:
            hold(address, int(port))
        case ["keep", address, port]:
            keep(address, int(port))
