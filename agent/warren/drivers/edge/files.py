"""Renders all of HAProxy's files for a proxy config."""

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
    well_known,
)
from warren.drivers.edge.routing import PASSTHROUGH, Routing
from warren.drivers.edge.settings import HostSettings
from warren.drivers.haproxy import workarounds
from warren.drivers.haproxy.syntax import map_file
from warren.model.ingress import ProxyConfig, RouteMode

CONFIGURATION = "haproxy.cfg"
SECRETS = "secrets.json"


@dataclass(frozen=True, slots=True, kw_only=True)
class RenderedConfig:
    """The rendered files by name, and the site that each configuration line belongs to."""

    files: Mapping[str, str]
    owners: tuple[tuple[int, str], ...]
    """The first line number (starting at 1) and the name of each site."""

    def owner(self, line: int) -> str:
        """Returns the site that a configuration line belongs to, or an empty string."""
        return next((site for first, site in reversed(self.owners) if first <= line), "")


def render(config: ProxyConfig, host_settings: HostSettings) -> RenderedConfig:
    """Renders the files that HAProxy reads at startup."""
    routing = Routing(config)
    head = settings.head(host_settings, config) + access.user_lists(config)
    head += frontend.sections(host_settings, config, routing)
    parts, owners, line = [head], [], head.count("\n") + 1
    for site in config.sites.values():
        part = sites.section(config, site)
        owners.append((line, site.name))
        parts.append(part)
        line += part.count("\n")
    files = {
        CONFIGURATION: "".join(parts),
        "states.map": map_file(_states(config)),
        "texts.map": map_file(
            chain(access.map_values(config), *map(rewrites.map_values, config.sites.values()))
        ),
        "users.map": map_file(
            (f"{secret}:{found}", "1")
            for secret, users in config.users.items()
            for found in sorted(users.sums)
        ),
        "verified.map": "",  # HAProxy fills it in memory.
        SECRETS: json.dumps(_secrets(config)),
        **routing.maps(),
        **well_known.maps(config),
        **passthrough.maps(config),
        **tls.files(config, routing.reachable),
        **replies.files(config),
        **scripts.files(config, CONFIGURATION),
        **workarounds.files(CONFIGURATION),
    }
    return RenderedConfig(files=files, owners=tuple(owners))


def state(config: ProxyConfig, site: str) -> str:
    """Returns a site's value in `states.map`: its route mode and how its pools are selected."""
    mode, split = config.doors[site].value, config.trials.get(site)
    if site in config.waiting:
        return f"{mode}:wait:"
    if split is not None:
        return f"{mode}:trial:{split.share}:{split.service}"
    return f"{mode}::"


def _states(config: ProxyConfig) -> Iterator[tuple[str, str]]:
    yield PASSTHROUGH, f"{RouteMode.SECURE.value}::"
    yield from ((name, state(config, name)) for name in config.sites)


def _secrets(config: ProxyConfig) -> Mapping[str, object]:
    """Returns the secret metadata that the agent needs after a restart."""
    return {
        "certificates": {
            name: {
                "version": each.version,
                "names": each.names,
                "expires_at": each.expires_at.isoformat(),
            }
            for name, each in config.certificates.items()
        },
        "users": {name: users.version for name, users in config.users.items()},
        "hashes": {name: list(map(asdict, users.hashes)) for name, users in config.users.items()},
        "ca_bundles": list(config.ca_bundles),
    }
