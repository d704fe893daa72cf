"""Calls one etcd member over gRPC, with TLS and credentials, and converts its errors."""

import ssl
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TypeVar

import grpc
from google.protobuf.message import Message

from warren.api import channels
from warren.store.etcd import diagnosis, etcd_pb2
from warren.store.etcd.errors import EtcdError, LogDamaged, QuotaExceeded
from warren.store.etcd.settings import EtcdSettings

R = TypeVar("R", bound=Message)

_REQUIRE_LEADER = ("hasleader", "true")
"""Makes a member that is cut off from its cluster fail calls and watches instead of hanging."""
_LOGIN_TIMEOUT = 3.0
_DIAGNOSIS_INTERVAL = 2.0
_TOKEN_ERRORS = ("invalid auth token", "revision of auth store is old", "user name is empty")


class AccessDenied(EtcdError):
    """etcd does not accept the credentials, or they lack a permission."""


class Endpoint:
    """The connection to one member. Any thread may use it."""

    def __init__(
        self, url: str, settings: EtcdSettings, tls_files: tuple[bytes | None, ...], cluster_id: int
    ) -> None:
        """Responses must come from the etcd cluster with `cluster_id`, unless that is 0."""
        self.url = url
        self._settings = settings
        self._cluster_id = cluster_id
        scheme, _, target = url.partition("://")
        ca, certificate, key = tls_files
        credentials = None
        if scheme == "https":
            credentials = grpc.ssl_channel_credentials(ca or _system_cas(), key, certificate)
        self._channel = channels.for_etcd(target, credentials)
        self._token = ""
        self._watch: Any = None
        self._problem, self._diagnosed_at = "", -_DIAGNOSIS_INTERVAL

    def call(self, method: str, request: Message, kind: type[R], timeout: float) -> R:
        """Calls a method such as `KV/Range`, and logs in if etcd requires that."""
        try:
            try:
                return self._call(method, request, kind, timeout)
            except grpc.RpcError as error:
                if not (self._settings.username and _is_access_error(error)):
                    raise
            self._log_in()
            return self._call(method, request, kind, timeout)
        except grpc.RpcError as error:
            raise self._converted(error) from error

    def watch(self, request: etcd_pb2.WatchCreateRequest) -> Iterator[etcd_pb2.WatchResponse]:
        """Yields responses until the watch ends for any reason, including a compaction."""
        data = etcd_pb2.WatchRequest(create=request).SerializeToString()
        try:
            start = self._channel.unary_stream("/etcdserverpb.Watch/Watch", None, None)
            call: Any = start(data, metadata=self._metadata())
            self._watch = call
        except ValueError:  # Another thread has closed the channel.
            return
        try:
            for each in call:
                response = self._checked(etcd_pb2.WatchResponse.FromString(each))
                if response.canceled:
                    return
                yield response
        except grpc.RpcError:
            return  # The read that follows reports the cause if it persists.
        finally:
            call.cancel()

    def cancel_watch(self) -> None:
        """Ends the current watch, if there is one."""
        if self._watch is not None:
            self._watch.cancel()

    def close(self) -> None:
        """Closes the connection, and fails the calls in progress."""
        self._channel.close()

    def _call(self, method: str, request: Message, kind: type[R], timeout: float) -> R:
        try:
            call = self._channel.unary_unary(f"/etcdserverpb.{method}", None, None)
            data = call(request.SerializeToString(), timeout=timeout, metadata=self._metadata())
        except ValueError as error:
            raise EtcdError("the connection was closed") from error
        return self._checked(kind.FromString(data))

    def _metadata(self) -> tuple[tuple[str, str], ...]:
        token = self._token
        return (_REQUIRE_LEADER, ("token", token)) if token else (_REQUIRE_LEADER,)

    def _checked(self, response: R) -> R:
        found = response.header.cluster_id  # type: ignore[attr-defined]  # Every response has one.
        if self._cluster_id and found and found != self._cluster_id:
            raise LogDamaged(
                f"etcd was restored from a snapshot or replaced: its cluster ID is {found:x}, not "
                f"{self._cluster_id:x}"
            )
        return response

    def _log_in(self) -> None:
        self._token = ""
        request = etcd_pb2.AuthenticateRequest(
            name=self._settings.username, password=self._settings.password
        )
        kind = etcd_pb2.AuthenticateResponse
        self._token = self._call("Auth/Authenticate", request, kind, _LOGIN_TIMEOUT).token

    def _converted(self, error: grpc.RpcError) -> EtcdError:
        details = " ".join((error.details() or "").split())
        reason = details.removeprefix("etcdserver: ")
        if "database space exceeded" in details:
            return QuotaExceeded()
        if _is_access_error(error) or "authentication failed" in details:
            return AccessDenied(f"access was denied ({reason}); check the user and its role")
        if error.code() is grpc.StatusCode.DEADLINE_EXCEEDED:
            return EtcdError("no response")
        if reason == "no leader":
            return EtcdError("it has no leader; a majority of its members must be running")
        if error.code() is grpc.StatusCode.UNAVAILABLE and reason == details:
            return EtcdError(self._connection_problem() or "the connection was lost")
        return EtcdError(reason)

    def _connection_problem(self) -> str:
        if time.monotonic() > self._diagnosed_at + _DIAGNOSIS_INTERVAL:
            self._problem = diagnosis.connection_problem(self.url, self._settings)
            self._diagnosed_at = time.monotonic()
        return self._problem


def _is_access_error(error: grpc.RpcError) -> bool:
    return any(text in (error.details() or "") for text in (*_TOKEN_ERRORS, "permission denied"))


def _system_cas() -> bytes | None:
    """Returns the host's trusted CAs, which gRPC would replace with its own list."""
    path = ssl.get_default_verify_paths().cafile
    return Path(path).read_bytes() if path else None
