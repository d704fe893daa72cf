"""Tests what a manager forwards, and the metadata that it sends with a response."""

from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import AsyncMock, Mock

import pytest
from warren.api import methods, status, warren_pb2
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ApiCaller
from warren.manager.rpc.forwarding import Forwarder
from warren.manager.rpc.router import Router, RpcHandler
from warren.model.errors import FailedPrecondition

from tests.unit.manager.manager_kit import Kit, a_kit

LIST = methods.control("ListServices")


async def response_metadata(kit: Kit) -> dict[str, str]:
    """Returns the metadata that root on the Unix socket receives with a response."""
    forwarder = Mock(spec=Forwarder, call=AsyncMock(return_value=b""))
    route = RpcHandler(
        request=warren_pb2.ListServicesRequest,
        method=LIST,
        unary=ServicesApi(kit.context).list_services,
    )
    router = Router(kit.context, forwarder, {LIST.path: route})
    handler: Any = router.service(cast(Any, SimpleNamespace(method=LIST.path)))
    context = Mock()
    context.peer.return_value = "unix:"
    context.invocation_metadata.return_value = ()
    context.time_remaining.return_value = None
    assert await handler.unary_unary(b"", context) == b""
    return dict(context.set_trailing_metadata.call_args.args[0])


async def test_a_follower_names_the_leader_in_its_response() -> None:
    async with a_kit() as kit:
        by_the_leader = await response_metadata(kit)
        kit.log.follow("10.86.0.2:7445")
        while kit.context.is_leader():
            await kit.context.store.changes.wait_newer(kit.context.store.changes.count)
        passed_on = await response_metadata(kit)

    assert status.LEADER_KEY not in by_the_leader
    assert passed_on[status.LEADER_KEY] == "192.0.2.2:7443"


@pytest.mark.parametrize("is_conditional", [False, True])
async def test_a_follower_forwards_only_what_the_leader_understands(is_conditional: bool) -> None:
    """The follower has heard from no other manager, so only the leader's answer can decide."""
    forwarded: list[Any] = []
    apply, conditional = methods.control("ApplyService"), methods.control("ConditionalWrite")
    requests = {
        apply: warren_pb2.ApplyServiceRequest,
        conditional: warren_pb2.ConditionalWriteRequest,
        methods.control("GetCluster"): warren_pb2.GetClusterRequest,
    }

    async def leader(path: str, data: bytes, *_: object) -> bytes:
        if path.endswith("GetCluster"):
            return warren_pb2.ClusterView(warren="0.2.0").SerializeToString()
        if is_conditional:
            data = warren_pb2.ConditionalWriteRequest.FromString(data).request
        forwarded.append(warren_pb2.ApplyServiceRequest.FromString(data))
        return b""

    async def send(**spec: Any) -> None:
        request = warren_pb2.ApplyServiceRequest(spec={"name": "web", **spec}, fields=spec)
        data = request.SerializeToString()
        if is_conditional:
            outer = warren_pb2.ConditionalWriteRequest(method=apply.name, request=data)
            data = outer.SerializeToString()
        caller = ApiCaller(name="ann", roles=frozenset({"operator"}))
        await router.handle(conditional if is_conditional else apply, data, caller, 60)

    async with a_kit() as kit:
        kit.log.known_version = 1
        kit.log.follow("10.86.0.2:7445")
        while kit.context.is_leader():
            await kit.context.store.changes.wait_newer(kit.context.store.changes.count)
        handlers = {m.path: RpcHandler(request=kind, method=m) for m, kind in requests.items()}
        router = Router(kit.context, Mock(spec=Forwarder, call=leader), handlers)

        await send(init=True, sidecars=[])
        with pytest.raises(FailedPrecondition, match=r"^web\.security\.groups: not all managers"):
            await send(security={"groups": ["42"]})

    assert [(each.spec.init, each.fields) for each in forwarded] == [(True, ["init"])]
