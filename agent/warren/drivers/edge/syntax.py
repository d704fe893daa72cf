"""The syntax of HAProxy's configuration and map files."""

from collections.abc import Iterable, Iterator

NOTHING = "-"
"""A map value for a key that must be found but has no value."""


def section(header: str, lines: Iterable[str]) -> str:
    """Return a section with its lines indented."""
    return f"{header}\n" + "".join(f"    {line}\n" for line in lines)


def quote(word: str) -> str:
    """Quote a word, so that none of its characters has a meaning."""
    return "'" + word.replace("'", "'\\''") + "'"


def map_file(pairs: Iterable[tuple[str, str]]) -> str:
    """Return a map file. Keys have no blanks; values are literal to the end of the line."""
    return "".join(f"{key} {value}\n" for key, value in pairs)


def source_acl(name: str, networks: Iterable[str]) -> Iterator[str]:
    """Declare an ACL that matches clients in any of the networks."""
    return (f"acl {name} src {network}" for network in networks)


def host_lookup(rule: str, variable: str, name: str) -> tuple[str, ...]:
    """Set `variable` from the map `name`: by `txn.host`, else its wildcard, else `*`."""
    start, missing = f"{rule} set-var({variable})", f"if !{{ var({variable}) -m found }}"
    return (
        f"{start} var(txn.host),map({name})",
        f"{start} str(*.),concat(,txn.parent),map({name}) {missing}",
        f"{start} str(*),map({name}) {missing}",
    )


def set_parent(rule: str) -> str:
    """Set `txn.parent` to `txn.host` without its first label, for the lookup of wildcards."""
    return f"{rule} set-var(txn.parent) var(txn.host),field(2,.,0)"
