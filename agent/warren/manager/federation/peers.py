"""Keeps the leader's open streams to peer clusters, for the other parts of the manager."""

from datetime import datetime
from typing import Protocol

from warren.model.catalogs import ExportedFile
from warren.model.errors import Unavailable
from warren.model.peerings import PeeringContact
from warren.store.watch import Watch


class FileSource(Protocol):
    """An open stream on which the values of a peer's files can be requested."""

    async def fetch_file(self, file: ExportedFile) -> bytes: ...


class PeerClusters:
    """The contact with each peer, by peering name. It is empty on a follower."""

    def __init__(self) -> None:
        self.changes = Watch(None)
        """Fires when a peer connects or disconnects."""
        self._streams: dict[str, FileSource] = {}
        self._heard_at: dict[str, datetime] = {}

    def contact(self, name: str) -> PeeringContact:
        """Returns whether the peer is connected, and when it last sent a message."""
        return PeeringContact(connected=name in self._streams, heard_at=self._heard_at.get(name))

    async def fetch_file(self, name: str, file: ExportedFile) -> bytes:
        """Returns the value of a secret or config in the peer's catalog, or raises WarrenError."""
        stream = self._streams.get(name)
        if stream is None:
            raise Unavailable(f"{name} is not connected")
        return await stream.fetch_file(file)

    def heard(self, name: str, stream: FileSource, now: datetime) -> None:
        """Records a message from the peer. The first one on a stream makes the peer connected."""
        self._heard_at[name] = now
        if self._streams.get(name) is not stream:
            self._streams[name] = stream
            self.changes.set(None)

    def closed(self, name: str, stream: FileSource) -> None:
        """Records the end of a stream, which a newer one may already have replaced."""
        if self._streams.get(name) is stream:
            del self._streams[name]
            self.changes.set(None)

    def forget(self, name: str) -> None:
        """Forgets the last contact with a peer."""
        self._heard_at.pop(name, None)
