"""Tests authorization on a manager whose state may be stale."""

from dataclasses import replace

import pytest
from warren.api.methods import BY_NAME, MANAGER, VIEWER, WORKER, control
from warren.manager.authorization import ApiCaller
from warren.manager.rpc.authorizer import Authorizer
from warren.model.errors import PermissionDenied
from warren.state.cluster import ClusterState
from warren.store.store import Store
from warren.testing.builders import a_node

from tests.unit.manager.manager_kit import BOTH, M1, a_cluster_state, a_kit

GET_MEMBER = BY_NAME["Managers", "GetMember"]
UNLOCK_MEMBER = BY_NAME["Managers", "UnlockMember"]
JOINED = ApiCaller(name="m2", roles=frozenset({MANAGER, WORKER}))


@pytest.fixture
def news(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulates a manager that, unlike the others, has not yet applied the join of m2."""

    async def barrier(self: Store) -> ClusterState:
        return a_cluster_state(nodes=[M1, a_node("m2", roles=BOTH)])

    monkeypatch.setattr(Store, "barrier", barrier)


@pytest.mark.usefixtures("news")
async def test_a_node_that_just_joined_is_authorized() -> None:
    async with a_kit() as kit:
        assert await Authorizer(kit.context).authorize(GET_MEMBER, JOINED) == JOINED


async def test_a_removed_node_is_rejected_and_logged(caplog: pytest.LogCaptureFixture) -> None:
    async with a_kit() as kit:
        with pytest.raises(PermissionDenied) as refused:
            await Authorizer(kit.context).authorize(GET_MEMBER, replace(JOINED, origin="job 7"))

    message = "m2 is not a node of this cluster: it was removed"
    assert str(refused.value) == message
    assert caplog.messages == [f"rejected GetMember from m2 (job 7): {message}"]


async def test_an_unauthorized_user_is_logged_with_the_address(
    caplog: pytest.LogCaptureFixture,
) -> None:
    vera = ApiCaller(name="vera", roles=frozenset({VIEWER}))
    async with a_kit() as kit:
        with pytest.raises(PermissionDenied):
            Authorizer(kit.context).precheck(control("DeleteService"), vera, "192.0.2.9")

    assert caplog.messages == [
        "rejected DeleteService from vera at 192.0.2.9: "
        "DeleteService requires the role deployer, manager or operator, but vera is viewer"
    ]


async def test_a_manager_without_state_relies_on_the_certificate() -> None:
    """The other managers already call it while it is joining."""
    async with a_kit(ClusterState()) as kit:
        assert await Authorizer(kit.context).authorize(UNLOCK_MEMBER, JOINED) == JOINED
