"""Tests what the leader does with the reports of border nodes."""

import asyncio

from warren.api import convert, warren_pb2
from warren.manager.workers.sessions import Session, Sessions
from warren.model.links import BorderReport, LinkReport
from warren.state.commands import AddNode
from warren.testing.builders import a_mesh_key, a_node
from warren.testing.federation_builders import a_link, a_peering

from tests.unit.manager.manager_kit import ScriptedWorker, running_manager


async def test_a_reported_key_is_stored_and_outlives_a_restart_of_the_agent() -> None:
    key = a_mesh_key("border")
    async with running_manager() as manager, asyncio.timeout(10):
        store = manager.context.store
        await store.commit(AddNode(node=a_node("w1", number=2)))
        worker = ScriptedWorker(manager, "w1")
        worker.say(hello=warren_pb2.Hello())
        worker.say(border=convert.to_message(BorderReport(public_key=key)))
        while not store.state.nodes["w1"].description.border_key:
            await store.changes.wait_newer(store.changes.count)
        worker.leave()
        await worker.session

        restarted = ScriptedWorker(manager, "w1")
        restarted.say(hello=warren_pb2.Hello())
        await restarted.hears_assignment()

        assert store.state.nodes["w1"].description.border_key == key
        restarted.leave()
        await restarted.session


def test_a_node_reports_only_its_own_links() -> None:
    own, other = a_link(), a_link("10.94.1.0/24", "w2")
    sessions, session = Sessions(), Session("w1", "w1")
    session.links = tuple(LinkReport(block=each.block, up=False) for each in (own, other))
    sessions.add(session)

    assert sessions.link_reports(a_peering(links=[own, other])) == {own.block: session.links[0]}
