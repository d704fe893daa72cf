"""Tests the functions that copy and compare records."""

import dataclasses

import pytest
from warren.model import records
from warren.model.jobs import JobPolicy
from warren.model.services import ServiceMode
from warren.model.tasks import DesiredState
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_spec, a_state, a_task


def test_changes_what_is_named_and_keeps_the_rest() -> None:
    task = a_task(1, "w1")

    changed = records.replace(task, version=7, desired=DesiredState.STOPPED)

    assert changed == dataclasses.replace(task, version=7, desired=DesiredState.STOPPED)
    assert task == a_task(1, "w1")


def test_copies_records_that_inherit_fields() -> None:
    spec = a_service(replicas=2).spec

    assert records.replace(spec, image="new") == dataclasses.replace(spec, image="new")


def test_copies_a_whole_state() -> None:
    state = a_state(nodes=[a_node("w1")], services=[a_service()], tasks=[a_task(1, "w1")])

    assert records.replace(state, index=9) == dataclasses.replace(state, index=9)
    assert records.replace(ClusterState(), index=9).tasks == {}


def test_the_copy_is_as_frozen_as_the_record() -> None:
    copy = records.replace(a_task(1), version=7)

    with pytest.raises(dataclasses.FrozenInstanceError):
        copy.version = 8  # type: ignore[misc]


def test_an_unknown_field_is_named_in_the_error() -> None:
    with pytest.raises(AttributeError, match="colour"):
        records.replace(a_task(1), colour="red")  # type: ignore[call-arg]


def test_changed_fields_are_compared_by_value_and_listed_in_their_order() -> None:
    before = a_spec(labels={"team": "shop"})
    after = dataclasses.replace(before, replicas=9, labels={"team": "shop"}, image="new")

    assert records.changed_fields(before, after) == ("image", "replicas")
    assert records.changed_fields(after, after) == ()


def test_compares_a_record_with_one_field() -> None:
    @dataclasses.dataclass(frozen=True, slots=True)
    class Label:
        text: str

    assert records.changed_fields(Label("ab"), Label("ac")) == ("text",)


def test_a_record_that_has_the_values_is_not_copied() -> None:
    spec = a_spec(replicas=2)

    assert records.replace_if_changed(spec, replicas=2, image=spec.image) is spec
    assert records.replace_if_changed(spec, replicas=2, image="new").image == "new"


def test_a_changed_record_is_initialized_again() -> None:
    assert records.replace_if_changed(a_spec(), mode=ServiceMode.JOB).job == JobPolicy()


def test_a_built_record_is_frozen_and_equals_a_constructed_one() -> None:
    task = a_task(1, "w1")

    built = records.builder(type(task))(getattr(task, name) for name in records.fields_of(task))

    assert (type(built), built) == (type(task), task)
    with pytest.raises(dataclasses.FrozenInstanceError):
        built.version = 8  # type: ignore[misc]


def test_a_copy_is_normalized_as_a_new_record_is() -> None:
    assert records.replace(a_spec(), job=JobPolicy()).mode is ServiceMode.JOB
