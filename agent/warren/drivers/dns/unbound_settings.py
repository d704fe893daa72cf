"""Renders unbound's configuration: allowed clients, local zones and forwarders.

This module is pure. Queries for anything other than a service are forwarded to the host's DNS
servers, as if unbound were not there. By default, unbound answers locally for many names that only
a site's own DNS server may know: reverse lookups of private networks, `home.arpa` and `test`. These
are forwarded too. The names that stay local are those that mean this host or must not be forwarded
(RFC 6761, 7686, 9462), and those that no other server can know: reverse lookups of the cluster's
addresses, and host names of tasks such as `mq.2`.
"""

from collections.abc import Iterable, Iterator
from ipaddress import IPv4Network, ip_address
from pathlib import Path

from warren.drivers.dns.protocols import ResolverConfig

_SITE_LOCAL_ZONES = ("home.arpa", "service.arpa", "test")
"""The site-local zones. Which of them unbound answers locally depends on its version."""
_SLOT_ZONES = tuple(f"{slot}." for slot in range(1, 100))
"""The last labels of host names such as `mq.2`. No public top-level domain is a number."""
_RESOLVED_STUBS = ("127.0.0.53", "127.0.0.54")


def render(
    config: ResolverConfig, forwarders: tuple[str, ...], directory: Path, pieces: Iterable[Path]
) -> str:
    """Renders unbound.conf, which includes the given record files.

    Without forwarders, unbound resolves recursively, and keeps its default local zones so that
    private names do not reach the root servers.
    """
    allowed = (*config.allow, *(f"{address}/32" for address in config.listen), "127.0.0.0/8")
    start = _SOA_RECORD.format(domain=config.domain)
    return _SETTINGS.format(
        directory=directory,
        listen="".join(f"  interface: {address}\n" for address in config.listen),
        allow="".join(
            f"  access-control: {network} allow\n  access-control-view: {network} copies\n"
            for network in allowed
        ),
        domain=config.domain,
        start=start,
        zones="".join((*(_site_zones(config) if forwarders else ()), *_cluster_zones(config))),
        forward='forward-zone:\n  name: "."\n' if forwarders else "",
        forwarders="".join(f"  forward-addr: {address}\n" for address in forwarders),
        pieces="".join(f'include: "{piece}"\n' for piece in pieces),
    )


def _site_zones(config: ResolverConfig) -> Iterator[str]:
    """Yields the settings that select which special zones are forwarded and which stay local."""
    yield "  unblock-lan-zones: yes\n"
    for name in _SITE_LOCAL_ZONES:
        if name != config.domain:
            yield f'  local-zone: "{name}." nodefault\n'
    yield '  local-zone: "resolver.arpa." static\n'


def _cluster_zones(config: ResolverConfig) -> Iterator[str]:
    networks = (*config.allow, *config.other_networks)
    for zone in (*(zone for each in networks for zone in reverse_zones(each)), *_SLOT_ZONES):
        yield f'  local-zone: "{zone}" static\n'


def reverse_zones(network: str) -> tuple[str, ...]:
    """Returns the reverse zones of a network, such as `88.10.in-addr.arpa.` for `10.88.0.0/16`.

    There are several if the prefix does not end on an octet boundary.
    """
    parsed = IPv4Network(network)
    octets = -(-parsed.prefixlen // 8)
    return tuple(
        ".".join([*reversed(str(each.network_address).split(".")[:octets]), "in-addr.arpa."])
        for each in parsed.subnets(new_prefix=8 * octets)
    )


def dns_servers(resolv_conf: str) -> tuple[str, ...]:
    """Returns the valid `nameserver` addresses in a resolv.conf."""
    words = (line.split() for line in resolv_conf.splitlines())
    named = [line[1] for line in words if len(line) > 1 and line[0] == "nameserver"]
    return tuple(dict.fromkeys(address for address in named if _is_address(address)))


def without_loops(
    servers: Iterable[str], *, own: tuple[str, ...], resolved_upstreams: tuple[str, ...]
) -> tuple[str, ...]:
    """Returns forwarders that do not send queries back to unbound, which listens on `own`.

    systemd-resolved sends every query to its global servers, whatever `Domains=` says. If unbound
    is one of them, the stub of systemd-resolved is replaced by its other servers.
    """
    forwards_to_unbound = any(address in own for address in resolved_upstreams)
    found: list[str] = []
    for server in servers:
        is_stub = server.removesuffix("@53") in _RESOLVED_STUBS
        found.extend(resolved_upstreams if is_stub and forwards_to_unbound else (server,))
    return tuple(each for each in dict.fromkeys(found) if each.removesuffix("@53") not in own)


def _is_address(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


_SETTINGS = """\
# Written by warren-worker; changes made here are lost.
server:
  directory: "{directory}"
  chroot: ""
  username: ""
  pidfile: ""
  use-syslog: no
  log-queries: no
  do-daemonize: no
  num-threads: 1
  num-queries-per-thread: 512
  outgoing-range: 1024
  module-config: "iterator"
  ip-freebind: yes
  do-not-query-localhost: no
  so-rcvbuf: 4m
  so-sndbuf: 0
  msg-cache-size: 4m
  rrset-cache-size: 8m
  edns-buffer-size: 1232
{listen}{allow}{zones}  local-zone: "{domain}." static
  local-data: '{start}'
  local-zone: "in-addr.arpa." transparent
remote-control:
  control-enable: yes
  control-interface: "{directory}/control.sock"
  control-use-cert: no
view:
  name: copies
  view-first: yes
  local-zone: "{domain}." transparent
  local-data: '{start}'
  local-zone: "in-addr.arpa." transparent
{forward}{forwarders}{pieces}"""
"""The transparent reverse zones keep unbound from adding a zone for a task's reverse record."""
_SOA_RECORD = "{domain}. 5 IN SOA ns.{domain}. hostmaster.{domain}. 1 3600 600 2147483647 5"
"""The zone's SOA record. Negative responses include it, and are also cached for 5 seconds."""
