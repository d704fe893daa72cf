"""Gives the other drivers access to the host: programs, systemd, mounts and netlink."""
