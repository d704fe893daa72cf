"""Tests a failover to this cluster from a second one, for which m2 becomes a border node.

The second cluster is one host behind NAT, with the portable runtime and an old nft.
tests/hosts/federation has the other tests of peered clusters.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest
from warren.client import contexts
from warren.client.client import Client
from warren.model import manifest
from warren.model.errors import NotFound

from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.support import portable, service_mesh
from tests.hosts.support.sites import a_site

BORDER = "m2"
FAR = a_site("far", ("m1",), release="foreign", managers=("m1",), behind_nat=FLEET)


@pytest.fixture
def far(client: Client, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Client]:
    """Yields a client of the second cluster. Both clusters have a border node."""
    # A new cluster becomes the current context, which the concurrent tests would notice.
    context = contexts.load(FLEET)
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path))
    contexts.save(FLEET, context)
    monkeypatch.setenv("WARREN_CONTEXT", FAR.name)
    try:
        registries = [{"host": REGISTRY, "insecure": True}]
        FAR.create_hosts()
        FAR.set_variables({"warren_containerd_registries": registries})
        FAR.play("site.yml")
        run("warren", "--context", FLEET, "node", "update", BORDER, "--border")
        with FAR.client() as connected:
            yield connected
    finally:
        FAR.remove()
        with suppress(NotFound):
            client.delete_peering(FAR.name)
        run("warren", "--context", FLEET, "node", "update", BORDER, "--no-border")


def test_a_published_port_fails_over_to_the_peer_and_back(client: Client, far: Client) -> None:
    service = {"name": "shared", "ports": [{"target": 8080}], "update": {"monitor": "0s"}}
    exported = service | {
        "image": f"{REGISTRY}/hello:2",
        "placement": service_mesh.on_node(BORDER),
        "export_to": [FAR.name],
    }
    local = service | {
        "image": f"{REGISTRY}/hello:1",
        "ports": [{"target": 8080, "published": 8080}],
        "health": {"http": {"path": "/healthz"}, "interval": "1s"},
    }

    FAR.play("peering.yml", warren_peering_acceptor=FLEET, warren_peering_dialer=FAR.name)
    with service_mesh.deployed(client, exported):
        far.apply_import(*manifest.parse_import({"name": "shared", "from": FLEET}))
        wait_until(lambda: far.get_import("shared").peering == FLEET, seconds=60)
        answers = []
        for replicas in 1, 0, 1:
            service_mesh.deploy(far, local | {"replicas": replicas})
            answers.append(get(FAR.address("m1")).split()[-1])

    assert answers == ["1", "2", "1"]
    portable.assert_self_contained(partial(FAR.ssh, "m1"))
