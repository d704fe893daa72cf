"""Helpers for real Raft members on loopback: certificates, addresses and a state machine."""

import asyncio
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from warren.pki import certificates
from warren.pki.certificates import ClusterCa
from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.engine import RaftConfig, RaftLog
from warren.store.raft.raft_state import Timing
from warren.store.raft.tls import TlsFiles
from warren.store.raft.transport import Contact

CLUSTER = "cluster1"
PORT = 21545
SLOW = Timing(heartbeat=0.2, election_min=4.0, election_max=8.0, quorum_check=5.0, pause_after=1.0)
"""The Raft timing for tests that expect a stable leader. A manager's own timing starts an election
when a disk stalls for half a second, which happens while other stages build images.
"""


@dataclass(frozen=True, slots=True)
class Pki:
    """A cluster's CA and the directory of its nodes' TLS files."""

    directory: Path
    authority: ClusterCa

    def files(self, node_id: str, *, roles: tuple[str, ...] = ("manager",)) -> TlsFiles:
        """Returns a node's certificate and key files, creating them on the first call."""
        home = self.directory / node_id
        files = TlsFiles(ca=home / "ca.crt", certificate=home / "node.crt", key=home / "node.key")
        if not home.exists():
            home.mkdir(parents=True)
            key = certificates.new_key()
            certificate = certificates.sign_node(
                self.authority,
                certificates.signing_request(key, node_id),
                node_id=node_id,
                name=node_id,
                roles=roles,
                now=datetime.now(UTC),
            )
            files.ca.write_text(self.authority.certificate)
            files.certificate.write_text(certificate)
            files.key.write_text(key)
        return files


def a_pki(directory: Path, cluster_id: str = CLUSTER) -> Pki:
    """Creates a new CA."""
    authority = certificates.create_ca(cluster_id, "lab", datetime.now(UTC))
    return Pki(directory, authority)


def node_id(number: int) -> str:
    """Returns a node ID such as `n1`."""
    return f"n{number}"


def address(number: int, port: int = PORT) -> str:
    """Returns the member's Raft address. Each member has its own loopback address."""
    return f"127.0.0.{number}:{port}"


def a_config(
    directory: Path,
    number: int,
    pki: Pki,
    *,
    port: int = PORT,
    limits: SnapshotLimits | None = None,
    timing: Timing = SLOW,
) -> RaftConfig:
    """Returns a member's configuration. Member 1 creates the cluster, and the others contact it
    first.
    """
    return RaftConfig(
        directory=directory / node_id(number),
        cluster_id=CLUSTER,
        node_id=node_id(number),
        address=address(number, port),
        tls=pki.files(node_id(number)),
        contacts=(Contact(node_id=node_id(1), address=address(1, port)),),
        bootstrap=number == 1,
        limits=limits or SnapshotLimits(),
        timing=timing,
    )


async def stop_all(logs: Iterable[RaftLog]) -> None:
    """Stops the running members, even after a failure, because the next test reuses their
    addresses.
    """
    for log in logs:
        if log._thread is not None:
            await log.stop()


class RecordingStateMachine:
    """A state machine that records its commands. It must be created in the event loop that waits on
    it.
    """

    def __init__(self) -> None:
        self.commands: list[bytes] = []
        self.restored = 0
        """The number of commands that came from a snapshot."""
        self._loop = asyncio.get_running_loop()
        self._changed = asyncio.Event()

    async def wait(self, commands: list[bytes]) -> None:
        """Waits until exactly these commands have been applied."""
        async with asyncio.timeout(20):
            while self.commands != commands:
                self._changed.clear()
                await self._changed.wait()

    def apply(self, command: bytes) -> bytes:
        self.commands.append(command)
        self._loop.call_soon_threadsafe(self._changed.set)
        return b"%d:%s" % (len(self.commands), command)

    def snapshot(self) -> Iterator[bytes]:
        return iter([b"\n".join(self.commands)])

    def restore(self, snapshot: bytes) -> None:
        self.commands = snapshot.split(b"\n") if snapshot else []
        self.restored = len(self.commands)
        self._loop.call_soon_threadsafe(self._changed.set)
