"""Tests at which addresses a node reaches a manager."""

from dataclasses import replace

import pytest
from warren.core.cluster import addresses
from warren.model.assignments import ManagerAddress

from tests.unit.worker.worker_kit import an_assignment

PRIVATE, PUBLIC = "10.0.0.4:7443", "203.0.113.1:7443"
PLAIN = ManagerAddress(node_id="m1", name="m1", api=PRIVATE, raft="10.86.0.1:7445")
TRANSLATED = replace(PLAIN, public_api=PUBLIC)


@pytest.mark.parametrize("manager", [PLAIN, TRANSLATED])
@pytest.mark.parametrize(
    ("listen_address", "expected"),
    [("0.0.0.0", "127.0.0.1:7443"), ("[::]", "127.0.0.1:7443"), ("10.0.0.9", "10.0.0.9:7443")],
)
def test_a_node_reaches_its_own_manager_without_leaving_the_host(
    manager: ManagerAddress, listen_address: str, expected: str
) -> None:
    found = addresses.of_manager(
        manager, node_id="m1", listen_address=listen_address, is_local=lambda _: False
    )

    assert found == (expected,)


@pytest.mark.parametrize(
    ("manager", "own_address", "expected"),
    [
        (PLAIN, "10.0.0.5", (PRIVATE,)),
        (TRANSLATED, "10.0.0.5", (PRIVATE, PUBLIC)),
        (TRANSLATED, "10.0.0.4", (PUBLIC,)),
    ],
)
def test_another_manager_is_tried_at_its_private_address_first_unless_this_host_has_it(
    manager: ManagerAddress, own_address: str, expected: tuple[str, ...]
) -> None:
    found = addresses.of_manager(
        manager, node_id="w1", listen_address="0.0.0.0", is_local=own_address.__eq__
    )

    assert found == expected


@pytest.mark.parametrize(
    ("node_id", "listen_address", "expected"),
    [("m1", "0.0.0.0", (7443,)), ("m1", "10.0.0.4", ()), ("w1", "0.0.0.0", ())],
)
def test_a_node_keeps_only_connections_to_ports_that_it_serves_at_every_address(
    node_id: str, listen_address: str, expected: tuple[int, ...]
) -> None:
    assignment = an_assignment(managers=(PRIVATE,))

    found = addresses.own_ports(assignment, node_id=node_id, listen_address=listen_address)

    assert found == expected
