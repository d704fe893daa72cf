"""Tests which links a mesh check probes, and that their number grows only with that of nodes."""

import asyncio
from datetime import timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.core.cluster import mesh_samples
from warren.manager.api import fan_out, mesh
from warren.manager.authorization import ROOT
from warren.manager.gateway import requests
from warren.manager.gateway.endpoints import ENDPOINTS
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import InvalidInput, NotFound
from warren.model.views import MeshView
from warren.testing.builders import a_node

from tests.unit.manager.manager_kit import M1, a_cluster_state, a_kit


class Workers:
    """The workers of a cluster with the manager m1, which respond to probes."""

    def __init__(self, count, *, older=False, disconnected=()):
        self.nodes = [M1, *(a_node(f"w{n:03}") for n in range(1, count))]
        self.sessions = Sessions()
        self.links_sent = self.active = self.most_active = 0
        self._older = older
        for node in self.nodes:
            if node.id not in disconnected:
                session = Session(node.id, node.id)
                session.samples_mesh, session.measure = not older, self._measure
                self.sessions.add(session)

    async def _measure(self, targets, _timeout):
        self.active += 1
        self.most_active = max(self.most_active, self.active)
        await asyncio.sleep(0)
        self.active -= 1
        names = [node.id for node in self.nodes] if self._older else targets
        self.links_sent += len(names)
        return [warren_pb2.MeshLink(target=name, reachable=True) for name in names]

    async def check(self, **request):
        async with a_kit(a_cluster_state(nodes=self.nodes)) as kit:
            api = mesh.MeshApi(kit.context, self.sessions)
            view = await api.measure_mesh(warren_pb2.MeasureMeshRequest(**request), ROOT)
        return convert.from_message(view, MeshView)


def pairs(view):
    return {(link.source, link.target) for link in view.links}


async def test_all_links_of_a_small_cluster_are_probed():
    count = mesh_samples.COMPLETE_NODES_MAX

    view = await Workers(count).check()

    assert (view.sampled, len(pairs(view))) == (False, count * (count - 1))


@pytest.mark.parametrize("count", [51, 150])
async def test_each_node_of_a_large_cluster_probes_the_managers_and_four_peers(count, monkeypatch):
    monkeypatch.setattr(fan_out, "WIDE", 20)
    workers = Workers(count)
    names = {node.id for node in workers.nodes}

    view = await workers.check()

    links = pairs(view)
    assert view.sampled
    assert len(links) == workers.links_sent <= 5 * count
    assert {source for source, _ in links} == {target for _, target in links} == names
    assert {source for source, target in links if target == "m1"} == names - {"m1"}
    assert all((target, source) in links for source, target in links if target != "m1")
    assert workers.most_active == 20


async def test_a_sample_consists_of_connected_nodes():
    view = await Workers(60, disconnected=["w007"]).check()

    assert not any("w007" in pair for pair in pairs(view))
    assert {node.name: node.trouble for node in view.nodes if node.trouble} == {
        "w007": "its worker is not connected"
    }


async def test_only_a_few_older_workers_are_asked_and_the_others_are_no_problem():
    workers = Workers(100, older=True)

    view = await workers.check()

    assert workers.links_sent == mesh_samples.FULL_PROBES_MAX * 100
    assert len(view.links) <= mesh_samples.FULL_PROBES_MAX * 5
    assert len(view.skipped) == 100 - mesh_samples.FULL_PROBES_MAX
    assert "m1" not in view.skipped
    assert not any(node.trouble for node in view.nodes)


async def test_all_links_of_a_named_node_are_probed_in_both_directions():
    workers = Workers(60)
    others = {node.id for node in workers.nodes} - {"w007"}

    view = await workers.check(nodes=["w007"])

    assert pairs(view) == {pair for each in others for pair in (("w007", each), (each, "w007"))}
    assert not view.sampled


async def test_a_small_part_of_a_large_cluster_is_probed_completely():
    view = await Workers(60).check(among=["w007", "w030"])

    assert (view.sampled, pairs(view)) == (False, {("w007", "w030"), ("w030", "w007")})


async def test_unknown_names_and_too_many_names_are_rejected():
    with pytest.raises(NotFound, match="node w999 not found"):
        await Workers(3).check(nodes=["w999"])
    with pytest.raises(InvalidInput, match=r"nodes: has 11 names, but .* accepts at most 10"):
        await Workers(60).check(nodes=[f"w{n:03}" for n in range(1, 12)])


async def test_nodes_are_not_asked_after_the_deadline(monkeypatch):
    monkeypatch.setattr(mesh, "CHECK_TIMEOUT", timedelta())

    view = await Workers(2).check()

    assert {node.trouble for node in view.nodes} == {
        "it was not asked, because too many other nodes did not respond in time"
    }


def test_a_rest_request_can_name_a_node():
    (endpoint,) = (each for each in ENDPOINTS if each.method == "MeasureMesh")
    message = warren_pb2.MeasureMeshRequest()

    requests.fill(message, {"nodes": "w17"}, {field.name for field in endpoint.fields()})

    assert list(message.nodes) == ["w17"]
