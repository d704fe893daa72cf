"""Builds an in-memory cluster with running and failing services, and a canary that awaits
promotion.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from warren.api import warren_pb2
from warren.model import manifest
from warren.model.catalogs import Catalog
from warren.model.links import DEFAULT_LINK_NETWORK
from warren.model.peerings import Invitation, PeeringSpec
from warren.model.rollouts import CanaryStep, Strategy, UpdatePolicy
from warren.model.services import Port
from warren.state import commands as c
from warren.testing.builders import a_spec
from warren.testing.federation_builders import a_remote_border, an_export

from tests.browser.hosts import hosts
from tests.unit.manager.gateway.gateway_kit import Site, a_site

CANARY = UpdatePolicy(
    strategy=Strategy.CANARY,
    monitor=timedelta(),
    steps=(CanaryStep(weight=10, manual=True), CanaryStep(weight=50, manual=True)),
)


@asynccontextmanager
async def a_scene(words: str = "") -> AsyncIterator[Site]:
    """Yields five nodes and four services. All text from users and tasks contains `words`."""
    labels = {"team": words or "shop"}
    web = a_spec("web", replicas=12, update=CANARY, labels=labels, ports=(a_port(8080),))
    async with a_site() as site, hosts(site.manager, 4, words):
        await site.apply(web, "replicas", "update", "labels", "ports")
        await site.apply(a_spec("shop", replicas=6, labels=labels), "replicas", "labels")
        await site.apply(
            a_spec("mail", image="registry.example/mail:fails", replicas=2), "replicas"
        )
        await site.apply(a_spec("search", image="registry.example/search:hangs"))
        await until(site, "web", "shop")
        await site.apply(a_spec("shop", image="registry.example/shop:hangs"))
        abort = warren_pb2.RolloutActRequest(service="shop", reason=words or "it starts too slowly")
        await site.control.AbortRollout(abort)
        await until(site, "shop")
        await site.apply(a_spec("web", image="registry.example/web:2"))
        await waiting(site, "web")
        yield site


@asynccontextmanager
async def a_mesh_scene() -> AsyncIterator[Site]:
    """Yields a shop whose services call each other, most of them through proxies."""
    http, grpc = {"target": 8080, "protocol": "http"}, {"target": 9090, "protocol": "grpc"}
    proxied = {"proxy": True, "replicas": 2}
    services = {
        "storefront": proxied,
        "reports": {},
        "catalog": proxied | {"ports": [http], "allow_from": ["storefront", "checkout"]},
        "checkout": proxied | {"ports": [grpc], "allow_from": ["storefront"], "mtls": "strict"},
        "payments": proxied | {"ports": [http], "allow_from": ["checkout"]},
        "postgres": {"proxy": True, "ports": [{"target": 5432}]}
        | {"allow_from": ["catalog", "checkout", "reports"]},
        "sessions": {"ports": [{"target": 6379}], "allow_from": ["storefront"]},
    }
    async with a_site() as site, hosts(site.manager, 2):
        for name, keys in services.items():
            spec, fields = manifest.parse_service({"name": name, "image": "shop:1", **keys})
            await site.apply(spec, *fields)
        await until(site, *services)
        yield site


@asynccontextmanager
async def a_federation_scene(words: str = "") -> AsyncIterator[Site]:
    """Yields a cluster whose peer west has disconnected. The reason contains `words`."""
    catalog = Catalog(
        cluster_id="id-of-west",
        link_network=DEFAULT_LINK_NETWORK,
        border_nodes=(a_remote_border("b1"), a_remote_border("b2", "198.51.100.2:51821")),
        services=(an_export("billing"), an_export("web", 3)),
        imported_services=("shop",),
    )
    async with a_site() as site, hosts(site.manager, 1):
        store = site.manager.context.store
        node = store.state.node_named("w2")
        assert node is not None
        border = replace(node.spec, border=True)
        await store.commit(
            c.PutNodeSpec(node_id=node.id, spec=border, expected_version=node.version)
        )
        await _add_peering(site, "west", catalog, words or "the connection was closed")
        for name, replicas in ("shop", 2), ("web", 0):
            spec = a_spec(name, replicas=replicas, ports=(Port(target=80),), export_to=("west",))
            await site.apply(spec, "replicas", "ports", "export_to")
        for path, body in (
            ("/imports/billing", {"from": ["west"]}),
            ("/imports/web", {"from": ["west"]}),
            ("/imports/mail", {"from": ["west", "south"]}),
            ("/secrets/db", {"from": "west"}),
            ("/configs/settings", {"content": "a=1", "export_to": ["west"]}),
        ):
            answer = await site.ask("PUT", path, body)
            assert answer.status < 300, answer.body
        yield site


async def _add_peering(site: Site, name: str, catalog: Catalog, problem: str) -> None:
    store, now = site.manager.context.store, datetime.now(UTC)
    invitation = Invitation(secret_hash="hash", expires_at=now + timedelta(hours=1))
    spec = PeeringSpec(name=name)
    await store.commit(
        c.PutInvitation(spec=spec, invitation=invitation, expected_version=0, now=now)
    )
    version = store.state.peerings[name].version
    for command in (
        c.RedeemInvitation(
            name=name, cluster_id=catalog.cluster_id, access_id="a", expected_version=version
        ),
        c.SetPeeringCatalog(name=name, access_id="a", catalog=catalog),
        c.SetPeeringProblem(name=name, access_id="a", problem=problem),
    ):
        await store.commit(command)


def a_port(published: int) -> Port:
    return Port(name="http", target=80, published=published)


async def sign_in(site: Site) -> str:
    """Returns the sign-in URL that `warren ui` prints."""
    url: str = (await site.control.CreateSignIn(warren_pb2.CreateSignInRequest())).url
    return url


async def change(site: Site, verb: str, path: str, body: Any, **headers: str) -> Any:
    """Sends a request that must succeed, and returns the body of its response."""
    response = await site.ask(verb, path, body, **headers)
    assert response.status == 200, response.body
    return response.body


async def until(site: Site, *names: str) -> None:
    """Waits until these services have converged."""
    for name in names:
        async for view in site.control.WatchService(warren_pb2.GetServiceRequest(name=name)):
            if view.status.converged:
                break


async def waiting(site: Site, name: str) -> None:
    """Waits until the service's rollout awaits promotion."""
    async for view in site.control.WatchRollout(warren_pb2.GetRolloutRequest(service=name)):
        if view.rollout.state == warren_pb2.ROLLOUT_STATE_WAITING:
            return
