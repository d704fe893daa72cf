"""Tests the conversion of Swarm's templates to placeholders and per-slot volumes."""

from typing import Any

import pytest
from warren.compose.converting import convert
from warren.compose.project import Project

from tests.unit.compose.converting.shop import convert_services, convert_web, plain_web

OPT_IN: dict[str, Any] = {"x-warren": {"placeholders": True}}
MOUNT = {"type": "volume", "source": "data", "target": "/data"}
SLOT_MOUNT = {"source": "shop-web-data", "target": "/data", "per_slot": True, "from_image": True}


def test_a_template_stays_literal_in_a_compose_file_and_is_reported() -> None:
    assert convert_web(environment={"ID": "{{.Task.Slot}}"}) == (
        {"env": {"ID": "{{.Task.Slot}}"}},
        [
            "compose.yaml:4: services.web.environment.ID: {{.Task.Slot}} is not expanded: to "
            "expand it as Swarm does, set x-warren: {placeholders: true}"
        ],
    )


def test_known_templates_become_placeholders_on_request() -> None:
    env = {"ID": "{{ .Service.Name }}/{{.Task.Slot}}@{{.Node.Hostname}}", "FORMAT": "{{.Level}}"}

    found, notes = convert_web(environment=env, **OPT_IN)

    converted = {"ID": "$(WARREN_SERVICE)/$(WARREN_SLOT)@$(WARREN_NODE)", "FORMAT": "{{.Level}}"}
    assert (found, notes) == ({"env": converted, "placeholders": True}, [])


@pytest.mark.parametrize(
    ("written", "hostname", "notes"),
    [
        ("mq-{{.Task.Slot}}", "mq-$(WARREN_SLOT)", 0),
        ("{{.Node.Hostname}}", "$(WARREN_NODE)", 0),
        ("MQ_{{.Task.Slot}}.local", "mq-$(WARREN_SLOT)-local", 1),
        ("{{.Task.ID}}", None, 1),
    ],
)
def test_a_host_name_remains_one_label(written: str, hostname: str | None, notes: int) -> None:
    found, reported = convert_web(hostname=written, **OPT_IN)

    assert (found.get("hostname"), len(reported)) == (hostname, notes)


def test_a_volume_named_after_the_slot_becomes_a_per_slot_mount() -> None:
    web = {"image": "web:1", "user": "999", "volumes": [MOUNT], **OPT_IN}
    volumes = {"data": {"name": "{{.Service.Name}}_data_{{.Task.Slot}}"}}

    converted = convert_services({"web": web}, volumes=volumes)

    own = {"user": "999", "stateful": True, "placeholders": True}
    assert converted.sections["services"] == [
        plain_web() | own | {"mounts": [SLOT_MOUNT | {"uid": 999}]}
    ]
    assert (converted.sections["volumes"], converted.refusals) == ([], ())


def test_a_volume_named_after_the_node_is_refused() -> None:
    web = {"image": "web:1", "volumes": [MOUNT], **OPT_IN}

    converted = convert_services({"web": web}, volumes={"data": {"name": "{{.Node.Hostname}}"}})

    assert [each.path for each in converted.refusals] == ["services.web.volumes[0]"]


def test_a_swarm_import_converts_templates_and_asks_for_the_data_of_the_slots() -> None:
    web = {
        "image": "web:1",
        "environment": {"ID": "{{.Task.Slot}}"},
        "volumes": [{**MOUNT, "source": "shop_web_data_{{.Task.Slot}}"}],
    }

    converted = convert(Project(name="shop", directory="/", services={"web": web}), from_swarm=True)

    (service,) = converted.sections["services"]
    assert (service["env"], service["placeholders"]) == ({"ID": "$(WARREN_SLOT)"}, True)
    assert service["mounts"] == [SLOT_MOUNT | {"mode": "0777"}]
    assert ["does not copy their data" in each.text for each in converted.refusals] == [True]
