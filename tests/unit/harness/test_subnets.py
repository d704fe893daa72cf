"""Tests the allocation of subnets to the fleets of the tests."""

from ipaddress import IPv4Network

import pytest
from warren.model.clusters import ClusterSpec

from tests.harness import subnets
from tests.harness.fleet.errors import FleetError


def test_a_fleet_gets_the_same_subnet_unless_it_is_in_use():
    usual = subnets.choose("etcd", [])
    unrelated, wider = subnets.choose("swarm", []), usual.supernet(new_prefix=16)

    assert subnets.choose("etcd", [unrelated]) == usual
    assert not subnets.choose("etcd", [wider]).overlaps(wider)


def test_an_exhausted_pool_is_reported():
    with pytest.raises(FleetError, match=r"use all of 10\.48\.0\.0/14"):
        subnets.choose("etcd", [subnets.POOL])


def test_the_pool_avoids_the_default_networks_of_a_cluster():
    spec = ClusterSpec()
    networks = (spec.mesh_network, spec.task_network, spec.vip_network)

    assert [each for each in networks if subnets.POOL.overlaps(IPv4Network(each))] == []
