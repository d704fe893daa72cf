"""Tests that the fake and the real driver keep the same contract."""

import pytest
from warren.drivers.proxy.protocols import Proxies
from warren.model.errors import ProxyUnreachable
from warren.testing.fake_proxies import FakeProxies

from tests.contract.support import namespaces
from tests.contract.support.proxy_network import HTTP, SOURCE, ServiceMesh


@pytest.fixture(params=["fake", "real"])
def proxies(request: pytest.FixtureRequest, mesh: ServiceMesh) -> Proxies:
    """Provides the fake and the real driver in turn."""
    return FakeProxies() if request.param == "fake" else mesh.driver


async def test_the_life_of_a_proxy(mesh: ServiceMesh, proxies: Proxies) -> None:
    web = await mesh.start("web", proxied=proxies is mesh.driver)
    loads = []

    async def apply() -> None:
        async def load_rules() -> None:
            loads.append(1)

        await proxies.apply(web.id, web.desired(), load_rules)

    mount = await proxies.prepare(web.id, web.desired())
    await apply()
    assert (mount.target, proxies.task_ids(), loads) == ("/run/warren/proxy", {web.id}, [])

    mesh.declare("api", HTTP, allow_from=("web",), endpoints=(web.endpoint,))
    await apply()
    await apply()
    (calls,) = (await proxies.statistics(web.id)).outbound
    assert (calls.callee, calls.port, calls.counts.calls, loads) == ("api", 8080, 0, [1])
    assert calls.mtls_endpoints + calls.plaintext_endpoints == 1
    assert not await proxies.is_busy(web.id)

    await web.stop_proxy()
    proxies.remove(web.id)
    proxies.remove(web.id)
    assert proxies.task_ids() == set()
    with pytest.raises(ProxyUnreachable):
        await apply()
    with pytest.raises(ProxyUnreachable):
        await proxies.statistics(web.id)


async def test_the_oldest_nft_loads_the_rules(mesh: ServiceMesh, oldest_nft) -> None:
    web, api = await mesh.pair()

    for task in (web, api):
        namespaces.run("nft flush ruleset", netns=task.namespace)
        namespaces.run(f"{oldest_nft} -f {task.directory}/rules.nft", netns=task.namespace)

    assert (await web.request()).seen["source"] == SOURCE
