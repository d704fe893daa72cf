"""A command that is running in a task, with streamed input and output.

One thread reads the output, while another may send input, signals and terminal sizes. Input beyond
a small window is accepted only while the output is being read. Closing the stream stops the
command. Data is compressed in transit if the node supports it.
"""

import io
import queue
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, BinaryIO

import grpc

from warren import compression
from warren.api import status, warren_pb2
from warren.client.answers import Executed
from warren.model.errors import OutcomeUnknown, WarrenError

PIECE = 64 * 1024
"""The maximum number of input bytes in one message."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Output:
    """A chunk of a command's output."""

    data: bytes
    stderr: bool


class RunningCommand:
    """A command started by `Client.run`. Iterate over its output, then read `exit_code`."""

    def __init__(
        self,
        call: Callable[[Iterator[warren_pb2.ExecInput]], Any],
        start: warren_pb2.ExecStart,
        explain: Callable[[grpc.RpcError], WarrenError],
        on_wait: Callable[[str], None] = lambda _: None,
    ) -> None:
        """Blocks until the command has started, and tells `on_wait` what it is waiting for.

        `explain` converts later connection errors.
        """
        self.exit_code = -1
        """The exit code, set when the output ends. Values from 128 up indicate a signal."""
        self._explain = explain
        self._window = 0
        self._changed = threading.Condition()
        self._closed = False
        self._inputs: queue.SimpleQueue[warren_pb2.ExecInput | None] = queue.SimpleQueue()
        opening = warren_pb2.ExecInput(start=start)
        opening.start.accepts_compressed = True
        self._inputs.put(opening)
        self._call = call(iter(self._inputs.get, None))
        try:
            while (first := next(self._call)).HasField("waiting"):
                on_wait(first.waiting)
            _raise_on_failure(first)
            if start.input:
                self._window = next(self._call).wanted
        except BaseException:
            self.close()
            raise
        self.task_id: str = first.started
        self._compressor = compression.Compressor(enabled=first.accepts_compressed)

    def __iter__(self) -> Iterator[Output]:
        try:
            for message in self._call:
                _raise_on_failure(message)
                match message.WhichOneof("output"):
                    case "stdout" | "stderr" as name:
                        data = getattr(message, name)
                        data = compression.decompress(data) if message.compressed else data
                        yield Output(data=data, stderr=name == "stderr")
                    case "wanted":
                        self._extend_window(message.wanted)
                    case "exit_code":
                        self.exit_code = message.exit_code
                        return
            raise OutcomeUnknown("the node disconnected while the command was running")
        except grpc.RpcError as error:
            raise self._explain(error) from None
        finally:
            self.close()

    def write(self, data: bytes) -> bool:
        """Sends input, blocking until the node accepts it. Returns False if the command ended."""
        for begin in range(0, len(data), PIECE):
            piece = data[begin : begin + PIECE]
            with self._changed:
                while self._window < len(piece) and not self._closed:
                    self._changed.wait()
                if self._closed:
                    return False
                self._window -= len(piece)
            member = self._compressor.compress(piece)
            self._inputs.put(warren_pb2.ExecInput(data=member or piece, compressed=bool(member)))
        return True

    def end_input(self) -> None:
        """Closes the command's standard input."""
        self._inputs.put(warren_pb2.ExecInput(end=True))

    def signal(self, name: str) -> None:
        """Sends a signal such as `SIGINT` to the command and its child processes."""
        self._inputs.put(warren_pb2.ExecInput(signal=name))

    def resize(self, columns: int, rows: int) -> None:
        """Resizes the command's terminal."""
        size = warren_pb2.TerminalSize(columns=columns, rows=rows)
        self._inputs.put(warren_pb2.ExecInput(resize=size))

    def close(self) -> None:
        """Stops the command if it is still running."""
        with self._changed:
            self._closed = True
            self._changed.notify_all()
        self._inputs.put(None)
        self._call.cancel()

    def _extend_window(self, size: int) -> None:
        with self._changed:
            self._window += size
            self._changed.notify_all()


def finish(
    running: RunningCommand, *, source: BinaryIO | None = None, target: BinaryIO | None = None
) -> Executed:
    """Waits for the command to exit and returns its result.

    `source` provides its input. If `target` is given, stdout is written there instead of being
    returned.
    """
    output, errors = target or io.BytesIO(), io.BytesIO()
    feeder = threading.Thread(target=_feed, args=(running, source), daemon=True)
    if source is not None:
        feeder.start()
    for part in running:
        (errors if part.stderr else output).write(part.data)
    if source is not None:
        feeder.join()
    return Executed(
        stdout=output.getvalue() if isinstance(output, io.BytesIO) else b"",
        stderr=errors.getvalue(),
        exit_code=running.exit_code,
        task_id=running.task_id,
    )


def _feed(running: RunningCommand, source: BinaryIO) -> None:
    """Sends `source` as input. A read error stops the command instead of sending end-of-file.

    Otherwise the command would mistake truncated input for complete input.
    """
    try:
        while data := source.read(PIECE):
            if not running.write(data):
                return
    except BaseException:
        running.close()
        raise
    running.end_input()


def _raise_on_failure(message: warren_pb2.ExecOutput) -> None:
    """Raises the node's error, if any.

    The node is the gRPC client on its side of the stream, so it sends errors as messages.
    """
    if message.WhichOneof("output") == "failure":
        raise status.error_named(message.failure.error, message.failure.message)
