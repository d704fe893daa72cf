"""Tests that a WireGuard device gets the minimal set of changes, with removals first."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.drivers.wireguard import peers
from warren.drivers.wireguard.endpoints import EndpointAttempt
from warren.drivers.wireguard.peers import DevicePeer, PeerChange, PeerHistory, PeerPlan
from warren.drivers.wireguard.protocols import MeshConfig, PeerStatus
from warren.model.assignments import Peer

_NOW = datetime(2026, 1, 1, tzinfo=UTC)
_LONG_AGO = _NOW - timedelta(days=1)
NEXT = "next".ljust(43, "A") + "="


def a_key(number: int) -> str:
    """Returns the key of peer `n<number>`. The keys sort by number."""
    return f"key{number:03}".ljust(43, "A") + "="


def a_peer(number: int, *, subnet: int | None = None, endpoint: str = "", seen: str = "") -> Peer:
    return Peer(
        node_id=f"id{number}",
        name=f"n{number}",
        public_key=a_key(number),
        endpoint=endpoint or f"10.77.0.{number}:51820",
        address=f"10.86.0.{number}",
        subnet=f"10.88.{number if subnet is None else subnet}.0/24",
        seen_endpoint=seen,
    )


def a_config(*peers: Peer, keepalive_s: int = 25) -> MeshConfig:
    return MeshConfig(
        address="10.86.0.200",
        mesh_network="10.86.0.0/16",
        task_network="10.88.0.0/14",
        subnet="10.88.200.0/24",
        listen_port=51820,
        peers=peers,
        keepalive_s=keepalive_s,
    )


def on_device(
    peer: Peer, *, handshake: timedelta | None = None, endpoint: str = "", keepalive_s: int = 25
) -> DevicePeer:
    """Returns the peer as the device reports it. `handshake` is the age of the last handshake."""
    return DevicePeer(
        status=PeerStatus(
            public_key=peer.public_key,
            endpoint=endpoint or peer.endpoint,
            allowed_ips=(f"{peer.address}/32", peer.subnet),
            latest_handshake=None if handshake is None else _NOW - handshake,
        ),
        keepalive_s=keepalive_s,
    )


def plan(
    present: tuple[DevicePeer, ...],
    wanted: tuple[Peer, ...],
    now: datetime = _NOW,
    *,
    since: datetime = _LONG_AGO,
) -> PeerPlan:
    """Returns the plan for a device whose endpoints have been unchanged since `since`."""
    trials = {
        peer.status.public_key: EndpointAttempt(endpoint=peer.status.endpoint, since=since)
        for peer in present
    }
    return peers.plan(a_config(*wanted), present, PeerHistory(attempts=trials), now)


def changes(
    present: tuple[DevicePeer, ...], wanted: tuple[Peer, ...], *, since: datetime = _LONG_AGO
) -> tuple[PeerChange, ...]:
    """Returns the planned changes, and asserts that the plan has no errors."""
    found = plan(present, wanted, since=since)
    assert found.errors == ()
    return found.changes


def test_a_new_peer_is_fully_configured() -> None:
    assert changes((), (a_peer(2),)) == (
        PeerChange(
            public_key=a_key(2),
            endpoint="10.77.0.2:51820",
            allowed_ips=("10.86.0.2/32", "10.88.2.0/24"),
            keepalive_s=25,
        ),
    )


def test_an_up_to_date_peer_is_not_changed() -> None:
    assert changes((on_device(a_peer(2)),), (a_peer(2),)) == ()


def test_a_peer_is_removed_before_its_subnet_is_reassigned() -> None:
    device = (on_device(a_peer(2)),)

    assert changes(device, (a_peer(1, subnet=2),)) == (
        PeerChange(public_key=a_key(2), remove=True),
        PeerChange(
            public_key=a_key(1),
            endpoint="10.77.0.1:51820",
            allowed_ips=("10.86.0.1/32", "10.88.2.0/24"),
            keepalive_s=25,
        ),
    )


@pytest.mark.parametrize("handshake", [None, timedelta(seconds=180), timedelta(hours=1)])
def test_a_failing_endpoint_that_is_not_advertised_is_replaced(
    handshake: timedelta | None,
) -> None:
    device = on_device(a_peer(2, endpoint="10.77.0.9:51820"), handshake=handshake)

    assert changes((device,), (a_peer(2),)) == (
        PeerChange(public_key=a_key(2), update_only=True, endpoint="10.77.0.2:51820"),
    )


def test_an_endpoint_that_works_stays() -> None:
    device = on_device(a_peer(2, endpoint="10.77.0.9:51820"), handshake=timedelta(seconds=179))

    assert changes((device,), (a_peer(2),)) == ()


def test_a_missing_keepalive_is_set_without_other_changes() -> None:
    device = replace(on_device(a_peer(2)), keepalive_s=0)

    assert changes((device,), (a_peer(2),)) == (
        PeerChange(public_key=a_key(2), update_only=True, keepalive_s=25),
    )


@pytest.mark.parametrize(
    ("culprit", "owner"),
    [
        (a_peer(3, subnet=2), "n2"),
        (replace(a_peer(3), subnet="10.88.0.0/22"), "n2"),
        (replace(a_peer(3), address="10.86.0.2"), "n2"),
        (a_peer(3, subnet=200), "this node"),
        (replace(a_peer(3), address="10.86.0.200"), "this node"),
    ],
)
def test_a_peer_with_a_conflicting_network_is_reported_and_skipped(
    culprit: Peer, owner: str
) -> None:
    found = plan((), (a_peer(2), culprit, a_peer(4)))

    assert [change.public_key for change in found.changes] == [a_key(2), a_key(4)]
    (refusal,) = found.errors
    assert refusal.startswith("node n3 claims ")
    assert refusal.endswith(f" in the mesh, which is already assigned to {owner}")


def test_the_current_owner_keeps_a_network_regardless_of_its_name() -> None:
    device = (on_device(a_peer(3)),)

    found = plan(device, (a_peer(2, subnet=3), a_peer(3)))

    assert (found.changes, found.errors) == (
        (),
        ("node n2 claims 10.88.3.0/24 in the mesh, which is already assigned to n3",),
    )


@pytest.mark.parametrize("keys", [{"public_key": "x"}, {"next_public_key": "x"}])
def test_an_invalid_key_affects_only_its_peer(keys: dict[str, Any]) -> None:
    found = plan((), (a_peer(2), replace(a_peer(3), **keys)))

    assert [change.public_key for change in found.changes] == [a_key(2)]
    assert found.errors == (
        "node n3 has an invalid mesh key: 'x' is not a WireGuard public key (32 bytes in base64, "
        "as printed by wg pubkey)",
    )


def test_two_nodes_with_the_same_key_are_reported() -> None:
    found = plan((), (a_peer(2), replace(a_peer(3), public_key=a_key(2))))

    assert found.errors == ("nodes n2 and n3 have the same mesh key",)


@pytest.mark.parametrize("endpoint", ["m2.example:51820", "10.77.0.2", "10.77.0.2:port"])
def test_an_invalid_endpoint_affects_only_its_peer(endpoint: str) -> None:
    found = plan((), (a_peer(2, endpoint=endpoint), a_peer(3)))

    assert [change.public_key for change in found.changes] == [a_key(3)]
    assert found.errors == (f"node n2: {endpoint!r} is not an IP address and a port",)


class TestRotationOfEndpoints:
    """Tests endpoint selection for a peer that is advertised at .2 and observed at .92."""

    peer = a_peer(2, seen="10.77.0.92:51820")

    def chosen(
        self,
        *,
        handshake: timedelta | None,
        endpoint: str = "10.77.0.2:51820",
        tried: float = 3600,
        learned: str = "",
        keepalive_s: int = 25,
    ) -> str | None:
        """Returns the endpoint that the plan sets on the device, or None if it sets none."""
        device = on_device(
            self.peer, handshake=handshake, endpoint=endpoint, keepalive_s=keepalive_s
        )
        trial = EndpointAttempt(
            endpoint=endpoint, since=_NOW - timedelta(seconds=tried), learned=learned
        )
        history = PeerHistory(attempts={self.peer.public_key: trial})
        config = a_config(self.peer, keepalive_s=keepalive_s)
        found = peers.plan(config, (device,), history, _NOW).changes
        return found[0].endpoint if found else None

    def test_an_endpoint_that_never_worked_is_replaced_after_15_seconds(self) -> None:
        assert self.chosen(handshake=None, tried=14) is None
        assert self.chosen(handshake=None, tried=15) == "10.77.0.92:51820"

    def test_the_second_endpoint_is_replaced_in_the_same_way(self) -> None:
        assert self.chosen(handshake=None, endpoint="10.77.0.92:51820") == "10.77.0.2:51820"

    def test_an_endpoint_that_worked_is_replaced_after_275_seconds(self) -> None:
        assert self.chosen(handshake=timedelta(seconds=275)) is None
        assert self.chosen(handshake=timedelta(seconds=276)) == "10.77.0.92:51820"

    def test_a_new_endpoint_gets_15_seconds_regardless_of_the_handshake_age(self) -> None:
        assert self.chosen(handshake=timedelta(seconds=276), tried=14) is None

    def test_a_learned_endpoint_is_part_of_the_rotation(self) -> None:
        roamed = "203.0.113.5:40000"
        dead = timedelta(seconds=300)

        assert self.chosen(handshake=dead, endpoint="10.77.0.92:51820", learned=roamed) == roamed
        assert self.chosen(handshake=dead, endpoint=roamed, learned=roamed) == "10.77.0.2:51820"

    def test_a_working_endpoint_is_recorded_as_learned(self) -> None:
        device = on_device(self.peer, handshake=timedelta(seconds=9), endpoint="203.0.113.5:40000")

        found = plan((device,), (self.peer,), since=_LONG_AGO)

        assert found.changes == ()
        assert found.history.attempts[a_key(2)] == EndpointAttempt(
            endpoint="203.0.113.5:40000", since=_LONG_AGO, learned="203.0.113.5:40000"
        )

    def test_an_idle_endpoint_is_kept_if_keepalive_is_off(self) -> None:
        assert self.chosen(handshake=timedelta(hours=1), keepalive_s=0) is None

    def test_the_only_endpoint_is_kept(self) -> None:
        assert changes((on_device(a_peer(2)),), (a_peer(2),)) == ()


class TestRotationOfKeys:
    """Tests how node n2 switches to its next key."""

    before = a_peer(2)
    switching = replace(before, next_public_key=NEXT, switching=True)
    after = replace(before, public_key=NEXT)
    takes_over = (
        PeerChange(public_key=NEXT, endpoint="10.77.0.2:51820", allowed_ips=(), keepalive_s=0),
        PeerChange(
            public_key=NEXT,
            endpoint="10.77.0.2:51820",
            allowed_ips=("10.86.0.2/32", "10.88.2.0/24"),
            keepalive_s=25,
        ),
    )
    """The changes that add the next key to the device before any packets are routed to it."""

    def test_a_next_key_alone_changes_nothing(self) -> None:
        offered = replace(self.before, next_public_key=NEXT)

        assert changes((on_device(self.before),), (offered,)) == ()

    def test_the_new_key_takes_over_before_the_old_one_is_removed(self) -> None:
        device = (on_device(self.before, handshake=timedelta(seconds=5)), on_device(a_peer(3)))

        assert changes(device, (self.after, a_peer(3))) == self.takes_over

    def test_the_old_key_is_removed_once_it_has_no_addresses(self) -> None:
        old = on_device(self.before)
        old = replace(old, status=replace(old.status, allowed_ips=()))

        assert changes((old, on_device(self.after)), (self.after,)) == (
            PeerChange(public_key=a_key(2), remove=True),
        )

    def test_the_next_key_of_a_switching_peer_is_not_added_in_the_first_second(self) -> None:
        device = (on_device(self.before),)
        first = plan(device, (self.switching,))

        early = self.planned(device, first.history, 0.9)

        assert (first.changes, early.changes) == ((), ())

    def test_a_switching_peer_is_assumed_to_have_switched_after_a_second(self) -> None:
        device = (on_device(self.before),)
        history = plan(device, (self.switching,)).history

        assert self.planned(device, history, 1).changes == (
            *self.takes_over,
            PeerChange(public_key=a_key(2), update_only=True, allowed_ips=(), keepalive_s=0),
        )

    def test_addresses_return_to_the_old_key_without_a_handshake(self) -> None:
        history = plan((on_device(self.before),), (self.switching,)).history
        old = on_device(self.before, keepalive_s=0)
        old = replace(old, status=replace(old.status, allowed_ips=()))
        device = (old, on_device(self.after))

        assert self.planned(device, history, 2).changes == (
            PeerChange(
                public_key=a_key(2),
                update_only=True,
                allowed_ips=("10.86.0.2/32", "10.88.2.0/24"),
                keepalive_s=25,
            ),
            PeerChange(public_key=NEXT, update_only=True, allowed_ips=(), keepalive_s=0),
        )

    def planned(
        self, device: tuple[DevicePeer, ...], history: PeerHistory, seconds: float
    ) -> PeerPlan:
        """Returns the plan `seconds` after the peer was first seen to be switching keys."""
        return peers.plan(
            a_config(self.switching), device, history, _NOW + timedelta(seconds=seconds)
        )

    def test_a_handshake_with_the_next_key_confirms_the_switch(self) -> None:
        following = on_device(self.after, handshake=timedelta(seconds=0))
        following = replace(following, status=replace(following.status, allowed_ips=()))

        found = changes((on_device(self.before), following), (self.switching,))

        assert found == (
            PeerChange(
                public_key=NEXT,
                update_only=True,
                allowed_ips=("10.86.0.2/32", "10.88.2.0/24"),
            ),
        )


def test_ipv6_endpoints_are_compared_by_value() -> None:
    device = on_device(a_peer(2, endpoint="[fd00::2]:51820"))

    assert changes((device,), (a_peer(2, endpoint="[fd00:0::0:2]:51820"),)) == ()


@given(
    before=st.dictionaries(st.integers(1, 6), st.integers(1, 9), max_size=6),
    after=st.dictionaries(st.integers(1, 6), st.integers(1, 9), max_size=6),
)
def test_applying_the_changes_in_order_reaches_the_desired_state(
    before: dict[int, int], after: dict[int, int]
) -> None:
    device = {
        a_key(number): {f"10.86.0.{number}/32", f"10.88.{subnet}.0/24"}
        for number, subnet in before.items()
        if list(before.values()).count(subnet) == 1
    }
    wanted = tuple(
        a_peer(number, subnet=subnet)
        for number, subnet in after.items()
        if list(after.values()).count(subnet) == 1
    )
    present = tuple(
        replace(on_device(a_peer(int(key[3:6]))), status=_status(key, networks))
        for key, networks in device.items()
    )

    for change in changes(present, wanted):
        _apply(device, change)

    assert device == {peer.public_key: {f"{peer.address}/32", peer.subnet} for peer in wanted}


def _status(key: str, networks: set[str]) -> PeerStatus:
    status = on_device(a_peer(int(key[3:6]))).status
    return replace(status, allowed_ips=tuple(sorted(networks)))


def _apply(device: dict[str, set[str]], change: PeerChange) -> None:
    """Applies a change as WireGuard does: a network given to a peer is taken from its owner."""
    if change.remove:
        del device[change.public_key]
        return
    if change.allowed_ips is None:
        return
    for networks in device.values():
        networks -= set(change.allowed_ips)
    device[change.public_key] = set(change.allowed_ips)
