"""Simulates the workers' part of a volume's move. Every pass ends immediately."""

from dataclasses import dataclass, field

from warren.api import convert, warren_pb2
from warren.model.volume_moves import (
    TransferAction,
    TransferEndpoint,
    TransferOrder,
    TransferStage,
    TransferStatus,
)


@dataclass(kw_only=True)
class ScriptedTransfers:
    """The responses of all workers to the leader's orders."""

    available_bytes: int = 1 << 30
    errors: dict[TransferAction, str] = field(default_factory=dict)
    finishes: bool = True
    """False to leave the last pass without a response."""
    deleted: list[tuple[str, str]] = field(default_factory=list)
    """The node and the kind of each copy that was deleted."""

    def answer(
        self, node_id: str, command: warren_pb2.TransferCommand
    ) -> warren_pb2.TransferAnswer | None:
        """Returns the response to an order, or None if there is none."""
        order = convert.from_message(command.order, TransferOrder)
        if order.is_final and not self.finishes:
            return None
        if order.action is TransferAction.DISCARD:
            self.deleted.append((node_id, "incoming copy"))
        status = TransferStatus(
            stage=TransferStage.VERIFIED if order.is_final else TransferStage.COPIED,
            endpoint=TransferEndpoint(port=1, token="token"),
            copied_bytes=1 << 20,
            total_bytes=1 << 20,
            checksum="0123456789abcdef" * 4 if order.is_final else "",
            available_bytes=self.available_bytes,
        )
        return warren_pb2.TransferAnswer(
            request_id=command.request_id,
            status=convert.to_message(status),
            error=self.errors.get(order.action, ""),
        )
