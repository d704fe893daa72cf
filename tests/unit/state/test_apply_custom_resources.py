"""Tests the rules that only the log can enforce: concurrent changes, and the limits."""

import json
from datetime import UTC, datetime

import pytest
from warren.core.views import events
from warren.model import json_objects
from warren.model.custom_resources import (
    CustomResourceDefinitionSpec,
    CustomResourceSpec,
    CustomResourceStatus,
)
from warren.state import commands as c
from warren.state import versions
from warren.state.apply import apply, custom_resources
from warren.state.cluster import ClusterState
from warren.testing import invariants

from tests.unit.manager.manager_kit import a_cluster_state

NOW = datetime(2026, 6, 1, tzinfo=UTC)
KIND, KEY = "database", "database/orders"


def define(state: ClusterState, *, controlled: bool = True, **schema: object) -> c.Command:
    stored = state.custom_resource_definitions.get(KIND)
    spec = CustomResourceDefinitionSpec(
        name=KIND, schema=json_objects.encode(schema), controlled=controlled
    )
    return c.PutCustomResourceDefinition(
        spec=spec,
        expected_version=stored.version if stored else 0,
        validated_version=max(
            (each.version for each in state.custom_resources.values()), default=0
        ),
        now=NOW,
    )


def put(state: ClusterState, name: str = "orders", **spec: object) -> c.Command:
    stored = state.custom_resources.get(f"{KIND}/{name}")
    return c.PutCustomResource(
        spec=CustomResourceSpec(kind=KIND, name=name, spec=json_objects.encode(spec)),
        expected_version=stored.version if stored else 0,
        definition_version=state.custom_resource_definitions[KIND].version,
        now=NOW,
    )


def after(state: ClusterState, command: c.Command) -> ClusterState:
    state, outcome = apply(state, c.Transaction(commands=(command,), by="anna", origin="", now=NOW))
    assert isinstance(outcome, c.Applied), outcome
    assert invariants.check(state) == ()
    return state


def rejection(state: ClusterState, command: c.Command) -> str:
    outcome = apply(state, command)[1]
    assert isinstance(outcome, c.Rejected)
    return f"{outcome.reason}: {outcome.message}"


@pytest.fixture
def state() -> ClusterState:
    empty = a_cluster_state()
    defined = after(empty, define(empty))
    return after(defined, put(defined))


def test_an_object_and_a_schema_that_did_not_see_each_other_conflict(state: ClusterState) -> None:
    schema, resource = define(state, maxProperties=0), put(state, "other", a=1)

    assert rejection(after(state, schema), resource).startswith("Conflict")
    assert rejection(after(state, resource), schema).startswith("Conflict")


def test_a_status_is_no_change_and_conflicts_with_none(state: ClusterState) -> None:
    before = state.custom_resources[KEY]
    status = CustomResourceStatus(ready=True, observed_version=before.version)
    report, change = c.SetCustomResourceStatus(key=KEY, status=status), put(state, a=1)

    reported = after(state, report)

    stored = reported.custom_resources[KEY]
    assert (stored.version, stored.provenance) == (before.version, before.provenance)
    assert stored.is_ready
    assert reported.audit == state.audit
    assert not after(reported, change).custom_resources[KEY].is_ready
    assert not after(after(state, change), report).custom_resources[KEY].is_ready


def test_a_late_status_does_not_replace_a_newer_one(state: ClusterState) -> None:
    def report(version: int) -> c.Command:
        status = CustomResourceStatus(observed_version=version)
        return c.SetCustomResourceStatus(key=KEY, status=status)

    changed = after(state, put(state, a=1))
    reported = after(changed, report(changed.index))

    assert rejection(reported, report(state.index)).startswith("Conflict")
    assert rejection(reported, report(changed.index + 1)).startswith("FailedPrecondition")


def test_a_deletion_has_events_and_audit_entries_for_both_steps(state: ClusterState) -> None:
    finish = c.FinishCustomResourceDeletion(key=KEY, expected_version=0)

    removing = after(state, c.RemoveCustomResource(key=KEY, expected_version=0, now=NOW))
    gone = after(removing, finish)

    found = (*events.derive(state, removing, NOW), *events.derive(removing, gone, NOW))
    assert [(e.kind.value, e.resource_kind, e.resource_name) for e in found] == [
        ("custom_resource_removing", KIND, "orders"),
        ("custom_resource_removed", KIND, "orders"),
    ]
    assert [json.loads(each.audit.line)["changes"] for each in (removing, gone) if each.audit] == [
        [{"object": f"custom-resource {KEY}", "did": "requested the deletion of"}],
        [{"object": f"custom-resource {KEY}", "did": "finished the deletion of"}],
    ]
    assert rejection(state, finish).endswith("is not being removed")
    assert rejection(removing, put(removing, a=1)).endswith("is being removed")
    assert "controlled cannot be turned off" in rejection(
        removing, define(removing, controlled=False)
    )


def test_the_limits_stop_growth_only(state: ClusterState, monkeypatch: pytest.MonkeyPatch) -> None:
    large = after(state, put(state, a="x" * 100))
    monkeypatch.setattr(custom_resources, "RESOURCES_MAX", 1)
    monkeypatch.setattr(custom_resources, "TOTAL_BYTES_MAX", 50)

    assert "has the maximum of 1 custom resources" in rejection(large, put(large, "other"))
    assert "would exceed the limit" in rejection(large, put(large, a="é" * 100))
    assert after(large, put(large, a="x" * 90)).custom_resource_bytes() == 100


def test_a_state_with_a_definition_needs_new_managers(state: ClusterState) -> None:
    assert versions.version_of(define(state)) == versions.version_of(state) == 6
