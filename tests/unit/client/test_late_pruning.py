"""Tests that an object whose pruning was deferred is deleted only if it is unused and unchanged."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.client.client import connect
from warren.client.declarations import remove_late
from warren.model.declarations import PrunedObject
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.services import ServiceSpec
from warren.model.volumes import MountSpec, VolumeSpec


@pytest.fixture
def client(endpoint, monkeypatch):
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    with connect() as connected:
        connected.apply_volume(VolumeSpec(name="data"), [])
        yield connected


def deferred(manager):
    key = ObjectKey(kind=ObjectKind.VOLUME, name="data")
    return PrunedObject(key=key, version=manager.state.volumes["data"].version, later=True)


def test_a_volume_that_is_still_in_use_at_the_timeout_is_kept(client, manager):
    manager.put(
        ServiceSpec(name="db", image="db:1", mounts=(MountSpec(source="data", target="/d"),))
    )
    pruned = deferred(manager)

    (result,) = remove_late(client, [pruned], timedelta())

    assert (replace(result, stays=""), "db" in result.stays) == (replace(pruned, later=False), True)
    assert not manager.state.volumes["data"].removing


def test_a_volume_that_someone_changed_in_the_meantime_is_kept(client, manager):
    pruned = deferred(manager)
    client.apply_volume(VolumeSpec(name="data", labels={"owner": "anna"}), ["labels"])

    (result,) = remove_late(client, [pruned], timedelta(seconds=30))

    assert (result.later, bool(result.stays)) == (False, True)
    assert not manager.state.volumes["data"].removing
