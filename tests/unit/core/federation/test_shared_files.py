"""Tests which secrets and configs a peer may import, and when an imported one is due."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.base import imported_files
from warren.core.base.imported_files import ImportPlan
from warren.model.catalogs import Catalog, ExportedFile
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.secrets import FileImport, FileKey, FileKind
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_config, a_secret, a_state
from warren.testing.federation_builders import a_peering, federated

MINUTE = timedelta(minutes=1)


def a_file(revision: str) -> ExportedFile:
    return ExportedFile(kind=FileKind.SECRET, name="db", revision=revision)


def offering(state: ClusterState, *revisions: str, paused: bool = False) -> ClusterState:
    catalog = Catalog(cluster_id="west", files=tuple(map(a_file, revisions)))
    return federated(state, peerings=[replace(a_peering(paused=paused), catalog=catalog)])


def importing(**spec: Any) -> ClusterState:
    secret = a_secret(from_="west", **spec)
    imported = FileImport(revision="r1") if secret.versions else None
    return a_state(secrets=[replace(secret, imported=imported)])


def decided(state: ClusterState, minutes: int) -> tuple[ClusterState, ImportPlan]:
    plan = imported_files.decide(state, NOON + minutes * MINUTE)
    for command in plan.commands:
        state, _ = apply(state, command)
    return state, plan


def message(state: ClusterState) -> str:
    view = imported_files.view(state, state.secrets["db"])
    assert view is not None
    return f"{view.state.value}: {view.message}"


def test_a_catalog_lists_only_what_is_exported_to_its_peer() -> None:
    state = a_state(
        secrets=[a_secret("db", export_to=("east", "south")), a_secret("private")],
        configs=[a_config("db", export_to=("east",))],
    )

    east, south = (imported_files.exported_files(state, peer) for peer in ("east", "south"))

    assert [(each.kind.value, each.name) for each in east] == [("config", "db"), ("secret", "db")]
    assert (south, imported_files.exported_files(state, "north")) == (east[1:], ())


def test_a_revision_survives_reencryption_but_not_a_reused_number() -> None:
    secret = a_secret(export_to=("east",))

    def revision(**version: Any) -> str:
        changed = replace(secret, versions=(replace(secret.newest, **version),))
        return imported_files.exported_files(a_state(secrets=[changed]), "east")[0].revision

    assert revision(data=b"sealed again", nonce=b"m") == revision()
    assert len({revision(), revision(digest=b"x"), revision(created_at=NOON + MINUTE)}) == 3


def test_only_the_current_revision_is_served_and_only_to_an_active_listed_peer() -> None:
    state = federated(
        a_state(secrets=[a_secret(numbers=(1, 2), export_to=("east", "paused", "removed"))]),
        peerings=[a_peering("east"), a_peering("south"), a_peering("paused", paused=True)],
    )
    (file,) = imported_files.exported_files(state, "east")

    assert imported_files.exported_version(state, "east", file) == FileKey(
        kind=FileKind.SECRET, name="db", number=2
    )
    for peer in "south", "paused", "removed":
        with pytest.raises(NotFound, match="secret db is not exported to this cluster"):
            imported_files.exported_version(state, peer, file)
    with pytest.raises(NotFound):
        imported_files.exported_version(state, "east", replace(file, kind=FileKind.CONFIG))
    with pytest.raises(FailedPrecondition, match="secret db has a newer version"):
        imported_files.exported_version(state, "east", a_file("older"))


def test_nothing_is_written_at_rest_or_for_a_local_secret_with_an_exported_name() -> None:
    for state in importing(delay=MINUTE), a_state(secrets=[a_secret()]):
        assert imported_files.decide(offering(state, "r1"), NOON) == ImportPlan()


@pytest.mark.parametrize("spec", [{}, {"delay": MINUTE, "numbers": ()}])
def test_a_revision_without_a_delay_and_a_first_version_are_due_at_once(spec: Any) -> None:
    plan = imported_files.decide(offering(importing(**spec), "r2"), NOON)

    assert plan == ImportPlan(due={"west": (a_file("r2"),)})


def test_the_delay_counts_from_the_first_sight_in_the_log() -> None:
    state, first = decided(offering(importing(delay=10 * MINUTE), "r2"), 0)

    assert (first.due, first.wake_at) == ({}, NOON + 10 * MINUTE)
    assert decided(state, 9)[1] == ImportPlan(wake_at=NOON + 10 * MINUTE)
    assert decided(state, 10)[1] == ImportPlan(due={"west": (a_file("r2"),)})
    assert message(state).startswith("pending: west has a new version, which is due at 20")


def test_a_newer_revision_replaces_the_pending_one_and_starts_the_delay_again() -> None:
    state, _ = decided(offering(importing(delay=10 * MINUTE), "bad"), 0)

    state, _ = decided(offering(state, "good"), 9)

    assert decided(state, 18)[1] == ImportPlan(wake_at=NOON + 19 * MINUTE)
    assert not imported_files.still_due(state, "west", a_file("bad"), NOON + 30 * MINUTE)
    assert state.secrets["db"].imported == FileImport(
        revision="r1", pending="good", seen_at=NOON + 9 * MINUTE, outdated_since=NOON
    )


def test_a_withdrawn_export_cancels_the_pending_revision_and_keeps_the_copy() -> None:
    before = importing(delay=10 * MINUTE)
    state, _ = decided(offering(before, "bad"), 0)

    state, plan = decided(offering(state), 20)

    assert (plan.due, state.secrets) == ({}, before.secrets)
    assert message(state) == "unavailable: west does not export it any more"


def test_a_file_is_not_called_up_to_date_with_a_peer_that_is_unreachable() -> None:
    state = offering(importing(), "r1")
    silent = federated(state, peerings=[replace(state.peerings["west"], problem="no answer")])

    assert message(state) == "current: up to date with west"
    assert message(silent) == "current: up to date at the last contact: no answer"


def test_a_paused_peering_stores_nothing() -> None:
    state = offering(importing(), "r2", paused=True)

    assert imported_files.decide(state, NOON) == ImportPlan()
    assert not imported_files.still_due(state, "west", a_file("r2"), NOON)
    assert message(state) == "unavailable: the peering with west is paused"
