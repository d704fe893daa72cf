"""The `Client` methods for the storage engine."""

from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.model.stores import MOVE_TIMEOUT, StoreEngine, StoreMoved, StoreView


class StoreCalls(RpcCalls):
    """Reads the status of the storage engine, and moves the cluster to another one."""

    def get_store(self) -> StoreView:
        """Returns one manager's view of the engine. It also works while the engine is down."""
        return self._rpc("GetStore", StoreView)

    def move_store(
        self, engine: StoreEngine, *, dry_run: bool = False, timeout: timedelta = MOVE_TIMEOUT
    ) -> StoreMoved:
        """Moves the cluster state to `engine`, unless it is already there. Tasks keep running.

        All managers must be up. With `dry_run`, each of them only verifies the target.
        """
        # This finds a responsive manager and a leader within the client's usual timeout. The move
        # itself would retry for all of `timeout` before it reported that there is none.
        self._call("GetCluster", warren_pb2.GetClusterRequest())
        name = convert.enum_prefix(StoreEngine.__name__) + engine.name
        request = warren_pb2.MoveStoreRequest(
            engine=warren_pb2.StoreEngine.Value(name), dry_run=dry_run
        )
        response = self._call("MoveStore", request, timeout=timeout.total_seconds())
        return convert.from_message(response, StoreMoved)
