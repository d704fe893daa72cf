"""Reports where pytest waits when it receives SIGURG, which the runner sends to a suite that hangs.

Other programs ignore this signal, so the runner can send it to all of a suite's processes.
"""

import asyncio
import faulthandler
import os
import signal
from contextlib import suppress

from warren.telemetry import debugging


def pytest_configure():
    stderr = os.dup(2)  # During a test, pytest captures the original.

    def report(*_):
        lines = [f"\nStill running: {os.environ.get('PYTEST_CURRENT_TEST', 'no test')}\n"]
        with suppress(RuntimeError):  # No event loop is running.
            lines += map(debugging.describe_task, asyncio.all_tasks())
        os.write(stderr, "".join(lines).encode())

    signal.signal(signal.SIGURG, report)
    # This prints the threads even if the main one never returns to the interpreter.
    faulthandler.register(signal.SIGURG, stderr, chain=True)
