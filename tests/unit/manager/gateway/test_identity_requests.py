"""Tests the identity CA through the REST API."""

from datetime import UTC, datetime

from warren.core.cluster import identity_rotation
from warren.pki import identity_certificates

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_the_ca_is_shown_without_its_key_and_rotated() -> None:
    now = datetime.now(UTC)
    ca = identity_certificates.create_ca("c1", now)
    async with a_site() as site:
        await site.manager.context.store.commit(
            identity_rotation.create(ca.certificate, ca.key, now)
        )

        tried = await site.ask("POST", "/identity-ca/rotate?dry_run=true")
        shown = await site.ask("GET", "/identity-ca")
        started = await site.ask("POST", "/identity-ca/rotate?overlap=1d")
        rotating = await site.ask("GET", "/identity-ca")
        listed = await site.ask("GET", "/identities")

    assert tried.body == started.body == {"changed": True}
    assert (shown.body["certificates"], shown.body["rotation"]) == (ca.certificate, None)
    assert rotating.body["rotation"]["phase"] == "trust"
    assert "PRIVATE" not in str(rotating.body)
    assert listed.body == {"items": [], "total": 0}
