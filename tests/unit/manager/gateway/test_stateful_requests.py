"""Tests a stateful service through the REST API."""

from tests.harness import documented
from tests.unit.manager.gateway.gateway_kit import a_site


async def test_the_guides_service_is_planned_stored_and_then_unchanged() -> None:
    (etcd,) = documented.services_in("storage/stateful-services.md")
    async with a_site() as site:
        tried = await site.ask("PUT", "/services/etcd?dry_run=true", etcd)
        created = await site.ask("PUT", "/services/etcd", etcd)
        again = await site.ask("PUT", "/services/etcd", etcd)

    assert tried.body["plan"][:3] == [f"volume etcd-data-{slot}  create" for slot in (1, 2, 3)]
    assert (created.body["changed"], again.body["changed"]) == (True, False)
