"""Tests rankings through the API: their checks, their rate limit and their audit entries."""

import asyncio
import json
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api import rankings
from warren.manager.api.rankings import RankingsApi
from warren.manager.authorization import ROOT, ApiCaller
from warren.model.errors import Conflict, FailedPrecondition, InvalidInput
from warren.model.leases import LeaseClaim
from warren.model.rankings import NODES_MAX, RANKINGS_MAX, RankingApplied, RankingSpec
from warren.model.views import Change
from warren.testing.builders import a_ranking

from tests.unit.core.rollout_kit import NODES
from tests.unit.manager.manager_kit import a_cluster_state, a_kit

POWER = RankingSpec(name="power", scores={"w1": 90}, exclude={"w2": "hot"})
STATE = a_cluster_state(nodes=NODES)
SECOND = timedelta(seconds=1)


async def write(
    api: RankingsApi, spec: RankingSpec = POWER, caller: ApiCaller = ROOT, **options: Any
) -> RankingApplied:
    request = warren_pb2.ApplyRankingRequest(
        spec=convert.to_message(spec), fields=("scores", "exclude", "valid"), **options
    )
    return convert.from_message(await api.apply_ranking(request, caller), RankingApplied)


async def test_an_equal_write_renews_the_ranking_without_changing_it() -> None:
    async with a_kit(STATE) as kit:
        api = RankingsApi(kit.context)
        created = await write(api)
        later = kit.clock.advance(SECOND)
        await write(api, dry_run=True)
        after_dry_run = kit.state.rankings["power"].written_at

        renewed = await write(api, expected_version=created.version)

        assert (created.changed, renewed.changed, renewed.changes) == (True, False, ())
        assert renewed.version == created.version == kit.state.rankings["power"].version
        assert after_dry_run == created.view.written_at
        assert renewed.view.expires_at == kit.state.rankings["power"].expires_at
        assert renewed.view.expires_at == later + POWER.valid


async def test_renewing_an_expired_ranking_is_a_change() -> None:
    async with a_kit(replace(STATE, rankings={"power": a_ranking(expired=True)})) as kit:
        kit.clock.advance(SECOND)
        applied = await write(RankingsApi(kit.context), RankingSpec(name="power"))

    assert applied.changed
    assert applied.changes == (Change(path="expired", before="true", after="false"),)


async def test_writes_wait_for_their_turn_until_too_many_do(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    real_sleep, times = asyncio.sleep, []
    async with a_kit(STATE) as kit:

        async def sleep(seconds: float) -> None:
            await real_sleep(0)
            if seconds > 0:
                kit.clock.advance(timedelta(seconds=seconds))

        api = RankingsApi(kit.context)
        first = await write(api)
        monkeypatch.setattr(asyncio, "sleep", sleep)
        specs = [replace(POWER, scores={"w1": n}) for n in range(rankings.WAITING_MAX + 1)]

        *written, refused = await asyncio.gather(
            *(write(api, spec) for spec in specs), return_exceptions=True
        )

    for each in written:
        assert isinstance(each, RankingApplied)
        times.append((each.view.written_at - first.view.written_at).total_seconds())
    assert times == [1, 2, 3, 4, 5]
    assert isinstance(refused, FailedPrecondition)
    assert "can be written once a second" in str(refused)


async def test_only_the_first_write_of_each_user_in_turn_is_audited() -> None:
    entries = {}
    async with a_kit(STATE) as kit:
        api = RankingsApi(kit.context)
        for score, user in enumerate(("anna", "anna", "anna", "bert", "bert")):
            kit.clock.advance(SECOND)
            await write(api, replace(POWER, scores={"w1": score}), replace(ROOT, name=user))
            assert kit.state.audit is not None
            entries[kit.state.audit.number] = json.loads(kit.state.audit.line)

    assert [(each["by"], each["changes"]) for each in entries.values()] == [
        ("anna", [{"object": "ranking power", "did": "created"}]),
        ("bert", [{"object": "ranking power", "did": "changed"}]),
    ]


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"name": "Power"}, "Power.name: "),
        ({"valid": timedelta()}, "power.valid: must be between 2s and 30d"),
        ({"valid": timedelta(days=31)}, "power.valid: must be between 2s and 30d"),
        ({"scores": {"w1": float("nan")}}, "power.scores.w1: nan is not a number between"),
        ({"scores": {"w1": float("-inf")}}, "power.scores.w1: -inf is not a number between"),
        ({"scores": {"": 1}}, "power.scores: must not be empty"),
        ({"exclude": {"w1": "a\nb"}}, "power.exclude.w1: 'a\\nb' is not one line"),
        ({"exclude": {"w1": "ü" * 51}}, "power.exclude.w1: is 102 bytes long"),
        ({"scores": {f"w{n}": 1 for n in range(NODES_MAX + 1)}}, "power.scores: lists 2001 nodes"),
    ],
)
async def test_a_bad_value_is_refused_by_its_path(values: dict[str, Any], message: str) -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(InvalidInput) as caught:
            await write(RankingsApi(kit.context), replace(POWER, **values))

        assert str(caught.value).startswith(message)
        assert not kit.state.rankings


async def test_the_largest_ranking_fits_into_the_log() -> None:
    names = [f"{number:063}" for number in range(NODES_MAX)]
    spec = replace(POWER, scores=dict.fromkeys(names, 0.1), exclude=dict.fromkeys(names, "x" * 100))
    async with a_kit(STATE) as kit:
        applied = await write(RankingsApi(kit.context), spec)

    assert applied.warnings[0].endswith(" and 1995 more")


async def test_unknown_nodes_and_excluding_all_nodes_are_warnings() -> None:
    spec = replace(POWER, scores={"W1": 1}, exclude={"w1": "", "w2": "", "w3": "", "w9": ""})
    async with a_kit(STATE) as kit:
        applied = await write(RankingsApi(kit.context), spec)

    assert applied.warnings == (
        "ranking power lists unknown nodes: W1 and w9",
        "ranking power excludes every worker, so new tasks that follow it wait",
    )


async def test_the_number_of_rankings_is_limited() -> None:
    full = {f"r{number}": a_ranking(f"r{number}") for number in range(RANKINGS_MAX)}
    async with a_kit(replace(STATE, rankings=full)) as kit:
        kit.clock.advance(SECOND)
        await write(RankingsApi(kit.context), replace(POWER, name="r1"))

        with pytest.raises(FailedPrecondition, match="the limit is 100 rankings"):
            await write(RankingsApi(kit.context))


async def test_a_stale_writer_and_an_older_manager_stop_a_write() -> None:
    async with a_kit(replace(STATE, rankings={"power": a_ranking()})) as kit:
        api = RankingsApi(kit.context)
        kit.clock.advance(SECOND)

        with pytest.raises(Conflict):
            await write(api, expected_version=7)
        with pytest.raises(FailedPrecondition, match="no longer held"):
            await write(api, lease=convert.to_message(LeaseClaim(name="ranking-power", token=1)))
        kit.log.known_version = 5
        with pytest.raises(FailedPrecondition, match="not all managers have been upgraded yet"):
            await write(api, dry_run=True)

        assert kit.state.rankings == {"power": a_ranking()}
