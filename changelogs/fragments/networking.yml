---
major_changes:
  - >-
    IPv6 - published TCP and UDP ports accept IPv6 clients on nodes that have an IPv6 address. Hosts with a firewall for
    forwarded packets stay closed to them until you set ``warren_published_ipv6`` to ``always``.
minor_changes:
  - >-
    IPv6 - ``allow_from``, a route's ``allow`` and ``trusted_proxies`` accept IPv6 networks, and ``rate_limit`` counts
    an IPv6 client by its /64. A service whose ``allow_from`` lists no IPv6 network admits no IPv6 client.
breaking_changes:
  - >-
    IPv6 - published ports become reachable over IPv6. Before you upgrade, check that external firewalls cover IPv6, or
    set ``warren_published_ipv6`` to ``never``.
bugfixes:
  - >-
    Mesh - the mesh comes up with kernel WireGuard, the default on hosts with Debian's kernel, and preflight accepts the
    port that Warren's own interface uses. Key rotation no longer delays traffic between slow hosts.
  - >-
    Load balancing - an out-of-window TCP segment no longer resets a connection. ``site.yml`` and ``upgrade.yml`` set
    ``net.netfilter.nf_conntrack_tcp_be_liberal`` on each node.
  - >-
    Published ports - a host process that listens only on IPv6 no longer keeps the node from publishing that port over
    IPv4.
  - >-
    DNS - queries for unknown names no longer loop between systemd-resolved and Warren's DNS server.
