"""Validates the options of an `nfs` volume before they are passed to `mount` as root.

They are parsed when a volume is created, and again on the node before mounting, because earlier
releases stored them unchecked. Only the options in nfs(5) and the file access options in mount(8)
are allowed. This excludes options that change the kind of mount, such as `bind`, `remount` and
`x-mount.…`.
"""

import re
from collections.abc import Mapping
from ipaddress import IPv6Address

from warren.model.errors import InvalidInput
from warren.model.records import dataclass

_HOST = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}")
_ZONE = re.compile(r"[A-Za-z0-9_.-]*")
_PATH = re.compile(r"[^\x00-\x1f\x7f-\x9f\u2028\u2029]+")
_VALUE = re.compile(r"[A-Za-z0-9_.:%/+-]+")
_KNOWN = re.compile(
    r"""
    ro | rw | sync | async | dirsync | nosymfollow
    | (no)?(exec|suid|dev|atime|diratime|relatime|strictatime|lazytime)

    | vers | nfsvers | minorversion | v3 | v4 | v4\.[012]
    | hard | soft | softerr | (no)?softreval | timeo | retrans | (no)?intr
    | rsize | wsize | write | namlen | (no)?rdirplus | lookupcache
    | (no)?ac | acregmin | acregmax | acdirmin | acdirmax | actimeo | (no)?(cto|acl|fsc|sharecache)
    | (no)?lock | local_lock | sec | xprtsec
    | proto | tcp | udp | rdma | port | (no)?resvport | clientaddr | nconnect | max_connect
    | mounthost | mountport | mountproto | mountvers | (no)?(migration|trunkdiscovery) | sloppy
    """,
    re.VERBOSE,
)
_FSTAB_OPTIONS = re.compile(r"defaults|auto|noauto|nofail|_netdev|fg|bg|retry|x-systemd\.[a-z.-]+")
"""The options that control when a mount is attempted, and for how long.

They are accepted but dropped, because the node decides that itself: it tries at each task start.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Export:
    """An NFS export and its mount options."""

    source: str
    """The server and path, such as `192.0.2.30:/export/data`."""
    options: tuple[str, ...] = ()


def parse(given: Mapping[str, str], path: str) -> Export:
    """Parses a volume's options, or raises InvalidInput for the invalid option under `path`."""
    server = _server(given.get("server", ""))
    if not server:
        message = f"{given.get('server', '')!r} is neither a host name nor an address"
        raise InvalidInput(message, path=f"{path}.server")
    directory = given.get("path", "")
    if not _PATH.fullmatch(directory):
        message = f"{directory!r} is not a valid path: it is empty or contains control characters"
        raise InvalidInput(message, path=f"{path}.path")
    options = tuple(filter(None, (each.strip() for each in given.get("options", "").split(","))))
    for option in options:
        if not _is_known(option):
            message = f"{option!r} is not an allowed mount option; see nfs(5)"
            raise InvalidInput(message, path=f"{path}.options")
    return Export(
        source=f"{server}:{directory}",
        options=tuple(option for option in options if not _is_fstab_option(option)),
    )


def _server(text: str) -> str:
    """Returns the server in `mount.nfs` syntax (IPv6 in brackets), or empty if it is invalid."""
    if _HOST.fullmatch(text):
        return text
    try:
        address = IPv6Address(text[1:-1] if text[:1] + text[-1:] == "[]" else text)
    except ValueError:
        return ""
    return f"[{address}]" if _ZONE.fullmatch(address.scope_id or "") else ""


def _is_known(option: str) -> bool:
    name, has_value, value = option.partition("=")
    if has_value and not _VALUE.fullmatch(value):
        return False
    return bool(_KNOWN.fullmatch(name)) or _is_fstab_option(option)


def _is_fstab_option(option: str) -> bool:
    """Returns True if the option only controls when an /etc/fstab entry is mounted."""
    return bool(_FSTAB_OPTIONS.fullmatch(option.partition("=")[0]))
