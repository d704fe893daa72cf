"""Builds controllers and custom schedulers in Python. See docs/extend/sdk.md.

The names in `__all__` are stable, and the modules of this package are private. The signatures use
only these names and the standard library, so that Warren's own types remain free to change. The
code runs in the user's process, and needs only the dependencies of the client.
"""

from warren.sdk.controller import run
from warren.sdk.inventory import Cluster, Node, Task
from warren.sdk.resources import Resource, Result
from warren.sdk.schedulers import Ranking, rank

__all__ = ["Cluster", "Node", "Ranking", "Resource", "Result", "Task", "rank", "run"]
