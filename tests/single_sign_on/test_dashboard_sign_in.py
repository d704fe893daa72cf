"""Signs in to the dashboard in Chromium, with each of two real providers."""

from collections.abc import AsyncIterator, Iterator
from urllib.parse import parse_qs, urlsplit

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Page, Route, expect

from tests.browser.browser import tab
from tests.browser.conftest import chrome  # noqa: F401 - a fixture
from tests.harness import identity_providers
from tests.harness.identity_providers import RealProvider
from tests.unit.manager.gateway.gateway_kit import PORT, Site, a_site
from tests.unit.manager.gateway.login_kit import configure
from tests.unit.manager.manager_kit import an_address

pytestmark = pytest.mark.asyncio(loop_scope="session")

OPERATORS = {"when": "'platform' in claims.groups", "role": "operator"}
VIEWERS = {"when": "'shop' in claims.groups", "role": "viewer"}
PIPELINES = {"name": "jobs", "issuer": "https://ci.example", "audience": "a", "rules": [VIEWERS]}


@pytest.fixture(scope="module", params=["oidc_provider", "glewlwyd"])
def provider(request: pytest.FixtureRequest) -> Iterator[RealProvider]:
    callback = f"https://{an_address()}:{PORT}/login/callback"
    with getattr(identity_providers, request.param)([callback]) as found:
        yield found


@pytest_asyncio.fixture(loop_scope="session")
async def site(provider: RealProvider) -> AsyncIterator[Site]:
    async with a_site() as found:
        await configure(found, provider.settings(OPERATORS, VIEWERS), PIPELINES)
        yield found


@pytest_asyncio.fixture(loop_scope="session")
async def page(chrome: Browser, site: Site) -> AsyncIterator[Page]:  # noqa: F811
    async with tab(chrome, f"{site.base}/nodes?sort=name") as opened:
        yield opened.page


async def sign_in(page: Page, provider: RealProvider, user: str) -> None:
    await page.get_by_role("button", name="Sign in with staff").click()
    await provider.sign_in(page, user)


def logins(site: Site) -> list[tuple[str, str]]:
    accesses = site.manager.context.store.state.accesses.values()
    return [(each.name, each.role.value) for each in accesses if each.login]


async def test_a_user_signs_in_and_returns_to_the_page(page: Page, provider, site) -> None:
    await expect(page.get_by_role("button")).to_have_text(["Sign in with staff", "Sign in"])

    await sign_in(page, provider, "vera")

    await expect(page.locator(".who .name")).to_have_text("staff:vera@shop.example")
    await expect(page.locator("h1")).to_have_text("Nodes")
    assert page.url == f"{site.base}/nodes?sort=name"
    assert logins(site) == [("staff:vera@shop.example", "viewer")]
    (cookie,) = await page.context.cookies(site.base)
    assert (cookie["name"], cookie["sameSite"], cookie["httpOnly"]) == (
        "__Host-warren",
        "Strict",
        True,
    )
    await page.reload()
    await expect(page.locator(".who .name")).to_be_visible()


async def test_removing_the_provider_signs_the_browser_out(page: Page, provider, site) -> None:
    await sign_in(page, provider, "anna")
    await expect(page.locator(".who .live")).to_have_text("live")

    await configure(site)

    await expect(page.locator(".sign-in").get_by_role("alert")).to_contain_text(
        "staff:anna@shop.example was revoked"
    )
    await expect(page.get_by_role("button")).to_have_text(["Sign in"])


async def test_a_denial_names_the_claim(page: Page, provider, site) -> None:
    await sign_in(page, provider, "nina")

    await expect(page.locator(".sign-in").get_by_role("alert")).to_contain_text(
        "no rule of provider staff admits staff:nina@shop.example; rule 1 cannot be evaluated: the "
        "claim groups is missing"
    )
    assert logins(site) == []


@pytest.mark.parametrize(
    ("parameter", "message"),
    [
        ("state", "This sign-in was not started in this tab"),
        ("nonce", "the token's nonce belongs to another key or another sign-in"),
        ("code_challenge", "provider staff refused the authorization code"),
    ],
)
async def test_the_answer_to_another_request_is_refused(
    page: Page, provider, site, parameter: str, message: str
) -> None:
    async def alter(route: Route) -> None:
        url = route.request.url
        (value,) = parse_qs(urlsplit(url).query)[parameter]
        await route.fulfill(status=302, headers={"location": url.replace(value, "A" * 43)})

    await page.route(lambda url: url.startswith(provider.issuer), alter, times=1)

    await sign_in(page, provider, "vera")

    await expect(page.locator(".sign-in").get_by_role("alert")).to_contain_text(message)
    assert logins(site) == []


async def test_the_error_of_a_provider_is_shown_as_text(page: Page, provider, site) -> None:
    async def refuse(route: Route) -> None:
        (state,) = parse_qs(urlsplit(route.request.url).query)["state"]
        back = f"{site.base}/login/callback?state={state}&error=<b>no</b>"
        await route.fulfill(status=302, headers={"location": back})

    await page.route(lambda url: url.startswith(provider.issuer), refuse, times=1)

    await page.get_by_role("button", name="Sign in with staff").click()

    await expect(page.locator(".sign-in").get_by_role("alert")).to_have_text(
        "Provider staff refused the sign-in: <b>no</b>."
    )
