"""Creates TCP sockets in another network namespace, for `task_sockets.py`.

Its standard input is the namespace, and its standard output is a Unix socket that receives the new
sockets. It runs as a script and imports only the standard library, so that it starts quickly.
"""

import ctypes
import os
import socket
import sys

COUNT = 64
_CLONE_NEWNET = 0x40000000


def main() -> None:
    """Sends `COUNT` unconnected sockets, or an error message without any."""
    with socket.socket(fileno=sys.stdout.fileno()) as caller:
        try:
            if ctypes.CDLL(None, use_errno=True).setns(sys.stdin.fileno(), _CLONE_NEWNET):
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
            socket.send_fds(caller, [b"\n"], [new_socket().detach() for _ in range(COUNT)])
        except OSError as error:
            caller.sendall(str(error.strerror).encode())


def new_socket() -> socket.socket:
    """Returns a socket for both IP versions, or for IPv4 if the kernel has no IPv6."""
    try:
        made = socket.socket(socket.AF_INET6)
    except OSError:
        return socket.socket(socket.AF_INET)
    made.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
    return made


if __name__ == "__main__":
    main()
