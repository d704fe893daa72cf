"""Tests the phases of a rotation of the identity CA."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.cluster import identity_rotation
from warren.model.identities import IdentitySettings
from warren.model.identity_ca import IdentityCa, IdentityCaPhase, IdentityReport
from warren.model.tasks import Task, TaskState
from warren.pki import identity_certificates
from warren.state import versions
from warren.state.apply import cluster
from warren.state.cluster import ClusterState
from warren.state.commands import SetIdentityCa
from warren.state.rejections import Rejection
from warren.testing.builders import NOON, a_cluster, a_node, a_spec, a_state, a_task, at

from tests.unit.manager.identity_kit import a_task_with_proxy, with_identity_ca

NEW = identity_certificates.create_ca("c1", NOON)


def ca_of(state: ClusterState) -> IdentityCa:
    ca = identity_rotation.ca_of(state)
    assert ca is not None
    return ca


def after(state: ClusterState, command: SetIdentityCa | None) -> ClusterState:
    assert command is not None
    assert versions.version_of(command) == 6
    return cluster.set_identity_ca(state, command)


def rotating(*tasks: Task, overlap: timedelta = timedelta()) -> ClusterState:
    state = with_identity_ca(a_state(nodes=[a_node(f"w{n}") for n in (1, 2, 3, 4)], tasks=tasks))
    start = identity_rotation.start(
        ca_of(state), NEW.certificate, NEW.key, now=NOON, overlap=overlap
    )
    return after(state, start)


def test_the_new_ca_is_trusted_before_it_signs_and_signs_before_the_old_one_is_dropped() -> None:
    state = rotating(a_task_with_proxy())
    old, old_key = ca_of(state).certificates.removesuffix(NEW.certificate), ca_of(state).key
    seen = [ca_of(state)]

    while command := identity_rotation.advance(state, NOON, NOON):
        state = after(state, command)
        seen.append(ca_of(state))

    assert [(ca.phase.value, ca.certificates, ca.key, ca.next_key) for ca in seen] == [
        ("trust", old + NEW.certificate, old_key, NEW.key),
        ("reissue", NEW.certificate + old, NEW.key, ""),
        ("retire", NEW.certificate, NEW.key, ""),
        ("stable", NEW.certificate, NEW.key, ""),
    ]


def test_only_nodes_with_live_identities_are_waited_for_also_if_not_connected() -> None:
    state = rotating(
        a_task_with_proxy(1, "w1"),
        a_task_with_proxy(2, "w2"),
        a_task_with_proxy(3, "w3", state=TaskState.LOST),
        a_task(4, "w4"),
    )
    current, behind = IdentityReport(step=2), IdentityReport(step=1)

    assert identity_rotation.pending_nodes(state, {"w1": behind}) == ("w1", "w2")
    assert identity_rotation.pending_nodes(state, {"w1": current, "w2": current}) == ()


@pytest.mark.parametrize(("lifetime", "seconds"), [(0, 60), (30, 3)])
def test_programs_that_read_the_files_get_time_to_reload(lifetime: int, seconds: int) -> None:
    state = rotating(a_task(1, "w1", spec=a_spec(identity=IdentitySettings())))
    settings = a_cluster(identity_lifetime=timedelta(seconds=lifetime))
    state = replace(state, cluster=replace(settings, identity_ca=ca_of(state)))

    for _ in ("trust", "reissue"):
        assert identity_rotation.advance(state, at(100), at(99 + seconds)) is None
        state = after(state, identity_rotation.advance(state, at(100), at(100 + seconds)))

    assert identity_rotation.advance(state, at(100), at(100)) is not None


def test_an_overlap_delays_the_signing_and_can_only_be_shortened() -> None:
    state = rotating(overlap=timedelta(seconds=100))
    assert identity_rotation.advance(state, NOON, at(99)) is None
    assert identity_rotation.shorten_overlap(ca_of(state), at(100)) is None

    state = after(state, identity_rotation.shorten_overlap(ca_of(state), at(10)))
    state = after(state, identity_rotation.advance(state, NOON, at(10)))

    assert ca_of(state).phase is IdentityCaPhase.REISSUE
    assert identity_rotation.shorten_overlap(ca_of(state), NOON) is None


def test_a_step_from_an_older_state_and_a_second_ca_are_rejected() -> None:
    state = rotating()
    step = identity_rotation.advance(state, NOON, NOON)
    state = after(state, step)

    for command in (step, identity_rotation.create(NEW.certificate, NEW.key, NOON)):
        with pytest.raises(Rejection, match="changed concurrently"):
            after(state, command)


def test_a_state_with_an_identity_ca_needs_version_6_and_does_not_print_its_keys() -> None:
    state = rotating()

    assert versions.version_of(replace(a_state(), cluster=state.cluster)) == 6
    assert "PRIVATE KEY" not in repr(state)
