"""Traces a configuration error in HAProxy to one route or certificate, and excludes only that.

A rejected route responds with 503. A rejected certificate is replaced by its previous version, if
HAProxy has one. Either is retried when it changes.
"""

import logging
import re
from collections.abc import Awaitable, Callable, Mapping, Set
from dataclasses import dataclass, replace

from warren.drivers.edge import changes, files, tls
from warren.drivers.edge.files import RenderedConfig
from warren.model.errors import DriverError
from warren.model.ingress import ProxyCertificate, ProxyConfig, RouteMode, Site

log = logging.getLogger(__name__)

_LINE = re.compile(rf"\[{re.escape(files.CONFIGURATION)}:(\d+)\]")
_WORD = re.compile(r"[\w.-]+")
_LOCATION = re.compile(r"^(parsing )?\[[^\]]*\]\s*:?\s*('bind [^']*'( in section '\w+')?\s*:\s*)?")

Check = Callable[[ProxyConfig], Awaitable[tuple[RenderedConfig, str]]]
"""A function that returns a config's files, and HAProxy's alerts if it rejects them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Rejection:
    inputs: object
    """The values that were rejected. The rejection expires when they change."""
    reason: str


class Rejections:
    """Tracks the routes and certificates that HAProxy has rejected."""

    def __init__(self) -> None:
        self._sites: dict[str, _Rejection] = {}
        self._certificates: dict[str, _Rejection] = {}

    @property
    def certificates(self) -> frozenset[str]:
        """The secrets whose newest certificate is not served."""
        return frozenset(self._certificates)

    def discard_changed(self, desired: ProxyConfig) -> None:
        """Discards the rejections of routes and certificates that have changed since."""
        self._sites = {
            name: each
            for name, each in self._sites.items()
            if name in desired.sites and each.inputs == _inputs(desired, desired.sites[name])
        }
        self._certificates = {
            secret: each
            for secret, each in self._certificates.items()
            if each.inputs == desired.certificates.get(secret)
        }

    def accepted(
        self, desired: ProxyConfig, previous: Mapping[str, ProxyCertificate]
    ) -> ProxyConfig:
        """Returns the config without its rejected parts. `previous` has the certificates in use."""
        config = changes.without(desired, self._sites.keys())
        if not self._certificates:
            return config
        older = {
            secret: previous[secret]
            for secret, each in self._certificates.items()
            if secret in config.certificates and previous.get(secret, each.inputs) != each.inputs
        }
        config = replace(config, certificates={**config.certificates, **older})
        return _without_certificates(config, self._certificates.keys() - older.keys())

    def problems(self, desired: ProxyConfig) -> Mapping[str, str]:
        """Returns the reason for each affected route, by route ID."""
        by_host = {
            host: each.reason
            for secret, each in self._certificates.items()
            for host in desired.hosts.get(secret, ())
        }
        found = {}
        for name, site in desired.sites.items() if self._sites or by_host else ():
            route = site.route.route
            if name in self._sites:
                found[site.route.id] = self._sites[name].reason
            elif route.terminates_tls and route.host in by_host:
                found[site.route.id] = by_host[route.host]
        return found

    def reject_certificate(self, secret: str, certificate: ProxyCertificate, reason: str) -> None:
        """Records that HAProxy rejected this version of a certificate."""
        message = f"HAProxy rejected version {certificate.version} of secret {secret}: {reason}"
        log.warning("%s", message)
        self._certificates[secret] = _Rejection(inputs=certificate, reason=message)

    async def trace(
        self, config: ProxyConfig, rendered: RenderedConfig, alerts: str, check: Check
    ) -> None:
        """Rejects the route or certificate that caused the alerts, or raises DriverError."""
        name, reason = _named(config, rendered, alerts) or await _bisect(config, alerts, check)
        if name in config.sites:
            site = config.sites[name]
            message = f"HAProxy rejected the route: {reason}"
            about = {"service": site.route.service}
            log.warning("not serving route %s: %s", site.route.id, message, extra=about)
            self._sites[name] = _Rejection(inputs=_inputs(config, site), reason=message)
        else:
            secret = name.removesuffix(tls.certificate_name(""))
            self.reject_certificate(secret, config.certificates[secret], reason)


def _inputs(config: ProxyConfig, site: Site) -> object:
    bundles = [config.ca_bundles.get(secret) for secret in site.route.route.ca_secrets]
    return site, bundles, config.settings


def _parts(config: ProxyConfig) -> list[str]:
    """Lists certificates before sites, because a client CA is loaded only with a certificate."""
    return [*map(tls.certificate_name, config.certificates), *config.sites]


def _named(config: ProxyConfig, rendered: RenderedConfig, alerts: str) -> tuple[str, str] | None:
    """Returns the part that an alert identifies by line or by name, and the reason."""
    parts = set(_parts(config))
    for line in alerts.splitlines():
        found = _LINE.search(line)
        names = (rendered.owner(int(found[1])) if found else "", *_WORD.findall(line))
        if name := next((each for each in names if each in parts), ""):
            return name, _reason(line)
    return None


async def _bisect(config: ProxyConfig, alerts: str, check: Check) -> tuple[str, str]:
    """Finds the first part that makes HAProxy reject the configuration."""
    parts = _parts(config)
    good, bad = -1, len(parts)
    while bad - good > 1:
        middle = (good + bad) // 2
        rest = set(parts[middle:])
        secrets = {each for each in config.certificates if tls.certificate_name(each) in rest}
        smaller = changes.without(config, rest & config.sites.keys())
        _, found = await check(_without_certificates(smaller, secrets))
        if found:
            bad, alerts = middle, found
        else:
            good = middle
    if not bad:
        raise DriverError(f"HAProxy rejected the new configuration: {_reason(alerts)}")
    return parts[bad - 1], _reason(alerts)


def _reason(alerts: str) -> str:
    return _LOCATION.sub("", alerts.splitlines()[0])


def _without_certificates(config: ProxyConfig, secrets: Set[str]) -> ProxyConfig:
    hosts = {secret: names for secret, names in config.hosts.items() if secret not in secrets}
    lost = {host for secret in secrets for host in config.hosts.get(secret, ())}
    lost -= {host for names in hosts.values() for host in names}
    pending = {
        name: RouteMode.PENDING
        for name, site in config.sites.items()
        if site.route.route.host in lost and config.doors[name] is RouteMode.SECURE
    }
    default = config.default_certificate
    return replace(
        config,
        certificates={secret: config.certificates[secret] for secret in hosts},
        hosts=hosts,
        doors={**config.doors, **pending},
        default_certificate="" if default in secrets else default,
    )
