"""Tests which peers get keepalives when a host limits them to paths through NAT."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from warren.drivers.wireguard import peers
from warren.drivers.wireguard.peers import DevicePeer, PeerHistory
from warren.drivers.wireguard.protocols import PeerStatus
from warren.model.assignments import Peer

from tests.contract.support.peers import a_config, a_peer

START = datetime(2026, 1, 1, tzinfo=UTC)
PRIVATE, PUBLIC, OTHER_PUBLIC = "192.168.9.1:51820", "192.88.99.1:51820", "192.88.99.2:51820"


class Path:
    """The path to one peer, whose device follows each plan."""

    def __init__(self, peer: Peer, *, own: str = PRIVATE, interval: int = 25) -> None:
        self.config = replace(
            a_config(peer), keepalive_to_all=False, endpoint=own, keepalive_s=interval
        )
        self.now = START
        self.status = PeerStatus(
            public_key=peer.public_key,
            endpoint=peer.endpoint,
            allowed_ips=peers.allowed_ips(peer),
            latest_handshake=START,
        )
        self._keepalive_s = 25
        self._history = PeerHistory()

    def keepalive_after(self, seconds: int) -> int:
        """Lets time pass, plans, and returns the device's interval for the peer."""
        self.now += timedelta(seconds=seconds)
        device = DevicePeer(status=self.status, keepalive_s=self._keepalive_s)
        plan = peers.plan(self.config, (device,), self._history, self.now)
        self._history = plan.history
        for change in plan.changes:
            if change.keepalive_s is not None:
                self._keepalive_s = change.keepalive_s
        return self._keepalive_s


@pytest.mark.parametrize(
    ("own", "peer", "interval"),
    [
        (PRIVATE, a_peer(2), 0),
        (PUBLIC, a_peer(2, endpoint=OTHER_PUBLIC), 0),
        (PRIVATE, a_peer(2, endpoint=PUBLIC), 25),
        (PRIVATE, replace(a_peer(2), seen_endpoint=PUBLIC), 25),
    ],
    ids=["private", "public", "private to public", "peer behind NAT"],
)
def test_only_a_path_through_nat_gets_keepalives(own: str, peer: Peer, interval: int) -> None:
    path = Path(peer, own=own)

    assert [path.keepalive_after(5), path.keepalive_after(3600)] == [interval, interval]


def test_a_peer_whose_packets_come_from_an_unannounced_endpoint_gets_keepalives() -> None:
    path = Path(a_peer(2))
    before = path.keepalive_after(5)

    path.status = replace(path.status, endpoint="192.168.9.254:40000")

    assert [before, path.keepalive_after(5)] == [0, 25]


def test_a_new_peer_gets_keepalives_until_its_first_handshake() -> None:
    path = Path(a_peer(2))
    path.status = replace(path.status, latest_handshake=None)
    waiting = path.keepalive_after(3600)

    path.status = replace(path.status, latest_handshake=path.now)

    assert [waiting, path.keepalive_after(5)] == [25, 0]


def test_a_peer_that_does_not_answer_traffic_gets_keepalives_until_it_does() -> None:
    path = Path(a_peer(2))
    found = [path.keepalive_after(5), path.keepalive_after(3600)]

    path.status = replace(path.status, sent_bytes=148)
    found += [path.keepalive_after(5), path.keepalive_after(3600)]
    path.status = replace(path.status, latest_handshake=path.now)

    assert [*found, path.keepalive_after(5)] == [0, 0, 25, 25, 0]


def test_an_interval_of_zero_disables_keepalives_through_nat_too() -> None:
    path = Path(replace(a_peer(2), seen_endpoint=PUBLIC), interval=0)

    assert path.keepalive_after(5) == 0


def test_a_peer_in_another_network_is_tried_and_kept_alive_at_its_public_endpoint() -> None:
    path = Path(replace(a_peer(2), public_endpoint=PUBLIC))
    in_the_same_network = path.keepalive_after(5)
    silent = DevicePeer(status=replace(path.status, latest_handshake=None), keepalive_s=25)
    history = peers.plan(path.config, (silent,), PeerHistory(), START).history

    (change,) = peers.plan(path.config, (silent,), history, START + timedelta(seconds=16)).changes
    path.status = replace(path.status, endpoint=PUBLIC)

    assert (in_the_same_network, change.endpoint, path.keepalive_after(5)) == (0, PUBLIC, 25)
