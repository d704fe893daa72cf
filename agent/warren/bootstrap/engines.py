"""Creates a manager's storage engines, and keeps its state directory consistent with store.json.

store.json alone decides which log is valid. Opening a log sets aside the data of any other, so a
switch that was interrupted is completed at the next start.
"""

import shutil
import uuid
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from warren import files
from warren.bootstrap import node_files
from warren.bootstrap.create import BOOTSTRAP_FILE
from warren.bootstrap.node_files import Membership
from warren.config import Config
from warren.model.errors import Unavailable
from warren.model.stores import StoreEngine
from warren.state.versions import COMMANDS_VERSION
from warren.store import locations
from warren.store.etcd import seeding
from warren.store.etcd.engine import EtcdConfig, EtcdLog
from warren.store.etcd.records_pb2 import Owner
from warren.store.locations import LogLocation
from warren.store.log import LogEngine
from warren.store.raft import inspection, rebuild
from warren.store.raft.disks import DiskUnwritable, RealDisk, require_free_space
from warren.store.raft.engine import RaftConfig, RaftLog
from warren.store.raft.journal import JournalIdentity
from warren.store.raft.tls import TlsFiles
from warren.store.raft.transport import Contact
from warren.store.seeds import LogSeed

STAGED_MARK = "staged"
"""The file that holds the ID of the log in the Raft directory until that log is first opened."""


def raft_config(config: Config, membership: Membership) -> RaftConfig:
    """Returns the configuration of this manager's Raft engine."""
    pki, raft = node_files.pki_path(config), node_files.raft_path(config)
    return RaftConfig(
        directory=raft,
        cluster_id=membership.cluster_id,
        node_id=membership.node_id,
        address=membership.raft_address,
        tls=TlsFiles(ca=pki / "ca.crt", certificate=pki / "node.crt", key=pki / "node.key"),
        contacts=tuple(
            Contact(node_id=manager.node_id, address=manager.raft)
            for manager in membership.managers
        ),
        bootstrap=(raft / BOOTSTRAP_FILE).exists(),
        commands_version=COMMANDS_VERSION,
    )


class HostEngines:
    """Implements `store.movable.Engines` with this host's files."""

    def __init__(
        self,
        config: Config,
        membership: Membership,
        on_failure: Callable[[str], None] = lambda _reason: None,
    ) -> None:
        self._config = config
        self._membership = membership
        self._on_failure = on_failure
        self._raft, self._etcd = node_files.raft_path(config), node_files.etcd_path(config)
        self._mark = self._raft / STAGED_MARK
        self._identity = JournalIdentity(
            cluster_id=membership.cluster_id, node_id=membership.node_id
        )

    def location(self) -> LogLocation:
        return locations.read(self._config.state_dir)

    def record(self, location: LogLocation) -> None:
        with self._disk_errors():
            locations.write(self._config.state_dir, location)

    def open(self, location: LogLocation) -> LogEngine:
        with self._disk_errors():
            self.settle(location)
        if location.engine is StoreEngine.RAFT:
            return RaftLog(raft_config(self._config, self._membership), on_failure=self._on_failure)
        config = EtcdConfig(
            directory=self._etcd,
            settings=self._config.etcd_settings,
            location=location,
            node_id=self._membership.node_id,
            address=self._membership.raft_address,
            commands_version=COMMANDS_VERSION,
        )
        return EtcdLog(config, on_failure=self._on_failure)

    def check(self, source: LogLocation, engine: StoreEngine) -> tuple[int, str]:
        if engine is StoreEngine.ETCD:
            return seeding.check(self._config.etcd_settings, self._membership.cluster_id, source)
        with self._disk_errors(), closing(RealDisk(self._raft)) as disk:
            self._require_no_raft_log(disk)
            require_free_space(disk)
        return 0, ""

    def stage(
        self, source: LogLocation, target: LogLocation, seed: LogSeed, state_index: int
    ) -> None:
        if target.engine is StoreEngine.RAFT:
            self.stage_raft(target, seed)
            return
        owner = Owner(
            cluster_id=self._membership.cluster_id,
            cluster_name=self._membership.cluster,
            log_id=target.log_id,
            source_id=source.log_id,
            state_index=state_index,
        )
        seeding.write(self._config.etcd_settings, target, owner, seed, source)

    def stage_raft(self, target: LogLocation, seed: LogSeed) -> None:
        """Writes a Raft log that becomes valid when store.json names `target`."""
        with self._disk_errors(), closing(RealDisk(self._raft)) as disk:
            self._require_no_raft_log(disk)
            files.write_atomic(self._mark, target.log_id.encode())
            self._discard_raft_log()
            rebuild.create_from_seed(disk, self._identity, seed, new_disk_id=uuid.uuid4().hex)

    def settle(self, location: LogLocation) -> None:
        """Sets aside the data of every log except the one at `location`."""
        copy = locations.read(self._etcd)
        if copy.log_id and copy.log_id != location.log_id:
            self._etcd.rename(node_files.moved_path(self._etcd, copy.log_id))
        if location.engine is StoreEngine.RAFT:
            self._activate_staged_log(location)
            return
        self._set_aside_raft_log(location)
        if copy != location:
            # The directory keeps the key, so that it stays readable after it has been set aside.
            self._etcd.mkdir(mode=0o700, exist_ok=True)
            locations.write(self._etcd, location)

    def _activate_staged_log(self, location: LogLocation) -> None:
        if not self._mark.exists():
            return
        if self._mark.read_text() != location.log_id:
            self._discard_raft_log()
        self._mark.unlink()
        files.sync_directory(self._raft)

    def _set_aside_raft_log(self, location: LogLocation) -> None:
        """Moves the files one by one, because the directory may be a mount point."""
        if self._mark.exists() or not self._raft_files():
            return
        kept = node_files.moved_path(self._raft, location.log_id)
        with closing(RealDisk(self._raft)) as disk:
            if not kept.exists() and self._is_empty(disk):
                self._discard_raft_log()
                return
            kept.mkdir(mode=0o700, exist_ok=True)
            for path in self._raft_files():
                shutil.move(path, kept / path.name)
            files.sync_directory(kept)
            files.sync_directory(self._raft)

    def _is_empty(self, disk: RealDisk) -> bool:
        """Returns True for the log with which a new manager starts before it learns the engine."""
        if any(self._raft.glob("snapshot-*")):
            return False
        log = inspection.read(disk, self._identity)
        return log is None or log.last_index == 0

    def _require_no_raft_log(self, disk: RealDisk) -> None:
        if inspection.has_log(disk) and not self._mark.exists():
            raise Unavailable(f"{self._raft} is not empty: move its files elsewhere")

    def _discard_raft_log(self) -> None:
        for path in self._raft_files():
            path.unlink()
        files.sync_directory(self._raft)

    def _raft_files(self) -> list[Path]:
        return [*self._raft.glob("journal-*"), *self._raft.glob("snapshot-*")]

    @contextmanager
    def _disk_errors(self) -> Iterator[None]:
        try:
            yield
        except DiskUnwritable as error:
            raise Unavailable(str(error)) from error
        except OSError as error:
            message = f"cannot write to {self._config.state_dir}: {error.strerror or error}"
            raise Unavailable(message) from error
