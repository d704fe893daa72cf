"""Defines the errors of the etcd engine. The engine reports them in its status and keeps trying."""

from warren.model.errors import Unavailable


class EtcdError(Unavailable):
    """A request to etcd has failed. If it was a write, it may still take effect."""


class QuotaExceeded(EtcdError):
    """etcd accepts no more data."""

    def __init__(self) -> None:
        super().__init__(
            "etcd is out of quota (alarm NOSPACE): compact and defragment it, and disarm the alarm"
        )


class LogDamaged(EtcdError):
    """etcd does not hold the log that this manager has been following."""

    def __init__(self, cause: str) -> None:
        super().__init__(f"{cause}; run recover.yml to continue from the managers' own state")


class LogRolledBack(LogDamaged):
    """etcd has lost entries that a manager has applied."""

    def __init__(self, detail: str) -> None:
        super().__init__(f"etcd was restored from an old snapshot: {detail}")
