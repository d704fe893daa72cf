"""Connects a border node to those of peered clusters, with WireGuard and nftables."""
