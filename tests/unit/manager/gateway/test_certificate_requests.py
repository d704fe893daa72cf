"""Tests `GET /certificates`."""

from tests.harness.certificate_files import HOST, a_bundle, a_leaf, a_pair
from tests.unit.manager.gateway.gateway_kit import a_site


async def test_a_certificate_is_listed_with_its_issuer_and_without_its_key() -> None:
    ca = a_pair("Shop-CA")
    # The issuer's own certificate comes first, and must not be taken for the leaf.
    value = a_pair("Other-CA").certificate + a_bundle(a_leaf(issuer=ca, options="-days 90"), ca)
    route = {"host": HOST, "redirect": "https://www.example", "tls_secret": "shop-tls"}
    async with a_site() as site:
        store = site.manager.context.store
        await site.ask("PUT", "/secrets/shop-tls", {"value": value.decode()})
        assert (await site.ask("PUT", "/routes/shop", route)).status == 200
        while not any(each.facts for each in store.state.certificates.values()):
            await store.changes.wait_newer(store.changes.count)

        (found,) = (await site.ask("GET", f"/certificates?search={HOST}")).body["items"]
        by_route = (await site.ask("GET", "/certificates?search=routes.shop")).body["items"]

    assert (found["issuer"], found["from"], found["expiring"]) == ("CN=Shop-CA", "", False)
    assert (found["challenge"], by_route) == ("", [found])
    assert "BEGIN" not in str(found)
