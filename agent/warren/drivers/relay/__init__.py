"""The relay: a process of its own that carries IPv6 clients to the published IPv4 ports."""
