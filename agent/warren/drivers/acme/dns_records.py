"""Sets, removes and tests the TXT records of DNS-01 challenges, for `warren-dns-hook`."""

import fcntl
import os
import secrets
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from warren.drivers.acme import dns_providers, name_servers
from warren.drivers.acme.dns_zones import DnsZone
from warren.drivers.acme.name_servers import Location
from warren.model.certificates import is_in_zone
from warren.model.errors import DriverError


@dataclass(frozen=True, slots=True, kw_only=True)
class ChallengeRecords:
    """The challenge records in a set of zones."""

    zones: Mapping[str, DnsZone]
    lock_directory: Path
    wait_seconds: float

    def set(self, name: str, value: str) -> None:
        """Adds the value, and returns when every name server that responds has it."""
        location = name_servers.locate(name, self.zones)
        host = location.name.partition(".")[2]
        resolved = name_servers.resolves(location.servers[0], host)
        self._change(location, "set", value)
        for server in name_servers.wait_visible(location, value, self.wait_seconds):
            # A DNS wildcard stops matching a host as soon as a name below it exists (RFC 4592).
            if resolved and name_servers.resolves(server, host) is False:
                self._change(location, "unset", value)
                raise DriverError(
                    f"{host} resolves only through a DNS wildcard, which the challenge would hide: "
                    "add DNS records for it and the hosts below it, or add "
                    f"*.{host.partition('.')[2]} to warren_acme_wildcards"
                )

    def unset(self, name: str, value: str) -> None:
        """Removes the value if it exists, and keeps the name's other values."""
        self._change(name_servers.locate(name, self.zones), "unset", value)

    def check(self, zone: DnsZone, *, writes: bool) -> None:
        """Verifies a zone and its credentials. With `writes`, it sets and removes a record."""
        apex = name_servers.apex_of(zone)
        if not zone.provider:
            return
        if apex != zone.zone:
            parent = f"; its records are in zone {apex}" if "." in apex else ""
            raise DriverError(f"zone {zone.zone}: DNS has no such zone{parent}")
        if not is_in_zone(zone.test_host, zone.zone):
            raise DriverError(f"zone {zone.zone}: the test_host {zone.test_host} is not in it")
        name, value = f"_acme-challenge.{zone.test_host}", f"warren-test-{secrets.token_hex(8)}"
        dns_providers.call(zone, "read")
        name_servers.locate(name, self.zones)
        if not writes:
            return
        try:
            self.set(name, value)
        except DriverError:
            with suppress(DriverError):
                self.unset(name, value)
            raise
        self.unset(name, value)

    def _change(self, location: Location, action: dns_providers.Action, value: str) -> None:
        """Takes turns with other orders, because many APIs replace a whole record set or zone."""
        # The manager's file system is read-only, so there is no lock file.
        lock = os.open(self.lock_directory, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            dns_providers.call(location.zone, action, location.name, value)
        finally:
            os.close(lock)
