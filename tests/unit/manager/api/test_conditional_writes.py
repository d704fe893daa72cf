"""Tests that the conditions of a write hold under concurrency, and that they grant no permission.

`gateway/test_conditional_requests.py` tests them for each kind of object.
"""

import asyncio

import pytest
from warren.api import convert, warren_pb2
from warren.manager.authorization import ROOT, ApiCaller
from warren.manager.handlers import api_handlers
from warren.manager.workers.sessions import Sessions
from warren.model.errors import AlreadyExists, FailedPrecondition, InvalidInput, PermissionDenied
from warren.model.secrets import ConfigSpec

from tests.unit.manager.api.test_call_costs import caller_of
from tests.unit.manager.api.test_concurrent_claims import delay_commits
from tests.unit.manager.manager_kit import a_kit

SPEC = convert.to_message(ConfigSpec(name="motd"))


def put(kit, value, **conditions):
    request = warren_pb2.ApplyConfigRequest(spec=SPEC, value=value).SerializeToString()
    return write(kit, ROOT, method="ApplyConfig", request=request, **conditions)


def write(kit, caller, **fields):
    handler = api_handlers(kit.context, Sessions())["/warren.v1.Control/ConditionalWrite"]
    return handler.unary(handler.request(**fields), caller)


async def test_one_of_two_concurrent_creations_succeeds(monkeypatch):
    async with a_kit() as kit:
        delay_commits(kit, monkeypatch)

        writes = (put(kit, value, create_only=True) for value in (b"one", b"two"))
        _, second = await asyncio.gather(*writes, return_exceptions=True)

        assert isinstance(second, AlreadyExists)
        assert kit.state.configs["motd"].newest.data == b"one"


async def test_one_of_two_concurrent_adoptions_succeeds(monkeypatch):
    async with a_kit() as kit:
        await put(kit, b"one")
        delay_commits(kit, monkeypatch)

        writes = (put(kit, b"one", owner=owner) for owner in ("tofu", "site"))
        _, second = await asyncio.gather(*writes, return_exceptions=True)

        assert isinstance(second, FailedPrecondition)
        assert kit.state.configs["motd"].provenance.owner == "tofu"


async def test_a_removal_spares_what_another_owner_creates_in_the_meantime(monkeypatch):
    async with a_kit() as kit:
        await put(kit, b"one", owner="tofu")
        call, propose = caller_of(kit), kit.log.propose

        async def after_a_replacement(*args, **kwargs):
            monkeypatch.setattr(kit.log, "propose", propose)
            await call("DeleteConfig", name="motd")
            await put(kit, b"two", owner="site")
            return await propose(*args, **kwargs)

        monkeypatch.setattr(kit.log, "propose", after_a_replacement)
        request = warren_pb2.DeleteConfigRequest(name="motd").SerializeToString()

        with pytest.raises(FailedPrecondition, match="is owned by site"):
            await write(kit, ROOT, method="DeleteConfig", request=request, owner="tofu")

        assert "motd" in kit.state.configs


@pytest.mark.parametrize(
    ("method", "error"),
    [("DeleteAdmissionPolicy", PermissionDenied), ("DeleteNode", InvalidInput)],
)
async def test_a_deployer_cannot_reach_other_methods_through_conditions(method, error):
    deployer = ApiCaller(name="ci", roles=frozenset({"deployer"}))
    async with a_kit() as kit:
        with pytest.raises(error):
            await write(kit, deployer, method=method)
