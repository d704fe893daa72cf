"""Renders TLS passthrough: a TCP frontend on port 443 that routes connections by SNI.

HAProxy cannot start a handshake after it has inspected a connection. Connections for all other
hosts are therefore relayed to the HTTP frontend through an abstract socket. That costs a second
connection, so the relay exists only while a route uses passthrough.
"""

from collections.abc import Iterator, Mapping

from warren.drivers.edge import clients, logs, rollouts
from warren.drivers.edge.settings import HostSettings
from warren.drivers.haproxy.syntax import NOTHING, host_lookup, map_file, section, set_parent
from warren.model.ingress import ProxyConfig
from warren.model.routes import RouteTls

RELAY = "abns@warren-edge-tls"
_TERMINATE = "terminate"
_RULE = "tcp-request content"


def is_used(config: ProxyConfig) -> bool:
    """Returns True if any route uses passthrough."""
    return any(site.route.route.tls is RouteTls.PASSTHROUGH for site in config.sites.values())


def sections(host_settings: HostSettings, config: ProxyConfig) -> str:
    """Returns the TCP frontend and the relay's backend."""
    relay = (
        # The HTTP frontend enforces the timeouts and writes the log.
        "timeout tunnel 24d",
        f"{_RULE} set-log-level silent",
        f"server relay {RELAY} send-proxy-v2 no-check",
    )
    frontend = section("frontend tls from tcp", _frontend(host_settings, config))
    return frontend + section(f"backend {_TERMINATE} from tcp", relay)


def maps(config: ProxyConfig) -> Mapping[str, str]:
    """Returns the map from SNI to site. A host with HTTP routes takes precedence over a
    wildcard.
    """
    if not is_used(config):
        return {}
    routes = {site.name: site.route.route for site in config.sites.values()}
    found = {host: NOTHING for host, _ in sorted(config.unserved)}
    found |= {route.host: NOTHING for route in routes.values()}
    found |= {r.host: name for name, r in routes.items() if r.tls is RouteTls.PASSTHROUGH}
    return {"passthrough.map": map_file(found.items())}


def own_hosts_condition(config: ProxyConfig) -> str:
    """Returns a condition that excludes the hosts of the catch-all passthrough route, if it exists.

    Its tasks order the certificates for those hosts, so they must get the ACME challenges.
    """
    if not any(site.route.route.takes_other_tls for site in config.sites.values()):
        return ""
    return " { req.fhdr(host),field(1,:),rtrim(.),lower,map(passthrough.map) -m found }"


def _frontend(host_settings: HostSettings, config: ProxyConfig) -> Iterator[str]:
    yield f"bind {host_settings.addresses(443)}"
    yield from logs.connection_log(config.settings)
    yield from clients.proxy_protocol(config)
    yield "tcp-request inspect-delay 10s"
    yield f"{_RULE} reject unless {{ req.ssl_hello_type 1 }}"
    yield f"{_RULE} set-var(txn.host) req.ssl_sni,rtrim(.),lower"
    yield set_parent(_RULE)
    yield from host_lookup(_RULE, "txn.to", "passthrough.map")
    yield f"{_RULE} set-var(txn.state) var(txn.to),map(states.map)"
    yield f"{_RULE} set-var(txn.to) str({_TERMINATE}) unless {{ var(txn.state) -m found }}"
    yield from rollouts.backend_choice(config, is_http=False)
