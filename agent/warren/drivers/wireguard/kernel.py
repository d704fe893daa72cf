"""Controls a kernel WireGuard device through generic netlink.

With about twenty peers or more, the kernel splits its response over several messages, sometimes in
the middle of a peer, so the parts are merged by public key. Each update message sets one peer.
"""

import errno
import os
from collections.abc import Iterable
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from ipaddress import ip_address, ip_network
from typing import Any

from warren.drivers.host.netlink import NO_KERNEL_WIREGUARD, NetlinkClient
from warren.drivers.host.pyroute2_parts import NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST, NetlinkError
from warren.drivers.host.pyroute2_parts import wireguard as wire
from warren.drivers.wireguard import endpoints
from warren.drivers.wireguard.peers import DevicePeer, DeviceState, PeerChange
from warren.drivers.wireguard.protocols import PeerStatus
from warren.model.errors import DriverError


class KernelDevice:
    """A `DeviceDriver` that uses netlink, and creates the interface if it does not exist."""

    def __init__(self, interface: str) -> None:
        self._interface = interface
        self._netlink = NetlinkClient()

    async def ensure(self) -> None:
        await self._netlink.ensure_wireguard(self._interface)

    async def read(self) -> DeviceState:
        responses = await self._exchange([self._message(wire.WG_CMD_GET_DEVICE)], NLM_F_DUMP)
        return _device(responses)

    async def set_private_key(self, key: str) -> None:
        await self._set(["WGDEVICE_A_PRIVATE_KEY", key])

    async def set_listen_port(self, port: int) -> None:
        await self._set(["WGDEVICE_A_LISTEN_PORT", port])

    async def _set(self, attribute: list[object]) -> None:
        await self._exchange([self._message(wire.WG_CMD_SET_DEVICE, attribute)], NLM_F_ACK)

    async def change(self, changes: tuple[PeerChange, ...]) -> None:
        messages = (
            self._message(wire.WG_CMD_SET_DEVICE, ["WGDEVICE_A_PEERS", [_peer_attributes(change)]])
            for change in changes
        )
        await self._exchange(messages, NLM_F_ACK)

    def _message(self, command: int, *attributes: list[object]) -> wire.wgmsg:
        message = wire.wgmsg()
        message["cmd"] = command
        message["version"] = wire.WG_GENL_VERSION
        message["attrs"] = [["WGDEVICE_A_IFNAME", self._interface], *attributes]
        return message

    async def _exchange(self, messages: Iterable[wire.wgmsg], flags: int) -> list[wire.wgmsg]:
        responses = []
        try:
            async with wire.AsyncWireGuard() as socket:
                # This looks up the netlink family, `prid`. Entering the socket does not.
                await socket.setup_endpoint()
                for message in messages:
                    request = partial(socket.nlm_request, msg_type=socket.prid)
                    response = await request(message, msg_flags=NLM_F_REQUEST | flags)
                    responses.extend([part async for part in response])
        except NetlinkError as error:
            if error.code == errno.ENOENT:
                raise DriverError(NO_KERNEL_WIREGUARD) from error
            raise DriverError(
                f"cannot configure WireGuard interface {self._interface}: {os.strerror(error.code)}"
            ) from error
        return responses


def _peer_attributes(change: PeerChange) -> dict[str, Any]:
    attributes: list[list[object]] = [["WGPEER_A_PUBLIC_KEY", change.public_key]]
    flags = 0
    if change.remove:
        flags |= wire.WGPEER_F_REMOVE_ME
    if change.update_only:
        flags |= wire.WGPEER_F_UPDATE_ONLY
    if change.allowed_ips is not None:
        flags |= wire.WGPEER_F_REPLACE_ALLOWEDIPS
    attributes.append(["WGPEER_A_FLAGS", flags])
    if change.endpoint is not None:
        host, _, port = change.endpoint.rpartition(":")
        value = {"addr": host.strip("[]"), "port": int(port)}
        attributes.append(["WGPEER_A_ENDPOINT", value])
    if change.keepalive_s is not None:
        attributes.append(["WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL", change.keepalive_s])
    if change.allowed_ips is not None:
        networks = [_network_attributes(text) for text in change.allowed_ips]
        attributes.append(["WGPEER_A_ALLOWEDIPS", networks])
    return {"attrs": attributes}


def _network_attributes(text: str) -> dict[str, Any]:
    network = ip_network(text)
    family = wire.AF_INET if network.version == 4 else wire.AF_INET6
    return {
        "attrs": [
            ["WGALLOWEDIP_A_FAMILY", family],
            ["WGALLOWEDIP_A_IPADDR", network.network_address.packed],
            ["WGALLOWEDIP_A_CIDR_MASK", network.prefixlen],
        ]
    }


def _device(responses: list[wire.wgmsg]) -> DeviceState:
    private_key, listen_port = "", 0
    peers: dict[str, DevicePeer] = {}
    for response in responses:
        private_key = _text(response.get_attr("WGDEVICE_A_PRIVATE_KEY")) or private_key
        listen_port = response.get_attr("WGDEVICE_A_LISTEN_PORT") or listen_port
        for part in response.get_attr("WGDEVICE_A_PEERS") or ():
            peer = _peer(part)
            key = peer.status.public_key
            peers[key] = _merged(peers[key], peer) if key in peers else peer
    return DeviceState(
        private_key=private_key, listen_port=listen_port, peers=tuple(peers.values())
    )


def _peer(part: Any) -> DevicePeer:
    endpoint = part.get_attr("WGPEER_A_ENDPOINT")
    handshake = part.get_attr("WGPEER_A_LAST_HANDSHAKE_TIME")
    networks = (
        str(ip_network(network["addr"])) for network in part.get_attr("WGPEER_A_ALLOWEDIPS") or ()
    )
    return DevicePeer(
        status=PeerStatus(
            public_key=_text(part.get_attr("WGPEER_A_PUBLIC_KEY")),
            endpoint=_endpoint(endpoint) if endpoint else "",
            allowed_ips=tuple(sorted(networks)),
            latest_handshake=_time(handshake) if handshake else None,
            received_bytes=part.get_attr("WGPEER_A_RX_BYTES") or 0,
            sent_bytes=part.get_attr("WGPEER_A_TX_BYTES") or 0,
        ),
        keepalive_s=part.get_attr("WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL") or 0,
    )


def _merged(first: DevicePeer, second: DevicePeer) -> DevicePeer:
    """Merges a split peer, whose second part repeats the key and continues the allowed IPs."""
    networks = {*first.status.allowed_ips, *second.status.allowed_ips}
    return replace(first, status=replace(first.status, allowed_ips=tuple(sorted(networks))))


def _endpoint(value: Any) -> str:
    return endpoints.join(str(ip_address(value["addr"])), int(value["port"]))


def _time(value: Any) -> datetime | None:
    """Converts a handshake time. Zero means never."""
    if not value["tv_sec"]:
        return None
    return datetime.fromtimestamp(value["tv_sec"] + value["tv_nsec"] / 1e9, UTC)


def _text(value: bytes | str | None) -> str:
    return value.decode() if isinstance(value, bytes) else value or ""
