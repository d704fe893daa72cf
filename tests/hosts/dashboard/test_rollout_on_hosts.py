"""Follows a service's logs and promotes its canary on real hosts."""

from datetime import timedelta

import pytest
from warren.client import waits

from tests.browser import journeys

pytestmark = pytest.mark.asyncio(loop_scope="session")

NAME = "canary-web"
SHARES = (10, 50)
LOG_LINES = "trap exit TERM; while :; do echo $VERSION; busybox sleep 0.3; done"


@pytest.fixture
def canary(gateway, shop):
    """Deploys a service, and starts a canary whose steps wait for promotion."""
    steps = [{"weight": weight, "manual": True} for weight in SHARES]
    manifest = {
        "image": gateway.ask("GET", "/services/shop-web")["image"],
        "command": ["busybox", "sh", "-c", LOG_LINES],
        "replicas": 2,
        "ports": [{"target": 8080}],
        "drain_delay": "0s",
        "update": {"strategy": "canary", "monitor": "0s", "steps": steps},
    }
    gateway.ask("PUT", f"/services/{NAME}", manifest)
    waits.wait_service(gateway.client, NAME, timeout=timedelta(seconds=60))
    gateway.ask("PATCH", f"/services/{NAME}", {"env": {"VERSION": "2"}})
    yield
    gateway.client.delete_service(NAME)


async def test_logs_are_followed_and_a_canary_is_promoted(dashboard, canary) -> None:
    async with dashboard("deployer") as opened:
        await journeys.follow_logs(opened.page, "", NAME)
        await journeys.promote(opened.page, "", NAME, SHARES)

        assert opened.complaints == []
