"""Tests that REST responses warn about a change of mounts that leaves data behind."""

from tests.unit.manager.gateway.gateway_kit import Site


async def test_the_plan_and_the_result_have_the_warning(site: Site) -> None:
    bind = {"type": "bind", "source": "/srv", "target": "/data"}
    await site.ask("PUT", "/volumes/data", {})
    await site.ask("PUT", "/services/db", {"image": "db:1", "mounts": [bind]})
    change = {"mounts": [{"source": "data", "target": "/data"}]}

    planned = await site.ask("PATCH", "/services/db?dry_run=true", change)
    changed = await site.ask("PATCH", "/services/db", change)

    warning = (
        "db: the data in the host path /srv is left behind, and /data starts empty on volume data. "
        "Warren does not copy files between mounts"
    )
    assert planned.body["warnings"] == changed.body["warnings"] == [warning]
