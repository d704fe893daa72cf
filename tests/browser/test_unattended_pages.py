"""Tests how the dashboard shows backups, notifications and floating addresses."""

from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import UTC, datetime

import pytest
import pytest_asyncio
from playwright.async_api import Browser, expect
from warren.model.backups import BackupPhase, BackupRun
from warren.model.floating_addresses import FloatingAddress
from warren.state import commands as c

from tests.browser.action_scene import signed_in
from tests.browser.checks import check_page
from tests.browser.conftest import HOSTILE
from tests.browser.hosts import hosts
from tests.browser.scenes import change
from tests.unit.manager.gateway.gateway_kit import Site, a_site

pytestmark = pytest.mark.asyncio(loop_scope="session")
TARGET = {"repository": "s3:s3.example/bucket", "password": "a-long-password"}
DECLARED = {
    "backup_targets": [{"name": "offsite", **TARGET}],
    "volumes": [{"name": "data", "node": "w2", "backup": {"target": "offsite", "live": True}}],
    "secrets": [{"name": "chat", "value": "json://127.0.0.1:9/hook"}],
    "cluster": {"notifications": {"channels": [{"secret": "chat"}], "delay": "1h"}},
}


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def site() -> AsyncIterator[Site]:
    async with a_site() as found, hosts(found.manager, 1):
        await change(found, "POST", "/declaration", DECLARED)
        store, now = found.manager.context.store, datetime.now(UTC)
        run = BackupRun(id="run", started_at=now, volume_id=store.state.volumes["data"].id)
        failed = replace(run, phase=BackupPhase.FAILED, ended_at=now, message=HOSTILE)
        node = store.state.node_named("w2")
        held = FloatingAddress(address="192.0.2.10", held=True, since=now, problem=HOSTILE)
        standby = FloatingAddress(address="192.0.2.11", since=now)
        described = replace(node.description, floating_addresses=(held, standby))
        commands = (
            c.BeginBackupRun(name="data", run=run),
            c.SetBackupRun(name="data", run=failed, expected=run.phase, now=now),
            c.SetNodeDescription(node_id=node.id, description=described),
        )
        await store.commit(c.Batch(commands=commands))
        yield found


@pytest.mark.parametrize(
    ("path", "texts"),
    [
        ("/volumes/data", ("offsite", "Last restore test", "failed", HOSTILE)),
        ("/volumes", ("never",)),
        ("/cluster", ("chat", "no errors")),
        ("/nodes", ("holds 192.0.2.10", HOSTILE)),
        ("/nodes/w2", ("holds 192.0.2.10", HOSTILE, "standby for 192.0.2.11")),
    ],
)
async def test_a_page_shows_the_state(chrome: Browser, site: Site, path, texts) -> None:
    async with signed_in(chrome, site, path) as opened:
        for text in texts:
            await expect(opened.page.locator("main")).to_contain_text(text)
        await check_page(opened, f"unattended{path.replace('/', '-')}")
