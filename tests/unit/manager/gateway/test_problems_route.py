"""Tests GET /api/v1/problems."""

import asyncio
from typing import Any

import pytest
from warren.core.problems import report
from warren.testing.builders import a_spec

from tests.unit.manager.gateway.gateway_kit import Site


async def test_viewers_get_a_page_with_unfiltered_counts_and_backup_users_get_nothing(
    site: Site,
) -> None:
    viewer, backup = await site.token(), await site.token("bob", "backup")
    await site.ask("GET", "/problems")
    for name in ("api", "web"):
        await site.apply(a_spec(name))

    page = await site.ask("GET", "/problems?kind=service&offset=1", authorization=viewer)
    refused = [await site.ask("GET", "/problems", authorization=each) for each in (backup, "")]

    assert [(each["kind"], each["name"]) for each in page.body["items"]] == [("service", "web")]
    assert (page.body["total"], page.body["kinds"]) == (2, {"node": 1, "service": 2})
    assert sum(page.body["severities"].values()) == 3
    assert [each.status for each in refused] == [403, 401]


async def test_a_lost_quorum_is_the_first_problem_at_once(site: Site) -> None:
    await site.ask("GET", "/problems")
    site.manager.log.follow(None)

    first = (await site.ask("GET", "/problems")).body["items"][0]

    assert (first["severity"], first["kind"]) == ("critical", "cluster")
    assert first["message"].startswith("changes are not possible: no leader")


async def test_requests_for_the_same_state_share_one_computation(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    indexes: list[int] = []

    def find(state: Any, *_: object) -> tuple[()]:
        indexes.append(state.index)
        return ()

    monkeypatch.setattr(report, "find", find)
    monkeypatch.setattr("warren.manager.gateway.problems.MAX_AGE", 3600)

    await asyncio.gather(*(site.ask("GET", "/problems") for _ in range(4)))

    assert indexes
    assert len(indexes) == len(set(indexes))
