"""Tests GET /api/v1/security-check."""

from tests.unit.manager.gateway.gateway_kit import Site


async def test_a_viewer_gets_the_report_and_others_do_not(site: Site) -> None:
    await site.ask("PUT", "/services/db", {"image": "db:1", "env": {"DB_PASSWORD": "hunter2"}})
    viewer, backup = await site.token("vera", "viewer"), await site.token("bea", "backup")

    report = await site.ask("GET", "/security-check", authorization=viewer)
    refused = [
        await site.ask("GET", "/security-check", authorization=backup),
        await site.ask("GET", "/security-check", authorization=""),
        await site.ask("GET", "/security-check?fail_on=severe"),
    ]

    first = report.body["findings"][0]
    assert (report.body["result"], first["check"], first["object"]) == (
        "failed",
        "SVC-04",
        "service db",
    )
    assert "hunter2" not in str(report.body)
    assert [each.status for each in refused] == [403, 401, 400]
