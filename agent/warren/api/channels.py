"""Opens all gRPC channels to managers, for clients, hosts, managers and workers, and to etcd.

A hung manager is indistinguishable from an idle one, so callers send keepalive pings and close the
connection if none is acknowledged. Managers ping their peers in the same way. Proxy settings from
the environment are disabled: they are meant for external traffic, and gRPC would use them silently.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import grpc

SERVER_NAME = "manager.warren"
"""The name in every manager's certificate, regardless of its address."""

Options = tuple[tuple[str, Any], ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Keepalive:
    """Keepalive settings: an idle connection is pinged after `after`, and closed if there is no
    reply within `timeout`.
    """

    after: timedelta
    timeout: timedelta

    @property
    def options(self) -> Options:
        """Returns the gRPC options for a channel or a server."""
        timeout = _milliseconds(self.timeout)
        return (
            ("grpc.keepalive_time_ms", _milliseconds(self.after)),
            ("grpc.keepalive_timeout_ms", timeout),
            # Without this option, gRPC waits a minute for a ping reply regardless of the one above.
            ("grpc.http2.ping_timeout_ms", timeout),
            # By default, a peer that only receives would send two pings and then one per minute.
            ("grpc.http2.max_pings_without_data", 0),
        )


USERS = Keepalive(after=timedelta(seconds=10), timeout=timedelta(seconds=10))
"""The settings for users, who may be on a high-latency network."""
MANAGERS = Keepalive(after=timedelta(seconds=5), timeout=timedelta(seconds=3))
"""The settings between managers."""
NODES = Keepalive(after=timedelta(seconds=10), timeout=timedelta(seconds=20))
"""The settings for workers and for managers' listeners. Worker sessions also have heartbeats."""
PEERS = Keepalive(after=timedelta(seconds=5), timeout=timedelta(seconds=5))
"""The settings for the stream to a peer cluster. The pings also keep a NAT's mapping alive."""


_FIXED_WINDOW: Options = (("grpc.http2.bdp_probe", 0), ("grpc.http2.lookahead_bytes", 2**20))
"""Replaces gRPC's bandwidth estimation with a fixed receive window of 1 MiB per call.

The estimation sends a ping for almost every heartbeat, which adds 40% to an idle leader's CPU time.
"""
_SESSION_WINDOW: Options = (("grpc.http2.bdp_probe", 0), ("grpc.http2.lookahead_bytes", 512))
"""Lets the leader send only a few messages ahead of a worker. A larger message still passes.

Requests and the end of the session arrive behind those messages. With a larger window, a slow
worker falls minutes behind, and looks for a new leader only after that one has marked it as down.
"""


def any_of(addresses: Sequence[str]) -> str:
    """Returns the target for whichever `address:port` first completes a TLS handshake.

    Earlier ones get a head start. A stranger at one of the addresses fails the handshake.
    """
    return addresses[0] if len(addresses) == 1 else f"ipv4:{','.join(addresses)}"


def for_user(endpoint: str, credentials: grpc.ChannelCredentials | None) -> grpc.Channel:
    """Opens a client's channel. Without credentials, the endpoint is root's Unix socket."""
    # The minimum reconnect backoff is also the timeout of the handshake.
    options = _options(*USERS.options, ("grpc.min_reconnect_backoff_ms", 2_000))
    if credentials is None:
        return grpc.insecure_channel(endpoint, options)
    return grpc.secure_channel(endpoint, credentials, options)


def for_joiner(endpoint: str, credentials: grpc.ChannelCredentials) -> grpc.Channel:
    """Opens a channel for a joining host, which has no certificate yet."""
    return grpc.secure_channel(endpoint, credentials, _options(*USERS.options))


def for_redeemer(
    address: str, credentials: grpc.ChannelCredentials, bytes_max: int
) -> grpc.aio.Channel:
    """Opens a leader's channel to the join port of another cluster, to redeem an invitation."""
    limits = {"grpc.max_receive_message_length": bytes_max, "grpc.use_local_subchannel_pool": 1}
    options = {**dict(_options(*USERS.options)), **limits}
    return grpc.aio.secure_channel(address, credentials, tuple(options.items()))


def for_manager(address: str, credentials: grpc.ChannelCredentials) -> grpc.aio.Channel:
    """Opens a channel from one manager to another."""
    options = _options(*MANAGERS.options, ("grpc.max_reconnect_backoff_ms", 1_000))
    if "," in address:
        # gRPC retries the first address only once the second, which may be silent, has timed out.
        options += (("grpc.min_reconnect_backoff_ms", 2_000),)
    return grpc.aio.secure_channel(address, credentials, options)


def for_worker(address: str, credentials: grpc.ChannelCredentials) -> grpc.aio.Channel:
    """Opens a worker's channel for a call or an exec stream."""
    return _for_node(address, credentials, _FIXED_WINDOW)


def for_session(address: str, credentials: grpc.ChannelCredentials) -> grpc.aio.Channel:
    """Opens a worker's channel for its session."""
    return _for_node(address, credentials, _SESSION_WINDOW)


def _for_node(
    address: str, credentials: grpc.ChannelCredentials, window: Options
) -> grpc.aio.Channel:
    options = _options(
        *NODES.options,
        *window,
        ("grpc.enable_retries", 0),
        # A subchannel pool shared between channels would delay the retry after a failure, and would
        # keep using the old certificate after a renewal.
        ("grpc.use_local_subchannel_pool", 1),
    )
    return grpc.aio.secure_channel(address, credentials, options)


def for_peer(address: str, credentials: grpc.ChannelCredentials) -> grpc.aio.Channel:
    """Opens a dialer's channel to a manager of a peer cluster."""
    options = {
        **dict(_options(*PEERS.options, *_FIXED_WINDOW)),
        "grpc.max_receive_message_length": 16 * 2**20,
        "grpc.enable_retries": 0,
        "grpc.use_local_subchannel_pool": 1,
    }
    return grpc.aio.secure_channel(address, credentials, tuple(options.items()))


def for_etcd(address: str, credentials: grpc.ChannelCredentials | None) -> grpc.Channel:
    """Opens a manager's channel to an etcd member, which penalizes pings less than 5 s apart."""
    options = (
        *Keepalive(after=timedelta(seconds=10), timeout=timedelta(seconds=3)).options,
        *_FIXED_WINDOW,
        ("grpc.enable_http_proxy", 0),
        ("grpc.enable_retries", 0),
        ("grpc.max_receive_message_length", -1),
        ("grpc.use_local_subchannel_pool", 1),
        ("grpc.initial_reconnect_backoff_ms", 200),
        ("grpc.max_reconnect_backoff_ms", 1_000),
        ("grpc.min_reconnect_backoff_ms", 2_000),
    )
    if credentials is None:
        return grpc.insecure_channel(address, options)
    return grpc.secure_channel(address, credentials, options)


def server_options() -> Options:
    """Returns the options for a manager's listeners, which never penalize frequent pings."""
    return (
        # Two managers on one port would each get half of the calls.
        ("grpc.so_reuseport", 0),
        ("grpc.max_receive_message_length", 16 * 2**20),
        ("grpc.keepalive_permit_without_calls", 1),
        ("grpc.http2.min_ping_interval_without_data_ms", 2_000),
        ("grpc.http2.max_ping_strikes", 0),
        *NODES.options,
        *_FIXED_WINDOW,
    )


def _options(*more: tuple[str, Any]) -> Options:
    return (
        ("grpc.ssl_target_name_override", SERVER_NAME),
        ("grpc.enable_http_proxy", 0),
        ("grpc.max_receive_message_length", 64 * 2**20),
        *more,
    )


def _milliseconds(time: timedelta) -> int:
    return round(time.total_seconds() * 1000)
