"""Tests the states of identities, and the warnings and metrics about them."""

from datetime import timedelta

from warren.core.cluster import identity_rotation, identity_views
from warren.manager import identity_metrics
from warren.model.identity_ca import IdentityReport, ServedIdentity
from warren.model.tasks import TaskState
from warren.pki import certificates, identity_certificates
from warren.state.apply import cluster
from warren.testing.builders import NOON, a_node, a_state, a_task, at

from tests.unit.manager.identity_kit import a_task_with_proxy, with_identity_ca

CA_END = NOON + certificates.CA_LIFETIME
STATE = with_identity_ca(
    a_state(
        nodes=[a_node("w1"), a_node("w2")],
        tasks=[
            *(a_task_with_proxy(slot) for slot in (1, 2, 3, 4)),
            a_task_with_proxy(5, "w2"),
            a_task_with_proxy(6, state=TaskState.STOPPED),
            a_task_with_proxy(7, ""),
            a_task(8, "w1"),
        ],
    )
)


def served(slot: int, days_ago: float, problem: str = "") -> ServedIdentity:
    issued_at = NOON - timedelta(days=days_ago)
    return ServedIdentity(
        task_id=f"web-{slot}-r1",
        issued_at=issued_at,
        expires_at=issued_at + timedelta(days=7),
        problem=problem,
    )


IDENTITIES = (served(1, 3), served(2, 4), served(3, 8, "disk full"), served(5, 8), served(6, 8))
REPORTS = {"w1": IdentityReport(step=1, identities=IDENTITIES)}


def test_each_live_task_has_the_state_that_its_own_node_reports() -> None:
    views = identity_views.of_tasks(STATE, STATE.tasks.values(), REPORTS, NOON)

    assert [(view.task, view.state.value) for view in views] == [
        ("web.1", "valid"),
        ("web.2", "overdue"),
        ("web.3", "expired"),
        ("web.4", "pending"),
        ("web.5", "unknown"),
    ]


def test_certificates_that_were_not_renewed_are_in_a_warning_and_a_metric() -> None:
    warnings = identity_views.warnings(STATE, REPORTS, CA_END, NOON)
    ca_end, overdue = identity_metrics.of_cluster(STATE, REPORTS, NOON)

    assert warnings == (
        "certificates were not renewed for web.3 and web.2; that of web.3 expired at "
        f"{NOON - timedelta(days=1):%Y-%m-%d %H:%M} UTC (disk full); see warren identity ls",
    )
    assert [each.value for each in ca_end.samples] == [CA_END.timestamp()]
    assert [(each.labels, each.value) for each in overdue.samples] == [({"service": "web"}, 2)]
    assert identity_metrics.of_cluster(a_state(), {}, NOON) == ()


def test_a_ca_that_nears_its_end_is_in_a_warning() -> None:
    first = CA_END - identity_views.CA_WARNING_PERIOD

    assert identity_views.warnings(STATE, {}, CA_END, first) == ()
    assert identity_views.warnings(STATE, {}, CA_END, first + timedelta(seconds=1)) == (
        f"the identity CA expires at {CA_END:%Y-%m-%d %H:%M} UTC; run warren identity rotate-ca",
    )


def test_a_stalled_rotation_is_in_a_warning() -> None:
    ca, new = identity_rotation.ca_of(STATE), identity_certificates.create_ca("c1", NOON)
    assert ca is not None
    start = identity_rotation.start(ca, new.certificate, new.key, now=NOON, overlap=timedelta())
    state = cluster.set_identity_ca(STATE, start)
    reports = {"w1": IdentityReport(step=2)}

    assert identity_views.warnings(state, reports, CA_END, at(300)) == ()
    assert identity_views.warnings(state, reports, CA_END, at(301)) == (
        f"the rotation of the identity CA has been waiting for w2 since {NOON:%Y-%m-%d %H:%M} UTC",
    )
