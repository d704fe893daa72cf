"""Tests the REST routes of peerings, and that a peer's certificate opens none."""

from datetime import UTC, datetime
from pathlib import Path

from warren.manager.api.certificates import user_ca
from warren.manager.context import cluster_of
from warren.pki import certificates

from tests.unit.manager.gateway.gateway_kit import Site


async def test_a_peering_is_invited_paused_and_removed(site: Site) -> None:
    (node,) = site.manager.context.store.state.managers()
    await site.ask("PATCH", f"/nodes/{node.spec.name}", {"border": True})

    options = {"expires_in": "10m", "manager_addresses": ["127.0.0.1"]}
    invited = await site.ask("POST", "/peerings/east/invite", options)
    cut = await site.ask("POST", "/peerings/me/accept", {"token": invited.body["token"][:-1]})
    paused = await site.ask("POST", "/peerings/east/pause")
    listed = await site.ask("GET", "/peerings")
    removed = await site.ask("DELETE", "/peerings/east")
    missing = await site.ask("GET", "/peerings/east")

    assert "is truncated" in cut.body["message"]
    assert [paused.body[key]["state"] for key in ("before", "after")] == ["pending", "paused"]
    assert listed.body["items"] == [paused.body["after"]]
    assert (removed.body["changed"], missing.status) == (True, 404)


async def test_the_certificate_of_a_peer_is_refused(site: Site, tmp_path: Path) -> None:
    ca, key = user_ca(cluster_of(site.manager.context.store.state)), certificates.new_key()
    request, now = certificates.signing_request(key, "east"), datetime.now(UTC)
    signed = certificates.sign_peer(ca, request, name="east", access_id="id", now=now)
    (file := tmp_path / "peer.pem").write_text(key + signed)

    response = await site.ask("GET", "/session", certificate=str(file), authorization="")

    assert (response.status, "of a peer cluster" in response.body["message"]) == (401, True)
