"""Tests the expansion of placeholders in a task."""

from dataclasses import replace
from typing import Any

import pytest
from warren.model import placeholders
from warren.model.features import Feature, required_features
from warren.model.services import ServiceSpec
from warren.model.sidecars import Sidecar
from warren.testing.builders import a_spec, a_task


@pytest.mark.parametrize(
    ("text", "expanded"),
    [
        ("$(WARREN_SERVICE)-$(WARREN_SLOT) on $(WARREN_NODE)", "web-2 on north"),
        ("$(WARREN_TASK) $(WARREN_TASK_ID) $(WARREN_NODE_ID)", "web.2 web-2-r1 w1"),
        ("$$(WARREN_SLOT)", "$(WARREN_SLOT)"),
        ("$(date) $$ $$(pwd) ${WARREN_SLOT} {{.Task.Slot}}", None),
    ],
)
def test_placeholders_are_expanded_in_every_container(text: str, expanded: str | None) -> None:
    def texts(value: str) -> dict[str, Any]:
        return {"command": (value,), "args": (value,), "env": {"A": value}}

    def spec(value: str, *, on: bool) -> ServiceSpec:
        sidecar = Sidecar(name="log", image="log:1", **texts(value))
        return a_spec(placeholders=on, sidecars=(sidecar,), **texts(value))

    task = placeholders.expand_task(a_task(2, "w1", spec=spec(text, on=True)), "north")

    assert task == a_task(2, "w1", spec=spec(expanded or text, on=False))


def test_text_stays_literal_unless_the_service_asks() -> None:
    task = a_task(2, "w1", spec=a_spec(env={"A": "$(WARREN_SLOT) $$(WARREN_SLOT)"}))

    assert placeholders.expand_task(task, "north") is task


@pytest.mark.parametrize(
    ("node", "host_name"), [("north", "db2-north"), ("n" * 58 + "-west", "db2-" + "n" * 58)]
)
def test_a_host_name_is_expanded_to_one_label(node: str, host_name: str) -> None:
    spec = a_spec(placeholders=True, hostname="db$(WARREN_SLOT)-$(WARREN_NODE)")

    assert placeholders.expand_task(a_task(2, "w1", spec=spec), node).host_name == host_name


def test_an_older_agent_cannot_run_such_tasks() -> None:
    spec = a_spec(placeholders=True)

    assert required_features(spec) == (Feature.PLACEHOLDERS,)
    assert Feature.STATEFUL in required_features(replace(spec, stateful=True))
