"""Parses the hosts on the command line of `warren init`.

A host ends up in the arguments of ssh and in an inventory, so only characters that mean nothing to
a shell, to ssh and to Jinja are accepted.
"""

import ipaddress
import re
from dataclasses import dataclass

from warren.model.errors import InvalidInput

_FORM = re.compile(
    r"(?:ssh://)?(?:(?P<user>\w[\w.@-]*)@)?"
    r"(?:\[(?P<bracketed>[0-9a-f:.]+)\]|(?P<name>\w[\w.-]*))(?::(?P<port>\d+))?",
    re.ASCII | re.IGNORECASE,
)
_BARE_IPV6 = re.compile(r"(^|@)((?:[0-9a-f]*:){2,}[0-9a-f.]*)$", re.IGNORECASE)


@dataclass(frozen=True, slots=True, kw_only=True)
class Target:
    """A host as ssh reaches it. Without a user or a port, the SSH configuration decides."""

    host: str
    user: str = ""
    port: int = 0

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return (f"{self.user}@" if self.user else "") + host + f":{self.port}" * bool(self.port)


def parse(text: str) -> Target:
    """Parses `[USER@]HOST[:PORT]`, where an IPv6 address needs brackets only before a port."""
    found = _FORM.fullmatch(_BARE_IPV6.sub(r"\1[\2]", text))
    if not found or (found["bracketed"] and not is_address(found["bracketed"])):
        raise InvalidInput(
            f"{text!r} is not a host: expected [USER@]HOST[:PORT], such as root@203.0.113.10, "
            "with spaces between hosts"
        )
    if found["port"] and not 0 < int(found["port"]) < 65536:
        raise InvalidInput(f"{text!r}: the port must be from 1 to 65535")
    host = found["name"] or str(ipaddress.ip_address(found["bracketed"]))
    return Target(host=host, user=found["user"] or "", port=int(found["port"] or 0))


def is_address(host: str) -> bool:
    """Returns True if the host is an IPv4 or IPv6 address."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
