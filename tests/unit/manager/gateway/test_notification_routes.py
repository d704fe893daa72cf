"""Tests the notification settings and the test message over REST, and who may use them."""

from tests.harness import receivers
from tests.unit.manager.gateway.gateway_kit import Site


async def test_only_an_operator_changes_or_tests_a_receiver(site: Site) -> None:
    deployer = await site.token("ci", "deployer")
    settings = {"notifications": {"heartbeat_secret": "uptime"}}
    with receivers.http_receiver() as web:
        secret = {"value": web.url("http")}
        await site.ask("PUT", "/secrets/uptime", secret)
        patched = await site.ask("PATCH", "/cluster", settings)
        web.status = 503

        tested = await site.ask("POST", "/notifications/uptime/test")
        refused = [
            await site.ask(*call, authorization=deployer)
            for call in (
                ("PUT", "/secrets/uptime", {"value": web.url("http", "other")}),
                ("PATCH", "/cluster", {"notifications": {}}),
                ("POST", "/notifications/uptime/test", None),
            )
        ]

    assert patched.status == 200
    assert "cannot deliver to uptime: HTTP status 503" in str(tested.body)
    assert [each.status for each in refused] == [403, 403, 403]
