"""Tests the terminal page in Chromium, with real programs behind an in-memory cluster."""

import shlex
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Page, expect
from warren.model.errors import DriverError
from warren.testing.builders import a_spec

from tests.browser.browser import Tab, tab
from tests.browser.checks import check_page, tab_to
from tests.browser.conftest import HOSTILE
from tests.browser.terminal_steps import connect, enter, says, shows
from tests.harness.in_memory.commands import ScriptedCommands
from tests.unit.manager.gateway.gateway_kit import Site, a_site
from tests.unit.manager.gateway.terminal_kit import a_worker, until
from tests.unit.manager.manager_kit import PORTS

pytestmark = pytest.mark.asyncio(loop_scope="session")

# A fake command has no controlling terminal, without which Ctrl-C sends no signal.
SHELL = "setsid --ctty --wait env TERM=xterm LANG=C.UTF-8 HISTFILE= 'PS1=$ ' bash --norc"


@dataclass(frozen=True, slots=True)
class Scene:
    chrome: Browser
    site: Site
    commands: ScriptedCommands

    @asynccontextmanager
    async def tab(self, role: str = "operator", *, phone: bool = False) -> AsyncIterator[Tab]:
        """Signs in on the terminal page, and checks afterwards that closing it ends its command."""
        (task,) = self.site.manager.context.store.state.tasks
        url = f"{self.site.base}/tasks/{task}/terminal"
        async with tab(self.chrome, url, phone=phone) as opened:
            token = await self.site.token("olga", role)
            await opened.page.get_by_label("Token").fill(token.removeprefix("Bearer "))
            opened.complaints.clear()
            await opened.page.get_by_role("button", name="Sign in").click()
            await expect(opened.page.locator("h1")).to_have_text("Terminal in web.1")
            yield opened
        await until(lambda: not self.commands.running)


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def scene(chrome: Browser) -> AsyncIterator[Scene]:
    async with a_site(PORTS) as site, a_worker(site, a_spec("web")) as commands:
        yield Scene(chrome, site, commands)


async def start_shell(page: Page) -> None:
    await connect(page, SHELL)
    await shows(page, "$")


async def test_a_shell_is_used_and_left_by_keyboard(scene: Scene) -> None:
    async with scene.tab() as opened:
        page = opened.page
        await tab_to(page, page.get_by_label("Command"))
        await start_shell(page)

        await page.keyboard.type("echo $((6 * 7))x")
        for key in ("Backspace", "Home", "End", "Enter"):
            await page.keyboard.press(key)
        await shows(page, "42")
        await page.keyboard.press("Shift+Tab")
        await expect(page.get_by_role("button", name="Disconnect")).to_be_focused()
        await page.keyboard.press("Tab")
        await enter(page, "exit 3")
        await says(page, "The command exited with code 3.")
        await tab_to(page, page.get_by_role("button", name="Reconnect"))
        await page.keyboard.press("Enter")
        await says(page, "Connected to web.1 on m1.")
        await expect(page.locator("header")).to_contain_text("updates paused")
        await page.get_by_role("button", name="Disconnect").click()

        await says(page, "Disconnected.")
        await expect(page.locator("header .live")).to_have_text("live")
        await until(lambda: not scene.commands.running)
        assert opened.complaints == []


async def test_output_is_only_ever_text(scene: Scene, tmp_path: Path) -> None:
    (tmp_path / "output").write_text(
        f"{HOSTILE}\n\x1b]0;title\a\x1b]52;c;ZXZpbA==\a\x1b[21t"
        "\x1b]8;;https://other.example\x1b\\link\x1b]8;;\x1b\\\n"
        "\x1b[1;31mred\x1b[0;7m inverse \x1b[0;38;2;1;2;250mblue\x1b[m 漢字 e\u0301 ┌─┐ 🙂\n"
    )
    async with scene.tab() as opened:
        page = opened.page
        await page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        await page.evaluate("navigator.clipboard.writeText('mine')")

        await connect(page, f"cat {tmp_path}/output")

        await shows(page, HOSTILE)
        await shows(page, "link")
        await expect(page.get_by_text("blue", exact=True)).to_have_css("color", "rgb(1, 2, 250)")
        assert await page.locator(".screen :not(div, span)").count() == 0
        assert await page.title() == "Terminal in web.1 · Warren"
        assert await page.evaluate("navigator.clipboard.readText()") == "mine"
        await check_page(opened, "terminal-output")


async def test_text_is_copied_and_pasted(scene: Scene) -> None:
    async with scene.tab() as opened:
        page = opened.page
        await page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        await start_shell(page)
        await page.evaluate("navigator.clipboard.writeText('clear\\x1b[201~\\necho $((1 + 1))\\n')")

        await page.keyboard.press("Control+v")
        await expect(page.locator(".screen")).to_contain_text("$ clear[201~echo $((1 + 1))")
        await page.keyboard.press("Control+c")
        await expect(page.locator(".screen")).to_contain_text("^C")
        await enter(page, "clear; printf '%0300d\\nend\\n' 0")
        await shows(page, "end")
        await page.locator(".screen").focus()
        await page.evaluate("getSelection().selectAllChildren(document.querySelector('.screen'))")
        await page.keyboard.press("Control+c")

        copied = await page.evaluate("navigator.clipboard.readText()")
        assert copied.split("\n")[:2] == ["0" * 300, "end"]


async def test_a_flood_keeps_the_scrollback_bounded_and_can_be_interrupted(scene: Scene) -> None:
    async with scene.tab() as opened:
        page = opened.page
        await start_shell(page)
        await enter(page, "yes")
        await shows(page, "y")

        await page.keyboard.press("Control+c")
        await shows(page, "$")
        await enter(page, "seq 3000")

        await shows(page, "3000")
        await shows(page, "1010")
        assert 2000 <= await page.locator(".screen > div").count() < 2050


async def test_a_phone_has_buttons_for_missing_keys_and_its_own_size(scene: Scene) -> None:
    async with scene.tab(phone=True) as opened:
        page = opened.page
        script = "stty raw -echo; echo ready; head -c 9 | od -An -tx1; read a; stty size; cat"
        await connect(page, shlex.join(["sh", "-c", script]))
        await shows(page, "ready")

        for name in ("Esc", "Tab", "Ctrl-C", "Up", "Left"):
            await page.get_by_role("button", name=name, exact=True).click()
        await shows(page, "1b 09 03 1b 5b 41 1b 5b 44")
        await expect(page.get_by_label("Terminal")).to_be_focused()
        rows = await page.locator(".screen > div").count()
        await page.set_viewport_size({"width": 390, "height": 400})
        await expect(page.locator(".screen > div")).not_to_have_count(rows)
        await page.keyboard.press("Control+j")

        await expect(page.locator(".screen")).to_contain_text(
            f"{await page.locator('.screen > div').count()} {scene.commands.terminals[-1][0]}"
        )
        await expect(page.locator(".keys")).to_be_in_viewport(ratio=1)
        await check_page(opened, "terminal-keys")


async def test_problems_are_explained(scene: Scene) -> None:
    async with scene.tab() as opened:
        page = opened.page
        await connect(page, "echo 'open")
        await says(page, "unmatched quote")
        await connect(page, f"'{HOSTILE}'")
        await says(page, f"cannot run {HOSTILE}")
        scene.commands.failure = DriverError("cannot run sh: sh is not in its PATH")
        try:
            await connect(page, "")
            await says(page, "This container has no shell")
        finally:
            scene.commands.failure = None
        opened.complaints.clear()  # The failed requests are logged.
        await check_page(opened, "terminal-no-shell")

    async with scene.tab("deployer") as opened:
        await expect(opened.page.get_by_role("alert")).to_contain_text("Not allowed")
        assert await opened.page.locator("form, .terminal").count() == 0


async def test_a_browser_keeps_connections_free_for_input(scene: Scene) -> None:
    async with scene.tab() as opened:
        pages = [opened.page]
        for number in range(4):
            await connect(pages[-1], f"sh -c 'read a; echo got $a {number}; cat'")
            await says(pages[-1], "Connected")
            pages.append(await opened.page.context.new_page())
            await pages[-1].goto(opened.page.url)

        await connect(pages[-1], "cat")
        await says(pages[-1], "this browser has 4 open terminals")
        await enter(pages[0], "it")
        await shows(pages[0], "got it 0")
        await pages[-1].get_by_role("button", name="Sign out").click()

        await says(pages[0], "you signed out")
        await until(lambda: not scene.commands.running)
