"""Names the keys of a log in etcd. records.proto defines their values.

<prefix>/owner                          the cluster and the log that the prefix belongs to
<prefix>/logs/<log ID>/
    watched/entries/<index>             one batch of commands, or one membership change
    watched/meta/last                   the position of the last entry
    watched/meta/leader                 the leader, under its lease
    watched/meta/term                   the term of the latest leader
    watched/meta/snapshot               the latest snapshot
    watched/meta/alive/<node ID>        exists under the lease of a running manager
    watched/meta/progress/<node ID>     a manager's version and applied index
    watched/meta/halted                 exists once the log must not be continued
    parts/<kind>/<index>/<tag>/<number> the data of snapshots and large entries
"""

from enum import Enum


class RecordKind(Enum):
    """The kinds of encrypted records."""

    ENTRY = "entry"
    SNAPSHOT = "snapshot"


def owner(prefix: str) -> bytes:
    """Returns the key that records who uses a prefix."""
    return f"{prefix}/owner".encode()


class LogKeys:
    """The keys of one log. Those that end with a slash are prefixes."""

    def __init__(self, prefix: str, log_id: str) -> None:
        self.root = f"{prefix}/logs/{log_id}/".encode()
        self.watched = self.root + b"watched/"
        self.entries = self.watched + b"entries/"
        self.meta = self.watched + b"meta/"
        self.last = self.meta + b"last"
        self.leader = self.meta + b"leader"
        self.term = self.meta + b"term"
        self.snapshot = self.meta + b"snapshot"
        self.alive = self.meta + b"alive/"
        self.progress = self.meta + b"progress/"
        self.halted = self.meta + b"halted"

    def entry(self, index: int) -> bytes:
        """Returns the key of an entry. The keys sort by index."""
        return b"%s%020d" % (self.entries, index)

    def parts(self, kind: RecordKind, index: int) -> bytes:
        """Returns the prefix of the parts of all records with this index."""
        return b"%sparts/%s/%020d/" % (self.root, kind.value.encode(), index)

    def part(self, kind: RecordKind, index: int, tag: bytes, number: int) -> bytes:
        """Returns the key of a part. The tag separates it from those of abandoned attempts."""
        return b"%s%s/%06d" % (self.parts(kind, index), tag.hex().encode(), number)
