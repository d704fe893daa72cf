"""Tests the changes to the WireGuard peers of a border node."""

from dataclasses import replace

import pytest
from warren.drivers.border import peers
from warren.drivers.wireguard.peers import DevicePeer, PeerChange
from warren.drivers.wireguard.protocols import PeerStatus
from warren.model.links import BorderLink, BorderNode, PeeringRole
from warren.testing.federation_builders import a_remote_border

LINK = BorderLink(
    peering="west", role=PeeringRole.DIALER, block="10.94.1.0/24", remote=a_remote_border()
)
KEY = LINK.remote.public_key
PRESENT = DevicePeer(
    status=PeerStatus(
        public_key=KEY,
        endpoint="203.0.113.9:4000",
        allowed_ips=("10.94.1.0/25",),
        latest_handshake=None,
    ),
    keepalive_s=25,
)


def test_only_a_dialer_knows_the_endpoint() -> None:
    assert peers.plan([LINK], []).changes == (
        PeerChange(
            public_key=KEY,
            endpoint="198.51.100.1:51821",
            allowed_ips=("10.94.1.0/25",),
            keepalive_s=25,
        ),
    )
    assert peers.plan([replace(LINK, role=PeeringRole.ACCEPTOR)], []).changes == (
        PeerChange(public_key=KEY, allowed_ips=("10.94.1.128/25",), keepalive_s=0),
    )


def test_a_configured_peer_is_left_alone() -> None:
    assert peers.plan([LINK], [PRESENT]) == ((), (LINK,), ())


def test_an_old_key_is_removed_before_the_new_one_gets_its_block() -> None:
    link = replace(LINK, remote=a_remote_border("b2"))

    assert peers.plan([link], [PRESENT]).changes == (
        PeerChange(public_key=KEY, remove=True),
        peers.addition(link),
    )


def test_another_peering_cannot_take_the_key_of_a_working_link() -> None:
    thief = replace(LINK, peering="south", block="10.94.0.0/24")

    (change,) = peers.plan([thief, LINK], [PRESENT]).changes

    assert (change.remove, change.endpoint, len(change.allowed_ips)) == (False, None, 2)
    for seconds in (0, peers.TURN_SECONDS):
        assert not peers.may_reconnect(thief, [LINK], {LINK.block}, seconds)
        assert peers.may_reconnect(LINK, [thief], {LINK.block}, seconds)


def test_links_with_one_key_take_turns_until_one_works() -> None:
    links = (replace(LINK, peering="south", block="10.94.0.0/24"), LINK)

    turns = [
        [peers.may_reconnect(one, [other], set(), seconds) for one, other in (links, links[::-1])]
        for seconds in (0, peers.TURN_SECONDS)
    ]

    assert turns == [[True, False], [False, True]]


@pytest.mark.parametrize(
    "remote", [a_remote_border("b2", "example.org:1"), replace(LINK.remote, public_key="short")]
)
def test_an_invalid_link_does_not_affect_the_others(remote: BorderNode) -> None:
    plan = peers.plan([replace(LINK, block="10.94.0.0/24", remote=remote), LINK], [])

    assert (plan.changes, len(plan.errors)) == ((peers.addition(LINK),), 1)
