import pytest

from tests.hosts.support import ceph


@pytest.fixture(scope="session")
def cluster():
    with ceph.CLUSTER.removed_afterward() as cluster:
        if not cluster.is_kept():
            ceph.create()
        yield cluster
