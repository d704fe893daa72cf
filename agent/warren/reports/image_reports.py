"""Converts pushed images to the plain data that the CLI and the modules return."""

from collections.abc import Iterable
from typing import Any

from warren.model.pushed_images import ImagePush, PushedImageView


def image(view: PushedImageView, name: str) -> dict[str, Any]:
    """Returns the report of an image under one of its names. Without a name, the digest is used."""
    return {
        "name": name or view.image.digest,
        "names": list(view.image.names),
        "digest": view.image.digest,
        "size": view.image.size,
        "architectures": list(view.image.architectures),
        "pushed_at": view.image.pushed_at.isoformat(timespec="seconds"),
        "nodes": list(view.nodes),
        "used_by": list(view.used_by),
        "problem": view.problem,
    }


def pruned(views: Iterable[PushedImageView]) -> list[dict[str, Any]]:
    """Returns one report for each removed image, under its first name."""
    return [image(view, next(iter(view.image.names), "")) for view in views]


def push(pushed: ImagePush) -> dict[str, Any]:
    """Returns the report of a push."""
    return {
        "changed": pushed.changed,
        "name": pushed.name,
        "digest": pushed.digest,
        "reference": pushed.reference,
        "previous_digest": pushed.previous_digest,
        "size": pushed.size,
        "sent_bytes": pushed.sent_bytes,
        "nodes": list(pushed.nodes),
    }
