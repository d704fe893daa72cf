"""Joins consecutive ports into ranges.

Docker Compose and Swarm expand `10000-20000:10000-20000/udp` into one entry for each port. A range
costs the cluster as much as a single port.
"""

from collections.abc import Sequence
from itertools import groupby

from warren.compose.converting.scopes import Manifest

_NUMBERS = ("target", "published")


def joined(ports: Sequence[Manifest], *, longer_than: int) -> list[Manifest]:
    """Replaces each long run of ports with a range, at the position of its first port.

    Only ports that are unpublished or published under their own number are joined.
    """
    joinable = sorted(
        (index for index, port in enumerate(ports) if _is_joinable(port)),
        key=lambda index: (_kind(ports[index]), ports[index]["target"]),
    )
    found: dict[int, Manifest] = dict(enumerate(ports))
    runs = groupby(
        enumerate(joinable),
        key=lambda item: (_kind(ports[item[1]]), ports[item[1]]["target"] - item[0]),
    )
    for _, items in runs:
        run = [index for _, index in items]
        if len(run) > longer_than:
            first, last = ports[run[0]], ports[run[-1]]
            text = f"{first['target']}-{last['target']}"
            found[run[0]] = first | {key: text for key in _NUMBERS if key in first}
            for index in run[1:]:
                del found[index]
    return list(found.values())


def _is_joinable(port: Manifest) -> bool:
    is_plain = "name" not in port and "app_protocol" not in port
    return is_plain and port.get("published", port["target"]) == port["target"]


def _kind(port: Manifest) -> tuple[tuple[str, str], ...]:
    """Returns what the ports of one range have in common."""
    return tuple(sorted((key, "" if key in _NUMBERS else str(port[key])) for key in port))
