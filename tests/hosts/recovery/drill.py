"""Provides a separate fleet for the tests that lose, replace, upgrade and restore managers."""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from warren.client.client import Client, connect
from warren.model.errors import WarrenError
from warren.model.services import ServiceSpec
from warren.model.views import ClusterView

from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_until
from tests.harness.web import fetch

CLUSTER = Cluster(name="recovery", tuned=False)
FLEET, HOSTS = CLUSTER.name, CLUSTER.hosts
ADDRESSES = tuple(map(CLUSTER.address, HOSTS))
IMAGE = f"{CLUSTER.registry}/hello:1"


@contextmanager
def three_managers() -> Iterator[None]:
    """Runs a cluster with a service on every host during the block."""
    with CLUSTER.installed():
        ports = [{"name": "http", "target": 8080, "published": 8080}]
        CLUSTER.deploy({"name": "hello", "image": IMAGE, "replicas": 3, "ports": ports})
        yield


def wait_managers(client: Client, *names: str) -> ClusterView:
    """Waits until exactly these managers exist and are reachable, and returns the cluster."""
    views: list[ClusterView] = []

    def there() -> bool:
        try:
            views.append(client.get_cluster())
        except WarrenError:
            return False
        found = {m.node.spec.name: m.reachable for m in views[-1].managers}
        return found == dict.fromkeys(names, True)

    wait_until(there, seconds=60)
    return views[-1]


class RequestLoop(threading.Thread):
    """Sends requests to the service on every host in a loop, and counts the results."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.answered = 0
        self.refused: list[str] = []
        self._leaves = threading.Event()

    def run(self) -> None:
        while not self._leaves.wait(0.05):
            for address in ADDRESSES:
                try:
                    fetch(f"http://{address}:8080/", timeout=3)
                    self.answered += 1
                except OSError as error:
                    self.refused.append(f"{address}: {error}")

    def leave(self) -> None:
        self._leaves.set()
        self.join()


def write_during(work: Callable[[], object]) -> list[tuple[int, float]]:
    """Updates a service in a loop while `work` runs. Returns each acknowledged write and its
    time.
    """
    acknowledged: list[tuple[int, float]] = []
    ends = threading.Event()

    def write() -> None:
        with connect(context=FLEET) as writer:
            while not ends.is_set():
                number = len(acknowledged)
                spec = ServiceSpec(name="load", image=IMAGE, replicas=0, env={"N": str(number)})
                writer.apply_service(spec, ["image", "replicas", "env"])
                acknowledged.append((number, time.time()))

    thread = threading.Thread(target=write, daemon=True)
    thread.start()
    wait_until(lambda: len(acknowledged) > 20, seconds=20)
    try:
        work()
    finally:
        ends.set()
        thread.join()
    return acknowledged
