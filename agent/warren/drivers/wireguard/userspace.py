"""Controls a wireguard-go device through its UAPI socket, /var/run/wireguard/<interface>.sock.

warren-wireguard.service runs the process, so that the mesh outlives the worker. The protocol's
`set` is not atomic. Responses contain the private key, so errors never quote them.
"""

import asyncio
import base64
import errno
import os
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from functools import lru_cache
from ipaddress import ip_network
from pathlib import Path

from warren.drivers.wireguard.endpoints import CACHED_PEERS
from warren.drivers.wireguard.peers import DevicePeer, DeviceState, PeerChange
from warren.drivers.wireguard.protocols import PeerStatus
from warren.model.errors import DriverError

SOCKETS = Path("/var/run/wireguard")
_TIMEOUT = 10.0
_RESPONSE_BYTES_MAX = 64 << 20
"""A response has about 400 bytes per peer."""


class UserspaceDevice:
    """A `DeviceDriver` that uses the socket of a running wireguard-go."""

    def __init__(
        self, interface: str, *, sockets: Path = SOCKETS, unit: str = "warren-wireguard"
    ) -> None:
        self._unit = unit
        self._socket = sockets / f"{interface}.sock"

    async def ensure(self) -> None:
        """Does nothing. The service creates the interface, and `read` fails if it has not."""

    async def read(self) -> DeviceState:
        return _device(await self._request("get=1\n\n"))

    async def set_private_key(self, key: str) -> None:
        await self._set([f"private_key={_hex(key)}"])

    async def set_listen_port(self, port: int) -> None:
        await self._set([f"listen_port={port}"])

    async def change(self, changes: tuple[PeerChange, ...]) -> None:
        await self._set(line for change in changes for line in _lines(change))

    async def _set(self, lines: Iterable[str]) -> None:
        await self._request("\n".join(("set=1", *lines)) + "\n\n")

    async def _request(self, text: str) -> list[tuple[str, str]]:
        """Sends a request and returns the response's key-value pairs, without `errno`."""
        try:
            async with asyncio.timeout(_TIMEOUT):
                response = await self._exchange(text)
        except (OSError, asyncio.IncompleteReadError) as error:  # TimeoutError is an OSError.
            raise DriverError(
                f"wireguard-go is not responding on {self._socket}: is {self._unit} running?"
            ) from error
        pairs = [(key, value) for key, _, value in (line.partition("=") for line in response)]
        code = abs(int(dict(pairs)["errno"]))
        if code:
            name = errno.errorcode.get(code, str(code))
            raise DriverError(f"wireguard-go rejected the change: {os.strerror(code)} ({name})")
        return [pair for pair in pairs if pair[0] != "errno"]

    async def _exchange(self, text: str) -> list[str]:
        reader, writer = await asyncio.open_unix_connection(self._socket, limit=_RESPONSE_BYTES_MAX)
        try:
            writer.write(text.encode())
            await writer.drain()
            return (await reader.readuntil(b"\n\n")).decode().split()
        finally:
            writer.close()


def _lines(change: PeerChange) -> Iterator[str]:
    yield f"public_key={_hex(change.public_key)}"
    if change.remove:
        yield "remove=true"
        return
    if change.update_only:
        yield "update_only=true"
    if change.endpoint is not None:
        yield f"endpoint={change.endpoint}"
    if change.keepalive_s is not None:
        yield f"persistent_keepalive_interval={change.keepalive_s}"
    if change.allowed_ips is not None:
        yield "replace_allowed_ips=true"
        yield from (f"allowed_ip={network}" for network in change.allowed_ips)


def _device(pairs: list[tuple[str, str]]) -> DeviceState:
    """Parses a response. Lines before the first `public_key` describe the device itself."""
    sections: list[list[tuple[str, str]]] = [[]]
    for key, value in pairs:
        if key == "public_key":
            sections.append([])
        sections[-1].append((key, value))
    own = dict(sections[0])
    return DeviceState(
        private_key=_base64(own["private_key"]) if "private_key" in own else "",
        listen_port=int(own.get("listen_port", "0")),
        peers=tuple(_peer(section) for section in sections[1:]),
    )


def _peer(section: list[tuple[str, str]]) -> DevicePeer:
    values = dict(section)
    seconds = int(values.get("last_handshake_time_sec", "0"))
    nanoseconds = int(values.get("last_handshake_time_nsec", "0"))
    networks = (_network(value) for key, value in section if key == "allowed_ip")
    return DevicePeer(
        status=PeerStatus(
            public_key=_base64(values["public_key"]),
            endpoint=values.get("endpoint", ""),
            allowed_ips=tuple(sorted(networks)),
            latest_handshake=_time(seconds, nanoseconds),
            received_bytes=int(values.get("rx_bytes", "0")),
            sent_bytes=int(values.get("tx_bytes", "0")),
        ),
        keepalive_s=int(values.get("persistent_keepalive_interval", "0")),
    )


@lru_cache(maxsize=2 * CACHED_PEERS)
def _network(text: str) -> str:
    return str(ip_network(text))


def _time(seconds: int, nanoseconds: int) -> datetime | None:
    """Converts a handshake time. Zero means never."""
    return datetime.fromtimestamp(seconds + nanoseconds / 1e9, UTC) if seconds else None


def _hex(key: str) -> str:
    return base64.b64decode(key).hex()


def _base64(key: str) -> str:
    return base64.b64encode(bytes.fromhex(key)).decode()
