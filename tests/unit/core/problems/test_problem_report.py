"""Tests which problems a cluster has, and their order."""

import re
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.core.problems import report
from warren.core.problems.control_plane import ManagerFacts
from warren.core.services import reaper
from warren.core.views import object_views
from warren.model import cluster_warnings
from warren.model.admission import AdmissionPolicy, AdmissionPolicySpec
from warren.model.autoscaling import AutoscalePolicy
from warren.model.certificates import DNS_HOOK, AcmeSettings, CertificateState
from warren.model.custom_resources import (
    CustomResource,
    CustomResourceDefinition,
    CustomResourceDefinitionSpec,
    CustomResourceSpec,
    CustomResourceStatus,
)
from warren.model.jobs import Calendar, RunState, SkippedRuns
from warren.model.nodes import Availability, NodeRole, NodeState
from warren.model.rollouts import Rollout, RolloutState, UpdatePolicy
from warren.model.routes import NamedRoute, RouteTls
from warren.model.services import Placement, Port
from warren.model.stores import StoreView
from warren.model.tasks import TaskState
from warren.model.views import MemberView
from warren.model.volume_moves import MovePhase, VolumeMove
from warren.state.cluster import ClusterState
from warren.testing.builders import (
    NOON,
    a_certificate,
    a_condition,
    a_job,
    a_mount,
    a_node,
    a_portable_runtime,
    a_ranking,
    a_run,
    a_run_task,
    a_secret,
    a_service,
    a_state,
    a_task,
    a_volume,
    an_access,
    certificate_facts,
)
from warren.testing.federation_builders import a_link, a_peering, an_import, federated

HOUR, DAY = timedelta(hours=1), timedelta(days=1)
MANAGERS = [a_node(f"m{n}", number=10 + n, roles=(NodeRole.MANAGER,)) for n in (1, 2, 3)]
DATES: dict[str, Any] = {"created_at": NOON, "updated_at": NOON}
ALERTS = Path(__file__).parents[4] / "extensions/monitoring/alerts.yml"


def facts_of(state: ClusterState, reachable: str = "m1 m2 m3", **values: Any) -> ManagerFacts:
    ids = frozenset(reachable.split())
    view = object_views.cluster_view(state, leader_id="m1", reachable=ids, term=1, warren="")
    return ManagerFacts(name="m1", cluster=view, **values)


def found(
    state: ClusterState, after: timedelta = HOUR, facts: ManagerFacts | None = None
) -> list[str]:
    problems = report.find(state, facts or facts_of(state), NOON + after)
    return [f"{p.severity.value} {p.kind.value} {p.name}: {p.message}" for p in problems]


def serving(**values: Any) -> ClusterState:
    """Returns a cluster with an ingress node and a converged service."""
    service = a_service(ports=(Port(target=80),))
    parts = {"nodes": [a_node(edge=True)], "services": [service], "tasks": [a_task(1, "w1")]}
    return a_state(**{**parts, **values})


def test_a_healthy_cluster_has_no_problems() -> None:
    route = NamedRoute(name="www", host="shop.example", service="web", tls=RouteTls.OFF)
    state = serving(routes=[route], volumes=[a_volume(node="w1")], accesses=[an_access()])

    assert found(state) == []


def test_critical_problems_come_first_and_causes_before_their_effects() -> None:
    nodes = [
        a_node("w1", availability=Availability.DRAIN),
        a_node("w2", silent_since=NOON),
        a_node("w3", state=NodeState.DOWN),
    ]
    job = a_job(runs=[a_run(state=RunState.FAILED, reason="exit code 3")])

    assert found(a_state(nodes=nodes, services=[job])) == [
        "critical node w3: down: no heartbeat from its worker",
        "critical job backup: run 1 failed: exit code 3",
        "warning node w2: silent: its heartbeats are overdue",
        "info node w1: drained: no tasks remain",
    ]


def test_conditions_and_old_runtimes_count_only_on_ready_nodes() -> None:
    conditions = (a_condition("dns", "failing", "no answer"), a_condition("mesh"))
    node = replace(a_node(host_runtime=a_portable_runtime()), conditions=conditions)
    down = replace(a_node("w2", state=NodeState.DOWN, message="gone"), conditions=conditions)

    assert found(a_state(nodes=[node, down]), 61 * DAY) == [
        "critical node w1: dns is failing: no answer",
        "critical node w2: down: gone",
        "warning node w1: its portable runtime is older than 60 days; run upgrade.yml with "
        "warren_runtime_refresh=true",
    ]


def test_a_manager_without_the_settings_of_the_shipped_dns_hook_is_listed() -> None:
    lacking = a_node("m2", number=12, roles=(NodeRole.MANAGER,), features=())
    nodes = [MANAGERS[0], lacking, MANAGERS[2], a_node(features=())]

    assert found(a_state(nodes=nodes, acme=AcmeSettings(dns_hook="/bin/own"))) == []
    assert found(a_state(nodes=nodes, acme=AcmeSettings(dns_hook=DNS_HOOK))) == [
        "warning node m2: lacks warren_acme_dns, so as the leader it could not renew "
        "certificates; run site.yml on it"
    ]


def test_unreachable_locked_and_lagging_managers_are_listed_once() -> None:
    state = a_state(nodes=MANAGERS)
    facts = facts_of(state, "m1 m2", is_locked=True)
    members = ({"locked": True}, {"lag": 1001}, {})
    managers = tuple(
        replace(view, member=MemberView(node_id=view.node.id, answered=view.reachable, **values))  # type: ignore[arg-type]
        for view, values in zip(facts.cluster.managers, members, strict=True)
    )

    assert found(
        state, facts=replace(facts, cluster=replace(facts.cluster, managers=managers))
    ) == [
        "critical manager m1: locked, so it cannot decrypt secrets; run warren cluster unlock",
        "critical manager m3: unreachable from the leader",
        "warning manager m2: lags 1001 entries behind the leader",
    ]


def test_every_warning_of_cluster_info_is_a_problem() -> None:
    state, facts = a_state(), facts_of(a_state())
    view = replace(
        facts.cluster,
        store=StoreView(manager="m1", error="etcd is down", warnings=("etcd is filling",)),
        network_warnings=("network",),
        image_warnings=("image",),
        identity_warnings=("identity",),
        ca_peerings_left=("west",),
    )

    problems = report.find(state, replace(facts, cluster=view), NOON)

    assert len(problems) == 6
    assert {each.message for each in problems} == set(cluster_warnings.of_cluster(view))


def test_the_ca_the_node_certificate_and_lasting_credentials_are_listed_before_they_expire() -> (
    None
):
    short_lived = replace(an_access("ci", expires_at=NOON + HOUR), valid=HOUR)
    forgotten = an_access("old", expires_at=NOON - 8 * DAY)
    state = a_state(accesses=[an_access(expires_at=NOON + DAY), short_lived, forgotten])
    facts = facts_of(state, ca_expires_at=NOON + 100 * DAY, certificate_expires_at=NOON + DAY)

    assert found(state, facts=facts) == [
        "critical manager m1: its certificate expires at 2026-06-02 12:00 UTC, and was not "
        "renewed; check its journal",
        "warning cluster warren: the cluster CA expires at 2026-09-09 12:00 UTC; run warren "
        "cluster rotate-ca",
        "warning credential anna: the certificate expires at 2026-06-02 12:00 UTC; replace or "
        "revoke it",
    ]


def test_an_expired_credential_outlasts_the_reaper_until_it_is_replaced() -> None:
    ended = replace(an_access("ci", expires_at=NOON - 6 * DAY), issued_at=NOON - 36 * DAY)
    successor = replace(an_access("ci"), id="successor")

    listed = []
    for state in (a_state(accesses=[ended]), a_state(accesses=[ended, successor])):
        assert reaper.decide(state, NOON).commands == ()
        listed.append(found(state))

    expired = "the certificate expired at 2026-05-26 12:00 UTC; replace or revoke it"
    assert listed == [[f"warning credential ci: {expired}"], []]


@pytest.mark.parametrize(
    ("other", "status", "after", "severity"),
    [
        (TaskState.RUNNING, {}, timedelta(seconds=5), "info"),
        (TaskState.RUNNING, {}, HOUR, "warning"),
        (TaskState.RUNNING, {"failures": 1}, timedelta(seconds=5), "warning"),
        (TaskState.PREPARING, {}, timedelta(seconds=5), "info"),
        (TaskState.PREPARING, {}, HOUR, "critical"),
    ],
)
def test_a_service_is_in_progress_until_it_fails_or_takes_too_long(
    other: TaskState, status: dict[str, Any], after: timedelta, severity: str
) -> None:
    tasks = [a_task(1, "w1", state=other), a_task(2, "w1", state=TaskState.PREPARING, **status)]

    (line,) = found(serving(services=[a_service(replicas=2)], tasks=tasks), after)

    assert line.startswith(f"{severity} service web: ")


def test_a_failed_rollout_and_the_limits_of_autoscaling_are_warnings() -> None:
    rollout = Rollout(
        id="r",
        from_revision=1,
        to_revision=2,
        policy=UpdatePolicy(),
        state=RolloutState.ROLLED_BACK,
        started_at=NOON,
        progress_at=NOON,
        failed=True,
        reason="web.1 crashed",
    )
    service = a_service(replicas=2, autoscale=AutoscalePolicy(max=2, cpu_percent=50))
    service = replace(service, rollouts=(rollout,), autoscale_problem="no usage")

    assert found(serving(services=[service], tasks=[a_task(1, "w1"), a_task(2, "w1")])) == [
        "warning service web: autoscaling is at its maximum of 2 replicas",
        "warning service web: autoscaling lacks a metric, and does not scale down: no usage",
        "warning rollout web: revision 2 failed: web.1 crashed",
    ]


def test_a_failed_run_is_listed_until_a_later_one_succeeds() -> None:
    failed = a_run(state=RunState.FAILED, reason="exit code 3")
    jobs = [
        a_job(state.value, runs=[failed, a_run(2, state=state)])
        for state in (RunState.RUNNING, RunState.CANCELLED, RunState.SUCCEEDED)
    ]

    assert found(a_state(services=jobs)) == [
        "critical job cancelled: run 1 failed: exit code 3",
        "critical job running: run 1 failed: exit code 3",
    ]


def test_blocked_runs_and_schedules_that_start_no_runs_are_listed() -> None:
    skipped = SkippedRuns(count=2, first=NOON, reason="run 1 is in progress")
    calendar = Calendar(since=NOON, next_at=NOON + 9 * DAY, skipped=skipped)
    resumed = a_run(2, state=RunState.SUCCEEDED, scheduled_at=NOON + HOUR)
    jobs = [
        a_job(runs=[a_run()]),
        a_job("late", schedule="@daily", next_at=NOON),
        a_job("lost", schedule="@daily"),
        replace(a_job("skipping", schedule="@daily"), calendar=calendar),
        replace(a_job("resumed", schedule="@daily", runs=[resumed]), calendar=calendar),
    ]
    state = a_state(services=jobs, tasks=[a_run_task(node="", message="no node fits")])

    assert found(state, 2 * DAY) == [
        "critical job lost: the next run is not scheduled: the leader may not know time zone UTC",
        "warning job backup: run 1: backup.1.1 is pending: no node fits",
        "warning job late: the run that was due at 2026-06-01 12:00 UTC has not started",
        "warning job skipping: 2 scheduled runs skipped: run 1 is in progress",
    ]


@pytest.mark.parametrize(
    ("days", "reason", "expected"),
    [
        (1, "", ""),
        (61, "refused", "warning certificate shop.example: refused"),
        (
            80,
            "",
            "warning certificate shop.example: the certificate expires at 2026-08-30 12:00 UTC",
        ),
        (
            91,
            "",
            "critical certificate shop.example: the certificate expired at 2026-08-30 12:00 UTC",
        ),
    ],
)
def test_a_certificate_is_listed_once_when_its_renewal_fails_or_it_expires(
    days: int, reason: str, expected: str
) -> None:
    certificate = a_certificate(
        state=CertificateState.ISSUED, number=1, facts=certificate_facts(), reason=reason
    )
    state = serving(
        routes=[NamedRoute(name="www", host="shop.example", service="web", tls=RouteTls.AUTO)],
        secrets=[a_secret(certificate.secret)],
        certificates=[certificate],
        acme=AcmeSettings(email="ops@example.com"),
    )

    assert found(state, days * DAY) == ([expected] if expected else [])


def test_a_route_is_critical_without_a_ready_task_or_if_an_ingress_node_rejects_it() -> None:
    route = NamedRoute(name="www", host="shop.example", service="web", tls=RouteTls.OFF)
    stopped = a_service(replicas=0, ports=(Port(target=80),))
    state = serving(routes=[route], services=[stopped], tasks=[])

    assert found(replace(state, edge_problems={"route routes.www": "bad header"})) == [
        "critical route www: shop.example/: bad header",
        "critical route www: shop.example/: service web has no ready task",
    ]


def test_unusable_volumes_and_stuck_or_recently_failed_moves_are_listed() -> None:
    move = VolumeMove(
        id="m", copy_id="c", source="w1", target="w3", target_id="w3", started_at=NOON
    )
    volumes = [
        replace(
            a_volume(phase.value, node="w1"), move=replace(move, phase=phase, message="no room")
        )
        for phase in (MovePhase.COPYING, MovePhase.STOPPING, MovePhase.FAILED, MovePhase.DONE)
    ]
    state = a_state(
        nodes=[a_node(), a_node("w2", state=NodeState.DOWN)],
        services=[a_service(replicas=0, mounts=(a_mount(),))],
        volumes=[a_volume(node="w2"), *volumes],
    )

    assert [line.partition(":")[0] for line in found(state)[1:]] == [
        "critical volume data",
        "warning volume failed",
        "warning volume stopping",
        "info volume copying",
    ]
    assert not any("volume failed" in line for line in found(state, 2 * DAY))


def test_a_disconnected_peering_is_listed_with_its_links_and_imports() -> None:
    peering = replace(a_peering(links=[a_link(up=False)]), problem="the connection was closed")
    state = serving(secrets=[a_secret(from_="west")])

    lines = found(federated(state, peerings=[peering], imports=[an_import("mail")]))

    assert lines[0].startswith("critical import mail: refuses connections: ")
    assert "warning peering west: the connection was closed" in lines
    assert "warning peering west: the link from w1 to b1 is down" in lines
    assert lines[-1].startswith("warning secret db: ")


def test_an_expired_ranking_is_listed_once_for_all_of_its_services() -> None:
    services = [
        a_service(name, replicas=0, placement=Placement(ranking="power", ranking_required=required))
        for name, required in (("api", True), ("web", False))
    ]
    rankings = [a_ranking(expired=True), a_ranking("unused", expired=True)]

    assert found(a_state(services=services, rankings=rankings)) == [
        "critical ranking power: has expired, so new tasks of 1 service wait for it"
    ]


def test_failing_webhooks_and_unready_resources_are_listed_but_plain_data_is_not() -> None:
    statuses = {
        ("db", "new"): CustomResourceStatus(),
        ("db", "broken"): CustomResourceStatus(observed_version=1, message="no disk"),
        ("db", "ready"): CustomResourceStatus(observed_version=1, ready=True),
        ("note", "plain"): CustomResourceStatus(),
    }
    resources = (
        CustomResource(spec=CustomResourceSpec(kind=kind, name=name), version=1, status=s, **DATES)
        for (kind, name), s in statuses.items()
    )
    kinds = (CustomResourceDefinitionSpec(name=k, controlled=k == "db") for k in ("db", "note"))
    policy = AdmissionPolicy(spec=AdmissionPolicySpec(name="scan"), webhook_problem="503", **DATES)
    state = replace(
        a_state(),
        custom_resource_definitions={
            k.name: CustomResourceDefinition(spec=k, **DATES) for k in kinds
        },
        custom_resources={each.spec.key: each for each in resources},
        admission_policies={"scan": policy},
    )

    assert found(state) == [
        "warning admission_policy scan: the last call to its webhook failed: 503",
        "warning custom_resource db/broken: not ready: no disk",
        "warning custom_resource db/new: its controller has not reported on the latest change",
    ]


LISTED_ALERTS = """NoLeader ManagerInTrouble ManagerDown ManagerLags SlowDisk EtcdMemberDown
EtcdFilling EtcdAlarm SecretsLocked NodeDown NodesSilent NodeConditionFailing NetworkFilling
RuntimeOld DiskStuck TaskPending ServiceShort RolloutFailed JobFailed ImageDegraded
CertificateExpires IdentityNotRenewed IdentityCaExpires PeeringFailing LinkDown ImportUnavailable
ImportFailedOver ImportedFileOutdated ImportedFileUnavailable RankingUnavailable WebhookFailing"""
ALERTS_THAT_NEED_PROMETHEUS = """Elections ManagerOverloaded NodeUnreached NodeCertificateExpires
TaskRestarts TaskOutOfMemory CallsFailing TasksEjected BackupOld"""


def test_each_alert_is_either_a_problem_or_known_to_need_prometheus() -> None:
    """A new alert rule belongs in `core/problems/` too, or in the limits in
    docs/monitor/dashboard.md.
    """
    alerts = re.findall(r"alert: Warren(\w+)", ALERTS.read_text())

    assert sorted(alerts) == sorted(f"{LISTED_ALERTS} {ALERTS_THAT_NEED_PROMETHEUS}".split())
