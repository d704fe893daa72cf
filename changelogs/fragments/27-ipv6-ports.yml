---
major_changes:
  - >-
    services - published ports answer IPv6 clients, for TCP and UDP, on nodes that have an IPv6 address. Before you upgrade,
    check that firewalls outside the hosts cover IPv6, or set ``warren_published_ipv6`` to ``never``. Hosts with a firewall
    for forwarded packets stay closed to IPv6 clients until you set it to ``always``.
minor_changes:
  - services - ``allow_from`` accepts IPv6 networks. A service that has ``allow_from`` and lists none admits no IPv6 client.
bugfixes:
  - services - a host process that listens on a port over IPv6 only does not keep the node from publishing that port over IPv4.
