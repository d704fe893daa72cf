"""Every kind that can have an owner is created, changed and destroyed like in `tests/kinds`."""

import json

import pytest
from warren.model import kinds
from warren.model.accesses import AccessRole
from warren.model.custom_resources import CustomResourceDefinitionSpec

from tests.kinds.examples import Objects

every_kind = pytest.mark.parametrize("kind", kinds.OWNED, ids=lambda kind: kind.name)


@pytest.fixture
def objects(tofu, gateway, manager, kind):
    gateway.client.apply_custom_resource_definition(CustomResourceDefinitionSpec(name="site"), ())
    tofu.environment |= gateway.variables(AccessRole.OPERATOR)
    return Objects(kind, gateway.client, manager)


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


def recreate(objects, gateway, query=""):
    """Replaces the object by hand with an equal one. Returns a function that reads that one."""
    path = f"/{objects.kind.collection}/{objects.name('one')}"
    gateway.ask("DELETE", path)
    stored = objects.kind.section
    objects.manager.wait_until(lambda state: objects.name("one") not in getattr(state, stored))
    gateway.ask("PUT", path + query, objects.manifest("one", objects.example.manifest))
    return lambda: (objects.spec("one"), gateway.ask("GET", path)["owner"])


@every_kind
def test_a_resource_describes_its_whole_object(tofu, objects):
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


@every_kind
def test_a_destroy_spares_another_object_with_the_same_name_and_owner(tofu, gateway, objects):
    tofu.apply(resource(objects, objects.example.manifest))
    other = recreate(objects, gateway, "?owner=terraform")

    tofu.succeed("destroy", "-auto-approve")

    assert other() == (objects.expected("one"), "terraform")
    assert tofu.state() == {}


@pytest.mark.parametrize("is_saved", [False, True], ids=["new plan", "saved plan"])
@pytest.mark.parametrize("action", ["update", "replace", "destroy"])
@pytest.mark.parametrize("kind", [kinds.VOLUME], ids=["volume"])
def test_no_action_touches_another_object_with_the_same_name(
    tofu, gateway, objects, action, is_saved
):
    tofu.apply(resource(objects, objects.example.manifest))
    tofu.write(resource(objects, {**objects.example.manifest, **objects.example.change}))
    options = {"replace": ["-replace=warren_volume.one"], "destroy": ["-destroy"]}.get(action, [])
    if is_saved:
        tofu.succeed("plan", "-out=plan", *options)
    other = recreate(objects, gateway)

    run = tofu.succeed if action == "destroy" else tofu.fail
    run("apply", "-auto-approve", *(["plan"] if is_saved else options))

    assert other() == (objects.expected("one"), "")


@pytest.mark.parametrize("case", ["kept", "recreated", "recreated and refreshed"])
@pytest.mark.parametrize("kind", [kinds.VOLUME], ids=["volume"])
def test_a_state_of_release_0_3_destroys_only_its_own_volume(tofu, gateway, objects, case):
    tofu.apply(resource(objects, objects.example.manifest))
    if case != "kept":
        recreate(objects, gateway)
    version = gateway.ask("PATCH", "/volumes/one", {"labels": {"by": "hand"}})["version"]
    file = tofu.directory / "terraform.tfstate"
    state = json.loads(file.read_text())
    attributes = state["resources"][0]["instances"][0]["attributes"]
    for added in ("created_at", "manifest_yaml"):
        attributes.pop(added, None)
    if case == "recreated and refreshed":
        attributes |= {"owner": "", "version": version}
    file.write_text(json.dumps(state))

    tofu.succeed("destroy", "-auto-approve")

    assert (objects.spec("one") is None) == (case == "kept")
