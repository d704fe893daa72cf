"""Opens ten HTTP connections a second from a host, and prints a JSON report when stdin is closed.

It runs on the host, and attempts overlap, so a connection that hangs hides none of the later ones.
"""

import json
import select
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor

SECONDS_MAX = 900
TIMEOUT_SECONDS = 3


def attempt(address: str, port: int, timeout: float) -> tuple[float, bool]:
    began = time.monotonic()
    try:
        with socket.create_connection((address, port), timeout=timeout) as channel:
            channel.sendall(b"GET /healthz HTTP/1.0\r\nConnection: close\r\n\r\n")
            return began, channel.recv(4) == b"HTTP"
    except OSError:
        return began, False


def main(address: str, port: int, timeout: float = TIMEOUT_SECONDS) -> None:
    end, attempts = time.monotonic() + SECONDS_MAX, []
    print("started", flush=True)
    with ThreadPoolExecutor(max_workers=64) as pool:
        while time.monotonic() < end and not select.select([sys.stdin], [], [], 0.1)[0]:
            attempts.append(pool.submit(attempt, address, port, timeout))
    failed = [began for began, succeeded in (each.result() for each in attempts) if not succeeded]
    outage = failed[-1] - failed[0] + 0.1 if failed else 0
    print(json.dumps({"sent": len(attempts), "failed": len(failed), "outage": outage}))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), *map(float, sys.argv[3:]))
