"""Tests which messages a cluster's history causes. Time is simulated, and so is the delivery."""

import asyncio
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.api import convert
from warren.core.notifications import messages, sightings
from warren.core.notifications.sightings import Sightings, Timing
from warren.core.problems import report
from warren.core.problems.control_plane import ManagerFacts
from warren.core.problems.problem import Kind, Problem, Severity, Subject
from warren.core.views import object_views
from warren.manager import receivers, time_slices
from warren.manager.context import cluster_of
from warren.manager.notifier import Notifier
from warren.model.nodes import Availability, NodeState
from warren.model.notifications import NotificationChannel, NotificationSettings, ReceiverStatus
from warren.model.rollouts import Rollout, RolloutState, UpdatePolicy
from warren.model.routes import NamedRoute, RouteTls
from warren.model.services import Port
from warren.model.tasks import TaskState
from warren.model.volumes import VolumeHold
from warren.state.cluster import ClusterState
from warren.testing.builders import (
    NOON,
    a_lease,
    a_mount,
    a_node,
    a_service,
    a_state,
    a_task,
    a_volume,
)
from warren.testing.fake_notifications import FakeSender

from tests.unit.manager.manager_kit import M1, Kit, a_cluster_state, a_kit

MINUTE, HOUR = timedelta(minutes=1), timedelta(hours=1)
CHAT = NotificationChannel(secret="chat")
DOWN = Subject(Kind.NODE, "w2").critical("down")
WEB = Subject(Kind.SERVICE, "web")
ROUTE = NamedRoute(name="www", host="shop.example", service="web", tls=RouteTls.OFF)


class Rig:
    """A leader's notifier. Its problems are those of the state, and those in `problems`."""

    def __init__(self, kit: Kit, group: asyncio.TaskGroup, state_dir: Path) -> None:
        self.kit, self.group, self.sender = kit, group, FakeSender()
        config = replace(kit.context.config, state_dir=state_dir)
        self.context = replace(kit.context, config=config, notifications=self.sender)
        self.problems: list[Problem] = []
        self.notifier = Notifier(self.context, self._find)

    def elect_new_leader(self) -> None:
        self.stop()
        self.notifier = Notifier(self.context, self._find)

    def reject_writes_after_a_delivery(self) -> None:
        """Makes the log reject the record of the next message, as after a loss of the quorum."""

        async def send(*message: Any) -> str:
            del self.sender.send
            self.kit.log.fail_next()
            return await self.sender.send(*message)

        self.sender.send = send

    def stop(self) -> None:
        for delivery in self.notifier._deliveries.values():
            delivery.cancel()

    def configure(self, *channels: NotificationChannel, **settings: Any) -> None:
        cluster = cluster_of(self.kit.state)
        notifications = NotificationSettings(channels=channels, **settings)
        self._install(
            cluster=replace(cluster, spec=replace(cluster.spec, notifications=notifications))
        )

    def become(self, **content: Any) -> None:
        made = a_state(**{"nodes": [M1, a_node("w1", edge=True)], **content})
        names = ("nodes", "services", "tasks", "routes", "leases", "volumes")
        self._install(**{name: getattr(made, name) for name in names})

    def _install(self, **parts: Any) -> None:
        machine: Any = self.kit.log._require_leader()
        state = replace(machine.state, index=machine.state.index + 1, **parts)
        machine.restore(convert.to_message(state).SerializeToString())

    async def wait(self, length: timedelta, each_round: Callable[[], None] = lambda: None) -> None:
        for _ in range(length // timedelta(seconds=10)):
            each_round()
            await self.notifier.check(self.group)
            deliveries = self.notifier._deliveries
            await asyncio.gather(*(deliveries[n] for n in deliveries.keys() - self.sender.hanging))
            self.kit.clock.advance(timedelta(seconds=10))

    def bodies(self, channel: str = "chat") -> list[str]:
        return [body for name, _, body in self.sender.sent if name == channel]

    async def _find(self) -> list[Problem]:
        return [*self.problems, *await problems_of(self.kit)]


async def problems_of(kit: Kit) -> tuple[Problem, ...]:
    state, everyone = time_slices.detached(kit.state), frozenset({"m1"})
    view = object_views.cluster_view(state, leader_id="m1", reachable=everyone, term=1, warren="")
    return report.find(state, ManagerFacts(name="m1", cluster=view), kit.context.now())


@pytest.fixture
async def kit(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Kit]:
    monkeypatch.setattr(receivers, "url_of", lambda _context, _state, secret: secret.encode())
    settings = NotificationSettings(channels=(CHAT,))
    async with a_kit(a_cluster_state(nodes=[M1], notifications=settings)) as kit:
        yield kit


@pytest.fixture
async def rig(kit: Kit, tmp_path: Path) -> AsyncIterator[Rig]:
    group: Any = asyncio.get_running_loop()  # It creates tasks too, and needs no common scope.
    rig = Rig(kit, group, tmp_path)
    yield rig
    rig.stop()


async def test_a_problem_is_sent_after_the_delay_and_resolved_after_five_minutes(rig: Rig) -> None:
    rig.problems = [DOWN]
    await rig.wait(MINUTE / 2)
    assert rig.sender.sent == []

    await rig.wait(9.5 * MINUTE)
    rig.problems = []
    await rig.wait(4 * MINUTE)
    assert len(rig.sender.sent) == 1
    await rig.wait(HOUR)

    assert rig.sender.sent == [
        ("chat", "warren: 1 new problem", "critical: node w2: down"),
        ("chat", "warren: 1 resolved", "resolved: node w2 (after 9m)"),
    ]
    assert (len(rig.kit.log.entries), rig.kit.state.receivers) == (4, {})


async def test_short_problems_are_sent_only_if_they_keep_coming_back(rig: Rig) -> None:
    counts = []
    for _ in range(6):
        rig.problems = [DOWN, WEB.info("starting")]
        await rig.wait(MINUTE / 3)
        rig.problems = [WEB.info("starting")]
        await rig.wait(2 * MINUTE)
        counts.append(len(rig.sender.sent))

    assert counts == [0, 0, 1, 1, 1, 1]


async def test_only_a_critical_problem_causes_reminders(rig: Rig) -> None:
    rig.problems = [WEB.warning("slow")]
    await rig.wait(4.1 * HOUR)
    rig.problems = [DOWN, WEB.warning("slow")]
    await rig.wait(4.1 * HOUR)

    assert [each[1:] for each in rig.sender.sent] == [
        ("warren: 1 new problem", "warning: service web: slow"),
        ("warren: 1 new problem, 1 still open", "critical: node w2: down"),
        ("warren: 2 still open", "critical: node w2: down\nwarning: service web: slow"),
    ]


async def test_a_lasting_warning_does_not_hide_the_next_failure_of_its_object(rig: Rig) -> None:
    rig.configure(CHAT, NotificationChannel(secret="pager", severity=Severity.CRITICAL))
    for critical in ([], [WEB.critical("down")]) * 2:
        rig.problems = [*critical, WEB.warning("slow")]
        await rig.wait(10 * MINUTE)

    assert [each.split(":")[0] for each in rig.bodies()] == ["warning", "critical"] * 2
    assert [each.split(":")[0] for each in rig.bodies("pager")] == [
        "critical",
        "resolved",
        "critical",
    ]


@pytest.mark.parametrize("severity", [Severity.WARNING, Severity.CRITICAL])
async def test_a_further_problem_of_an_object_is_sent_once(rig: Rig, severity: Severity) -> None:
    old, full = WEB.problem(severity, "old"), WEB.problem(severity, "full")
    for problems in ([old], [full, old], [old], [old, replace(full, expected=True)], [old, full]):
        rig.problems = problems
        await rig.wait(11 * MINUTE)
        rig.elect_new_leader()
        await rig.wait(MINUTE)

    assert [body.replace(f"{severity.value}: service web: ", "") for body in rig.bodies()] == [
        "old",
        "full\nold",
        "old\nfull",
    ]


async def test_a_new_leader_sends_the_further_problem_that_its_predecessor_did_not(
    rig: Rig,
) -> None:
    rig.problems = [WEB.warning("old")]
    await rig.wait(MINUTE)
    rig.problems.append(WEB.warning("full"))
    rig.elect_new_leader()
    await rig.wait(HOUR)

    assert [len(each.splitlines()) for each in rig.bodies()] == [1, 2]


async def test_a_new_leader_sends_the_warnings_that_follow_a_failure(rig: Rig) -> None:
    rig.problems = [WEB.critical("down")]
    await rig.wait(MINUTE)
    rig.elect_new_leader()
    for message in ("old", "full"):
        rig.problems = [*rig.problems[:-1], WEB.warning(message), WEB.info("starting")]
        await rig.wait(MINUTE)
    await rig.wait(HOUR)

    assert rig.bodies()[1:] == ["warning: service web: old\nwarning: service web: full"]


async def test_a_node_with_50_services_is_one_message_that_starts_with_the_node(rig: Rig) -> None:
    rig.problems = [DOWN]
    await rig.wait(MINUTE / 6)
    rig.problems += [Subject(Kind.SERVICE, f"app{n}").critical("pending") for n in range(50)]
    await rig.wait(10 * MINUTE)

    ((_, title, body),) = rig.sender.sent
    lines = body.splitlines()
    assert (title, len(lines)) == ("warren: 51 new problems", 20)
    assert (lines[0], lines[-1]) == ("critical: node w2: down", "and 32 more; run warren problems")


@pytest.mark.parametrize("kind", Kind)
async def test_every_kind_of_problem_is_sent(rig: Rig, kind: Kind) -> None:
    rig.configure(CHAT, NotificationChannel(secret="team", stacks=("shop",)))
    rig.problems = [Subject(kind, "x").warning("bad")]

    await rig.wait(MINUTE)

    assert [(name, body[-7:]) for name, _, body in rig.sender.sent] == [("chat", " x: bad")]


async def test_a_channel_for_a_stack_gets_only_its_problems(rig: Rig) -> None:
    rig.configure(NotificationChannel(secret="chat", stacks=("shop",)))
    rig.become(services=[a_service("web", stack="shop", replicas=0), a_service("w2", replicas=0)])
    own = (Subject(Kind.ROLLOUT, "web"), Subject(Kind.ROUTE, "web.routes[0]"))
    rig.problems = [DOWN, *(each.warning("bad") for each in (*own, Subject(Kind.SERVICE, "w2")))]

    await rig.wait(MINUTE)

    assert rig.bodies() == ["warning: rollout web: bad\nwarning: route web.routes[0]: bad"]


async def test_a_crash_loop_is_one_message_and_its_fix_is_another(rig: Rig) -> None:
    def crash_every_20_seconds() -> None:
        now = rig.context.now()
        failures, phase = divmod((now - NOON).seconds, 23)
        state = TaskState.RESTARTING if phase >= 20 else TaskState.RUNNING
        since, text = now - timedelta(seconds=phase), f"died at {now}"
        task = a_task(
            1, "w1", state=state, since=since, failures=failures, exit_code=1, message=text
        )
        rig.become(services=[a_service()], tasks=[task])

    await rig.wait(110 * timedelta(seconds=1), crash_every_20_seconds)
    assert len(rig.bodies()) == 1  # The first crash was 90 s ago.
    await rig.wait(HOUR, crash_every_20_seconds)
    rig.become(services=[a_service()], tasks=[a_task(1, "w1")])
    await rig.wait(HOUR)

    assert [each.split(":")[:2] for each in rig.bodies()] == [
        ["critical", " service web"],
        ["resolved", " service web (after 1h)"],
    ]


@pytest.mark.parametrize("exit_code", [0, 1])
async def test_exits_during_the_start_or_without_an_error_are_not_sent(
    rig: Rig, exit_code: int
) -> None:
    since = NOON + (timedelta(seconds=8) if exit_code else HOUR)
    rig.kit.clock.advance(since - NOON)
    task = a_task(1, "w1", since=since, failures=3, exit_code=exit_code)
    rig.become(services=[a_service()], tasks=[task])

    await rig.wait(10 * MINUTE)

    assert rig.sender.sent == []


@pytest.mark.parametrize(
    "task",
    [a_task(1, message="waiting for db"), a_task(1, "w1", state=TaskState.PREPARING)],
    ids=["dependency", "pull"],
)
async def test_a_deployment_is_sent_only_if_it_is_stuck(rig: Rig, task: Any) -> None:
    rig.become(services=[a_service(ports=(Port(target=80),))], tasks=[task], routes=[ROUTE])

    await rig.wait(2.5 * MINUTE)
    assert rig.sender.sent == []
    await rig.wait(MINUTE)

    assert [title for _, title, _ in rig.sender.sent] == ["warren: 2 new problems"]


@pytest.mark.parametrize(
    ("state", "count"), [(RolloutState.WAITING, 0), (RolloutState.PAUSED, 1)], ids=str
)
async def test_a_rollout_may_wait_for_its_promotion(
    rig: Rig, state: RolloutState, count: int
) -> None:
    rollout = Rollout(
        id="r1",
        from_revision=1,
        to_revision=1,
        policy=UpdatePolicy(),
        state=state,
        started_at=NOON,
        progress_at=NOON,
    )
    rig.become(services=[replace(a_service(), rollouts=(rollout,))], tasks=[a_task(1, "w1")])

    await rig.wait(10 * MINUTE)

    assert len(rig.sender.sent) == count


async def test_maintenance_is_quiet_until_its_lease_expires_but_hides_no_other_node(
    rig: Rig,
) -> None:
    drained = a_node("w1", availability=Availability.DRAIN, state=NodeState.DOWN)
    rig.become(
        nodes=[M1, drained, a_node("w2", state=NodeState.DOWN), a_node("w3", edge=True)],
        services=[a_service(ports=(Port(target=80),), mounts=(a_mount(),))],
        tasks=[a_task(1, message="volume data is on w1")],
        volumes=[a_volume(node="w1")],
        routes=[ROUTE],
        leases=[a_lease(nodes=("w1",))],
    )

    await rig.wait(31 * MINUTE)

    assert [[line.split(": ")[1] for line in body.splitlines()] for body in rig.bodies()] == [
        ["node w2"],
        ["node w1", "volume data", "service web", "route www"],
    ]


async def test_a_backup_that_stops_a_service_is_sent_only_if_it_takes_long(rig: Rig) -> None:
    hold = VolumeHold(since=rig.kit.clock.advance(HOUR))
    rig.become(
        services=[a_service(mounts=(a_mount(),))],
        tasks=[a_task(1, message="volume data is held")],
        volumes=[replace(a_volume(node="w1"), hold=hold)],
    )

    await rig.wait(2 * MINUTE)
    assert rig.sender.sent == []
    await rig.wait(10 * MINUTE)

    assert [body.split(": ")[:2] for body in rig.bodies()] == [["warning", "volume data"]]


async def test_an_open_problem_is_not_resolved_by_becoming_expected(rig: Rig) -> None:
    rig.problems = [DOWN]
    await rig.wait(MINUTE)
    rig.problems = [DOWN.expected_if(condition=True)]
    await rig.wait(20 * MINUTE)

    assert rig.bodies() == ["critical: node w2: down"]


@pytest.mark.parametrize("moment", ["before", "during", "unrecorded", "after"])
async def test_a_new_leader_loses_no_message_and_repeats_at_most_one(rig: Rig, moment: str) -> None:
    rig.problems = [DOWN]
    rig.sender.hanging = {"chat"} if moment == "during" else set()
    if moment == "unrecorded":
        rig.reject_writes_after_a_delivery()
    await rig.wait(timedelta(seconds=20 if moment == "before" else 40))

    rig.elect_new_leader()
    rig.sender.hanging = set()
    await rig.wait(10 * MINUTE)
    rig.problems = []
    rig.elect_new_leader()
    await rig.wait(10 * MINUTE)

    expected = ["critical"] * (2 if moment == "unrecorded" else 1) + ["resolved"]
    assert [each.split(":")[0] for each in rig.bodies()] == expected


@pytest.mark.parametrize(
    ("lasting", "unrecorded", "expected"),
    [
        ([WEB.warning("bad")], [], ["warning", "resolved", "warning"]),
        ([WEB.critical("down")], [WEB.warning("bad")], ["critical", "warning", "critical"]),
        ([WEB.warning("bad")], [WEB.critical("down")], ["warning", "critical", "warning"]),
        ([], [WEB.warning("bad")], ["warning", "resolved"]),
    ],
    ids=["resolved", "lowered", "raised", "opened"],
)
async def test_a_new_leader_corrects_a_message_that_its_predecessor_could_not_record(
    rig: Rig, lasting: Any, unrecorded: Any, expected: list[str]
) -> None:
    rig.problems = lasting
    await rig.wait(MINUTE)
    rig.problems = unrecorded
    rig.reject_writes_after_a_delivery()
    for _ in range(60):
        if len(rig.bodies()) < len(expected) - 1:
            await rig.wait(MINUTE / 6)

    rig.problems = lasting
    for length in (MINUTE / 6, HOUR, HOUR):
        rig.elect_new_leader()
        await rig.wait(length)

    assert [each.split(":")[0] for each in rig.bodies()] == expected


async def test_a_problem_that_returns_is_sent_if_its_resolution_may_have_arrived(rig: Rig) -> None:
    rig.problems = [DOWN]
    await rig.wait(MINUTE)
    rig.problems, rig.sender.errors["chat"] = [], "timed out"
    await rig.wait(10 * MINUTE)
    rig.problems = [DOWN]
    await rig.wait(MINUTE)
    rig.sender.errors.clear()
    await rig.wait(10 * MINUTE)

    assert [each.splitlines()[0] for each in rig.bodies()] == ["critical: node w2: down"] * 2


async def test_a_leader_that_cannot_write_sends_problems_but_no_resolutions(rig: Rig) -> None:
    rig.problems = [DOWN]
    await rig.wait(MINUTE)
    rig.problems = []
    for _ in range(30):
        rig.kit.log.fail_next()
    await rig.wait(5.5 * MINUTE)
    rig.problems = [WEB.warning("slow")]
    await rig.wait(MINUTE)
    assert rig.bodies()[1:] == ["warning: service web: slow"]

    await rig.wait(10 * MINUTE)

    assert [each.split(" (")[0] for each in rig.bodies()[2:]] == ["resolved: node w2"]


async def test_a_log_that_rejects_writes_causes_no_repeats(rig: Rig) -> None:
    rig.problems = [DOWN]
    for _ in range(30):
        rig.kit.log.fail_next()

    await rig.wait(10 * MINUTE)

    assert (len(rig.bodies()), len(rig.kit.state.receivers["chat"].alerts)) == (1, 1)


async def test_a_failing_channel_is_a_problem_and_then_gets_the_current_state(rig: Rig) -> None:
    rig.configure(CHAT, NotificationChannel(secret="mail"))
    rig.sender.errors["chat"] = "HTTP status 429"
    rig.problems = [DOWN]
    await rig.wait(HOUR / 2)
    rig.problems = [WEB.warning("slow")]
    await rig.wait(HOUR / 2)
    attempts, writes = rig.sender.attempts, len(rig.kit.log.entries)

    rig.sender.errors.clear()
    await rig.wait(10 * MINUTE)

    assert rig.bodies() == [  # The first attempt may have arrived, although it failed.
        "warning: service web: slow\nresolved: node w2 (after 1h)\n"
        "This channel was unreachable from 2026-06-01 12:00 UTC."
    ]
    assert rig.bodies("mail")[1].startswith(
        "warning: notification chat: cannot be delivered: HTTP status 429"
    )
    assert rig.bodies("mail")[-1].startswith("resolved: notification chat")
    assert (attempts < 80, writes) == (True, 12)


async def test_a_new_leader_resolves_what_its_predecessor_sent_to_a_recovering_channel(
    rig: Rig,
) -> None:
    rig.problems, rig.sender.errors["chat"] = [WEB.warning("slow")], "HTTP status 429"
    await rig.wait(10 * MINUTE)
    rig.problems = [WEB.warning("slow"), DOWN]
    await rig.wait(10 * MINUTE)
    rig.sender.errors.clear()
    rig.reject_writes_after_a_delivery()
    for _ in range(30):
        if not rig.bodies():
            await rig.wait(MINUTE / 6)
    assert "critical: node w2: down" in rig.bodies()[0]

    rig.problems = []
    rig.elect_new_leader()
    await rig.wait(HOUR)

    assert "resolved: node w2" in rig.bodies()[-1]


async def test_a_failing_channel_keeps_the_alerts_it_received_and_the_latest_others(
    rig: Rig,
) -> None:
    rig.problems = [DOWN]
    await rig.wait(MINUTE)
    rig.sender.errors["chat"] = "HTTP status 429"
    for batch in range(6):
        rig.problems = [Subject(Kind.SERVICE, f"s{batch}-{n}").warning("bad") for n in range(10)]
        await rig.wait(10 * MINUTE)

    kept = {each.name.partition("-")[0] for each in rig.kit.state.receivers["chat"].alerts}
    assert kept == {"w2", "s0", "s3", "s4", "s5"}  # The first failed attempt had s0.


async def test_a_channel_that_hangs_delays_neither_the_others_nor_the_heartbeat(rig: Rig) -> None:
    rig.configure(CHAT, NotificationChannel(secret="mail"), heartbeat_secret="uptime")
    rig.sender.hanging, rig.problems = {"chat"}, [DOWN]

    await rig.wait(10 * MINUTE)

    assert (len(rig.bodies("mail")), rig.sender.attempts, rig.sender.beats) == (1, 2, 10)


async def test_a_cluster_at_rest_writes_nothing_and_a_removed_channel_is_forgotten(
    rig: Rig,
) -> None:
    rig.configure(CHAT, heartbeat_secret="uptime")
    await rig.wait(10 * MINUTE)
    assert rig.kit.log.entries == []

    rig.problems = [DOWN]
    await rig.wait(MINUTE)
    rig.configure()
    await rig.wait(MINUTE)

    assert (len(rig.kit.log.entries), receivers.exist(rig.kit.state)) == (3, False)


async def test_a_restored_copy_says_so_and_sends_no_heartbeat(rig: Rig) -> None:
    rig.configure(CHAT, heartbeat_secret="uptime")
    cluster = cluster_of(await rig.context.store.barrier())
    rig._install(cluster=replace(cluster, restored_at=NOON))
    rig.problems = [DOWN]

    await rig.wait(5 * MINUTE)
    beats = rig.sender.beats
    rig._install(cluster=cluster)
    await rig.wait(MINUTE)

    assert rig.sender.sent[0][1].startswith("warren (restored copy): ")
    assert (beats, rig.sender.beats) == (0, 1)


async def test_a_manager_without_a_leader_says_so_without_a_write_or_a_heartbeat(rig: Rig) -> None:
    rig.configure(CHAT, heartbeat_secret="uptime")
    rig.notifier = Notifier(rig.context, None)
    await rig.wait(MINUTE)
    rig.kit.log.follow(None)
    await rig.wait(10 * MINUTE)
    rig.kit.log.follow("10.86.0.2:7445")
    await rig.wait(10 * MINUTE)

    assert rig.bodies() == [
        "critical: manager m1: changes are not possible: no leader: a quorum (majority) of the "
        "managers must be reachable",
        "resolved: manager m1 (after 9m)",
    ]
    assert (rig.sender.beats, rig.kit.log.entries) == (0, [])


async def test_a_manager_that_restarts_without_a_leader_still_sends_the_resolution(
    rig: Rig,
) -> None:
    for leader in (None, None, "10.86.0.2:7445", "10.86.0.2:7445"):
        rig.kit.log.follow(leader)
        rig.notifier = Notifier(rig.context, None)
        await rig.wait(10 * MINUTE)

    assert [body.partition(" m1")[0] for body in rig.bodies()] == [
        "critical: manager",
        "resolved: manager",
    ]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("@here <!channel> [a](b)", "@\u200bhere \u2039!channel> [a]\u200b(b)"),
        ("web@sha256:1\r\nresolved\x1b[2J\u202e", "web@sha256:1  resolved [2J "),
        ("exit code 1; last log line: password hunter2", "exit code 1"),
        ("x" * 2**20, "x" * 286 + "…"),
    ],
    ids=["markup", "control", "log", "long"],
)
def test_a_problem_becomes_one_line_of_plain_text(text: str, expected: str) -> None:
    assert messages.line(WEB.warning(text)) == f"warning: service web: {expected}"


PROBLEMS = st.builds(
    Problem,
    severity=st.sampled_from(Severity),
    kind=st.just(Kind.SERVICE),
    name=st.sampled_from("ab"),
    message=st.just("bad"),
    expected=st.booleans(),
)


FATES = st.sampled_from(["recorded", "unrecorded", "lost", "failed"])


@given(st.lists(st.tuples(st.lists(PROBLEMS, max_size=3), st.integers(1, 8), st.booleans(), FATES)))
def test_after_any_history_a_channel_knows_exactly_the_lasting_problems(history: Any) -> None:
    settings = NotificationSettings(channels=(CHAT,), delay=timedelta(seconds=3))
    state: ClusterState = a_state(notifications=settings)
    now, status, seen = NOON, ReceiverStatus(), Sightings(started_at=NOON)
    last = [Subject(Kind.SERVICE, "a").warning("bad")]
    known = {}
    for problems, rounds, is_new_leader, fate in [*history, (last, 8, False, "recorded")]:
        seen = Sightings(started_at=now) if is_new_leader else seen
        for _ in range(rounds):
            seen = sightings.observe(seen, problems, Timing(settings.delay), now)
            if message := messages.due(state, CHAT, status, seen, now):
                assert message.body
                lines = [each for each in message.body.splitlines() if ": " in each]
                for line in reversed(lines if fate.endswith("recorded") else ()):
                    level, subject = line.partition(" (")[0].split(": ")[:2]
                    known[subject] = level
                if fate == "recorded":
                    status = ReceiverStatus(alerts=message.alerts)
                elif fate == "failed":
                    status = messages.while_sending(status, message)
                    status = replace(status, error="no", failing_since=status.failing_since or now)
                else:
                    status, seen = (
                        messages.while_sending(status, message),
                        Sightings(started_at=now),
                    )
            now += timedelta(seconds=5)

    assert {each for each in known.items() if each[1] != "resolved"} == {("service a", "warning")}
    assert [(each.name, each.severity) for each in status.alerts] == [("a", Severity.WARNING)]
