"""Receives the cluster's notifications, and records the incidents that they are judged by."""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from warren.client.client import Client

from tests.faults.soak import alerts, application, team
from tests.faults.soak.alerts import Incident, Notice
from tests.faults.soak.cluster import MANAGERS, NODE_DOWN_SECONDS, SPARED
from tests.faults.soak.plan import Disturbance
from tests.harness import stacks
from tests.harness.receivers import Receiver
from tests.harness.waiting import wait_until

BAD_ROLLOUT_SECONDS = 180
"""The longest time for which a failed rollout stays. Each new leader waits for the delay again."""


class Notifications:
    def __init__(self, receiver: Receiver) -> None:
        self.causes: list[Incident] = []
        self.outages: list[Incident] = []
        self._receiver = receiver

    @property
    def received(self) -> list[Notice]:
        return alerts.notices(self._receiver.under())

    @property
    def heartbeats(self) -> list[float]:
        return [each.at for each in self._receiver.under("up")]

    def subscribe(self, client: Client) -> None:
        urls = {"chat": self._receiver.url(), "uptime": self._receiver.url("http", "up")}
        stacks.apply(client, secrets=[{"name": name, "value": url} for name, url in urls.items()])
        channel = {"channels": [{"secret": "chat"}], "heartbeat_secret": "uptime"}
        stacks.apply(client, cluster={"notifications": channel | {"delay": f"{alerts.DELAY}s"}})

    def unsubscribe(self, client: Client) -> None:
        """Also forgets all messages, which may be about an earlier run on the same hosts."""
        nobody = {"channels": [], "heartbeat_secret": ""}
        stacks.apply(client, cluster={"notifications": nobody})
        self._receiver.received.clear()

    def record(self, fault: Disturbance) -> None:
        """Records a fault from which the cluster has just recovered."""
        pinned = [s for each in team.PROJECTS if each.node == fault.host for s in each.services]
        others = (*application.ANYWHERE, *(() if fault.host in SPARED else ("etcd",)))
        self.causes.append(alerts.cause(fault, time.monotonic(), (*pinned, *others)))
        self.outages += alerts.outages(fault, MANAGERS, pinned, NODE_DOWN_SECONDS)

    @contextmanager
    def bad_rollout(self, service: str) -> Iterator[None]:
        """Records a rollout that fails in the block, and returns once that has been notified."""
        began = time.monotonic()
        yield
        failed, what = time.monotonic(), f"bad rollout of {service}"

        def until_now(subjects: str, since: float) -> Incident:
            return Incident(what=what, subjects=subjects, began=since, ended=time.monotonic())

        with suppress(pytest.fail.Exception):  # The verdicts report a missing notification.
            wait_until(
                lambda: alerts.is_notified(until_now(f"rollout {service}", failed), self.received),
                seconds=BAD_ROLLOUT_SECONDS,
            )
        self.outages.append(until_now(f"rollout {service}", failed))
        self.causes.append(until_now(f"(service|rollout) {service}", began))

    def write_timeline(self, path: Path) -> None:
        """Writes the incidents and the notifications in their order, with the journals' times."""
        offset = time.time() - time.monotonic()
        entries = [(each.at, f"    {each.line}") for each in self.received]
        entries += [
            (c.began, f"{c.what}, over after {c.ended - c.began:.0f} s") for c in self.causes
        ]
        path.write_text(
            "".join(
                f"{time.strftime('%T', time.localtime(at + offset))} {text}\n"
                for at, text in sorted(entries, key=lambda each: each[0])
            )
        )
