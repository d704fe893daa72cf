"""Uses the terminal page on a real cluster, through a follower."""

import re
from collections.abc import Iterator

import pytest
from playwright.async_api import expect
from warren.client.client import Client

from tests.browser.checks import check_page
from tests.browser.terminal_steps import connect, enter, says, shows
from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.sidecars import deploy, shell
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import remove_service
from tests.terraform.gateway import Gateway

pytestmark = pytest.mark.asyncio(loop_scope="session")

NAME = "terminal-box"
MANAGERS = ("m1", "m2", "m3")
WAIT = "trap exit TERM; busybox sleep 3600 & wait"
INSTALL = "busybox mkdir -p /usr/bin /tmp; busybox --install -s /usr/bin"


@pytest.fixture(scope="module")
def path(gateway: Gateway) -> Iterator[str]:
    """Yields the terminal page of a task that has a shell. Its sidecar has none."""
    sidecar = {"name": "bare", **shell(WAIT)}
    service = {"name": NAME, "user": "0", **shell(f"{INSTALL}; {WAIT}"), "sidecars": [sidecar]}
    deploy(gateway.client, service)
    yield f"/tasks/{gateway.client.get_service(NAME).tasks[0].id}/terminal"
    remove_service(gateway.client, NAME)


def follower(client: Client) -> int:
    return (MANAGERS.index(client.get_cluster().leader) + 1) % len(MANAGERS)


def wait_gone(client: Client, program: str) -> None:
    wait_until(lambda: program not in run_in_task(client, NAME, "ps -o comm").split(), seconds=20)


def memory_of(manager: str) -> int:
    """Returns the resident memory of the manager's process in KiB."""
    pid = on_host(manager, "systemctl", "show", "--value", "-p", "MainPID", "warren-manager")
    status = on_host(manager, "cat", f"/proc/{pid.strip()}/status")
    return int(re.findall(r"VmRSS:\s*(\d+)", status)[0])


async def test_full_screen_programs_work_and_end_with_the_tab(dashboard, client, path) -> None:
    async with dashboard("operator", path, manager=follower(client)) as opened:
        page = opened.page
        await connect(page, "")
        # The shell asks for the cursor's position, and vi would get the answer if keys came first.
        await shows(page, "/ #")
        await enter(page, "ls --color /; vi /tmp/note")
        await expect(page.locator(".screen")).to_contain_text("/tmp/note 1/1")

        await page.keyboard.type("iwritten in vi")
        await page.keyboard.press("Escape")
        await expect(page.locator(".screen")).to_contain_text("- /tmp/note [Modified]")
        await enter(page, ":wq")
        await shows(page, "/ #")
        await check_page(opened, "terminal-shell")
        await expect(page.locator(".screen")).to_contain_text("ls --color")
        await enter(page, "top")
        await expect(page.locator(".screen")).to_contain_text("Load average")
        await check_page(opened, "terminal-top")

    assert run_in_task(client, NAME, "cat /tmp/note") == "written in vi"
    wait_gone(client, "top")
    journal = on_host(client.get_cluster().leader, "journalctl", "-u", "warren-manager", "-n200")
    assert f"the-operator runs sh in {NAME}.1" in journal


async def test_a_sidecar_without_a_shell_runs_a_command_as_a_user(dashboard, path) -> None:
    async with dashboard("operator", path, phone=True) as opened:
        page = opened.page
        await page.get_by_label("Container").select_option("bare")
        await page.get_by_role("button", name="Connect").click()
        await says(page, "This container has no shell")
        opened.complaints.clear()  # The failed request is logged.
        await check_page(opened, "terminal-no-shell")

        await page.get_by_label("User").fill("1234")
        await connect(page, "busybox sh -c 'busybox id -u; busybox sleep 60'")
        await shows(page, "1234")
        await page.get_by_role("button", name="Ctrl-C").click()

        await says(page, "exited with code 130")


async def test_a_flood_is_interrupted_and_revocation_ends_it(dashboard, client, path) -> None:
    manager = follower(client)
    names = (MANAGERS[manager], client.get_cluster().leader)
    async with dashboard("operator", path, manager=manager) as opened:
        page = opened.page
        await connect(page, "")
        before = [memory_of(name) for name in names]
        await enter(page, "yes")
        await shows(page, "y")
        # The page stops reading while this script runs, so the output must wait in the task.
        await page.evaluate("() => { for (const end = Date.now() + 5000; Date.now() < end;); }")
        growth = [memory_of(name) - each for name, each in zip(names, before, strict=True)]

        await page.keyboard.press("Control+c")
        await expect(page.locator(".cursor").locator("..")).to_contain_text("#")
        await enter(page, "yes again")
        await shows(page, "again")
        client.revoke_access("the-operator")

        await says(page, "the credential of the-operator was revoked")
        wait_gone(client, "yes")
    assert max(growth) < 20 * 1024, growth
