"""Defines store.json, which tells a manager where its cluster's log is.

A manager without the file uses its cluster's first Raft log. The file contains the key that
encrypts the log in etcd, so it exists only on managers.
"""

import json
import secrets
from dataclasses import asdict, dataclass, field, fields
from pathlib import Path

from warren.files import write_atomic
from warren.model.errors import FailedPrecondition
from warren.model.stores import StoreEngine

FILE = "store.json"
KEY_BYTES = 32


@dataclass(frozen=True, slots=True, kw_only=True)
class LogLocation:
    """Identifies one log. Every move creates a new one."""

    engine: StoreEngine = StoreEngine.RAFT
    generation: int = 0
    """The position among the cluster's logs. A log supersedes all logs of lower generations."""
    log_id: str = ""
    source_id: str = ""
    """The ID of the log whose complete content this log has taken over."""
    request: str = ""
    """The idempotency key of the API call that created this log."""
    etcd_cluster_id: int = 0
    prefix: str = ""
    key: str = field(default="", repr=False)
    """The hexadecimal key that encrypts the entries and snapshots in etcd."""

    def successor(
        self, engine: StoreEngine, *, etcd_cluster_id: int = 0, prefix: str = "", request: str = ""
    ) -> "LogLocation":
        """Returns the location of a new log that replaces this one, with a new ID and key."""
        return LogLocation(
            engine=engine,
            generation=self.generation + 1,
            log_id=secrets.token_hex(8),
            source_id=self.log_id,
            request=request,
            etcd_cluster_id=etcd_cluster_id,
            prefix=prefix,
            key=secrets.token_hex(KEY_BYTES) if engine is StoreEngine.ETCD else "",
        )

    def to_bytes(self) -> bytes:
        """Returns the content of store.json."""
        return (json.dumps({**asdict(self), "engine": self.engine.value}, indent=2) + "\n").encode()

    @staticmethod
    def from_bytes(data: bytes) -> "LogLocation":
        """Parses store.json, and ignores keys from other versions of Warren."""
        values = json.loads(data)
        known = {each.name: values[each.name] for each in fields(LogLocation)}
        return LogLocation(**{**known, "engine": StoreEngine(values["engine"])})


def read(directory: Path) -> LogLocation:
    """Reads store.json. Raises FailedPrecondition if it cannot be parsed."""
    path = directory / FILE
    try:
        return LogLocation.from_bytes(path.read_bytes())
    except FileNotFoundError:
        return LogLocation()
    except (ValueError, KeyError, TypeError) as error:
        raise FailedPrecondition(
            f"cannot parse {path}: copy it from another manager of this cluster"
        ) from error


def write(directory: Path, location: LogLocation) -> None:
    """Writes store.json atomically."""
    write_atomic(directory / FILE, location.to_bytes())
