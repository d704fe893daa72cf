"""Tests calls through two real proxies."""

import pytest

from tests.contract.support.proxy_network import ServiceMesh


@pytest.mark.on_each_haproxy
async def test_the_application_learns_its_caller(mesh: ServiceMesh) -> None:
    web, api = await mesh.pair()

    seen = (await web.request(headers={"warren-caller": "admin", "Warren_Caller": "admin"})).seen

    assert seen["headers"] == {"Host": "test", "Warren-Caller": "web"}
    assert (seen["task"], seen["source"]) == (api.address, api.address)
    assert "config :" not in web.log.read_text() + api.log.read_text()
