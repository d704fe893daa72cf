"""Tests that each method in the table has a handler."""

from types import SimpleNamespace

import pytest
from warren.api.methods import METHODS
from warren.manager.api.command_streams import StreamRelays
from warren.manager.federation.exchange import CatalogExchange
from warren.manager.federation.files import FileExporter
from warren.manager.handlers import api_handlers, find_handler, peer_handlers, session_handlers
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.reports import StatusBatcher
from warren.manager.workers.sessions import Sessions

from tests.unit.manager.manager_kit import a_kit


async def test_all_methods_have_a_handler() -> None:
    async with a_kit() as kit:
        streams = StreamRelays(kit.context, Sessions())
        dispatcher = Dispatcher(kit.context, Sessions(), NodeLiveness(), StatusBatcher(kit.context))
        routes = api_handlers(kit.context, Sessions()) | session_handlers(dispatcher, streams)
        routes |= peer_handlers(CatalogExchange(kit.context, FileExporter(kit.context).value))

    assert sorted(routes) == sorted(method.path for method in METHODS)


@pytest.mark.parametrize("count", [0, 2])
def test_a_method_needs_exactly_one_handler(count: int) -> None:
    apis = [SimpleNamespace(get_node=print)] * count

    with pytest.raises(LookupError, match=f"named get_node, found {count}"):
        find_handler("GetNode", apis)
