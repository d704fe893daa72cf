---
minor_changes:
  - >-
    Compose files and ``warren swarm import`` convert the labels of Traefik and caddy-docker-proxy, and the variables of
    nginx-proxy, to routes, and leave the proxy out. See ``docs/compose-proxies.md``.
  - >-
    On a cluster with edge nodes, a Compose service that publishes port 80 or 443 gets catch-all routes instead of being
    rejected. For a manifest, the error shows the routes to write.
  - >-
    A route for the host ``*`` supports ``tls: passthrough``, and the new route key ``path_match`` selects prefix or
    exact matching.
breaking_changes:
  - >-
    Proxy labels and ``VIRTUAL_HOST`` in Compose files had no effect, and now create routes, which edge nodes serve. To
    keep the old behavior, add the top-level key ``x-warren: {convert_proxies: false}``, or pass ``--keep-proxy`` to
    ``warren swarm import``.
