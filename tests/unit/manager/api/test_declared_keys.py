"""Tests that keys which an owner deletes from its files are reported, and reset on request."""

import pytest
from warren.model.errors import FailedPrecondition, InvalidInput

from tests.unit.manager.declaration_kit import apply
from tests.unit.manager.manager_kit import a_kit

BARE = {
    "services": {"front": {"image": "shop:1"}, "report": {"image": "shop:1", "mode": "job"}},
    "routes": {"www": {"host": "www.example", "tls": "off", "redirect": "http://shop.example"}},
    "configs": {"app": {"content": "a"}},
    "owner": "shop",
}
PUBLIC = {
    "env": {"DEBUG": "1"},
    "ports": [{"target": 8080, "published": 8081}],
    "routes": [{"host": "shop.example", "tls": "off"}],
    "replicas": 1,
}
FULL = {
    "services": {
        "front": {**BARE["services"]["front"], **PUBLIC},
        "report": {**BARE["services"]["report"], "job": {"schedule": "0 3 * * *"}},
    },
    "routes": {"www": {**BARE["routes"]["www"], "allow": ["192.0.2.0/24"]}},
    "configs": {"app": {"content": "a", "labels": {"a": "b"}}},
    "owner": "shop",
}
DROPPED = {
    "service front": {"env", "ports", "routes"},
    "service report": {"job"},
    "route www": {"allow"},
    "config app": {"labels"},
}


def undeclared(applied):
    return {str(each.object): set(each.keys) for each in applied.undeclared_keys}


async def test_dropped_keys_keep_their_values_and_are_named_by_every_apply():
    async with a_kit() as kit:
        await apply(kit, **FULL)
        spec = kit.state.services["front"].spec

        answers = [
            await apply(kit, **BARE, prune=True, dry_run=dry) for dry in (True, False, False)
        ]

        assert [undeclared(each) for each in answers] == [DROPPED] * 3
        assert [each.changed for each in answers] == [False] * 3
        assert kit.state.services["front"].spec == spec


async def test_prune_keys_resets_them_and_nothing_that_the_owner_never_declared():
    async with a_kit() as kit:
        await apply(kit, **FULL)
        await apply(kit, services={"front": {"labels": {"by": "hand"}}})
        await apply(kit, **BARE)

        planned = await apply(kit, **BARE, prune_keys=True, dry_run=True)
        first, second = [await apply(kit, **BARE, prune_keys=True) for _ in range(2)]

        front = kit.state.services["front"].spec
        assert (front.env, front.ports, front.routes, front.labels) == ({}, (), (), {"by": "hand"})
        assert kit.state.services["report"].spec.job.schedule == ""
        assert kit.state.routes["www"].spec.allow == ()
        assert kit.state.configs["app"].spec.labels == {}
        assert planned.services[0].changes == first.services[0].changes
        assert (first.changed, second.changed, undeclared(first)) == (True, False, {})


async def test_forgotten_keys_are_neither_named_nor_reset_later():
    async with a_kit() as kit:
        await apply(kit, **FULL)

        forgotten = await apply(kit, **BARE, forget_keys=True)
        later = await apply(kit, **BARE, prune_keys=True)

        assert (forgotten.changed, later.changed, undeclared(later)) == (False, False, {})


async def test_a_service_that_is_only_named_drops_no_key():
    async with a_kit() as kit:
        await apply(kit, **FULL)

        named = await apply(kit, services={"front": {}}, owner="shop", prune_keys=True)

        assert not named.changed
        assert undeclared(await apply(kit, **BARE)) == DROPPED


async def test_the_first_apply_after_an_upgrade_records_the_keys_and_reports_no_change():
    async with a_kit() as kit:
        kit.log.known_version = 5
        await apply(kit, **FULL)
        with pytest.raises(FailedPrecondition, match="not all managers have been upgraded yet"):
            await apply(kit, **BARE, prune_keys=True)
        kit.log.known_version, audit = 6, kit.state.audit

        recorded = await apply(kit, **FULL)
        index = kit.state.index
        await apply(kit, **FULL)

        assert (recorded.changed, kit.state.audit, kit.state.index) == (False, audit, index)
        assert undeclared(await apply(kit, **BARE)) == DROPPED


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"prune_keys": True}, "owner: is required with prune_keys"),
        ({"owner": "shop", "prune_keys": True, "forget_keys": True}, "cannot be combined"),
    ],
)
async def test_contradicting_options_are_rejected(options, message):
    async with a_kit() as kit:
        with pytest.raises(InvalidInput, match=message):
            await apply(kit, configs=BARE["configs"], **options)
