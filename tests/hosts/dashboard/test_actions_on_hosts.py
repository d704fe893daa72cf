"""Tests on real hosts that the dashboard's actions do what their plans say."""

import json
import re
from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import pytest
from playwright.async_api import Page, expect
from warren.client import waits

from tests.browser.checks import check_page
from tests.browser.conftest import HOSTILE
from tests.harness.commands import run
from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.terraform.gateway import Gateway

pytestmark = pytest.mark.asyncio(loop_scope="session")

NAME = "actions-web"


@pytest.fixture
def service(gateway: Gateway, shop: None, playbook: Any) -> Iterator[None]:
    """Deploys a service without an owner, with the bundled playbook."""
    image = gateway.ask("GET", "/services/shop-web")["image"]
    keys = {"name": NAME, "image": image, "replicas": 2, "labels": {"team": HOSTILE}}
    fast = {"drain_delay": "0s", "stop_grace_period": "1s", "update": {"monitor": "0s"}}
    deployed = playbook("deploy-service.yml", "-e", json.dumps({"service": keys | fast}))
    assert deployed.returncode == 0, deployed.stdout
    yield
    gateway.client.delete_service(NAME)


def settled(gateway: Gateway) -> dict[int, tuple[str, str]]:
    """Waits for the service, and returns the ID and the node of each slot's task."""
    view = waits.wait_service(gateway.client, NAME, timeout=timedelta(seconds=60))
    tasks = zip(view.tasks, view.node_names, strict=True)
    return {task.slot: (task.id, node) for task, node in tasks if task.wanted}


def has_cpu_usage(gateway: Gateway, node: str) -> bool:
    """Returns whether the node has a CPU rate, which needs two samples since it booted."""
    loads = gateway.ask("GET", "/usage/history?per_node=true")["nodes"]
    return any(each["node"] == node and each["cpus"] is not None for each in loads)


async def confirm(opened: Any, action: str, done: str) -> str:
    """Confirms the open dialog, and returns its text."""
    page: Page = opened.page
    dialog = page.get_by_role("dialog")
    await dialog.get_by_role("list", name="Plan").wait_for()
    await check_page(opened, f"hosts-{action.lower()}")
    text = " ".join((await dialog.inner_text()).split())
    await dialog.get_by_role("button", name=action, exact=True).dblclick()
    await expect(page.get_by_text(done, exact=True)).to_be_visible()
    return text


async def test_a_service_is_scaled_and_restarted_and_its_node_is_drained(
    dashboard: Any, gateway: Gateway, service: None
) -> None:
    async with dashboard("operator", f"/services/{NAME}", manager=1) as opened:
        page = opened.page
        await page.get_by_role("button", name="Scale").click()
        await page.get_by_label("Replicas").fill("3")
        plan = await confirm(opened, "Scale", "Scaling started.")
        scaled = settled(gateway)
        assert f"slot 3 start on {scaled[3][1]}" in plan
        assert f"{NAME} was configured by deploy-service.yml" in plan

        await page.get_by_role("button", name="Restart").click()
        plan = await confirm(opened, "Restart", "Restart started.")
        restarted = settled(gateway)
        assert not set(scaled.values()) & set(restarted.values())
        planned = re.findall(rf"{NAME}\.(\d) replace on (\w+)", plan)
        assert planned == [(str(slot), restarted[slot][1]) for slot in (1, 2, 3)]

        pinned = gateway.ask("GET", "/volumes/shop-data")["node"]  # Other tests need shop-db.
        slot, node = next((slot, at) for slot, (_, at) in restarted.items() if at != pinned)
        wait_until(lambda: has_cpu_usage(gateway, node), seconds=90)
        await page.goto(f"/nodes/{node}")
        await expect(page.get_by_text(re.compile(r"of [\d.]+ used"))).to_be_visible()
        await check_page(opened, "hosts-node")
        await page.get_by_role("button", name="Drain").click()
        try:
            plan = await confirm(opened, "Drain", "Drain started.")
            await expect(page.get_by_text("no tasks remaining")).to_be_visible(timeout=60_000)
            assert f"{NAME}.{slot} replace on {settled(gateway)[slot][1]} instead of {node}" in plan
        finally:
            gateway.ask("POST", f"/nodes/{node}/activate", {})

    audit = run("warren", "--context", FLEET, "audit", "-o", "json").stdout
    assert "dashboard, overriding deploy-service.yml" in audit


async def test_a_deployer_rolls_a_service_back_and_stops_a_task(
    dashboard: Any, gateway: Gateway, service: None
) -> None:
    gateway.ask("PATCH", f"/services/{NAME}", {"env": {"MODE": HOSTILE}})
    settled(gateway)
    async with dashboard("deployer", f"/services/{NAME}", manager=2) as opened:
        page = opened.page
        await page.get_by_role("button", name="Roll back", exact=True).click()
        plan = await confirm(opened, "Roll back", "Rollback started.")
        task, _ = settled(gateway)[1]
        assert "env.MODE" in plan
        assert not gateway.client.get_service(NAME).service.spec.env

        await page.goto(f"/tasks/{task}")
        await page.get_by_role("button", name="Stop task").click()
        await confirm(opened, "Stop task", "The task is being stopped.")
        assert settled(gateway)[1][0] != task


async def test_a_stack_is_stopped_started_and_restarted(
    dashboard: Any, gateway: Gateway, service: None
) -> None:
    gateway.ask("PATCH", f"/services/{NAME}", {"stack": "actions"})
    settled(gateway)
    async with dashboard("deployer", "/stacks/actions", manager=1) as opened:
        page = opened.page
        await page.get_by_role("button", name="Stop", exact=True).click()
        assert f"{NAME}.2 stop on " in await confirm(opened, "Stop", "Stop requested.")
        await expect(page.locator(".headline")).to_have_text("stopped")

        await page.get_by_role("button", name="Start", exact=True).click()
        await confirm(opened, "Start", "Start requested.")
        started = settled(gateway)

        await page.get_by_role("button", name="Restart").click()
        await confirm(opened, "Restart", "Restart started.")
        assert len(started) == 2
        assert not set(started.values()) & set(settled(gateway).values())


async def test_a_job_is_run_once_and_canceled(dashboard: Any, gateway: Gateway) -> None:
    name, image = "actions-job", gateway.ask("GET", "/services/shop-web")["image"]
    gateway.ask("PUT", f"/services/{name}", {"image": image, "mode": "job"})
    try:
        async with dashboard("deployer", f"/jobs/{name}") as opened:
            page = opened.page
            await page.get_by_role("button", name="Run now").click()
            await confirm(opened, "Run now", "Run started.")
            table = page.get_by_role("table", name="Runs")
            await table.get_by_role("link", name="run 1", exact=True).click()
            await expect(page.get_by_text("serving on port")).to_be_visible()

            await page.get_by_role("button", name="Cancel run").click()
            await confirm(opened, "Cancel run", "Run canceled.")

        runs = gateway.ask("GET", f"/services/{name}/runs")["items"]
        assert [each["state"] for each in runs] == ["cancelled"]
    finally:
        gateway.client.delete_service(name)
