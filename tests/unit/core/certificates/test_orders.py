"""Tests when certificates are ordered, renewed, retried and deleted."""

from dataclasses import replace
from datetime import datetime, timedelta
from itertools import pairwise

import pytest
from warren.core.certificates import orders, renewal
from warren.core.certificates.orders import CertificatePlan, plan
from warren.model.certificates import (
    LETS_ENCRYPT,
    AcmeSettings,
    Certificate,
    CertificateState,
    RenewalWindow,
)
from warren.model.routes import Route
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, ForgetCertificate, PutCertificate
from warren.testing.builders import (
    NOON,
    a_certificate,
    a_node,
    a_secret,
    a_state,
    certificate_facts,
)

ACME = AcmeSettings(email="ops@shop.example")
ROUTES = {"web.routes[0]": Route(host="shop.example")}
NAME = "certificate-shop-example"
ISSUED = a_certificate(
    state=CertificateState.ISSUED, number=1, facts=certificate_facts(90), version=50
)


def a_cluster(*certificates: Certificate, acme: AcmeSettings = ACME) -> ClusterState:
    held = [a_secret(e.secret, labels={"certificate": e.host}) for e in certificates if e.number]
    nodes = [a_node(edge=True)]
    return a_state(nodes=nodes, certificates=certificates, secrets=held, acme=acme)


def days(number: float) -> datetime:
    return NOON + timedelta(days=number)


def test_a_new_host_is_recorded_and_then_due() -> None:
    wanted = a_certificate()

    assert plan(a_cluster(), ROUTES, NOON) == CertificatePlan(
        commands=(PutCertificate(certificate=wanted),)
    )
    assert plan(a_cluster(wanted), ROUTES, NOON) == CertificatePlan(due=(NAME,))


def test_nothing_is_ordered_without_an_account() -> None:
    assert plan(a_cluster(a_certificate(), acme=AcmeSettings()), ROUTES, NOON) == CertificatePlan()


def test_nothing_is_ordered_without_an_edge_node() -> None:
    state = replace(a_cluster(a_certificate()), nodes={})

    assert plan(state, ROUTES, NOON) == CertificatePlan()
    assert "there is no edge node" in orders.order_blocker(state, "shop.example")


def test_a_wildcard_waits_for_a_hook() -> None:
    routes = {"routes.all": Route(host="*.shop.example")}
    wanted = a_certificate("*.shop.example")
    hook = replace(ACME, dns_hook="/usr/local/bin/dns")

    assert plan(a_cluster(wanted), routes, NOON) == CertificatePlan()
    assert plan(a_cluster(wanted, acme=hook), routes, NOON).due == ("wildcard-shop-example",)


@pytest.mark.parametrize(("life", "at"), [(90, 60), (45, 30), (10, 10 * 2 / 3), (6, 3)])
def test_renews_at_two_thirds_of_the_lifetime_or_half_of_a_short_one(
    life: float, at: float
) -> None:
    certificate = replace(ISSUED, facts=certificate_facts(life), warned=True)
    state, moment = a_cluster(certificate), days(at)

    before = plan(state, ROUTES, moment - timedelta(seconds=1))

    assert before == CertificatePlan(wake_at=moment)
    assert plan(state, ROUTES, moment).due == (NAME,)


def test_the_ca_can_set_the_renewal_time() -> None:
    window = RenewalWindow(start=days(10), end=days(12))

    moment = renewal.renews_at(replace(ISSUED, window=window))

    assert moment is not None
    assert window.start <= moment <= window.end
    assert moment == renewal.renews_at(replace(ISSUED, window=window, version=70))


@pytest.mark.parametrize(("failures", "minutes"), [(1, 1), (2, 10), (3, 100), (4, 1440), (9, 1440)])
def test_a_failure_is_retried_with_backoff(failures: int, minutes: int) -> None:
    failed = a_certificate(state=CertificateState.FAILED, failures=failures, version=50)
    moment = NOON + timedelta(minutes=minutes)

    assert plan(a_cluster(failed), ROUTES, NOON) == CertificatePlan(wake_at=moment)
    assert plan(a_cluster(failed), ROUTES, moment).due == (NAME,)


def attempts(life: timedelta, until: timedelta) -> list[timedelta]:
    """Returns the certificate's age at each attempt to renew it, if all of them fail."""
    facts = replace(certificate_facts(), not_after=NOON + life)
    failed = replace(ISSUED, state=CertificateState.FAILED, facts=facts)
    at, ages = renewal.renews_at(failed), []
    assert at is not None
    while at <= NOON + until:
        ages.append(at - NOON)
        at = renewal.retries_at(replace(failed, since=at, failures=len(ages)))
    return ages


def test_an_outage_of_two_hours_does_not_let_a_certificate_of_one_day_expire() -> None:
    ages = attempts(timedelta(hours=24), until=timedelta(hours=15))

    assert [round(age / timedelta(hours=1), 1) for age in ages] == [12, 12, 12.2, 13.4, 14.4]


@pytest.mark.parametrize("life", [timedelta(hours=hours) for hours in (1, 24, 160, 2160)])
def test_backoff_shrinks_toward_expiry_and_grows_after_it(life: timedelta) -> None:
    ages = attempts(life, until=life + timedelta(days=30))

    pauses = [(abs(life - age), later - age) for age, later in pairwise(ages)]
    assert all(pause <= max(distance / 10, timedelta(minutes=15)) for distance, pause in pauses)
    assert pauses[-1][1] == timedelta(days=1)


def test_retries_stay_within_five_an_hour_which_lets_encrypt_allows() -> None:
    ages = attempts(timedelta(days=90), until=timedelta(days=120))

    assert min(sixth - first for first, sixth in zip(ages, ages[5:], strict=False)) > timedelta(
        hours=1
    )


@pytest.mark.parametrize(("asked", "waited"), [(0.5, 1), (180, 180), (100_000, 1440)])
def test_retry_after_extends_the_backoff_up_to_a_day(asked: float, waited: float) -> None:
    failed = a_certificate(failures=1, retry_after=NOON + timedelta(minutes=asked))

    assert renewal.retries_at(failed) == NOON + timedelta(minutes=waited)


def test_a_certificate_of_one_hour_is_renewed_before_it_expires() -> None:
    brief = replace(ISSUED, facts=certificate_facts(1 / 24))

    assert orders.next_step_at(a_cluster(brief), brief) == NOON + timedelta(minutes=30)


@pytest.mark.parametrize(
    ("configured", "due"), [("", ()), (LETS_ENCRYPT, ()), ("https://ca.example/dir", (NAME,))]
)
def test_only_another_directory_makes_a_certificate_due(
    configured: str, due: tuple[str, ...]
) -> None:
    issued = replace(ISSUED, directory=LETS_ENCRYPT)

    assert (
        plan(a_cluster(issued, acme=replace(ACME, directory=configured)), ROUTES, NOON).due == due
    )


def test_changed_settings_are_tried_immediately() -> None:
    failed = a_certificate(state=CertificateState.FAILED, failures=4, version=50)
    state = a_cluster(failed)
    assert state.cluster is not None
    state = replace(state, cluster=replace(state.cluster, version=51))

    assert plan(state, ROUTES, NOON) == CertificatePlan(due=(NAME,))


def test_a_certificate_that_arrives_old_is_not_renewed_in_a_loop() -> None:
    late = replace(ISSUED, since=days(89))

    assert orders.next_step_at(a_cluster(late), late) == days(89) + timedelta(hours=1)


def test_a_certificate_whose_secret_was_removed_is_ordered_again() -> None:
    state = replace(a_cluster(ISSUED), secrets={})

    assert plan(state, ROUTES, NOON).due == (NAME,)


def test_expiry_is_reported_once() -> None:
    failed = replace(ISSUED, state=CertificateState.FAILED, failures=9, since=days(76))
    told = replace(failed, warned=True)

    at = days(76)

    assert plan(a_cluster(failed), ROUTES, at).commands == (PutCertificate(certificate=told),)
    assert plan(a_cluster(told), ROUTES, at).commands == ()


def test_a_certificate_that_no_route_needs_is_kept_for_a_week() -> None:
    unneeded = replace(ISSUED, unneeded_since=NOON)
    week = days(7)

    assert plan(a_cluster(ISSUED), {}, NOON).commands == (PutCertificate(certificate=unneeded),)
    assert plan(a_cluster(unneeded), {}, NOON) == CertificatePlan(wake_at=week)
    assert plan(a_cluster(unneeded), {}, week) == CertificatePlan(
        commands=(ForgetCertificate(secret=NAME, expected_version=50),)
    )
    assert plan(a_cluster(unneeded), ROUTES, NOON).commands == (PutCertificate(certificate=ISSUED),)


def test_a_users_secret_with_the_name_of_an_unneeded_certificate_is_kept() -> None:
    unneeded = replace(ISSUED, unneeded_since=NOON)
    state = replace(a_cluster(unneeded), secrets={NAME: a_secret(NAME)})

    while commands := plan(state, {}, days(7)).commands:
        state, _ = apply(state, Batch(commands=commands))

    assert (list(state.certificates), list(state.secrets)) == ([], [NAME])


def test_a_user_provided_certificate_is_inspected_whenever_it_changes() -> None:
    routes = {"web.routes[0]": Route(host="shop.example", tls_secret="own")}
    own = Certificate(secret="own", state=CertificateState.OWN, since=NOON)
    seen = replace(own, number=1, facts=certificate_facts(), version=50)
    newer = replace(a_cluster(seen), secrets={"own": a_secret("own", numbers=(1, 2))})

    assert plan(a_cluster(), routes, NOON) == CertificatePlan(
        commands=(PutCertificate(certificate=own),)
    )
    assert plan(a_cluster(seen), routes, NOON) == CertificatePlan(wake_at=days(76))
    assert plan(newer, routes, NOON).due == ("own",)
    assert plan(newer, {}, NOON).commands == (ForgetCertificate(secret="own", expected_version=50),)


def test_every_obstacle_says_what_to_set() -> None:
    assert [
        orders.missing_setting(AcmeSettings(), "shop.example"),
        orders.missing_setting(ACME, "*.shop.example"),
        orders.missing_setting(ACME, "shop.example"),
    ] == [
        "no certificate: set the cluster's acme.email or the route's tls_secret",
        "no certificate: a wildcard host requires the cluster's acme.dns_hook",
        "",
    ]
