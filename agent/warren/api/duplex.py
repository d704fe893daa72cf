"""Calls of gRPC's asyncio API that stream both ways.

A write fails when the server has just ended the call. gRPC then replaces the server's status with
`Internal error from Core` (https://github.com/grpc/grpc/issues/36066), and the reason is lost.
"""

from typing import Any


def keep_status(call: Any) -> None:
    """From now on the call's status is always the server's. A write that fails waits for it, so
    somebody must read meanwhile, and only one may write at a time."""
    if hasattr(call, "_cython_call"):  # a later gRPC may lack it
        call._cython_call = _Core(call._cython_call)


class _Core:
    """gRPC's own object behind a call, which now ignores that error."""

    def __init__(self, core: Any) -> None:
        self._core = core

    def __getattr__(self, name: str) -> Any:
        return getattr(self._core, name)

    def set_internal_error(self, _: str) -> None:
        pass
