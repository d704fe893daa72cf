"""Expands the short syntax of ports, volumes and devices.

The functions raise ValueError for invalid input.
"""

import re
from ipaddress import ip_address
from typing import Any

from warren.compose.project import clean_path

_PROTOCOLS = ("tcp", "udp", "sctp")
_PROPAGATIONS = ("rprivate", "private", "rshared", "shared", "rslave", "slave")
_DRIVE = re.compile(r"[A-Za-z]:")


def ports(value: str) -> list[dict[str, Any]]:
    """Expands a port mapping. `127.0.0.1:8080-8081:80-81/udp` gives two ports."""
    if not value:
        raise ValueError("is empty: use HOST_PORT:CONTAINER_PORT")
    address, published, container = _port_parts(value)
    target, slash, protocol = container.partition("/")
    protocol = protocol.lower() if slash and protocol else "tcp"
    if protocol not in _PROTOCOLS:
        raise ValueError(f"`{value}`: the protocol is not one of {', '.join(_PROTOCOLS)}")
    first, last = _range(target, value)
    host_first, host_last = _range(published, value) if published else (0, 0)
    if published and host_last - host_first != last - first and last != first:
        raise ValueError(f"`{value}`: the ranges {published} and {target} differ in length")
    found = []
    for step in range(last - first + 1):
        host = str(host_first + step) if published else ""
        if first == last and host_first != host_last:
            host = f"{host_first}-{host_last}"
        port = {
            "mode": "ingress",
            "host_ip": address,
            "target": first + step,
            "published": host,
            "protocol": protocol,
        }
        found.append({key: each for key, each in port.items() if each != ""})
    return sorted(found, key=lambda port: str(port["target"]))


def volume(value: str) -> list[dict[str, Any]]:
    """Expands a mount. `./data:/data:ro` is a bind mount, and `data:/data` is a volume."""
    if not value:
        raise ValueError("is empty: use SOURCE:TARGET")
    if len(value) <= 2:
        return [{"type": "volume", "target": clean_path(value)}]
    parts = _volume_parts(value)
    if "" in parts:
        raise ValueError(f"`{value}` has an empty part between colons")
    if len(parts) > 3:
        raise ValueError(f"`{value}` has too many colons: use SOURCE:TARGET:OPTIONS")
    source, target = (parts[0], parts[1]) if len(parts) > 1 else ("", parts[0])
    is_path = source.startswith((".", "/", "~", "\\\\")) or _DRIVE.match(source) is not None
    found: dict[str, Any] = {"type": "bind" if is_path else "volume"}
    if source:
        found["source"] = source
    found["target"] = clean_path(target)
    details: dict[str, dict[str, Any]] = {found["type"]: {}}
    for option in parts[2].split(",") if len(parts) > 2 else ():
        if option in ("ro", "rw"):
            found["read_only"] = option == "ro"
        elif option == "nocopy":
            details["volume"] = {"nocopy": True}
        elif option in _PROPAGATIONS:
            details.setdefault("bind", {})["propagation"] = option
        elif option in ("z", "Z"):
            details.setdefault("bind", {})["selinux"] = option
    if is_path:
        details["bind"]["create_host_path"] = True
    return [{**found, **details}]


def device(value: str) -> list[dict[str, Any]]:
    """Expands a device mapping such as `/dev/x:/dev/y:rwm`."""
    parts = value.split(":")
    if len(parts) > 3:
        raise ValueError(f"`{value}` has too many colons: use SOURCE:TARGET:PERMISSIONS")
    source = parts[0]
    target = parts[1] if len(parts) > 1 and parts[1] else source
    permissions = parts[2] if len(parts) > 2 else "rwm"
    return [{"source": source, "target": target, "permissions": permissions}]


def is_address(text: str) -> bool:
    """Returns True for an IPv4 or IPv6 address."""
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


def _port_parts(value: str) -> tuple[str, str, str]:
    parts = value.split(":")
    written = ":".join(parts[:-2])
    address = written.removeprefix("[").removesuffix("]")
    if ":" in address and address == written:
        raise ValueError(f"`{value}`: put the address in brackets, as in [{address}]")
    if address and not is_address(address):
        raise ValueError(f"`{value}`: {address} is not an IP address")
    return address, parts[-2] if len(parts) > 1 else "", parts[-1]


def _range(text: str, value: str) -> tuple[int, int]:
    found = re.fullmatch(r"([0-9]+)(?:-([0-9]+))?", text)
    if found is None:
        shown = f"{text} is not a port" if text else "the container port is missing"
        raise ValueError(f"`{value}`: {shown}: use HOST_PORT:CONTAINER_PORT")
    first = int(found[1])
    last = int(found[2] or first)
    if last > 65535:
        raise ValueError(f"`{value}`: a port must be at most 65535")
    if last < first:
        raise ValueError(f"`{value}`: the range {text} ends before it begins")
    return first, last


def _volume_parts(value: str) -> list[str]:
    """Splits at colons, except for those that follow a Windows drive letter."""
    parts: list[str] = []
    start = 0
    for at, character in enumerate(value):
        drive = at == start + 1 and value[start].isalpha()
        if character == ":" and not drive:
            parts.append(value[start:at])
            start = at + 1
    return [*parts, value[start:]]
