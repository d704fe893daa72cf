"""Adds and removes TXT records: by RFC 2136 with dnspython, or through an API with dns-lexicon.

lexicon's own RFC 2136 provider is not used, because it reports a refused update as a success.
"""

import base64
import binascii
import re
import socket
from argparse import ArgumentParser
from collections.abc import Collection
from typing import Literal
from urllib.parse import quote, quote_plus

import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.resolver
import dns.tsig
import dns.update

from warren.drivers.acme import name_servers
from warren.drivers.acme.dns_zones import DnsZone, endpoint
from warren.model import manifest
from warren.model.errors import DriverError, InvalidInput, WarrenError

Action = Literal["set", "unset", "read"]
"""`read` changes nothing. It verifies the credentials, and that the provider has the zone."""

_TTL = "60"
_UPDATE_SECONDS = 15.0
_MESSAGE_MAX = 400
_PUBLIC_OPTION = re.compile(r"(.*_)?(server|server_id|url|endpoint|entrypoint|name|algorithm|ttl)")
_TSIG_OPTIONS = ("server", "key_name", "secret")
_TSIG_ALGORITHMS = tuple(
    f"hmac-{each}" for each in ("sha1", "sha224", "sha256", "sha384", "sha512")
)


def call(zone: DnsZone, action: Action, name: str = "", value: str = "") -> None:
    """Raises DriverError with the zone and the provider's answer, without any credential."""
    try:
        (_call_rfc2136 if zone.provider == "rfc2136" else _call_lexicon)(zone, action, name, value)
    except ModuleNotFoundError:
        raise
    except Exception as error:  # noqa: BLE001 - lexicon's providers raise any class.
        answer = str(error) if isinstance(error, WarrenError) else _describe(error)
        text = " ".join(_without_credentials(answer, zone).split())[:_MESSAGE_MAX]
        raise DriverError(f"zone {zone.zone}: {zone.provider}: {text}") from None


def _call_rfc2136(zone: DnsZone, action: Action, name: str, value: str) -> None:
    _check_options(zone, (*_TSIG_OPTIONS, "algorithm", "ttl"))
    if missing := [each for each in _TSIG_OPTIONS if not zone.options.get(each)]:
        raise InvalidInput("is required", path=f"options.{missing[0]}")
    message: dns.message.Message = dns.message.make_query(zone.zone, "SOA", flags=0)
    if action != "read":
        message = update = dns.update.UpdateMessage(zone.zone)
        if action == "set":
            update.add(f"{name}.", int(zone.options.get("ttl", _TTL)), "TXT", f'"{value}"')
        else:
            update.delete(f"{name}.", "TXT", f'"{value}"')
    message.use_tsig(_tsig_key(zone))
    host, port = endpoint(zone.options["server"])
    try:
        with socket.create_connection((host, port), _UPDATE_SECONDS) as connection:
            connection.setblocking(False)
            response = dns.query.tcp(message, host, _UPDATE_SECONDS, sock=connection)
    except (dns.tsig.PeerBadKey, dns.tsig.PeerBadSignature):
        raise DriverError(
            f"{host} rejected the key: check key_name, algorithm and secret"
        ) from None
    except OSError as error:
        raise DriverError(f"cannot reach {host} on TCP port {port}: {error}") from None
    if action == "read" and not (response.answer and response.flags & dns.flags.AA):
        raise DriverError(f"{host} does not have the zone")
    if response.rcode() != dns.rcode.NOERROR:
        raise DriverError(
            f"{host} answered {dns.rcode.to_text(response.rcode())}: check that it is the zone's "
            f"primary server, and that the key may update {name}"
        )


def _tsig_key(zone: DnsZone) -> dns.tsig.Key:
    algorithm = zone.options.get("algorithm", "hmac-sha256").lower().removesuffix(".")
    if algorithm not in _TSIG_ALGORITHMS:
        raise InvalidInput(f"is not one of {', '.join(_TSIG_ALGORITHMS)}", path="options.algorithm")
    try:
        secret = base64.b64decode("".join(zone.options["secret"].split()), validate=True)
    except (binascii.Error, ValueError):
        raise InvalidInput("is not in base64", path="options.secret") from None
    return dns.tsig.Key(zone.options["key_name"], secret, algorithm)


def _call_lexicon(zone: DnsZone, action: Action, name: str, value: str) -> None:
    from lexicon.client import Client
    from lexicon.config import ConfigResolver
    from lexicon.exceptions import ProviderNotAvailableError

    if zone.provider in ("auto", "ddns"):
        raise InvalidInput("is not supported; name the zone's provider, or rfc2136")
    # Without resolve_zone_name, lexicon downloads the public suffix list to guess the zone.
    dns.resolver.default_resolver = name_servers.resolver_for(zone)
    settings = {"provider_name": zone.provider, "domain": zone.zone, "resolve_zone_name": True}
    settings |= {"ttl": int(zone.options.get("ttl", _TTL)), zone.provider: zone.options}
    config = ConfigResolver()  # type: ignore[no-untyped-call]
    try:
        client = Client(config.with_dict(settings))
    except ProviderNotAvailableError as error:
        if "extra dependencies" not in str(error):
            raise InvalidInput("is neither rfc2136 nor a provider of dns-lexicon") from None
        raise InvalidInput(f"add dns-lexicon[{zone.provider}] to warren_agent_packages") from None
    # A provider declares its options, and their defaults, only for lexicon's command line.
    parser = ArgumentParser(add_help=False)
    client.provider_class.configure_parser(parser)
    defaults = {each.dest: each.default for each in parser._actions}
    _check_options(zone, (*defaults, "ttl"))
    config.with_dict({zone.provider: defaults})
    with client as records:
        if action == "set" and records.create_record("TXT", f"{name}.", value) is False:
            raise DriverError(f"did not create {name}")
        if action == "unset":
            records.delete_record(rtype="TXT", name=f"{name}.", content=value)


def _check_options(zone: DnsZone, known: Collection[str]) -> None:
    for key in zone.options.keys() - known:
        raise manifest.unknown_key(key, tuple(known), ("options",))
    if not zone.options.get("ttl", _TTL).isdecimal():
        raise InvalidInput("is not a number of seconds", path="options.ttl")


def _describe(error: Exception) -> str:
    """Returns the error, with the body of an HTTP response, where APIs explain a refusal."""
    body = getattr(getattr(error, "response", None), "text", "")
    return f"{str(error) or type(error).__name__} {body}"


def _without_credentials(text: str, zone: DnsZone) -> str:
    """Some APIs take credentials in the URL, which errors quote."""
    hidden = (v for key, v in zone.options.items() if v and not _PUBLIC_OPTION.fullmatch(key))
    for value in sorted(hidden, key=len, reverse=True):
        for form in (value, quote(value, safe=""), quote_plus(value)):
            text = text.replace(form, "(hidden)")
    return re.sub(r"//[^/@\s]+@", "//(hidden)@", text)
