"""Limits on a field's value, written in its annotation and checked wherever a value comes in.

`replicas: Annotated[int, Range(0, 10_000)]` — the type says what it is, the constraint what it may
be. `check` returns the sentence that refuses the value, or None. `model/manifest.py` asks it, for
what users write and for what the API is sent.
"""

import re
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network, ip_address, ip_network

from warren.model import capabilities, image_names, signals, sysctls, web_addresses

_ACCOUNT_MAX = 2**32 - 2
_ALIAS = r"[a-z0-9]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]*[a-z0-9])?)*"
_ALIAS_CHARACTERS_MAX = 63


@dataclass(frozen=True, slots=True)
class Range:
    """A number between `low` and `high`, both included."""

    low: float
    high: float

    def check(self, value: object) -> str | None:
        assert isinstance(value, int | float)
        if self.low <= value <= self.high:
            return None
        return f"{value} is not between {self.low} and {self.high}"


@dataclass(frozen=True, slots=True)
class Pattern:
    """Text that matches `regex` as a whole; `meaning` tells the user what is accepted."""

    regex: str
    meaning: str

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if re.fullmatch(self.regex, value):
            return None
        return f"{value!r} is not {self.meaning}"


@dataclass(frozen=True, slots=True)
class NotEmpty:
    """Text or a list with something in it."""

    def check(self, value: object) -> str | None:
        return None if value else "must not be empty"


@dataclass(frozen=True, slots=True)
class Network:
    """An IPv4 address or network. With `ipv6`, an IPv6 address or network is accepted too."""

    ipv6: bool = False

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        try:
            network = ip_network(value, strict=False)
        except ValueError:
            if self.ipv6:
                return f"{value!r} is not an address or network, such as 192.0.2.0/24 or fd00::/8"
            return f"{value!r} is not an IPv4 address or network, such as 192.0.2.0/24"
        if isinstance(network, IPv4Network):
            is_exact = value in _spellings(network)
        elif not self.ipv6:
            return f"{value!r} is IPv6, and services have IPv4 addresses only"
        elif "%" in value:
            return f"{value!r} has a zone, which is valid on one host only: remove it"
        else:
            is_exact = ip_address(value.partition("/")[0]) == network.network_address
        return None if is_exact else f"{value!r} is not a network: is {network} meant?"


@dataclass(frozen=True, slots=True)
class MaxSize:
    """Text of at most `size` bytes in UTF-8."""

    size: int

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        size = len(value.encode())
        return f"has {size} bytes, and the limit is {self.size}" if size > self.size else None


@dataclass(frozen=True, slots=True)
class Caller:
    """The name of a service, or an address or network of either family."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if DNS_LABEL.check(value) is None:
            return None
        if not any(character in value for character in ".:/"):
            return f"{value!r} is neither the name of a service nor an address or network"
        refusal = Network(ipv6=True).check(value)
        if refusal is None and "." in value and ":" in value:
            # Workers of every version read an entry with a dot as IPv4.
            return f"{value!r} mixes IPv6 and IPv4: write it as IPv4, or in hexadecimal only"
        return refusal


@dataclass(frozen=True, slots=True)
class Address:
    """An IPv4 address."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return None if _is_ipv4(value) else f"{value!r} is not an IPv4 address"


@dataclass(frozen=True, slots=True)
class SocketAddress:
    """An IPv4 address and a port, as `192.0.2.7:51820`."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        host, _, port = value.rpartition(":")
        if _is_ipv4(host) and _is_port(port):
            return None
        return f"{value!r} is not an IPv4 address and a port, such as 192.0.2.7:51820"


@dataclass(frozen=True, slots=True)
class Alias:
    """A name by which tasks ask for a service: as a host name, and with underscores."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if re.fullmatch(r"([0-9]+\.)?tasks\..*", value):
            return f"{value!r} cannot be an alias: such a name leads to the tasks of a service"
        if value != value.lower() and self.check(value.lower()) is None:
            return f"{value!r} has capitals: write {value.lower()}, which is found in any case"
        if len(value) <= _ALIAS_CHARACTERS_MAX and re.fullmatch(_ALIAS, value):
            return None
        return (
            f"{value!r} is not a name (lower-case letters, digits, and inner hyphens, underscores "
            f"and dots, at most {_ALIAS_CHARACTERS_MAX})"
        )


@dataclass(frozen=True, slots=True)
class NameServer:
    """The address of a name server and, if it is not 53, its port, as unbound has them."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        host, at, port = value.partition("@")
        if _is_ip(host) and (not at or _is_port(port)):
            return None
        host, colon, port = value.rpartition(":")
        if colon and _is_ip(host.strip("[]")) and _is_port(port):
            return f"{value!r} is not an IP address: with a port, write {host.strip('[]')}@{port}"
        return f"{value!r} is not an IP address"


@dataclass(frozen=True, slots=True)
class OrNothing:
    """Empty text, or what the other constraint takes."""

    other: "Constraint"

    def check(self, value: object) -> str | None:
        return self.other.check(value) if value else None


@dataclass(frozen=True, slots=True)
class ImageName:
    """An image's name, with or without registry, tag and digest."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if not value:
            return "must not be empty"
        if "{{" in value:
            return f"{value!r} is a template: use ansible-playbook deploy-service.yml"
        if image_names.is_name(value):
            return None
        return f"{value!r} is not the name of an image, such as registry.example/shop:1.6"


@dataclass(frozen=True, slots=True)
class Account:
    """Whom a process runs as: a user and, if given, a group, each by name or number."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        user, colon, group = value.partition(":")
        if ":" in group or (colon and not user):
            return f"{value!r} is not USER or USER:GROUP"
        for part in (user, group):
            # Runtimes cut a larger number to its last bits, which may be those of root.
            if part.isdecimal() and int(part) > _ACCOUNT_MAX:
                return f"{part} is more than the number of a user or group can be"
        return None


@dataclass(frozen=True, slots=True)
class Signal:
    """A signal, however it is written, or nothing."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return signals.refusal(value) if value and signals.number(value) is None else None


@dataclass(frozen=True, slots=True)
class Capability:
    """One of Linux's capabilities, however it is written, or all of them."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return capabilities.refusal(value)


@dataclass(frozen=True, slots=True)
class Sysctl:
    """A setting of the kernel that a task can have for itself."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return sysctls.refusal(value)


@dataclass(frozen=True, slots=True)
class WebHost:
    """The name that clients ask for, `*.` and a name, or `*`, however it is written."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_host(value) if value else "must not be empty"


@dataclass(frozen=True, slots=True)
class WebPath:
    """The beginning of a path that clients ask for."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_path(value)


@dataclass(frozen=True, slots=True)
class WebUrl:
    """Where clients may be sent."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_url(value)


@dataclass(frozen=True, slots=True)
class WebToken:
    """A name of `what`: header, response header or cookie."""

    what: str

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_token(value, self.what)


def _spellings(network: IPv4Network) -> tuple[str, ...]:
    """How it may be written: a mask of 32 bits may be left out."""
    alone = (str(network.network_address),) if network.prefixlen == 32 else ()
    return (str(network), *alone)


def _is_ipv4(text: str) -> bool:
    try:
        IPv4Address(text)
    except ValueError:
        return False
    return True


def _is_ip(text: str) -> bool:
    """Without a scope: that means an interface of one host."""
    try:
        ip_address(text)
    except ValueError:
        return False
    return "%" not in text


def _is_port(text: str) -> bool:
    return re.fullmatch(r"[1-9][0-9]{0,4}", text) is not None and int(text) <= 65535


DNS_LABEL = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?",
    "a DNS label (lower-case letters, digits and inner hyphens, at most 63)",
)
"""RFC 1123: names become host names, cgroup names and interface names."""

STACK = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,48}[a-z0-9])?",
    "the name of a stack (lower-case letters, digits and inner hyphens, at most 50)",
)
"""What it has is named after it, and is longer."""

DNS_NAME = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*",
    "a DNS name (lower-case labels, divided by dots)",
)

HOST_NAME = Pattern(
    rf"(?=.{{1,253}}$){_ALIAS}",
    "a host name (lower-case letters, digits, and inner hyphens, underscores and dots, "
    "at most 253)",
)

VARIABLE = Pattern(
    r"[^=\r\n]+", "the name of a variable: it is empty, or has = or a line break in it"
)
"""Programs use more names than shells take: with dots, hyphens, spaces."""

WHOLE_PATH = Pattern(r"(/.*)?", "a path that begins with /")

ONE_LINE = Pattern(
    r"[^\x00-\x1f\x7f-\x9f\u2028\u2029]*", "one line of text without control characters"
)
"""What ends up in a file, a command or a message of ours."""

HEADER_VALUE = Pattern(r"([!-~]([ -~\t]*[!-~])?)?", "the value of a header (ASCII, on one line)")

COOKIE_VALUE = Pattern(
    r"[!#-+\--:<-\[\]-~]*", "the value of a cookie (no spaces, quotes, commas or semicolons)"
)

MESH_KEY = Pattern(
    r"[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=",
    "a public key of WireGuard (32 bytes in base64, as wg pubkey prints them)",
)

Constraint = (
    Range
    | Pattern
    | NotEmpty
    | Network
    | MaxSize
    | Caller
    | Address
    | SocketAddress
    | Alias
    | NameServer
    | OrNothing
    | ImageName
    | Account
    | Signal
    | Capability
    | Sysctl
    | WebHost
    | WebPath
    | WebUrl
    | WebToken
)
