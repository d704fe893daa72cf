"""Parses the settings of `warren-dns-hook`: the variable `warren_acme_dns`, as JSON."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated
from urllib.parse import urlsplit

from warren.model import manifest
from warren.model.constraints import Domain, OrNothing
from warren.model.errors import InvalidInput
from warren.model.web_addresses import clean_host

_VARIABLE = "warren_acme_dns"


@dataclass(frozen=True, slots=True, kw_only=True)
class DnsZone:
    """A domain whose hosts are validated with DNS-01."""

    zone: Annotated[str, Domain()]
    provider: str = ""
    """Empty if CNAME records lead from the domain's challenges to a zone that has a provider."""
    options: Mapping[str, str] = field(default_factory=dict, repr=False)
    resolvers: tuple[str, ...] = ()
    """The resolvers that see the zone as the CA does. The default is those of the host."""
    test_host: Annotated[str, OrNothing(Domain())] = ""
    """The host whose challenge record tests the provider. The default is the zone's own name."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "zone", clean_host(self.zone))
        object.__setattr__(self, "provider", self.provider.strip().lower())
        object.__setattr__(self, "test_host", clean_host(self.test_host or self.zone))


def parse(text: str) -> Mapping[str, DnsZone]:
    """Returns the zones by name. An error never quotes an option, which may be a credential."""
    try:
        entries = json.loads(text)
    except ValueError:
        entries = None
    if not isinstance(entries, list):
        raise InvalidInput("is not a list of zones", path=_VARIABLE)
    zones: dict[str, DnsZone] = {}
    for index, entry in enumerate(entries):
        path = f"{_VARIABLE}[{index}]"
        if isinstance(entry, dict) and entry.get("options"):
            entry = {**entry, "options": _options(entry["options"], f"{path}.options")}
        try:
            zone, _ = manifest.parse(DnsZone, entry, _VARIABLE)
        except InvalidInput as error:
            raise InvalidInput(path + str(error).removeprefix(_VARIABLE)) from None
        if zone.zone in zones:
            raise InvalidInput(f"{zone.zone} is listed twice", path=f"{path}.zone")
        if zone.options and not zone.provider:
            raise InvalidInput("is required with options", path=f"{path}.provider")
        zones[zone.zone] = zone
    return zones


def endpoint(text: str) -> tuple[str, int]:
    """Splits `HOST`, `HOST:PORT`, `[IPV6]:PORT` or unbound's `HOST@PORT`."""
    host, at, port = text.strip().partition("@")
    if host.count(":") > 1 and not host.startswith("["):
        host = f"[{host}]"
    try:
        parts = urlsplit(f"//{host}:{port}" if at else f"//{host}")
        if parts.hostname and not parts.path:
            return parts.hostname, parts.port or 53
    except ValueError:
        pass
    raise InvalidInput(f"{text!r} is not a DNS server, such as 192.0.2.53 or 192.0.2.53:5353")


def _options(given: object, path: str) -> Mapping[str, str]:
    if not isinstance(given, dict) or not all(isinstance(v, str | int) for v in given.values()):
        raise InvalidInput("must map names to strings or numbers", path=path)
    # A token from a file or from Ansible Vault often ends with a line break.
    return {
        name.lower().replace("-", "_"): "" if value is False else str(value).strip()
        for name, value in given.items()
    }
