"""Builds an in-memory cluster that runs the Compose application in `files/compose.yaml`."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from warren.compose.converting import projects
from warren.compose.reading import loader

from tests.browser.hosts import hosts
from tests.browser.resources_scene import wait_state
from tests.browser.scenes import change, until
from tests.harness.certificate_files import a_bundle, a_leaf, a_pair
from tests.unit.manager.gateway.gateway_kit import Site, a_site

SERVICES = ("shop-cache", "shop-db", "shop-mail", "shop-web", "shop-worker")


@asynccontextmanager
async def a_compose_scene(words: str = "") -> AsyncIterator[Site]:
    """Yields three nodes with the stack `shop`, whose log lines contain `words`.

    Only `shop.example` has a certificate, because the cluster has no ACME account.
    """
    loaded = loader.load(directory=Path(__file__).parent / "files")
    project = projects.convert(loaded, keeps_image_volumes=True)
    ca = a_pair("Shop-CA")
    certificate = a_bundle(a_leaf(issuer=ca, options="-days 90"), ca).decode()
    async with a_site() as site, hosts(site.manager, 2, words):
        await change(site, "PATCH", "/nodes/m1", {"edge": True})
        await change(site, "PUT", "/secrets/shop-tls", {"value": certificate})
        declaration = {"owner": project.name, **project.sections_with_defaults}
        await change(site, "POST", "/declaration", declaration)
        await until(site, *SERVICES)
        await wait_state(site, lambda state: any(e.facts for e in state.certificates.values()))
        yield site
