"""Backs up a cluster that uses every extension kind, loses its only host, and restores it.

The module creates a fleet of its own, and always removes it.
"""

import base64
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.model import manifest

from tests.contract.support import extension_objects
from tests.contract.support.extension_objects import RANKED, RANKING
from tests.harness.cluster import PASSPHRASE, Cluster
from tests.harness.waiting import wait_until


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with Cluster(name="restored", managers=("m1",)).installed() as cluster:
        yield cluster


def test_a_restored_cluster_has_and_enforces_its_extensions(
    cluster: Cluster, tmp_path: Path
) -> None:
    with cluster.client() as client:
        stored = extension_objects.store(client)
        service = {**RANKED, "image": f"{cluster.registry}/hello:1"}
        client.apply_service(*manifest.parse_service(service))

    # Only root's backup has the CA key, without which the credentials would not be restored.
    cluster.ssh("m1", f"WARREN_BACKUP_PASSPHRASE='{PASSPHRASE}' warren cluster backup -o /tmp/b")
    archive = tmp_path / "the.backup"
    archive.write_bytes(base64.b64decode(cluster.ssh("m1", "base64 /tmp/b")))
    cluster.destroy_host("m1")
    cluster.boot("m1")
    cluster.play("restore.yml", warren_restore_archive=archive)

    with cluster.client() as client:
        extension_objects.check(client, stored)
        wait_until(lambda: "on battery" in client.get_service("ranked").status.reason, seconds=30)
        client.apply_ranking(replace(RANKING, exclude={}))
        wait_until(lambda: client.get_service("ranked").status.converged, seconds=60)
