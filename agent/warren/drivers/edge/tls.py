"""Selects the certificate and the client CA of a TLS handshake by SNI, in HAProxy's crt-list."""

from collections.abc import Iterator, Mapping

from warren.drivers.edge import hosts
from warren.drivers.haproxy.syntax import NOTHING, map_file
from warren.model.ingress import ProxyConfig
from warren.model.web_addresses import ANY_HOST, patterns_for

CLIENT_CAS = "client-cas.map"
_NAMES_PER_LINE = 200
"""The number of names per crt-list line. HAProxy limits a line to 64 KiB."""


def certificate_name(secret: str) -> str:
    """Returns the file name of a certificate, which also identifies it in the runtime API."""
    return f"{secret}.pem"


def ca_name(secret: str) -> str:
    """Returns the file name of a CA bundle."""
    return f"{secret}.ca.crt"


def bind_options(config: ProxyConfig) -> str:
    """Returns the TLS options. Without `strict-sni`, unknown names get the first certificate."""
    strict = "" if config.default_certificate else " strict-sni"
    return f"ssl crt-list certs.list{strict} alpn h2,http/1.1"


def files(
    config: ProxyConfig, reachable: Mapping[str, tuple[hosts.PathTarget, ...]]
) -> Mapping[str, str]:
    """Returns the crt-list, the certificates and the CA bundles, by file name."""
    client_cas = {
        host: hosts.client_ca(reachable.get(host, ()))
        for names in config.hosts.values()
        for host in names
        if host != ANY_HOST
    }
    return {
        "certs.list": "".join(f"{line}\n" for line in _crt_list(config, client_cas)),
        CLIENT_CAS: map_file((host, secret or NOTHING) for host, secret in client_cas.items()),
        **{certificate_name(secret): each.pem for secret, each in config.certificates.items()},
        **{ca_name(secret): each.pem for secret, each in config.ca_bundles.items()},
    }


def _crt_list(config: ProxyConfig, client_cas: Mapping[str, str]) -> Iterator[str]:
    if config.default_certificate:
        yield f"{certificate_name(config.default_certificate)} !*"
    groups: dict[tuple[str, str], list[str]] = {}
    for secret, names in config.hosts.items():
        if names == (ANY_HOST,) and secret != config.default_certificate:
            yield f"{certificate_name(secret)} !*"  # The runtime API updates only listed files.
        for host in names:
            if host != ANY_HOST:
                groups.setdefault((secret, client_cas[host]), []).append(host)
    below: dict[str, list[tuple[tuple[str, str], str]]] = {}
    for key, names_of_group in groups.items():
        for host in names_of_group:
            below.setdefault(patterns_for(host)[1], []).append((key, host))
    for key, names_of_group in groups.items():
        start = _line_start(*key)
        exact = [host for host in names_of_group if not host.startswith("*.")]
        for first in range(0, len(exact), _NAMES_PER_LINE):
            yield " ".join((start, *exact[first : first + _NAMES_PER_LINE]))
        for wildcard in (host for host in names_of_group if host.startswith("*.")):
            # HAProxy prefers an ECDSA wildcard to an RSA certificate for the exact name.
            others = (f"!{host}" for other, host in below.get(wildcard, ()) if other != key)
            yield " ".join((start, wildcard, *others))


def _line_start(secret: str, client_ca: str) -> str:
    # Verification is optional in the handshake, because other routes of the host may be open.
    options = f" [ca-file {ca_name(client_ca)} verify optional]" if client_ca else ""
    return certificate_name(secret) + options
