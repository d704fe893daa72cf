"""Detects other programs' firewall rules that can drop forwarded IPv4 packets.

Firewalls protect published ports in a `forward` or `prerouting` chain. Packets that the relay sends
for an IPv6 client are not forwarded and have a different source address, so they bypass these
rules. `ipv6.py` therefore accepts no IPv6 clients on such a host unless the operator opts in.
"""

import json
from pathlib import Path
from typing import Any

from warren.drivers.host import fallbacks
from warren.drivers.host.commands import run
from warren.drivers.host.ruleset import Ruleset
from warren.model.errors import DriverError

_OWN_TABLES = (
    "warren",
    "warren_border",
    "warren_guard",
    "warren_ipv6",
    "warren_ports",
    "warren_protection",
    "warren_resets",
)
_LEGACY_TABLES = Path("/proc/net/ip_tables_names")


async def find(ruleset: Ruleset) -> str:
    """Returns the first chain that has rules or a drop policy, or an empty string."""
    for chain in await _list(ruleset, "chain", "chains"):
        if _is_foreign_forward_filter(chain):
            place = (chain["family"], chain["table"], chain["name"])
            if chain.get("policy") == "drop" or await _list(ruleset, "rule", "chain", *place):
                return f"chain {' '.join(place)}"
    return "iptables-legacy" if await _has_legacy_filter() else ""


async def _has_legacy_filter() -> bool:
    """Checks the rules, because any query (including the one in `site.yml`) creates the table."""
    if not _has_legacy_table():
        return False
    try:
        _, stdout, _ = await run(("iptables-legacy", "--wait", "2", "-S", "FORWARD"))
    except DriverError as error:  # Another program created the table.
        fallbacks.report("iptables-legacy is assumed to filter forwarded packets", error)
        return True
    return stdout.strip() != "-P FORWARD ACCEPT"


def _has_legacy_table() -> bool:
    return _LEGACY_TABLES.exists() and "filter" in _LEGACY_TABLES.read_text().split()


def _is_foreign_forward_filter(chain: dict[str, Any]) -> bool:
    is_ipv4 = chain["family"] in ("ip", "inet")
    filters = chain.get("type") == "filter" and chain["hook"] in ("prerouting", "forward")
    return is_ipv4 and filters and chain["table"] not in _OWN_TABLES


async def _list(ruleset: Ruleset, kind: str, *what: str) -> list[dict[str, Any]]:
    code, stdout, stderr = await ruleset.query("-j", "list", *what)
    if code:
        raise DriverError(f"cannot list the firewall rules: {stderr}")
    try:
        return [item[kind] for item in json.loads(stdout)["nftables"] if kind in item]
    except ValueError as error:
        raise DriverError(f"cannot parse the firewall rules: {error}") from error
