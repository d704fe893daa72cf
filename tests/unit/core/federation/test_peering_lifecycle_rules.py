"""Tests which clusters can be peered, and what a backup and a restore keep of a peering."""

from dataclasses import replace

import pytest
from warren.bootstrap import restore
from warren.core.federation import lifecycle, views
from warren.manager.api import backup
from warren.model.errors import FailedPrecondition
from warren.model.links import PeeringRole
from warren.model.peerings import DialerCredential, Invitation, PeeringContact, PeeringState
from warren.model.services import Secret
from warren.state import commands as c
from warren.state.apply import apply
from warren.testing.builders import NOON, a_state
from warren.testing.federation_builders import a_border_node, a_link, a_peering, federated

CREDENTIAL = DialerCredential(managers=(), ca_certificates="", certificate="", key=Secret("key"))
WEST = replace(a_peering(links=[a_link()]), access_id="one", credential=CREDENTIAL)
SOUTH = replace(
    a_peering("south", role=PeeringRole.ACCEPTOR),
    access_id="two",
    invitation=Invitation(secret_hash="hash", expires_at=NOON),
)
STATE = federated(a_state(nodes=[a_border_node()]), peerings=[WEST, SOUTH])


def test_a_block_must_be_free_in_both_clusters() -> None:
    lifecycle.require_common_block(STATE, "north", "10.94.0.0/23")
    lifecycle.require_common_block(STATE, "west", "10.94.0.0/23", ["10.94.1.0/24"])

    for network, taken in ("10.94.0.0/23", ["10.94.1.0/24"]), ("10.94.9.0/25", []):
        with pytest.raises(FailedPrecondition, match="no free /24 block"):
            lifecycle.require_common_block(STATE, "north", network, taken)


def test_a_restore_pauses_both_roles_and_says_so_until_they_are_resumed() -> None:
    state = restore.restored_state(STATE, (), NOON, lambda: "id")

    shown = [views.view(state, p, PeeringContact(), {}, NOON) for p in state.peerings.values()]
    resumed, _ = apply(state, c.PutPeeringSpec(spec=WEST.spec, expected_version=WEST.version))

    assert [(each.state, each.links) for each in shown] == [(PeeringState.PAUSED, ())] * 2
    assert all("restored from a backup" in each.problems[0] for each in shown)
    assert state.peerings["south"].invitation is None
    assert resumed.peerings["west"] == replace(WEST, version=resumed.index, links=())


def test_a_backup_without_the_ca_key_has_no_credential_of_a_peering() -> None:
    state = backup._without_ca_key(STATE)

    west = views.view(state, state.peerings["west"], PeeringContact(), {}, NOON)

    assert [(p.access_id, p.credential) for p in state.peerings.values()] == [("", None)] * 2
    assert "needs a new invitation" in west.problems[0]
