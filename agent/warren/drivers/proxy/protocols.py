"""Defines the interface of the proxies of a node's tasks."""

from collections.abc import (
    Awaitable,
    Callable,
)
from typing import Protocol

from warren.drivers.host.protocols import Mount
from warren.model.proxy_plans import DesiredProxy
from warren.model.proxy_stats import ProxyStats


class Proxies(Protocol):
    """The sidecar proxies of a node's tasks. They keep running without the agent.

    The methods that query a proxy raise ProxyUnreachable if it does not run or respond.
    """

    async def prepare(self, task_id: str, desired: DesiredProxy) -> Mount:
        """Writes the files from which the proxy starts, and returns their directory.

        It holds the task's key and the proxy's sockets, so no other container may mount it.
        """

    async def apply(
        self, task_id: str, desired: DesiredProxy, load_rules: Callable[[], Awaitable[None]]
    ) -> str:
        """Serves exactly this state. After it returns, no new call reaches a removed endpoint.

        It updates the files even if it raises. Without a change, it only checks that the proxy
        responds. `load_rules` runs the driver's `rules_command` in the proxy's container.
        Returns a warning if the proxy has recently reached a connection limit, or "".
        """

    async def statistics(self, task_id: str) -> ProxyStats:
        """Returns the counters of the proxy's current process."""

    async def is_busy(self, task_id: str) -> bool:
        """Returns whether a request or a TCP connection is in progress. Idle HTTP ones are not."""

    def remove(self, task_id: str) -> None:
        """Deletes the files of a proxy that no longer runs."""

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have proxy files."""
