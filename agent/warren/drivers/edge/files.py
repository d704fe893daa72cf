"""All files of what an edge node serves, by name."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass
from itertools import chain

from warren.drivers.edge import (
    access,
    frontend,
    passthrough,
    replies,
    rewrites,
    scripts,
    settings,
    sites,
    tls,
)
from warren.drivers.edge.routing import PASSTHROUGH, Routing
from warren.drivers.edge.settings import Place
from warren.drivers.edge.syntax import map_file
from warren.model.ingress import Door, Served

CONFIGURATION = "haproxy.cfg"
SECRETS = "secrets.json"


@dataclass(frozen=True, slots=True, kw_only=True)
class Written:
    """Texts by name, and whose each line of the configuration is."""

    files: Mapping[str, str]
    owners: tuple[tuple[int, str], ...]
    """First line and name of each site; from 1."""

    def owner(self, line: int) -> str:
        """Name of the site that a line of the configuration is of; empty: of none."""
        return next((site for first, site in reversed(self.owners) if first <= line), "")


def write(served: Served, place: Place) -> Written:
    """As HAProxy reads them when it starts."""
    routing = Routing(served)
    head = settings.head(place, served) + access.user_lists(served)
    head += frontend.sections(place, served, routing)
    parts, owners, line = [head], [], head.count("\n") + 1
    for site in served.sites.values():
        part = sites.section(served, site)
        owners.append((line, site.name))
        parts.append(part)
        line += part.count("\n")
    files = {
        CONFIGURATION: "".join(parts),
        "states.map": map_file(_states(served)),
        "texts.map": map_file(
            chain(access.map_values(served), *map(rewrites.map_values, served.sites.values()))
        ),
        "users.map": map_file(
            (f"{secret}:{found}", "1")
            for secret, users in served.users.items()
            for found in sorted(users.sums)
        ),
        "verified.map": "",  # HAProxy fills it in memory.
        SECRETS: json.dumps(_secrets(served)),
        **routing.maps(),
        **passthrough.maps(served),
        **tls.files(served, routing.reachable),
        **replies.files(served),
        **scripts.files(served, CONFIGURATION),
    }
    return Written(files=files, owners=tuple(owners))


def state(served: Served, site: str) -> str:
    """What `states.map` says of a site: its door, and which of its pools are for whom."""
    door, trial = served.doors[site].value, served.trials.get(site)
    if site in served.waiting:
        return f"{door}:wait:"
    if trial is not None:
        return f"{door}:trial:{trial.share}:{trial.service}"
    return f"{door}::"


def _states(served: Served) -> Iterator[tuple[str, str]]:
    yield PASSTHROUGH, f"{Door.SECURE.value}::"
    yield from ((name, state(served, name)) for name in served.sites)


def _secrets(served: Served) -> Mapping[str, object]:
    """What an agent after this one must know of them."""
    return {
        "certificates": {
            name: {
                "version": each.version,
                "names": each.names,
                "expires_at": each.expires_at.isoformat(),
            }
            for name, each in served.certificates.items()
        },
        "users": {name: users.version for name, users in served.users.items()},
        "hashes": {name: list(map(asdict, users.hashes)) for name, users in served.users.items()},
        "ca_bundles": list(served.ca_bundles),
    }
