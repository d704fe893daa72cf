"""Runs the application, its clients and the faults together, and then collects the verdicts."""

import functools
import json
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from http import HTTPStatus
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.client.connection import Connection
from warren.model.accesses import AccessRole
from warren.model.errors import WarrenError
from warren.model.nodes import NodeState

from tests.faults.chaos import checks
from tests.faults.chaos.health import wait_healthy
from tests.faults.chaos.hosts import Hosts
from tests.faults.soak import (
    alerts,
    application,
    backups,
    clients,
    plan,
    report,
    sampling,
    team,
    trends,
    verdicts,
)
from tests.faults.soak.cluster import (
    CLUSTER,
    FLOATING_ADDRESS,
    HOSTS,
    MANAGERS,
    NAME,
    PATIENCE,
    SANDBOX_RESERVE,
    SPARED,
    patiently,
    say,
)
from tests.faults.soak.faults import Faults
from tests.faults.soak.notifications import Notifications
from tests.faults.soak.report import Outcome
from tests.harness import etcd_service
from tests.harness.load.running import Stream, load
from tests.harness.receivers import Receiver
from tests.hosts.support import floating_addresses, lifecycle
from tests.simulation.linearizability import OperationKind

FULL_MINUTES = 30
"""The length from which a run must have used every feature, and must have judged the trends."""
QUIET_SECONDS = 30.0
WEB_RATES, RATE_SECONDS = (10, 1), 240
"""The requests a second to the autoscaled service, which alternate at this interval."""
CALL_RATE = 4
WRITE_SECONDS, POLL_SECONDS, UPDATE_SECONDS = 3.0, 0.5, 240.0
"""The pauses between records, requests to the floating address, and updates of a stack."""
ADDRESS_GAP_SECONDS, HEARTBEAT_GAP_SECONDS = 15, 180
"""The longest times without a response at the floating address, and without a heartbeat."""
SERVICES = (*application.SERVICES, *team.SERVICES)
ACTIVITY = (
    *("API writes", "etcd writes", "calls with mutual TLS", "changes streamed to tabs"),
    *("outages that had to be notified", "takeovers of the floating address"),
    *(*application.ACTIVITY, *team.ACTIVITY, *backups.ACTIVITY),
)
FAULT_ERRORS = (
    *(RuntimeError, AssertionError, WarrenError),
    *(subprocess.TimeoutExpired, pytest.fail.Exception),
)


class Run:
    def __init__(
        self, connection: Connection, directory: Path, bucket: str, receiver: Receiver
    ) -> None:
        self._connection, self._directory = connection, directory
        self._client = Client(connection, timeout=30.0)
        self._hosts = Hosts(NAME)
        self._faults = Faults(self._hosts, connection)
        self._sampler = sampling.Sampler(self._hosts, connection, directory)
        self._notifications = Notifications(receiver)
        self._application = application.Application(
            Client(connection, timeout=30.0), self._notifications.bad_rollout
        )
        self._team = team.Team()
        self._backups = backups.Backups(bucket)
        self._registers = clients.SlowRegisters(connection)
        self._entrances = [self._hosts.addresses[host] for host in SPARED]
        self._writer = etcd_service.Writer(self._entrances, interval=0.3)
        self._tabs: list[clients.Tab] = []
        self._stop = self._writer.stopped
        self._threads: list[threading.Thread] = []
        self._outcomes: list[Outcome] = []
        self._mutual_calls = self._takeovers = 0
        self._address_responses: list[float] = []
        self._errors: list[str] = []
        self._verdicts: dict[str, list[str]] = {}

    def carry_out(self, minutes: float, seed: int) -> bool:
        """Runs the test, writes its report, and returns True if all checks passed."""
        self._faults.revert()
        self._notifications.unsubscribe(self._client)
        self._backups.set_up(self._client)
        before = self._baseline()
        if is_full := minutes >= FULL_MINUTES:
            say("filling the managers' buffers")
            clients.fill_buffers(self._connection)
        say("deploying the applications")
        self._notifications.subscribe(self._client)
        self._application.deploy()
        self._team.deploy(self._client)
        if problems := _wait_none(lambda: self._unconverged(SERVICES)):
            raise RuntimeError(f"the application did not start: {'; '.join(problems)}")
        say(f"{minutes:g} minutes of faults begin, with seed {seed}")
        self._start_clients()
        began = time.monotonic()
        try:
            self._inject_faults(minutes, seed)
        except FAULT_ERRORS as error:
            self._errors.append(str(error))
        finally:
            self._stop.set()
        span = (began, time.monotonic())
        self._registers.stop()
        for thread in self._threads:
            thread.join()
        say("checking")
        self._judge(before, span, is_full=is_full)
        print(self._write_report())
        return not any(self._verdicts.values())

    def _baseline(self) -> list[trends.Sample]:
        """Samples the hosts while they have no tasks, but already have their sandbox reserve."""
        application.remove_all(self._client)
        application.use_every_host(self._client)
        if problems := _wait_none(
            lambda: verdicts.not_idle(map(self._sampler.probe, HOSTS), SANDBOX_RESERVE)
        ):
            raise RuntimeError(f"the hosts are not idle: {'; '.join(problems)}")
        return [self._sampler.probe(host) for host in HOSTS]

    def _start_clients(self) -> None:
        (self._directory / "ca.pem").write_bytes(self._application.ca.certificate)
        token = self._client.create_token("tabs", role=AccessRole.VIEWER, valid=timedelta(days=7))
        for host in (*MANAGERS, SPARED[0]):
            address = self._hosts.addresses[host]
            self._tabs.append(clients.Tab(self._connection, address, token.text, self._stop))
            self._repeat(self._tabs[-1].visit, 2.0)
        for host in HOSTS:
            self._repeat(functools.partial(self._sampler.record, host), sampling.INTERVAL_SECONDS)
        self._repeat(self._writer.run, 0.0)
        self._repeat(self._application.change, 10.0)
        self._repeat(self._observe, 15.0)
        self._repeat(self._request_floating_address, POLL_SECONDS)
        for task in team.TASKS:
            self._repeat(functools.partial(self._team.write, task), WRITE_SECONDS)
        self._repeat(self._team.update, UPDATE_SECONDS)
        self._repeat(self._team.overstep, 15.0)
        self._registers.start()

    def _repeat(self, step: Callable[[], None], pause: float) -> None:
        """Repeats a step in a thread until the run ends. An error in it fails the run."""

        def loop() -> None:
            while not self._stop.is_set():
                try:
                    step()
                except Exception as error:  # noqa: BLE001 - it becomes a verdict
                    self._errors.append(repr(error))
                    say(f"a client failed: {error!r}")
                self._stop.wait(pause)

        self._threads.append(threading.Thread(target=loop, daemon=True))
        self._threads[-1].start()

    def _observe(self) -> None:
        with suppress(WarrenError), Client(self._connection) as client:
            self._application.observe(client)
            self._backups.observe(client)

    def _request_floating_address(self) -> None:
        if floating_addresses.status(FLOATING_ADDRESS) == HTTPStatus.OK:
            self._address_responses.append(time.monotonic())

    def _inject_faults(self, minutes: float, seed: int) -> None:
        began = time.monotonic()
        for fault in plan.faults(seed, HOSTS, SPARED):
            if (elapsed := time.monotonic() - began) >= minutes * 60:
                return
            name = f"{fault.kind.value} {fault.host}".strip()
            say(f"minute {elapsed / 60:.0f}: {name}")
            with load(self._streams(WEB_RATES[int(elapsed / RATE_SECONDS) % 2])) as requests:
                self._faults.inject(fault)
                self._stop.wait(QUIET_SECONDS)
                problems = _wait_none(lambda: self._unconverged(("etcd", "front", *team.SERVICES)))
                if not problems and (fault.kind is plan.Kind.NONE or len(self._outcomes) % 4 == 0):
                    self._faults.elect(lambda leader: leader in SPARED)
                for disturbance in self._faults.take_disturbances():
                    self._notifications.record(disturbance)
                if problems:
                    raise RuntimeError(f"no recovery from {name}: {'; '.join(problems)}")
            say(f"  {requests}")
            with (self._directory / "failed-requests.jsonl").open("a") as file:
                file.writelines(json.dumps({"fault": name} | f) + "\n" for f in requests.failures)
            bodies = requests.by_body.items()
            self._mutual_calls += sum(n for body, n in bodies if '"caller": "front"' in body)
            seconds, failed = time.monotonic() - began - elapsed, len(requests.failures)
            outcome = Outcome(fault=fault, seconds=seconds, sent=requests.sent, failed=failed)
            self._outcomes.append(outcome)
            self._write_report()

    def _streams(self, web_rate: float) -> list[Stream]:
        site = {"host": application.SITE, "ca": str(self._directory / "ca.pem")}
        pages = tuple(f"https://{address}/" for address in self._entrances)
        calls = tuple(f"{page}call/api:8080" for page in pages)
        return [
            Stream(urls=pages, rate=web_rate, mode="new", **site),
            Stream(urls=calls, rate=CALL_RATE, mode="keep", **site),
        ]

    def _unconverged(self, services: tuple[str, ...]) -> list[str]:
        wait_healthy(self._connection)
        nodes = [view.node for view in self._client.list_nodes()]
        statuses = {name: self._client.get_service(name).status for name in services}
        return [
            *(f"{n.spec.name} is not ready" for n in nodes if n.status.state != NodeState.READY),
            *(f"{name}: {each.reason}" for name, each in statuses.items() if not each.converged),
        ]

    def _judge(
        self, before: list[trends.Sample], span: tuple[float, float], *, is_full: bool
    ) -> None:
        samples, told = self._sampler.samples, self._notifications
        offset = time.time() - time.monotonic()
        judged = trends.trends(samples)
        questions: dict[str, Callable[[], list[str]]] = {
            "The faults and the clients ran to the end": lambda: sorted(set(self._errors)),
            "The cluster converges": self._converge,
            "Requests reach the services": lambda: verdicts.unused(
                self._activity(), ["calls with mutual TLS"]
            ),
            "No write to the API is lost": lambda: checks.failures(
                self._registers, self._connection
            ),
            "No write to etcd is lost": lambda: _wait_none(self._lost_keys, seconds=120),
            "No write to an application is lost": self._lost_records,
            "The limited credential is refused elsewhere": lambda: verdicts.overstepped(
                team.FORBIDDEN, self._team.refused, self._team.not_refused
            ),
            "The scheduled backups succeed": lambda: self._backups.failures(
                span[0] + offset, span[1] + offset
            ),
            "A restored backup has the records of its time": lambda: self._backups.restore(
                self._team.writes[backups.UPLOADS_TASK]
            ),
            "The floating address responds": lambda: self._address_failures(span),
            "Every outage is notified": lambda: alerts.unnotified(told.outages, told.received),
            "Every alert is resolved": lambda: _wait_none(lambda: alerts.unresolved(told.received)),
            "Nothing else is notified": lambda: alerts.unexplained(told.causes, told.received),
            "The heartbeat continues": lambda: verdicts.gaps(
                "heartbeat", told.heartbeats, span, HEARTBEAT_GAP_SECONDS
            ),
            "Nothing is left over": lambda: self._leftovers(before),
            "No daemon crashed or logged a traceback": self._crashes,
            "Retained data is within its limits": lambda: verdicts.over_limit(
                trends.retained(samples)
            ),
        }
        if is_full:
            questions["Every feature was used"] = self._unused
            questions["Memory, descriptors, threads and disk use are flat"] = lambda: [
                *verdicts.growth(judged),
                *verdicts.unjudged(judged, *SPARED),
            ]
        for name, ask in questions.items():
            self._verdicts[name] = _answer(ask)
            say(f"{name}: {'; '.join(self._verdicts[name]) or 'passed'}")
            self._write_report()

    def _converge(self) -> list[str]:
        self._faults.revert()
        unfinished = self._application.unfinished_rollout()
        return unfinished + _wait_none(lambda: self._unconverged(SERVICES))

    def _lost_records(self) -> list[str]:
        lifecycle.perform(lifecycle.update, team.PROJECTS)
        return verdicts.lost_records(self._team.writes, lifecycle.read(team.PROJECTS))

    def _address_failures(self, span: tuple[float, float]) -> list[str]:
        journals = (self._sampler.copy_journal(host).read_text() for host in HOSTS)
        self._takeovers = sum(each.count("Entering MASTER") for each in journals)
        holders = floating_addresses.holders(CLUSTER, FLOATING_ADDRESS)
        found = verdicts.gaps("response", self._address_responses, span, ADDRESS_GAP_SECONDS)
        return found if len(holders) == 1 else [*found, f"its holders are {holders}"]

    def _lost_keys(self) -> list[str]:
        stored = {slot: etcd_service.keys_of(self._client, slot) for slot in etcd_service.SLOTS}
        return verdicts.lost_keys(self._writer.acknowledged.keys(), stored)

    def _leftovers(self, before: list[trends.Sample]) -> list[str]:
        patiently(lambda: application.remove_all(self._client))
        return _wait_none(
            lambda: verdicts.leftovers(before, map(self._sampler.probe, HOSTS)), seconds=180
        )

    def _crashes(self) -> list[str]:
        journals = {host: self._sampler.copy_journal(host).read_text() for host in HOSTS}
        restarts = verdicts.restarts(self._sampler.samples, SPARED)
        return verdicts.crashes(journals, self._faults.kills) + restarts

    def _unused(self) -> list[str]:
        paths = sum((tab.paths_read for tab in self._tabs), Counter())
        expected = (*ACTIVITY, *(p for page in clients.PAGES for p in page))
        return verdicts.unused(self._activity() + paths, expected)

    def _activity(self) -> Counter[str]:
        writes = (each for each in self._registers.history if each.kind is OperationKind.WRITE)
        own = {
            "API writes": sum(each.returned_at is not None for each in writes),
            "API calls failed": self._registers.errors.copy().total(),
            "etcd writes": len(self._writer.acknowledged),
            "etcd writes failed": self._writer.failures,
            "calls with mutual TLS": self._mutual_calls,
            "responses at the floating address": len(self._address_responses),
            "takeovers of the floating address": self._takeovers,
            "outages that had to be notified": len(alerts.due(self._notifications.outages)),
            "lines of notifications": len(self._notifications.received),
        }
        others = (self._application, self._team, self._backups, *self._tabs)
        return sum((each.activity.copy() for each in others), Counter(own))

    def _write_report(self) -> str:
        samples = list(self._sampler.samples)
        text = report.render(self._verdicts, self._outcomes, self._activity(), samples)
        (self._directory / "report.md").write_text(text)
        self._notifications.write_timeline(self._directory / "notifications.log")
        return text


def _wait_none(
    problems: Callable[[], list[str]], seconds: float = PATIENCE.total_seconds()
) -> list[str]:
    """Polls until there are no problems, and returns those that remain after `seconds`."""
    deadline = time.monotonic() + seconds
    while (found := _answer(problems)) and time.monotonic() < deadline:
        time.sleep(3)
    return found


def _answer(problems: Callable[[], list[str]]) -> list[str]:
    """Returns the problems. A check that cannot be made has failed."""
    try:
        return problems()
    except FAULT_ERRORS as error:
        return [str(error)]
