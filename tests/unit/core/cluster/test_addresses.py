"""Tests at which address a manager is reached."""

import pytest
from warren.core.cluster import addresses
from warren.model.assignments import ManagerAddress

M1 = ManagerAddress(node_id="1", name="m1", api="203.0.113.1:7443", raft="10.86.0.1:7445")
M2 = ManagerAddress(node_id="2", name="m2", api="203.0.113.2:7443", raft="10.86.0.2:7445")


@pytest.mark.parametrize(
    ("api", "listen_address", "expected"),
    [
        (M1.api, "0.0.0.0", "127.0.0.1:7443"),
        (M1.api, "[::]", "127.0.0.1:7443"),
        (M1.api, "10.0.0.1", "10.0.0.1:7443"),
        (M2.api, "0.0.0.0", M2.api),
        ("203.0.113.3:7443", "0.0.0.0", "203.0.113.3:7443"),
    ],
)
def test_a_worker_reaches_its_own_manager_without_leaving_the_host(
    api: str, listen_address: str, expected: str
) -> None:
    found = addresses.from_worker(api, (M1, M2), node_id="1", listen_address=listen_address)

    assert found == expected
