"""Enables the gateway of the five-host cluster, deploys an application, and opens browser tabs."""

import json
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from datetime import timedelta
from pathlib import Path

import pytest
from playwright.async_api import Browser, expect
from warren.client import contexts
from warren.client.client import connect
from warren.model.accesses import AccessRole

from tests.browser.browser import Tab, tab
from tests.browser.conftest import HOSTILE, chrome  # noqa: F401
from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.terraform.gateway import PORT, Gateway

Dashboard = Callable[..., AbstractAsyncContextManager[Tab]]


@pytest.fixture(scope="session")
def gateway(
    addresses: dict[str, str], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Gateway]:
    """Yields the gateways. They stay enabled, because the stage removes the cluster."""
    ca = tmp_path_factory.mktemp("gateway") / "ca.pem"
    ca.write_text(contexts.load(FLEET).ca_cert)
    with connect(context=FLEET) as client:
        yield Gateway.enable(client, [addresses[name] for name in ("m1", "m2", "m3")], ca)


@pytest.fixture(scope="session")
def shop(gateway: Gateway, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Deploys shop.yml with the owner `shop-playbook`, and runs its job, which fails."""
    image = run("examples/hello/build.sh", REGISTRY, "1").stdout.strip()
    text = (Path(__file__).parent / "files/shop.yml").read_text()
    path = tmp_path_factory.mktemp("shop") / "shop.yml"
    path.write_text(text.replace("IMAGE", image).replace("MARKUP", json.dumps(HOSTILE)))
    run("warren", "--context", FLEET, "apply", "-f", str(path), "--owner", "shop-playbook")
    gateway.ask("POST", "/services/shop-report/run", {"key": "once"})
    failed = "/services/shop-report/runs?state=failed"
    wait_until(lambda: gateway.ask("GET", failed)["total"], seconds=60)


@pytest.fixture
def dashboard(chrome: Browser, gateway: Gateway, shop: None) -> Dashboard:  # noqa: F811
    """Returns a function that signs in and opens a path: `dashboard("viewer", "/nodes")`.

    The user is named after the role. `page.goto` accepts paths.
    """

    @asynccontextmanager
    async def open_tab(
        role: str = "operator", path: str = "/", *, manager: int = 0, phone: bool = False
    ) -> AsyncIterator[Tab]:
        valid = timedelta(hours=1)
        token = gateway.client.create_token(f"the-{role}", role=AccessRole(role), valid=valid)
        url = f"https://{gateway.addresses[manager]}:{PORT}{path}"
        async with tab(chrome, url, phone=phone) as opened:
            await opened.page.get_by_label("Token").fill(token.text)
            opened.complaints.clear()  # The request for the session failed with 401.
            await opened.page.get_by_role("button", name="Sign in").click()
            await expect(opened.page.locator("header .name")).to_have_text(f"the-{role}")
            yield opened

    return open_tab
