"""Tests that a restarted manager does not report the entries that it replays as new events."""

from pathlib import Path

from warren.model.events import EventKind
from warren.testing.builders import a_spec

from tests.contract.support.manager_processes import form_cluster, hosts, members, wait_until

LARGE = {"TEXT": "x" * 60_000}
"""An environment that makes the follower receive the entries in several messages."""


def test_a_restarted_follower_has_no_events_of_earlier_changes(tmp_path: Path) -> None:
    with hosts(tmp_path, 3) as made:
        leader = form_cluster(made)
        wait_until(lambda: len(members(leader.cluster())) == 3, "three managers")
        follower = made[2]
        follower.kill()
        with leader.client() as client:
            for number in range(40):
                spec = a_spec(f"old{number}", replicas=0, env=LARGE)
                client.apply_service(spec, ("image", "replicas", "env"))
        follower.start()
        wait_until(follower.cluster, "the follower responds")
        numbers = iter(range(1000))

        def created() -> list[str]:
            with follower.client() as client:
                client.apply_service(a_spec(f"new{next(numbers)}"), ("image",))
                events = list(client.events())
            return [each.service for each in events if each.kind is EventKind.SERVICE_CREATED]

        assert not [name for name in wait_until(created, "an event") if name.startswith("old")]
