"""Runs `warren login` with each of two real providers, and answers them in Chromium."""

import asyncio
import json
import os
import re
import socket
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from playwright.async_api import Browser, expect
from warren.client import connect

from tests.browser.browser import tab
from tests.browser.conftest import chrome
from tests.harness import identity_providers
from tests.harness.identity_providers import RealProvider
from tests.harness.in_memory.fixtures import config_dir, manager, start_manager
from tests.harness.sign_in import Cluster, cluster

__all__ = ["chrome", "cluster", "config_dir", "manager", "start_manager"]

pytestmark = pytest.mark.asyncio(loop_scope="session")

SHOP = {"when": "'shop' in claims.groups", "role": "deployer", "stacks": ["shop"]}
VERA = "staff:vera@shop.example"


@pytest.fixture(scope="module")
def port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


@pytest.fixture(scope="module", params=["oidc_provider", "glewlwyd"])
def provider(request: pytest.FixtureRequest, port: int) -> Iterator[RealProvider]:
    with getattr(identity_providers, request.param)([f"http://127.0.0.1:{port}/callback"]) as found:
        yield found


@pytest.fixture
def redirect(provider: RealProvider, port: int) -> tuple[str, ...]:
    """Returns the options for the redirect URI. Glewlwyd accepts only a registered port."""
    return ("--port", str(port)) if is_glewlwyd(provider) else ()


@pytest.fixture(autouse=True)
def configured(cluster: Cluster, provider: RealProvider) -> None:
    cluster.configure(provider.settings(SHOP))


def is_glewlwyd(provider: RealProvider) -> bool:
    return provider.issuer.endswith("/api/oidc")


@asynccontextmanager
async def login(*words: str, browser: str = "") -> AsyncIterator[asyncio.subprocess.Process]:
    process = await asyncio.create_subprocess_exec(
        *(Path(sys.executable).with_name("warren"), "login", *words),
        env={**os.environ, "BROWSER": browser, "DISPLAY": "", "WAYLAND_DISPLAY": ""},
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
    )
    try:
        async with asyncio.timeout(90):
            yield process
    finally:
        if process.returncode is None:
            process.kill()
            await process.communicate()


async def in_browser(
    chrome: Browser, provider: RealProvider, user: str, *words: str
) -> tuple[int | None, str, str]:
    """Returns the exit code and the output. The command's browser, `echo`, passes on the URL."""
    async with login(*words, browser="echo") as process:
        url = (await process.stdout.readline()).decode().strip()
        async with tab(chrome, url) as opened:
            await provider.sign_in(opened.page, user)
            await expect(opened.page.locator("body")).to_contain_text("You can close this page")
        out, err = await process.communicate()
    return process.returncode, out.decode(), err.decode()


def assert_signed_in(cluster: Cluster) -> None:
    with connect() as client:
        assert client.list_services() == ()
    assert cluster.sign_ins() == [(VERA, "deployer")]


async def test_a_person_signs_in_with_a_browser(chrome, cluster, provider, redirect) -> None:
    code, out, err = await in_browser(chrome, provider, "vera", *redirect)

    assert code == 0, err
    assert out.startswith(f"Signed in to demo as {VERA} (deployer in shop) until ")
    assert_signed_in(cluster)


async def test_without_a_browser_a_person_confirms_a_code(chrome, cluster, provider) -> None:
    async with login("-o", "json") as process:
        line = (await process.stderr.readline()).decode()
        told = re.match(r"Open (\S+) on any device, and confirm the code", line)
        assert told, line
        async with tab(chrome, told[1]) as opened:
            if not is_glewlwyd(provider):
                await opened.page.get_by_role("button", name="Continue").click()
            await provider.sign_in(opened.page, "vera")
            out, err = await process.communicate()

    assert (process.returncode, err) == (0, b"")
    assert json.loads(out)["name"] == VERA
    assert_signed_in(cluster)


async def test_a_person_without_groups_learns_why(chrome, cluster, provider, redirect) -> None:
    code, out, err = await in_browser(chrome, provider, "nina", "--explain", *redirect)

    assert (code, cluster.sign_ins()) == (1, [])
    assert '"nina@shop.example"' in out
    assert "the claim groups is missing" in err
