"""Reads what Warren's daemons have logged on a host."""

from warren.drivers.host import fallbacks


def lines(cluster, host, text):
    log = cluster.ssh(host, "journalctl --boot --output=cat --unit='warren-*'")
    return [line[line.index(text) :] for line in log.splitlines() if text in line]


def fallbacks_of(cluster, host):
    return lines(cluster, host, fallbacks.PREFIX)
