"""Finds the services that must share a node because of their volumes. It performs no I/O.

A volume is placed on the node of its first user. A service with two volumes could not be scheduled
if their first users ran on different nodes, so one of those users must be placed with the other.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence

from warren.compose.converting.scopes import Manifest, all_mounts


def required_affinities(
    order: Iterable[str], mounted: Mapping[str, Sequence[str]], ending: Collection[str]
) -> Mapping[str, str]:
    """Maps each service that needs an affinity to the service that it must run with.

    `order` is the deployment order, and `mounted` lists each service's volumes. `ending` holds the
    services whose tasks exit, which cannot be affinity targets.
    """
    positions = {name: index for index, name in enumerate(order)}
    anchors: dict[str, str] = {}
    """The service that is certain to run on each volume's node."""
    found: dict[str, str] = {}
    for name in positions:
        volumes = mounted.get(name, ())
        before = sorted(
            {anchors[each] for each in volumes if each in anchors}, key=positions.__getitem__
        )
        anchor = next((each for each in before if each not in ending), name)
        found |= {each: anchor for each in before if positions[each] > positions[anchor]}
        anchors |= {volume: anchor for volume, each in anchors.items() if each in before}
        anchors |= dict.fromkeys(volumes, anchor)
    return found


def mounted_by(services: Iterable[Manifest], local: Iterable[str]) -> Mapping[str, Sequence[str]]:
    """Returns the volumes from `local` that each service mounts."""
    known = set(local)
    return {
        service["name"]: [
            mount["source"]
            for mount in all_mounts(service)
            if mount.get("type", "volume") == "volume" and mount["source"] in known
        ]
        for service in services
    }
