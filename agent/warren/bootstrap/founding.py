"""Creates the first log of a new or restored cluster in etcd."""

from collections.abc import Iterable

from warren.bootstrap.node_files import Membership
from warren.config import Config
from warren.model.stores import StoreEngine
from warren.store.etcd import seeding
from warren.store.locations import LogLocation
from warren.store.seeds import LogSeed


def check_store(config: Config, engine: StoreEngine) -> None:
    """Raises FailedPrecondition unless this host could create a cluster on the engine."""
    if engine is StoreEngine.ETCD:
        seeding.check(config.etcd_settings)


def create_in_etcd(
    config: Config,
    membership: Membership,
    snapshot: Iterable[bytes] = (),
    removed: Iterable[str] = (),
) -> LogLocation:
    """Creates a log whose only member is this host. Raises FailedPrecondition."""
    return seeding.create(
        config.etcd_settings,
        cluster_id=membership.cluster_id,
        cluster_name=membership.cluster,
        seed=LogSeed.single(membership.node_id, membership.raft_address, snapshot, removed),
    )
