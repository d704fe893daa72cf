"""Provides `EtcdClient`, a blocking client that fails over between the members of an etcd cluster.

All calls go to one member until it fails. The client has no threads, and any thread may use it.
"""

from collections.abc import Iterable, Iterator
from pathlib import Path

from google.protobuf.message import Message

from warren.store.etcd import diagnosis, etcd_pb2, settings
from warren.store.etcd.endpoint import Endpoint, R
from warren.store.etcd.errors import EtcdError, LogDamaged, QuotaExceeded

TIMEOUT = 1.0
"""The seconds that one member has to answer a small request."""
BULK_TIMEOUT = 5.0


class EtcdClient:
    """The connections to the members that a settings file lists."""

    def __init__(self, path: Path, cluster_id: int = 0) -> None:
        """Raises the errors of `settings.load`. A `cluster_id` of 0 accepts any etcd cluster."""
        self._path = path
        self._cluster_id = cluster_id
        self._loaded: object = None
        self._current = 0
        self._is_closed = False
        self.endpoints: tuple[Endpoint, ...] = ()
        self.reload()

    def reload(self) -> None:
        """Reconnects if the settings or certificates have changed. An error keeps the old ones."""
        found = settings.load(self._path)
        tls_files = found.read_tls_files()
        if (found, tls_files) == self._loaded or self._is_closed:
            return
        diagnosis.tls_context(found)  # During a renewal, the key may not match its certificate yet.
        before = self.endpoints
        self.endpoints = tuple(
            Endpoint(url, found, tls_files, self._cluster_id) for url in found.endpoints
        )
        self.settings, self._loaded, self._current = found, (found, tls_files), 0
        for endpoint in before:
            endpoint.close()

    def close(self) -> None:
        """Closes all connections, and fails the calls in progress."""
        self._is_closed = True
        for endpoint in self.endpoints:
            endpoint.close()

    def range(
        self,
        key: bytes,
        end: bytes = b"",
        *,
        revision: int = 0,
        count_only: bool = False,
        timeout: float = TIMEOUT,
    ) -> etcd_pb2.RangeResponse:
        """Reads one key, or the keys from `key` up to but excluding `end`. It is linearizable."""
        request = etcd_pb2.RangeRequest(
            key=key, range_end=end, revision=revision, count_only=count_only
        )
        return self._call("KV/Range", request, etcd_pb2.RangeResponse, timeout)

    def get(self, key: bytes, *, revision: int = 0, timeout: float = TIMEOUT) -> bytes:
        """Returns the value of a key, or b"" if it does not exist."""
        found = self.range(key, revision=revision, timeout=timeout).kvs
        return found[0].value if found else b""

    def txn(
        self,
        conditions: Iterable[etcd_pb2.Compare],
        operations: Iterable[etcd_pb2.RequestOp],
        *,
        timeout: float = TIMEOUT,
        once: bool = False,
    ) -> bool:
        """Executes the operations if all conditions hold, and returns whether they did.

        Unless `once` is set, a failed attempt is repeated on the next member. The failed attempt
        may take effect too, even much later, and False may mean that it already has.
        """
        request = etcd_pb2.TxnRequest(compare=conditions, success=operations)
        return self._call("KV/Txn", request, etcd_pb2.TxnResponse, timeout, once=once).succeeded

    def grant(self) -> int:
        """Creates a lease and returns its ID."""
        request = etcd_pb2.LeaseGrantRequest(ttl=self.settings.lease_seconds)
        return self._call("Lease/LeaseGrant", request, etcd_pb2.LeaseResponse, TIMEOUT).id

    def renew(self, lease: int) -> bool:
        """Renews a lease, in time to try another member. Returns False if it has expired."""
        request, timeout = etcd_pb2.LeaseRequest(id=lease), self.settings.lease_seconds / 4
        return self._call("Lease/LeaseKeepAlive", request, etcd_pb2.LeaseResponse, timeout).ttl > 0

    def revoke(self, lease: int) -> None:
        """Ends a lease, which deletes its keys."""
        request = etcd_pb2.LeaseRequest(id=lease)
        self._call("Lease/LeaseRevoke", request, etcd_pb2.LeaseResponse, TIMEOUT, once=True)

    def watch(self, prefix: bytes, revision: int) -> Iterator[etcd_pb2.WatchResponse]:
        """Yields the changes from `revision` on, until the watch ends or its member fails."""
        endpoints = self.endpoints
        return endpoints[self._current % len(endpoints)].watch(
            etcd_pb2.WatchCreateRequest(
                key=prefix, range_end=prefix_end(prefix), start_revision=revision
            )
        )

    def cancel_watch(self) -> None:
        """Ends the current watch, if there is one."""
        for endpoint in self.endpoints:
            endpoint.cancel_watch()

    def _call(
        self, method: str, request: Message, kind: type[R], timeout: float, *, once: bool = False
    ) -> R:
        endpoints, first = self.endpoints, self._current
        failures: dict[str, EtcdError] = {}
        for step in range(1 if once else len(endpoints)):
            number = (first + step) % len(endpoints)
            try:
                return endpoints[number].call(method, request, kind, timeout)
            except QuotaExceeded:
                raise
            except EtcdError as error:
                failures[endpoints[number].url] = error
            if self._current == number:
                self._current = (number + 1) % len(endpoints)
            endpoints[number].cancel_watch()  # A frozen member never ends a watch itself.
        raise _combined(failures)


def _combined(failures: dict[str, EtcdError]) -> EtcdError:
    """Returns one error that states each distinct cause once."""
    urls: dict[str, list[str]] = {}
    for url, error in sorted(failures.items()):
        if isinstance(error, LogDamaged):
            return error
        urls.setdefault(error.message, []).append(url)
    causes = (f"{', '.join(each)}: {cause}" for cause, each in urls.items())
    return EtcdError(f"cannot use etcd at {'; '.join(causes)}")


def prefix_end(prefix: bytes) -> bytes:
    """Returns the first key after all keys that start with `prefix`."""
    return prefix[:-1] + bytes([prefix[-1] + 1])


def has_value(key: bytes, value: bytes) -> etcd_pb2.Compare:
    """Returns the condition that a key has this value. An empty value means that it is absent."""
    if not value:
        return has_version(key, 0)
    return etcd_pb2.Compare(target=etcd_pb2.Compare.VALUE, key=key, value=value)


def has_version(key: bytes, version: int) -> etcd_pb2.Compare:
    """Returns the condition that a key has been written this many times."""
    return etcd_pb2.Compare(target=etcd_pb2.Compare.VERSION, key=key, version=version)


def put(key: bytes, value: bytes, lease: int = 0) -> etcd_pb2.RequestOp:
    """Returns the operation that writes a key."""
    return etcd_pb2.RequestOp(put=etcd_pb2.PutRequest(key=key, value=value, lease=lease))


def delete(key: bytes, end: bytes = b"") -> etcd_pb2.RequestOp:
    """Returns the operation that deletes one key, or the keys up to but excluding `end`."""
    return etcd_pb2.RequestOp(delete_range=etcd_pb2.DeleteRangeRequest(key=key, range_end=end))
