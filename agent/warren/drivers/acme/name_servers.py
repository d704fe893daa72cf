"""Finds where a challenge's TXT record belongs, and waits until the name servers return it.

Resolvers are asked only for a zone's servers. Every question about the record goes to those
servers, so that no cache hides it, and no resolver that the CA uses learns of its absence.
"""

import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass

import dns.exception
import dns.flags
import dns.inet
import dns.message
import dns.nameserver
import dns.query
import dns.rcode
import dns.resolver
from dns.rdatatype import AAAA, CNAME, NS, SOA, TXT, A, RdataType

from warren.drivers.acme.dns_zones import DnsZone, endpoint
from warren.model.certificates import is_in_zone
from warren.model.errors import DriverError, InvalidInput

QUERY_SECONDS = 2.0
POLL_SECONDS = 1.0
_STEPS_MAX = 10
"""The limit for the CNAME records and delegations between a name and its record."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Location:
    """The name that gets the record, and the addresses of its zone's servers that respond."""

    name: str
    zone: DnsZone
    servers: tuple[str, ...]


def locate(name: str, zones: Mapping[str, DnsZone]) -> Location:
    """Follows CNAME records and delegations from the name to a zone that has a provider."""
    start, apex = name, ""
    for _ in range(_STEPS_MAX):
        listed = [zone for zone in zones if is_in_zone(name, zone)]
        subject = name if name == start else f"{name}, to which {start} points,"
        if not listed:
            raise DriverError(f"{subject} is in no zone of warren_acme_dns")
        entry = zones[max(listed, key=len)]
        apex = apex or apex_of(entry)
        servers = _responding_servers(apex, resolver_for(entry))
        target, owner = _inspect(servers[0], name)
        # A wildcard CNAME matches the name too, but it is meant for clients and not for the CA.
        if target and target != _inspect(servers[0], f"_warren.{name.partition('.')[2]}")[0]:
            name, apex = target, ""
        elif owner and owner != apex:
            apex = owner
        elif apex in zones and zones[apex].provider:
            return Location(name=name, zone=zones[apex], servers=servers)
        else:
            raise DriverError(
                f"{subject} is in zone {apex}, which has no provider in warren_acme_dns: add one, "
                "or a CNAME record to a zone that has one"
            )
    raise DriverError(f"the CNAME records of {start} form a loop")


def apex_of(zone: DnsZone) -> str:
    """Returns the name of the DNS zone that contains the domain."""
    try:
        found = dns.resolver.zone_for_name(zone.zone, resolver=resolver_for(zone))
    except dns.exception.DNSException as error:
        raise DriverError(f"zone {zone.zone}: cannot find its SOA record: {error}") from error
    return found.to_text(omit_final_dot=True).lower()


def resolver_for(zone: DnsZone) -> dns.resolver.Resolver:
    """Returns the zone's resolvers, or those of this host."""
    resolver = dns.resolver.Resolver(configure=not zone.resolvers)
    if zone.resolvers:
        servers = [endpoint(each) for each in zone.resolvers]
        if names := [host for host, _ in servers if not dns.inet.is_address(host)]:
            raise InvalidInput(f"zone {zone.zone}: the resolver {names[0]} is not an IP address")
        resolver.nameservers = [dns.nameserver.Do53Nameserver(*each) for each in servers]
    return resolver


def resolves(server: str, host: str) -> bool | None:
    """Returns whether the server has an address or CNAME for the host, or None if it is silent."""
    responses = [_ask(server, host, kind) for kind in (A, AAAA)]
    if any(each is not None and each.answer for each in responses):
        return True
    return None if None in responses else False


def wait_visible(location: Location, value: str, seconds: float) -> Iterator[str]:
    """Yields each server when it returns the value. Raises DriverError if one never does."""
    deadline, waiting = time.monotonic() + seconds, list(location.servers)
    while True:
        for server in [each for each in waiting if value in _values(each, location.name)]:
            waiting.remove(server)
            yield server
        if not waiting:
            return
        if time.monotonic() >= deadline:
            raise DriverError(
                f"zone {location.zone.zone}: {location.zone.provider} accepted the record, but it "
                f"is missing on {', '.join(waiting)} after {seconds:.0f} s: check the zone "
                "transfers, or set resolvers if this host sees an internal view of the zone"
            )
        time.sleep(POLL_SECONDS)


def _responding_servers(apex: str, resolver: dns.resolver.Resolver) -> tuple[str, ...]:
    """Omits the servers that are down or lack the zone, as the CA's resolver does."""
    try:
        names = sorted(each.to_text() for each in resolver.resolve(f"{apex}.", NS))
    except dns.exception.DNSException as error:
        raise DriverError(f"zone {apex}: cannot find its name servers: {error}") from error
    addresses: list[str] = []
    for name in names:
        with suppress(dns.exception.DNSException):
            addresses += resolver.resolve_name(name).addresses()
    responses = {each: _ask(each, apex, SOA) for each in dict.fromkeys(addresses)}
    found = tuple(each for each, got in responses.items() if got and got.flags & dns.flags.AA)
    if not found:
        listed = ", ".join(name.removesuffix(".") for name in names)
        raise DriverError(f"zone {apex}: none of its name servers responds on port 53: {listed}")
    return found


def _inspect(server: str, name: str) -> tuple[str, str]:
    """Returns the target of the name's CNAME, or else the zone that the name is in, if known."""
    response = _ask(server, name, CNAME)
    if response is None:
        raise DriverError(f"the name server {server} does not respond for {name}")
    if targets := [each[0].target for each in response.answer if each.rdtype == CNAME]:
        return targets[0].to_text(omit_final_dot=True).lower(), ""
    owners = [each.name for each in response.authority if each.rdtype in (SOA, NS)]
    return "", owners[0].to_text(omit_final_dot=True).lower() if owners else ""


def _values(server: str, name: str) -> list[str]:
    response = _ask(server, name, TXT)
    sets = (each for each in response.answer if each.rdtype == TXT) if response else ()
    return [b"".join(record.strings).decode(errors="replace") for each in sets for record in each]


def _ask(server: str, name: str, kind: RdataType) -> dns.message.Message | None:
    """Returns the server's own response, or None if it gives none over UDP and TCP."""
    query = dns.message.make_query(name, kind, flags=0)
    for send in (dns.query.udp, dns.query.tcp):
        with suppress(dns.exception.DNSException, OSError, EOFError):
            response = send(query, server, QUERY_SECONDS)
            is_usable = response.rcode() in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN)
            if is_usable and not response.flags & dns.flags.TC:
                return response
    return None
