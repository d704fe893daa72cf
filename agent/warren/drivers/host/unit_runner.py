"""The main process of a transient unit, which runs one program for `transient_units.py`.

It connects to the caller's socket, and receives the program's standard streams and a request. It
replies with the exit code. A further byte from the caller kills the program.

It runs as a script and imports only the standard library, so that it starts quickly.
"""

import json
import os
import select
import signal
import socket
import sys
from contextlib import suppress

_CANNOT_EXECUTE = 126


def main() -> None:
    """Serves the caller that listens at the path in the first argument."""
    with socket.socket(socket.AF_UNIX) as caller:
        caller.connect(sys.argv[1])
        _, streams, _, _ = socket.recv_fds(caller, 1, 3)
        request = json.loads(caller.makefile("rb", buffering=0).readline())
        # The pipe becomes readable when the program exits. No other signal has a handler.
        exited, wakeup = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        signal.set_wakeup_fd(wakeup)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        program = _start(request["command"], request["environment"], streams)
        watched = [exited, caller.fileno()]
        while not os.waitid(os.P_PID, program, os.WEXITED | os.WNOHANG | os.WNOWAIT):
            if exited in select.select(watched, [], [])[0]:
                os.read(exited, 4096)
            elif request["outlives_caller"] and not _asks_to_kill(caller):
                watched = [exited]
            else:
                os.kill(program, signal.SIGKILL)
                break
        with suppress(ProcessLookupError):
            os.killpg(program, signal.SIGKILL)
        code = os.waitstatus_to_exitcode(os.waitpid(program, 0)[1])
        with suppress(ConnectionError):
            caller.sendall(b"%d" % code)


def _start(command: list[str], environment: dict[str, str], streams: list[int]) -> int:
    """Starts the program in a session of its own. It ignores SIGPIPE, as any service does."""
    program = os.fork()
    if not program:
        try:
            os.setsid()
            for number, stream in enumerate(streams):
                os.dup2(stream, number)
                os.close(stream)
            os.execve(command[0], command, os.environ | environment)
        except (OSError, ValueError) as error:
            reason = getattr(error, "strerror", error)
            os.write(2, os.fsencode(f"cannot run {command[0]}: {reason}\n"))
        finally:
            os._exit(_CANNOT_EXECUTE)
    for stream in streams:
        os.close(stream)
    return program


def _asks_to_kill(caller: socket.socket) -> bool:
    with suppress(ConnectionError):
        return bool(caller.recv(1))
    return False


if __name__ == "__main__":
    main()
