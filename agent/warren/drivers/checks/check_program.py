"""The program of a node check's task, which the host's Python runs with the standard library only.

Its arguments are `serve` or `probe`, and a JSON list of that function's arguments.
"""

import json
import socket
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

_RESPONSE_BYTES = 16_384
"""The size of the response, which needs packets of the full size on every path."""
_INTERVAL = 0.05
_ATTEMPT_SHARE = 4
"""The number of attempts that fit into the timeout if none gets a response."""


def serve(check_id: str, port: int) -> None:
    """Sends the response to each client, until the task is removed."""
    with socket.create_server(("", port)) as server:
        while True:
            with suppress(OSError), server.accept()[0] as client:
                client.sendall(_response(check_id))


def connect(check_id: str, address: str, port: int, timeout: float) -> str:
    """Returns why the check's task does not respond at the address, or "" if it does."""

    def attempt() -> str:
        with socket.create_connection((address, port), timeout / _ATTEMPT_SHARE) as connection:
            try:
                received = connection.makefile("rb").read(_RESPONSE_BYTES)
            except TimeoutError:
                return "connected, but large packets are lost; the mesh's MTU may be too high"
        return "" if received == _response(check_id) else "another program responds"

    error = _retry(attempt, timeout)
    return error and f"{address}:{port}: {error}"


def _resolve(name: str, address: str, timeout: float) -> str:
    def attempt() -> str:
        found = socket.gethostbyname(name)
        return "" if found == address else f"resolves to {found} instead of {address}"

    error = _retry(attempt, timeout)
    return error and f"{name}: {error}"


def _write(check_id: str, directories: list[str]) -> str:
    for directory in directories:
        try:
            Path(directory, check_id).write_text(check_id)
        except OSError as error:
            return f"cannot write to {directory}: {error.strerror}"
    return ""


def _retry(attempt: Callable[[], str], timeout: float) -> str:
    """Repeats the attempt, because the task and the node's rules may not be ready yet."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            error = attempt()
        except OSError as failure:
            error = failure.strerror or str(failure)
        if not error or time.monotonic() >= deadline:
            return error
        time.sleep(_INTERVAL)


def _response(check_id: str) -> bytes:
    return check_id.encode().ljust(_RESPONSE_BYTES)


def probe(
    check_id: str, timeout: float, paths: list[str], name: str, address: str, port: int
) -> dict[str, str]:
    """Returns the error of each step. An empty name or address omits its step."""
    with ThreadPoolExecutor() as pool:
        steps = {"volume": pool.submit(_write, check_id, paths)}
        if name and address:
            steps["dns"] = pool.submit(_resolve, name, address, timeout)
        if address:
            steps["virtual_ip"] = pool.submit(connect, check_id, address, port, timeout)
    return {step: result.result() for step, result in steps.items()}


if __name__ == "__main__":
    functions: dict[str, Callable[..., object]] = {"serve": serve, "probe": probe}
    print(json.dumps(functions[sys.argv[1]](*json.loads(sys.argv[2]))))
