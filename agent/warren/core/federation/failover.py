"""Re-exports `model/failover.py`."""

from warren.model.failover import endpoints, is_peer

__all__ = ["endpoints", "is_peer"]
