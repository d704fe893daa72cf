"""A web service under a load of 500 requests a second."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Literal

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.nodes import NodeState
from warren.model.routes import Route, RouteTls
from warren.model.services import HealthCheck, HttpCheck, Port, ServiceSpec
from warren.model.views import ServiceView

from tests.harness.commands import run
from tests.harness.load.running import Report, Stream, load
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until

WEB = "web"
PUBLISHED = 8090
HOST = "web.example"
SSH_CONFIG = Path("/var/lib/warren-fleet") / FLEET / "ssh_config"
WAIT_TIMEOUT = timedelta(seconds=90)
SPEC = ServiceSpec(
    name=WEB,
    image=f"{REGISTRY}/web:1",
    replicas=4,
    ports=(Port(name="http", target=8080, published=PUBLISHED),),
    health=HealthCheck(http=HttpCheck(path="/healthz"), interval=timedelta(seconds=1)),
    routes=(Route(host=HOST, tls=RouteTls.OFF),),
)
Scale = Callable[[int], ServiceView]
Loaded = Callable[..., AbstractContextManager[Report]]
Way = Literal["all", "ingress"]


@pytest.fixture(scope="session", autouse=True)
def image() -> None:
    run("tests/harness/images/web/build.sh", REGISTRY)


@pytest.fixture
def all_nodes(client: Client) -> None:
    """Waits until all nodes are ready, because an earlier test may have stopped one."""
    wait_until(
        lambda: all(v.node.status.state is NodeState.READY for v in client.list_nodes()),
        seconds=60,
    )


@pytest.fixture
def web(client: Client, all_nodes: None) -> Iterator[ServiceView]:
    """Yields a service with four healthy tasks, and removes it afterwards."""
    yield deploy(client, SPEC)
    client.delete_service(WEB)
    wait_service_gone(client, WEB, timeout=WAIT_TIMEOUT)


def deploy(client: Client, spec: ServiceSpec) -> ServiceView:
    """Applies the spec and waits until the service has converged."""
    given = ("image", "replicas", "ports", "routes", "health")
    fields = (*given, "affinity", "placement", "stop_signal")
    applied = client.apply_service(spec, fields)
    return wait_service(
        client,
        spec.name,
        timeout=WAIT_TIMEOUT,
        stable_for=timedelta(),
        version=applied.version,
        changed=applied.changed,
    )


@pytest.fixture
def scale(client: Client) -> Scale:
    def to(replicas: int) -> ServiceView:
        return deploy(client, replace(SPEC, replicas=replicas))

    return to


@pytest.fixture
def loaded(web: ServiceView, addresses: dict[str, str]) -> Loaded:
    """Returns a context manager that sends 500 requests a second, half on keep-alive connections.

    Requests go to the published port and the ingress proxy of every host, and from w1 to the
    virtual IP. With `way="ingress"`, all go through the ingress proxy.
    """

    @contextmanager
    def start(*, without: str = "", way: Way = "all") -> Iterator[Report]:
        hosts = [address for name, address in addresses.items() if name != without]
        ports = Stream(urls=tuple(f"http://{each}:{PUBLISHED}/" for each in hosts), rate=150)
        ingress = Stream(urls=tuple(f"http://{each}/" for each in hosts), rate=50, host=HOST)
        virtual = Stream(urls=(f"http://{web.service.vip}:8080/",), rate=50, where="w1")
        on_new = (ports, ingress, virtual) if way == "all" else (replace(ingress, rate=250),)
        on_kept = (replace(stream, mode="keep") for stream in on_new)
        with load((*on_new, *on_kept), FLEET) as report:
            yield report
        print(f"\n  {report}")

    return start
