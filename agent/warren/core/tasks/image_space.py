"""Decides whether the blobs of a pushed image fit on a node's disk."""

from warren.model.images import DiskSpace
from warren.model.units import format_bytes_short

_RESERVE_PERCENT = 10
_RESERVE_BYTES_MAX = 512 * 2**20
"""What an image leaves free. It is what a node needs to recover from the `disk` condition."""


def shortage(needed: int, disk: DiskSpace) -> str:
    """Returns why `needed` more bytes do not fit, or "" if they do."""
    reserve = min(disk.total * _RESERVE_PERCENT // 100, _RESERVE_BYTES_MAX)
    if not needed or needed + reserve <= disk.available:
        return ""
    return (
        f"not enough disk space: the image needs {format_bytes_short(needed)}, but "
        f"{format_bytes_short(disk.available)} is free and {format_bytes_short(reserve)} must "
        "stay free"
    )
