"""Operates the host and external systems for the daemons.

A package defines its interface in `protocols.py`. The fakes in `testing/` pass the same contract
tests. Every method is idempotent, so a worker that crashed during a call can repeat it. The modules
that render a driver's configuration are pure, and stand beside it.

- `runtime`: containers and images (containerd)
- `images`: the transfer of pushed images between nodes
- `volumes`: built-in and custom volume drivers
- `restic`: off-site backups
- `files`: secrets, configs and identities in tasks
- `checks`: health checks, rollout analyses and node checks
- `wireguard`: the mesh
- `border`: the links to peered clusters
- `balancer`: load balancing (nftables)
- `relay`: the relay for IPv6 clients
- `firewall`: network policy and node protection (nftables)
- `dns`: service discovery (unbound)
- `edge`: the ingress proxy
- `keepalived`: floating addresses
- `proxy`: the sidecar proxies of the service mesh
- `haproxy`: what those two share
- `acme`: certificate orders
- `outbound`: HTTP requests to registries and webhooks
- `host`: programs, systemd, mounts and netlink
"""
