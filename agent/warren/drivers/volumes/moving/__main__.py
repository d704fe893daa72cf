"""The process that sends or receives one volume. `processes.py` starts it.

It reads a `TransferRequest` from standard input, and writes its status to standard output as lines
of JSON. A second input line tells a sender that nothing can write to the volume anymore. The
process exits as soon as its input is closed, so it never outlives the worker.
"""

import json
import os
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

from warren.drivers.volumes import volume_fills
from warren.drivers.volumes.moving import places, wire
from warren.drivers.volumes.moving.processes import TransferRequest
from warren.drivers.volumes.moving.receiver import Receiver
from warren.drivers.volumes.moving.sender import Sender
from warren.model.errors import WarrenError
from warren.model.volume_moves import TransferStage

_PROGRESS_SECONDS = 0.2


def main() -> None:
    """Executes the request on standard input."""
    request = TransferRequest(**json.loads(sys.stdin.readline()))
    is_frozen = threading.Event()
    transfer = threading.Thread(target=_transfer, args=(request, is_frozen), daemon=True)
    transfer.start()
    while sys.stdin.readline():
        is_frozen.set()
    os._exit(0)


def _transfer(request: TransferRequest, is_frozen: threading.Event) -> None:
    try:
        if request.port:
            _receive(request)
        else:
            with suppress(wire.ConnectionLost):  # The receiver reports why.
                _send(request, is_frozen)
    except Exception as error:  # noqa: BLE001 - the worker must learn of every failure
        is_expected = isinstance(error, WarrenError | OSError)
        _report(error=str(error) if is_expected else f"the transfer failed: {error!r}")
        os._exit(1)


def _send(request: TransferRequest, is_frozen: threading.Event) -> None:
    with wire.listen(request.address) as listener:
        _report(port=listener.getsockname()[1])
        connection = wire.accept(listener, request.peer_address, request.token)
    sender = Sender(Path(request.directory), connection)
    sender.send_live()
    is_frozen.wait()
    sender.send_final()


def _receive(request: TransferRequest) -> None:
    volume, reported_at = Path(request.directory), 0.0

    def report_progress(copied: int, total: int) -> None:
        nonlocal reported_at
        if time.monotonic() > reported_at + _PROGRESS_SECONDS:
            reported_at = time.monotonic()
            _report(copied_bytes=copied, total_bytes=total)

    def report_stage(stage: TransferStage, checksum: str = "") -> None:
        copied = receiver.copied_bytes
        _report(stage=stage.value, checksum=checksum, copied_bytes=copied, total_bytes=copied)

    connection = wire.connect(request.address, request.peer_address, request.port, request.token)
    receiver = Receiver(places.incoming(volume), connection, report_progress)
    receiver.receive_live()
    report_stage(TransferStage.COPIED)
    checksum = receiver.receive_final()
    if receiver.is_unowned:
        volume_fills.mark_unowned(volume, places.incoming(volume))
    report_stage(TransferStage.VERIFIED, checksum)


def _report(**values: object) -> None:
    print(json.dumps(values), flush=True)


if __name__ == "__main__":
    main()
