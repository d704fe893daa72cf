"""Gives an in-memory cluster services that call each other, for the tests of the service graph."""

from warren.model.proxies import AppProtocol, ProxySettings
from warren.model.proxy_stats import CallCounts
from warren.model.service_graph import PairCalls
from warren.model.services import Port
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager

WEB_TO_API = PairCalls(
    caller="web",
    callee="api",
    port=8080,
    proxies=1,
    total=CallCounts(calls=9000, failures=4, retries=12),
    recent=CallCounts(calls=300, failures=1, retries=3, latency_buckets=(0, 150, 140, 10)),
    calls_per_second=150.0,
    retries_per_second=1.5,
    active=3,
    mtls_endpoints=1,
    ejected=("10.88.1.1",),
)


def deploy_pairs(manager: InMemoryManager) -> None:
    """Deploys `web`, which calls `api` through proxies, and `api`, which calls `db` without."""
    http = Port(target=8080, app_protocol=AppProtocol.HTTP)
    manager.put(a_spec("web", proxy=ProxySettings()))
    manager.put(a_spec("api", proxy=ProxySettings(), ports=(http,), allow_from=("web",)))
    manager.put(a_spec("db", ports=(Port(target=5432),), allow_from=("api",)))
    manager.hosts.calls = [WEB_TO_API]
