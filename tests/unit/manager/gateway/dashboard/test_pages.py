"""Tests how the dashboard's files are served. `make dashboard` tests the page in a browser."""

import asyncio
import re

import pytest
import requests
from warren.manager import rate_limit
from warren.manager.gateway.dashboard import pages
from warren.manager.gateway.dashboard.views import VIEWS
from warren.testing.builders import a_spec

from tests.unit.manager.gateway.gateway_kit import Site, a_site

FIRST_VIEW_MAX = 60_000
"""The maximum compressed size of a view's files, in bytes. The budget for a first view, including
its API responses, is 150 KB.
"""


def get(site: Site, path: str, **headers: str) -> requests.Response:
    """Sends a GET request as a browser that is not signed in."""
    with requests.Session() as session:
        session.trust_env = False
        sent = {name.replace("_", "-"): value for name, value in headers.items()}
        return session.get(site.base + path, headers=sent, verify=site.ca, timeout=30)


@pytest.mark.parametrize("path", ["/", "/services/web/rollout", "/logs?service=web"])
async def test_each_view_has_a_shareable_url(path: str) -> None:
    async with a_site() as site:
        answer = await asyncio.to_thread(get, site, path)

        assert answer.status_code == 200
        assert answer.headers["content-type"] == "text/html; charset=utf-8"
        assert "script-src 'self'" in answer.headers["content-security-policy"]


async def test_files_are_cached_by_browsers_until_they_change() -> None:
    async with a_site() as site:
        page = await asyncio.to_thread(get, site, "/")
        again = await asyncio.to_thread(get, site, "/", if_none_match=page.headers["etag"])
        found = re.findall(r'"(/assets/[^"]+)"', page.text)
        assets = [await asyncio.to_thread(get, site, path) for path in found]
        of_earlier_release = await asyncio.to_thread(get, site, "/assets/0123/app.js")

        assert (again.status_code, again.content) == (304, b"")
        assert {"app.js", "overview.js", "preact.js"} < {path.rpartition("/")[2] for path in found}
        assert {each.status_code for each in assets} == {200}
        assert {each.headers["cache-control"] for each in assets} == {pages.CACHE_FOREVER}
        assert {each.headers["content-encoding"] for each in assets} == {"gzip"}
        assert of_earlier_release.headers["cache-control"] == pages.REVALIDATE


async def test_ten_first_visits_from_one_address_fit_into_the_rate_limit(monkeypatch) -> None:
    monkeypatch.setattr(rate_limit, "PER_SECOND", 0.001)
    largest = max((view.module for view in VIEWS), key=lambda each: len(pages.modules_of(each)))
    assets = re.findall(r'"(/assets/[^"]+)"', pages.page(largest).data.decode())
    visit = ["/", *assets, "/api/v1/session", "/api/v1/login"]

    async with a_site() as site:
        answers = [await asyncio.to_thread(get, site, path) for path in visit * 10]

    assert {each.status_code for each in answers} == {200, 401}


async def test_requests_for_files_are_limited_too(monkeypatch) -> None:
    monkeypatch.setattr(rate_limit, "BURST", 1)
    monkeypatch.setattr(rate_limit, "PER_SECOND", 0.001)

    async with a_site() as site:
        answers = [await asyncio.to_thread(get, site, "/assets/0/app.js") for _ in range(12)]

    assert (answers[0].status_code, answers[-1].status_code) == (200, 429)


def test_every_view_is_small_when_it_is_the_first() -> None:
    for view in VIEWS:
        assets = map(pages.asset, (pages.STYLES, *pages.modules_of(view.module)))
        size = sum(len(file.gzipped) for file in (pages.page(view.module), *assets))

        assert size < FIRST_VIEW_MAX, view.path


def test_every_imported_name_is_exported() -> None:
    wanted = {(view.module, view.component) for view in VIEWS}
    for path in pages.FILES.glob("*.js"):
        for names, module in re.findall(r'import \{([^}]+)\} from "\./(.+?)"', path.read_text()):
            wanted |= {(module, name.split()[0]) for name in names.strip(", \n").split(",")}

    for module, name in wanted:
        exported = rf"export (async )?(function\*?|const|class) {name}\b| as {name}[,}}]"
        assert re.search(exported, pages.asset(module).data.decode()), (module, name)


def test_the_page_loads_nothing_from_elsewhere_and_sets_no_markup() -> None:
    for name in pages.asset_names():
        text = pages.asset(name).data.decode().replace("http://www.w3.org/", "")
        if name != "preact.js":
            assert not re.search(r"https?://|innerHTML|outerHTML|insertAdjacent|eval\(", text), name


async def test_the_session_lists_the_methods_that_the_role_may_call() -> None:
    async with a_site() as site:
        token = await site.token("ci", "deployer")

        allowed = (await site.ask("GET", "/session", authorization=token)).body["methods"]

        assert "ApplyService" in allowed
        assert "ApplyNode" not in allowed


async def test_past_events_are_returned_newest_first_to_authorized_callers() -> None:
    async with a_site() as site:
        for name in ("web", "shop"):
            await site.apply(a_spec(name))

        every = await site.ask("GET", "/past-events")
        one = await site.ask("GET", "/past-events?service=web&search=created&limit=1")
        nobody = await site.ask("GET", "/past-events", authorization="")

        indexes = [each["index"] for each in every.body["items"]]
        assert indexes == sorted(indexes, reverse=True)
        assert [each["service"] for each in one.body["items"]] == ["web"]
        assert one.body["total"] == 1
        assert nobody.status == 401
