"""Tests that a node reports proxies only while it has their programs."""

from warren.model.features import ALL_FEATURES, Feature
from warren.worker.session.features import FeatureMonitor

from tests.unit.worker.virtual_time import in_virtual_time
from tests.unit.worker.worker_kit import running


@in_virtual_time
async def test_haproxy_that_is_installed_later_is_reported() -> None:
    installed: list[str] = []
    monitor = FeatureMonitor({Feature.PROXIES: lambda: bool(installed)})
    in_hello = monitor.read()

    async with running(monitor.run()):
        installed.append("haproxy")
        update = await monitor.updates.wait_update()

    assert (set(ALL_FEATURES) - set(in_hello), update) == ({Feature.PROXIES.value}, ALL_FEATURES)
