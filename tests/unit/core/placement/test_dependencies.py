"""Tests `depends_on` with the leader's incremental reconciliation and simulated workers."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.plans import services as plans
from warren.core.reconcile import Reconciliation
from warren.core.rollouts import starts
from warren.model import manifest
from warren.model.errors import InvalidInput
from warren.model.jobs import RunState
from warren.model.rollouts import RolloutState
from warren.model.tasks import Health, TaskState
from warren.state import commands as c
from warren.testing.builders import a_state

from tests.unit.core.rollout_kit import NODES, World, next_step

HEALTHY = {"db": {"condition": "service_healthy"}}
MIGRATED = {"migrate": {"condition": "service_completed_successfully"}}


def spec_of(name, **fields):
    return manifest.parse_service({"name": name, "image": f"{name}:1", **fields})[0]


class Cluster(World):
    """Reuses one `Reconciliation`, as the leader does, so that a missed wake-up fails a test."""

    def __init__(self):
        super().__init__(a_state(nodes=NODES), 1000)
        self.reconciliation = Reconciliation()
        self.unhealthy = set()
        """The images whose tasks run but fail their check."""

    def deploy(self, name, **fields):
        spec = spec_of(name, **fields)
        plans.check(spec, self.state)
        stored = self.state.services.get(name)
        version = stored.version if stored else 0
        self.apply(
            starts.change_command(
                stored, spec, expected_version=version, new_id=self.new_id(), by="me", now=self.now
            )
        )

    def decide(self):
        contacts = dict.fromkeys(self.state.nodes, self.now)
        applied = dict.fromkeys(self.state.nodes, self.state.index)
        found = self.reconciliation.decide(self.state, self.now, self.new_id, contacts, applied)
        if found.commands:
            self.apply(c.Batch(commands=found.commands))
        return bool(found.commands)

    def _news(self, task):
        news = super()._news(task)
        if news is None and task.status.state is TaskState.RUNNING:
            health = Health.STARTING if task.template.image in self.unhealthy else Health.HEALTHY
            return {"health": health} if task.status.health is not health else None
        if news and news["state"] is TaskState.RUNNING:
            return {**news, "health": Health.STARTING}
        return news

    def settle(self, seconds=0):
        for _ in range(seconds // 5 + 1):
            while self.decide() | self.work():
                pass
            self.now += timedelta(seconds=5 if seconds else 0)

    def end(self, name, state, exit_code):
        for task in self.state.tasks_of(name):
            if task.wanted:
                status = replace(task.status, state=state, exit_code=exit_code, failures=exit_code)
                self.apply(c.SetTaskStatus(task_id=task.id, status=status))

    def shown(self, name):
        """Returns the image of each wanted task that is placed, or its reason for waiting."""
        tasks = (task for task in self.state.tasks_of(name) if task.wanted)
        return [task.template.image if task.node_id else task.status.message for task in tasks]


@pytest.fixture
def cluster():
    return Cluster()


def test_the_first_start_waits_until_the_dependency_is_healthy(cluster):
    cluster.unhealthy = {"db:1"}
    cluster.deploy("web", depends_on=HEALTHY)
    cluster.settle()
    assert cluster.shown("web") == ["waiting for db to be healthy: there is no such service"]

    cluster.deploy("db")
    cluster.settle()
    assert cluster.shown("web") == ["waiting for db to be healthy: db.1 is starting"]

    cluster.unhealthy = set()
    cluster.settle()
    assert cluster.shown("web") == ["web:1"]


def test_a_name_alone_waits_only_for_the_start(cluster):
    cluster.unhealthy = {"db:1"}
    cluster.deploy("db")
    cluster.deploy("web", depends_on=["db"])
    cluster.decide()
    assert cluster.shown("web") == ["waiting for db to start: db.1 is pending"]

    cluster.settle()
    assert cluster.shown("web") == ["web:1"]


def test_a_failing_dependency_blocks_neither_replacements_nor_scaling(cluster):
    cluster.deploy("db")
    cluster.deploy("web", depends_on=HEALTHY)
    cluster.settle()
    cluster.unhealthy = {"db:1"}
    cluster.settle()

    cluster.end("web", TaskState.LOST, 0)
    cluster.deploy("web", depends_on=HEALTHY, replicas=2)
    cluster.settle()

    assert cluster.shown("web") == ["web:1", "web:1"]


@pytest.mark.parametrize(
    "update",
    [{}, {"order": "stop_first"}, {"strategy": "blue_green"}],
    ids=["rolling", "stop first", "blue/green"],
)
def test_a_rollout_follows_the_rollout_of_its_dependency(cluster, update):
    cluster.deploy("db")
    cluster.deploy("web", depends_on=HEALTHY)
    cluster.settle()
    cluster.unhealthy = {"db:2"}
    cluster.deploy("web", depends_on=HEALTHY, image="web:2", update=update)
    cluster.deploy("db", image="db:2")
    cluster.settle(30)
    assert cluster.shown("web") == ["web:1"]
    assert next_step(cluster.state, 1040).waits_for == (
        "waiting for db to be healthy: db.1 is starting"
    )

    cluster.unhealthy = set()
    cluster.settle(120)
    assert cluster.shown("web") == ["web:2"]


def test_a_rollout_fails_untouched_if_its_dependency_is_rolled_back(cluster):
    cluster.deploy("db")
    cluster.deploy("web", depends_on=HEALTHY)
    cluster.settle()
    before = cluster.state.tasks_of("web")
    cluster.is_bad = lambda task: task.template.image == "db:2"

    cluster.deploy("db", image="db:2")
    cluster.deploy("web", depends_on=HEALTHY, image="web:2")
    cluster.settle(30)

    rollout = cluster.state.services["web"].rollout
    assert rollout.state is RolloutState.ROLLED_BACK
    assert rollout.reason.startswith("its dependency db was rolled back: task db.1 on ")
    assert cluster.state.tasks_of("web") == before


def test_a_rollout_fails_at_its_deadline_if_the_dependency_never_gets_healthy(cluster):
    cluster.deploy("db")
    cluster.deploy("web", depends_on=HEALTHY)
    cluster.settle()
    cluster.unhealthy = {"db:1"}
    cluster.settle()

    cluster.deploy("web", depends_on=HEALTHY, image="web:2", update={"progress_deadline": "20s"})
    cluster.settle(30)

    assert cluster.state.services["web"].rollout.reason == (
        "no progress for 20s: waiting for db to be healthy: db.1 is starting"
    )
    assert cluster.shown("web") == ["web:1"]


def test_a_job_runs_once_for_all_its_dependents_and_again_when_it_changes(cluster):
    cluster.deploy("migrate", mode="job")
    cluster.deploy("web", depends_on=MIGRATED)
    cluster.deploy("api", depends_on=MIGRATED)
    cluster.settle()
    assert cluster.shown("web") == ["waiting for migrate to complete: run 1 is in progress"]
    cluster.end("migrate", TaskState.COMPLETE, 0)
    cluster.settle()
    assert cluster.shown("web") + cluster.shown("api") == ["web:1", "api:1"]

    cluster.deploy("migrate", mode="job", image="migrate:2")
    cluster.deploy("web", depends_on=MIGRATED, image="web:2")
    cluster.settle(10)
    assert cluster.shown("migrate") + cluster.shown("web") == ["migrate:2", "web:1"]
    cluster.end("migrate", TaskState.COMPLETE, 0)
    cluster.settle(30)

    assert cluster.shown("web") == ["web:2"]
    assert [run.state for run in cluster.state.services["migrate"].runs] == [RunState.SUCCEEDED] * 2


def test_a_failed_job_is_not_run_again_and_says_what_to_do(cluster):
    cluster.deploy("migrate", job={"backoff_limit": 0})
    cluster.deploy("web", depends_on=MIGRATED)
    cluster.settle()

    cluster.end("migrate", TaskState.FAILED, 1)
    cluster.settle(10)

    (reason,) = cluster.shown("web")
    assert reason.startswith("waiting for migrate to complete: run 1 did not succeed (")
    assert reason.endswith("); fix the job or run it again")
    assert cluster.state.services["migrate"].last_run == 1


def test_a_hook_job_may_depend_on_the_service_that_runs_it(cluster):
    cluster.deploy("db")
    cluster.deploy("check", mode="job", depends_on=HEALTHY)
    cluster.settle()

    cluster.deploy("db", image="db:2", update={"before": {"job": "check"}})
    cluster.settle(10)

    assert cluster.shown("check") == ["check:1"]


@pytest.mark.parametrize(
    ("name", "fields", "message"),
    [
        ("db", {"depends_on": ["db"]}, "db.depends_on: forms a cycle: db waits for db"),
        (
            "db",
            {"depends_on": ["web"]},
            "db.depends_on: forms a cycle: db waits for web waits for api waits for db",
        ),
        (
            "db",
            {"placement": {"with": ["api"]}},
            "db.placement.with: forms a cycle: db waits for api waits for db",
        ),
        ("new", {"depends_on": ["db", "db"]}, "new.depends_on[1]: db is listed twice"),
        (
            "new",
            {"depends_on": ["migrate"]},
            "new.depends_on[0].condition: migrate is a job, so use service_completed_successfully",
        ),
        (
            "new",
            {"depends_on": {"db": "service_completed_successfully"}},
            "new.depends_on[0].condition: db never completes: make it a job, or change its "
            "restart.condition",
        ),
        (
            "new",
            {"depends_on": [f"s{number}" for number in range(65)]},
            "new.depends_on: has more than 64 services",
        ),
    ],
)
def test_an_order_that_cannot_be_met_is_refused(cluster, name, fields, message):
    cluster.deploy("db")
    cluster.deploy("migrate", mode="job")
    cluster.deploy("api", depends_on=["db"])
    cluster.deploy("web", depends_on=["api"])

    with pytest.raises(InvalidInput) as raised:
        cluster.deploy(name, **fields)

    assert str(raised.value) == message
