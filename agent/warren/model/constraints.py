"""Defines constraints on field values, which are declared in type annotations.

An example is `replicas: Annotated[int, Range(0, 10_000)]`. Each constraint's `check` returns an
error message, or None for a valid value. `model/manifest.py` runs the checks on manifests and on
API requests.
"""

import re
from datetime import timedelta
from ipaddress import IPv4Address, IPv4Network, ip_address, ip_network

from warren.model import capabilities, image_names, signals, sysctls, web_addresses
from warren.model.records import dataclass
from warren.model.units import format_duration

_ACCOUNT_MAX = 2**32 - 2
_ALIAS = r"[a-z0-9]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]*[a-z0-9])?)*"
_ALIAS_CHARACTERS_MAX = 63


@dataclass(frozen=True, slots=True)
class Range:
    """Requires a number between `low` and `high`, inclusive."""

    low: float
    high: float

    def check(self, value: object) -> str | None:
        assert isinstance(value, int | float)
        if self.low <= value <= self.high:
            return None
        return f"{value} is not between {self.low} and {self.high}"


@dataclass(frozen=True, slots=True)
class DurationRange:
    """Requires a duration between `low` and `high`, inclusive, or 0 for the default."""

    low: timedelta
    high: timedelta

    def check(self, value: object) -> str | None:
        assert isinstance(value, timedelta)
        if not value or self.low <= value <= self.high:
            return None
        given, low, high = map(format_duration, (value, self.low, self.high))
        return f"{given} is not between {low} and {high}"


@dataclass(frozen=True, slots=True)
class Pattern:
    """Requires text that fully matches `regex`. `meaning` describes valid values in the error."""

    regex: str
    meaning: str

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if re.fullmatch(self.regex, value):
            return None
        return f"{value!r} is not {self.meaning}"


@dataclass(frozen=True, slots=True)
class NotEmpty:
    """Requires non-empty text or a non-empty list."""

    def check(self, value: object) -> str | None:
        return None if value else "must not be empty"


@dataclass(frozen=True, slots=True)
class Network:
    """Requires an IPv4 address or network. With `ipv6`, IPv6 is accepted too."""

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
            return f"{value!r} is IPv6, but services have only IPv4 addresses"
        elif "%" in value:
            return f"{value!r} has a zone ID, which is valid on only one host; remove it"
        else:
            is_exact = ip_address(value.partition("/")[0]) == network.network_address
        return None if is_exact else f"{value!r} is not a network address; did you mean {network}?"


@dataclass(frozen=True, slots=True)
class MaxSize:
    """Requires text of at most `size` bytes in UTF-8."""

    size: int

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        size = len(value.encode())
        return f"is {size} bytes long, but the limit is {self.size}" if size > self.size else None


@dataclass(frozen=True, slots=True)
class Caller:
    """Requires a service name, or an IPv4 or IPv6 address or network."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if DNS_LABEL.check(value) is None:
            return None
        if not any(character in value for character in ".:/"):
            return f"{value!r} is not a service name, an address or a network"
        problem = Network(ipv6=True).check(value)
        if problem is None and "." in value and ":" in value:
            # Workers of every version read an entry with a dot as IPv4.
            return f"{value!r} mixes IPv6 and IPv4: write it as IPv4, or in hexadecimal only"
        return problem


@dataclass(frozen=True, slots=True)
class Address:
    """Requires an IPv4 address."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return None if _is_ipv4(value) else f"{value!r} is not an IPv4 address"


@dataclass(frozen=True, slots=True)
class SocketAddress:
    """Requires an IPv4 address and a port, such as `192.0.2.7:51820`."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        host, _, port = value.rpartition(":")
        if _is_ipv4(host) and _is_port(port):
            return None
        return f"{value!r} is not an IPv4 address and a port, such as 192.0.2.7:51820"


@dataclass(frozen=True, slots=True)
class Alias:
    """Requires a DNS alias for a service: a host name that may also contain underscores."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if re.fullmatch(r"([0-9]+\.)?tasks\..*", value):
            return (
                f"{value!r} cannot be an alias: names of this form are reserved for a service's "
                "tasks"
            )
        if value != value.lower() and self.check(value.lower()) is None:
            return f"{value!r} has uppercase letters; use {value.lower()} (DNS is case-insensitive)"
        if len(value) <= _ALIAS_CHARACTERS_MAX and re.fullmatch(_ALIAS, value):
            return None
        return (
            f"{value!r} is not a valid alias (lower-case letters, digits, and inner hyphens, "
            f"underscores and dots, at most {_ALIAS_CHARACTERS_MAX} characters)"
        )


@dataclass(frozen=True, slots=True)
class NameServer:
    """Requires a DNS server in unbound's syntax: `ADDRESS`, or `ADDRESS@PORT` if the port is not
    53.
    """

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        host, at, port = value.partition("@")
        if _is_ip(host) and (not at or _is_port(port)):
            return None
        host, colon, port = value.rpartition(":")
        if colon and _is_ip(host.strip("[]")) and _is_port(port):
            return (
                f"{value!r} is not an IP address; to specify a port, use {host.strip('[]')}@{port}"
            )
        return f"{value!r} is not an IP address"


@dataclass(frozen=True, slots=True)
class OrNothing:
    """Accepts empty text, or any value that `other` accepts."""

    other: "Constraint"

    def check(self, value: object) -> str | None:
        return self.other.check(value) if value else None


@dataclass(frozen=True, slots=True)
class OneOrMore:
    """Marks a list that a manifest may write as a single value. It restricts nothing."""

    def check(self, _value: object) -> str | None:
        return None


@dataclass(frozen=True, slots=True)
class WithPlaceholders:
    """Accepts text that `other` accepts if each `$(NAME)` in it stands for a digit.

    `core/specs/stateful_specs.py` checks the names and the expanded text.
    """

    other: "Constraint"

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        is_valid = self.other.check(re.sub(r"\$\([\w.]+\)", "1", value)) is None
        return None if is_valid else self.other.check(value)


@dataclass(frozen=True, slots=True)
class ImageName:
    """Requires an image reference. The registry, tag and digest are optional."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if not value:
            return "must not be empty"
        if "{{" in value:
            return f"{value!r} is a template; deploy it with warren playbook deploy-service"
        if image_names.is_name(value):
            return None
        return f"{value!r} is not an image reference, such as registry.example/shop:1.6"


@dataclass(frozen=True, slots=True)
class Account:
    """Requires `USER` or `USER:GROUP`, each as a name or a number."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        user, colon, group = value.partition(":")
        if ":" in group or (colon and not user):
            return f"{value!r} is not USER or USER:GROUP"
        for part in (user, group):
            # Runtimes truncate a larger ID to its low bits, which can yield root.
            if part.isdecimal() and int(part) > _ACCOUNT_MAX:
                return f"{part} is too large for a user or group ID"
        return None


@dataclass(frozen=True, slots=True)
class Group:
    """Requires a group name or number."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        if not re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_.$-]{0,63}", value):
            return f"{value!r} is not a group name or number, such as video or 44"
        if value.isdecimal() and int(value) > _ACCOUNT_MAX:
            return f"{value} is too large for a group ID"
        return None


@dataclass(frozen=True, slots=True)
class Signal:
    """Requires a signal name or number, or empty text."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return signals.refusal(value) if value and signals.number(value) is None else None


@dataclass(frozen=True, slots=True)
class Capability:
    """Requires a Linux capability in any accepted spelling, or `ALL`."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return capabilities.refusal(value)


@dataclass(frozen=True, slots=True)
class Sysctl:
    """Requires a sysctl that can be set for a single task."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return sysctls.refusal(value)


@dataclass(frozen=True, slots=True)
class PortRange:
    """Requires a port, or two ports with a hyphen between them."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        ports = self.parse(value)
        if ports and ports[0] >= 1 and ports[-1] <= 65535:
            return None
        return f"{value!r} is not a port or a range of ports, such as 8100-8199"

    @staticmethod
    def parse(text: str) -> range:
        """Returns the ports, or an empty range if the text has another form."""
        found = re.fullmatch(r"\s*([0-9]{1,5})\s*(?:[-:]\s*([0-9]{1,5})\s*)?", text)
        return range(int(found[1]), int(found[2] or found[1]) + 1) if found else range(0)


@dataclass(frozen=True, slots=True)
class WebHost:
    """Requires a host name, a wildcard (`*.` and a name), or `*`, in any accepted spelling."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_host(value) if value else "must not be empty"


@dataclass(frozen=True, slots=True)
class Domain:
    """Requires a domain name in any accepted spelling, or with `wildcard`, `*.` and such a name."""

    wildcard: bool = False

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        name = web_addresses.clean_host(value)
        prefix, example = ("*.", "*.apps.corp.example") if self.wildcard else ("", "corp.example")
        # A zone for challenges often has a label such as `_acme-challenge`.
        name = name if self.wildcard else name.replace("_", "x")
        if name.startswith(prefix) and DNS_NAME.check(name.removeprefix(prefix)) is None:
            return web_addresses.refuse_host(name)
        return f"{value!r} is not a {'wildcard' if self.wildcard else 'domain'}, such as {example}"


@dataclass(frozen=True, slots=True)
class WebPath:
    """Requires a URL path prefix."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_path(value)


@dataclass(frozen=True, slots=True)
class WebUrl:
    """Requires a URL that clients can be redirected to."""

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_url(value)


@dataclass(frozen=True, slots=True)
class WebToken:
    """Requires a valid name for `what`: a header, a response header or a cookie."""

    what: str

    def check(self, value: object) -> str | None:
        assert isinstance(value, str)
        return web_addresses.refuse_token(value, self.what)


def _spellings(network: IPv4Network) -> tuple[str, ...]:
    """Returns the accepted spellings of a network. A /32 prefix may be omitted."""
    alone = (str(network.network_address),) if network.prefixlen == 32 else ()
    return (str(network), *alone)


def _is_ipv4(text: str) -> bool:
    try:
        IPv4Address(text)
    except ValueError:
        return False
    return True


def _is_ip(text: str) -> bool:
    """Returns True for an IP address without a zone ID, which would be specific to one host."""
    try:
        ip_address(text)
    except ValueError:
        return False
    return "%" not in text


def _is_port(text: str) -> bool:
    return re.fullmatch(r"[1-9][0-9]{0,4}", text) is not None and int(text) <= 65535


DNS_LABEL = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?",
    "a DNS label (lower-case letters, digits and inner hyphens, at most 63 characters)",
)
"""An RFC 1123 label, because names are used as host, cgroup and interface names."""

STACK = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,48}[a-z0-9])?",
    "a stack name (lower-case letters, digits and inner hyphens, at most 50 characters)",
)
"""A stack name. It is shorter than a label, because it prefixes the names of the stack's
objects.
"""

DNS_NAME = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*",
    "a DNS name (lower-case labels separated by dots)",
)

HOST_NAME = Pattern(
    rf"(?=.{{1,253}}$){_ALIAS}",
    "a host name (lower-case letters, digits, and inner hyphens, underscores and dots, at most "
    "253 characters)",
)

VARIABLE = Pattern(
    r"[^=\r\n]+", "a variable name: it must not be empty or contain = or a line break"
)
"""An environment variable name. Unlike shells, programs may use dots, hyphens and spaces."""

ABSOLUTE_PATH = Pattern(r"(/.*)?", "an absolute path")

ONE_LINE = Pattern(
    r"[^\x00-\x1f\x7f-\x9f\u2028\u2029]*", "one line of text without control characters"
)
"""A single line, for text that Warren inserts into a file, a command or a message."""

HEADER_VALUE = Pattern(r"([!-~]([ -~\t]*[!-~])?)?", "a header value (one line of ASCII)")

COOKIE_VALUE = Pattern(
    r"[!#-+\--:<-\[\]-~]*", "a cookie value (no spaces, quotes, commas or semicolons)"
)

MESH_KEY = Pattern(
    r"[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=",
    "a WireGuard public key (32 bytes in base64, as printed by wg pubkey)",
)

ONE_OR_MORE = OneOrMore()

Constraint = (
    Range
    | DurationRange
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
    | OneOrMore
    | WithPlaceholders
    | ImageName
    | Account
    | Group
    | Signal
    | Capability
    | Sysctl
    | PortRange
    | WebHost
    | Domain
    | WebPath
    | WebUrl
    | WebToken
)


# These names were released and remain as aliases.
WHOLE_PATH = ABSOLUTE_PATH
