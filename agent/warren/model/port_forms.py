"""Expands the short forms of a port in a manifest, such as `target: 8000-8100`."""

import re
from collections.abc import Mapping

from warren.model.errors import InvalidInput

_RANGE = re.compile(r"\s*([0-9]{1,9})\s*-\s*([0-9]{1,9})\s*")
_NONE = (None, 0, "0")


def expand(entries: Mapping[str, object], path: str) -> dict[str, object]:
    """Returns the keys of a port with ranges written as `target`, `target_end` and `published`."""
    found = dict(entries)
    if found.get("address") == "0.0.0.0":  # Docker's spelling of the default.
        del found["address"]
    targets, published = (_range(found, key, path) for key in ("target", "published"))
    if targets and found.get("target_end"):
        raise InvalidInput("cannot be combined with a range in target", path=f"{path}.target_end")
    if published and len(published) != len(targets or range(1)):
        message = f"{found['published']} and target {found.get('target')} differ in size"
        raise InvalidInput(message, path=f"{path}.published")
    if targets and len(targets) > 1 and not published and found.get("published") not in _NONE:
        message = f"must be a range of {len(targets)} ports, like target, such as {found['target']}"
        raise InvalidInput(message, path=f"{path}.published")
    if targets:
        found |= {"target": targets[0], "target_end": targets[-1] if len(targets) > 1 else 0}
    if published:
        found["published"] = published[0]
    return found


def _range(entries: Mapping[str, object], key: str, path: str) -> range | None:
    text = entries.get(key)
    match = _RANGE.fullmatch(text) if isinstance(text, str) else None
    if match is None:
        return None
    first, last = int(match[1]), int(match[2])
    if not 1 <= first <= last <= 65535:
        message = f"{text} is not an ascending range between 1 and 65535, such as 8000-8100"
        raise InvalidInput(message, path=f"{path}.{key}")
    return range(first, last + 1)
