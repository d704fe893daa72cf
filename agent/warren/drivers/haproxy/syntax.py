"""Formats the basic elements of HAProxy's configuration and map files."""

from collections.abc import Iterable, Iterator

NOTHING = "-"
"""A map value for a key that must be found but has no value."""


def section(header: str, lines: Iterable[str]) -> str:
    """Returns a section with its lines indented."""
    return f"{header}\n" + "".join(f"    {line}\n" for line in lines)


def quote(word: str) -> str:
    """Quotes a word so that HAProxy interprets none of its characters."""
    return "'" + word.replace("'", "'\\''") + "'"


def map_file(pairs: Iterable[tuple[str, str]]) -> str:
    """Returns a map file. Keys contain no spaces, and values are literal to the end of the line."""
    return "".join(f"{key} {value}\n" for key, value in pairs)


def source_acl(name: str, networks: Iterable[str]) -> Iterator[str]:
    """Declares an ACL that matches clients in any of the networks."""
    return (f"acl {name} src {network}" for network in networks)


def host_lookup(rule: str, variable: str, name: str) -> tuple[str, ...]:
    """Sets `variable` from the map `name`, trying `txn.host`, then its wildcard, then `*`."""
    start, missing = f"{rule} set-var({variable})", f"if !{{ var({variable}) -m found }}"
    return (
        f"{start} var(txn.host),map({name})",
        f"{start} str(*.),concat(,txn.parent),map({name}) {missing}",
        f"{start} str(*),map({name}) {missing}",
    )


def set_parent(rule: str) -> str:
    """Sets `txn.parent` to `txn.host` without its first label, for wildcard lookups."""
    return f"{rule} set-var(txn.parent) var(txn.host),field(2,.,0)"
