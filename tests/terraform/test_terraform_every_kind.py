"""Every kind that can have an owner is created, changed and destroyed like in `tests/kinds`."""

import json

import pytest
from warren.model import kinds
from warren.model.accesses import AccessRole
from warren.model.custom_resources import CustomResourceDefinitionSpec

from tests.kinds.examples import Objects


def resource(objects, values):
    manifest = objects.manifest("one", values)
    arguments = {key: manifest.pop(key) for key in ("name", "kind") if key in manifest}
    if "value" in manifest:
        arguments |= {"value_wo": manifest.pop("value"), "value_wo_version": 1}
    if objects.kind is kinds.VOLUME:
        arguments["delete_data"] = True
    lines = (
        f"{key} = {json.dumps(each)}\n" for key, each in {**arguments, "manifest": manifest}.items()
    )
    return f'resource "warren_{objects.kind.field}" "one" {{\n{"".join(lines)}}}\n'


@pytest.mark.parametrize("kind", kinds.OWNED, ids=lambda kind: kind.name)
def test_a_resource_describes_its_whole_object(tofu, gateway, manager, kind):
    gateway.client.apply_custom_resource_definition(CustomResourceDefinitionSpec(name="site"), ())
    tofu.environment |= gateway.variables(AccessRole.OPERATOR)
    objects = Objects(kind, gateway.client, manager)
    example = objects.example

    assert list(
        tofu.plan(resource(objects, {**example.manifest, **example.change})).actions.values()
    ) == ["create"]
    assert objects.spec("one") is None
    tofu.apply()
    assert objects.spec("one") == objects.expected("one", changed=True)

    tofu.apply(resource(objects, example.manifest))
    assert objects.spec("one") == objects.expected("one")
    assert tofu.plan().actions == {}

    tofu.apply("")
    assert objects.spec("one") is None
