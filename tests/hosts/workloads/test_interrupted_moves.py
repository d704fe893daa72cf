"""Tests that no interruption of a volume's move loses data or leaves a copy behind.

A move is interrupted while it copies, which a rate limit makes slow, and while it finishes, which
lasts as long as the test keeps the sending process stopped.
"""

from collections.abc import Callable, Iterator

import pytest
from warren.client.client import Client, connect
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.volume_moves import MovePhase, VolumeMove

from tests.harness.shared import FLEET, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import wait_connected
from tests.hosts.support.volume_moves import (
    VOLUMES,
    assert_counts_on,
    copies_on,
    counting,
    fill,
    move_of,
    path_of,
    volume_of,
)

NAME = "interrupted-data"
Fleet = Callable[..., str]
DROP = """nft -f - <<'END'
table ip slow_move {
  chain output {
    type filter hook output priority 0
    ip daddr %s meta l4proto tcp %s drop
  }
}
END"""
SPEED_UP = "nft delete table ip slow_move 2>/dev/null || true"
TRANSFER_UNIT = "$(systemctl list-units --plain --no-legend 'warren-run-*' | cut -d ' ' -f 1)"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Client]:
    with connect(context=FLEET) as client, counting(client, NAME, "w1") as path:
        fill("w1", f"{path}/random", 24)
        on_host("w1", f"cd {path} && sha256sum random > sum && sync")
        yield client
        on_host("w1", SPEED_UP)


@pytest.mark.parametrize(
    ("phase", "node", "event"),
    [
        (MovePhase.COPYING, "w1", "restart"),
        (MovePhase.COPYING, "w2", "restart"),
        (MovePhase.FINISHING, "w1", "restart"),
        (MovePhase.FINISHING, "w2", "restart"),
        (MovePhase.FINISHING, "w2", "power"),
        (MovePhase.FINISHING, "w1", "power"),
        (MovePhase.FINISHING, "w1", "partition"),
        (MovePhase.FINISHING, "", "cancel"),
    ],
)
def test_the_old_copy_stays_in_use(
    cluster: Client, fleet: Fleet, phase: MovePhase, node: str, event: str
) -> None:
    before = volume_of(cluster, NAME)
    move_until(cluster, phase)

    if event == "cancel":
        cluster.cancel_volume_move(NAME)
    elif event == "partition":
        on_host(node, DROP % (mesh_address(cluster, "w2"), ""))
    elif event == "restart":
        on_host(node, "systemctl kill --signal=KILL warren-worker")
    else:
        fleet("kill", node)
    try:
        move = wait_ended(cluster)
    finally:
        if event == "power":
            fleet("start", node)
        resume()

    print(f"\nvolume {NAME} {move.summary}")
    assert move.phase is (MovePhase.CANCELED if event == "cancel" else MovePhase.FAILED)
    assert_one_copy(cluster, "w1")
    assert volume_of(cluster, NAME).id == before.id


def test_a_full_node_is_refused(cluster: Client) -> None:
    on_host("w2", f"mkdir -p {VOLUMES} && mount -t tmpfs -o size=16m tmpfs {VOLUMES}")
    try:
        with pytest.raises(FailedPrecondition, match=r"to w2: its disk has room for 14(\.\d)? MiB"):
            cluster.move_volume(NAME, "w2")
    finally:
        on_host("w2", f"umount {VOLUMES}")


def test_a_new_leader_completes_the_move(cluster: Client) -> None:
    move_until(cluster, MovePhase.FINISHING)
    leader = next(each.node.spec.name for each in cluster.list_nodes() if each.leader)

    on_host(leader, "systemctl kill --signal=KILL warren-manager")
    resume()

    assert wait_ended(cluster).phase is MovePhase.DONE
    assert_one_copy(cluster, "w2")


def move_until(client: Client, phase: MovePhase) -> None:
    """Starts a move from w1 to w2 that stays in the phase until `resume`."""
    if phase is MovePhase.COPYING:
        on_host("w1", DROP % (mesh_address(client, "w2"), "limit rate over 500 kbytes/second"))
    else:  # The task's stop waits for this file to go, and the sender is stopped meanwhile.
        on_host("w1", f"touch {path_of(client, NAME)}/linger")
    wait_until(lambda: starts(client), seconds=60)
    if phase is MovePhase.COPYING:
        wait_until(lambda: (move := move_of(client, NAME)) and move.total_bytes, seconds=30)
    else:
        wait_until(lambda: is_in(client, MovePhase.STOPPING), seconds=60)
        stop = f"systemctl kill --signal=STOP {TRANSFER_UNIT}"
        on_host("w1", f"{stop} && rm {path_of(client, NAME)}/linger")
    wait_until(lambda: is_in(client, phase), seconds=30)


def mesh_address(client: Client, node: str) -> str:
    return client.get_node(node).node.mesh.address


def starts(client: Client) -> bool:
    try:
        return client.move_volume(NAME, "w2").changed
    except FailedPrecondition:  # A node may still be recovering from the previous test.
        return False


def resume() -> None:
    on_host("w1", f"{SPEED_UP}; systemctl kill --signal=CONT {TRANSFER_UNIT} 2>/dev/null || true")


def is_in(client: Client, phase: MovePhase) -> bool:
    move = move_of(client, NAME)
    return move is not None and move.phase is phase


def wait_ended(client: Client) -> VolumeMove:
    wait_until(lambda: (move := move_of(client, NAME)) and not move.live, seconds=90)
    move = volume_of(client, NAME).move
    assert move is not None
    return move


def assert_one_copy(client: Client, node: str) -> None:
    def is_cleaned_up() -> bool:
        try:
            return not volume_of(client, NAME).leftovers
        except WarrenError:
            return False

    wait_until(is_cleaned_up, seconds=90)
    assert_counts_on(client, NAME, node)
    wait_connected(client, NAME)
    on_host(node, f"cd {path_of(client, NAME)} && sha256sum --check sum")
    expected = {"w1": [], "w2": [], node: [volume_of(client, NAME).directory]}
    assert {each: copies_on(each, NAME) for each in expected} == expected
    for each in expected:
        wait_until(lambda host=each: not on_host(host, f"echo {TRANSFER_UNIT}").strip(), seconds=20)
