"""Tests the life cycle of the provider's resources: apply, drift, import and destroy."""

import re
import zipfile

from warren.model.accesses import AccessRole

from tests.harness.documented import DOCS
from tests.terraform.gateway import Gateway
from tests.terraform.tofu import ROOT, Tofu

WEB = "warren_service.web"
UPDATE = {WEB: "update"}


def web(fields: str = "", arguments: str = "", image: str = "web:1") -> str:
    """Returns a service whose rollouts do not wait. `fields` are further keys of its manifest."""
    manifest = f'{{ image = "{image}", update = {{ monitor = "0s" }}, {fields} }}'
    return f'resource "warren_service" "web" {{\n name = "web"\n manifest = {manifest}\n{arguments}\n}}\n'  # noqa: E501


def secret(arguments: str) -> str:
    return f'resource "warren_secret" "key" {{\n name = "key"\n{arguments}\n}}\n'


def test_the_example_applies_once_and_keeps_its_secret(tofu: Tofu, gateway: Gateway) -> None:
    tofu.environment |= {"TF_VAR_image": "hello:1", "TF_VAR_db_password": "correct-horse"}

    first = tofu.plan((ROOT / "examples/terraform/main.tf").read_text())
    with zipfile.ZipFile(tofu.directory / "plan") as plan:
        saved = b"".join(map(plan.read, plan.namelist()))
    tofu.succeed("apply", "plan")

    assert list(first.actions.values()) == ["create"] * 5
    assert "Plan for service shop" in first.output
    assert b"correct-horse" not in saved
    assert "correct-horse" not in (tofu.directory / "terraform.tfstate").read_text()
    assert tofu.json("output", "-json", "running_tasks") == 2
    assert tofu.plan().actions == {}
    tofu.succeed("destroy", "-auto-approve")
    for collection in ("services", "secrets", "configs", "volumes", "routes"):
        assert gateway.names(collection) == []


def test_the_documented_configuration_applies(tofu: Tofu, gateway: Gateway) -> None:
    blocks = re.findall(
        r"^```hcl\n(.*?)^```", (DOCS / "extend/terraform.md").read_text(), re.M | re.S
    )
    gateway.ask("PUT", "/services/legacy", {"image": "registry.example/legacy:1"})
    tofu.environment |= {**gateway.variables(AccessRole.OPERATOR), "TF_VAR_db_password": "x"}

    tofu.apply("".join(blocks))

    assert gateway.names("services") == ["legacy", "web"]
    assert tofu.plan().actions == {}


def test_drift_shows_only_the_changed_fields(tofu: Tofu, gateway: Gateway) -> None:
    limits = 'resources = { limits = { memory = "512M", cpus = 0.1 } }'
    tofu.apply(web(f'stop_grace_period = "60s", {limits}, env = tomap({{ A = "1" }}), user = null'))
    written = tofu.state()[WEB]["manifest"]
    assert tofu.plan().actions == {}
    by_hand = {"limits": {"memory": "512MiB", "cpus": 2}}

    gateway.ask("PATCH", "/services/web", {"resources": by_hand, "labels": {"a.b": "c"}})
    plan = tofu.plan()

    assert plan.actions == UPDATE
    assert plan.before[WEB]["manifest"] == {
        **written,
        "resources": {"limits": {"memory": "512M", "cpus": 2}},
        "labels": {"a.b": "c"},
    }
    tofu.succeed("apply", "plan")
    assert gateway.ask("GET", "/services/web")["labels"] == {}
    assert tofu.plan().actions == {}


def test_a_removed_key_is_reset(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(web("replicas = 3, ports = [{ target = 80, published = 8080 }]"))

    tofu.apply(web())

    service = gateway.ask("GET", "/services/web")
    assert (service["replicas"], service["ports"]) == (1, [])


def test_an_ignored_key_keeps_a_change_made_after_the_plan(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(web("replicas = 2", 'ignore = ["replicas"]'))
    assert gateway.ask("PATCH", "/services/web", {"replicas": 5})["before"]["replicas"] == 2
    assert tofu.plan().actions == {}

    tofu.plan(web("replicas = 2", 'ignore = ["replicas"]', image="web:2"))
    gateway.ask("PATCH", "/services/web", {"replicas": 4})
    tofu.succeed("apply", "plan")

    service = gateway.ask("GET", "/services/web")
    assert (service["image"], service["replicas"]) == ("web:2", 4)


def test_a_new_secret_value_and_a_new_image_apply_together(tofu: Tofu, gateway: Gateway) -> None:
    uses = "secrets = [{ name = warren_secret.key.name }]"
    tofu.apply(secret('value_wo = "one"') + web(uses))

    rotation = tofu.plan(secret('value_wo = "two"') + web(uses))
    tofu.apply(secret('value_wo = "two"') + web(uses, image="web:2"))

    assert rotation.actions == {"warren_secret.key": "update"}
    assert "roll out service web" in rotation.output
    assert gateway.ask("GET", "/services/web")["secrets"][0]["pinned"] == 2
    assert tofu.plan().actions == {}


def test_a_secret_that_was_changed_by_hand_is_drift(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(secret('value_base64_wo = "AAEC"'))

    gateway.ask("PATCH", "/secrets/key", {"value": "other"})

    assert tofu.plan().actions == {"warren_secret.key": "update"}


def test_a_versioned_value_is_written_with_a_new_number(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(secret('value_wo = "one"\nvalue_wo_version = 1'))

    assert tofu.plan(secret('value_wo = "two"\nvalue_wo_version = 1')).actions == {}
    tofu.apply(secret('value_wo = "two"\nvalue_wo_version = 2'))

    assert gateway.ask("GET", "/secrets/key")["version"] == 2


def test_a_config_shows_the_content_that_was_set_by_hand(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply('resource "warren_config" "c" {\n name = "c"\n manifest = { content = "é\\n" }\n}')

    gateway.ask("PATCH", "/configs/c", {"content": "other"})

    assert tofu.plan().before["warren_config.c"]["manifest"] == {"content": "other"}


def test_values_that_other_resources_compute_are_applied(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply('resource "terraform_data" "a" {}\n' + web("env = { ID = terraform_data.a.id }"))

    stored = gateway.ask("GET", "/services/web")["env"]
    assert stored == {"ID": tofu.state()["terraform_data.a"]["id"]}


def test_import_adopts_a_service_without_a_rollout(tofu: Tofu, gateway: Gateway) -> None:
    manifest = {"image": "web:1", "update": {"monitor": "0s"}, "stop_grace_period": "1m"}
    gateway.ask("PUT", "/services/web", manifest)
    tofu.write(web('stop_grace_period = "60s"'))

    tofu.succeed("import", WEB, "web")
    assert tofu.state()[WEB]["manifest"] == manifest
    tofu.apply()

    service = gateway.ask("GET", "/services/web")
    assert (service["owner"], service["revision"]) == ("terraform", 1)
    assert tofu.plan().actions == {}


def test_a_generated_configuration_changes_only_the_owner(tofu: Tofu, gateway: Gateway) -> None:
    gateway.ask("PUT", "/secrets/key", {"value": "one"})
    agent = {"image": "agent:1", "mode": "global", "secrets": [{"name": "key"}]}
    gateway.ask("PUT", "/services/agent", agent)
    gateway.ask("PUT", "/services/job", {"image": "job:1", "mode": "job"})
    versions = [each["version"] for each in gateway.ask("GET", "/services")["items"]]
    addresses = ("warren_secret.key", "warren_service.agent", "warren_service.job")
    tofu.write("".join(f'import {{\n to = {a}\n id = "{a.split(".")[1]}"\n}}\n' for a in addresses))

    tofu.succeed("plan", "-generate-config-out=generated.tf")
    tofu.apply()

    assert [each["version"] for each in gateway.ask("GET", "/services")["items"]] == versions
    assert tofu.plan().actions == {}


def test_a_canary_that_waits_for_promotion_ends_the_apply(tofu: Tofu) -> None:
    steps = 'strategy = "canary", steps = [{ weight = 50, manual = true }], monitor = "0s"'
    tofu.apply(web("replicas = 2"))

    output = tofu.apply(web("replicas = 2", image="web:2").replace('monitor = "0s"', steps))

    assert "run `warren rollout promote web`" in output
    assert tofu.plan().actions == {}


def test_the_provider_may_depend_on_other_resources(tofu: Tofu, gateway: Gateway) -> None:
    provider = 'provider "warren" { owner = terraform_data.a.id }\n'

    tofu.apply('resource "terraform_data" "a" {}\n' + provider + secret('value_wo = "one"'))

    assert gateway.ask("GET", "/secrets/key")["owner"] == tofu.state()["terraform_data.a"]["id"]


def test_a_removed_block_keeps_a_volume(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply('resource "warren_volume" "data" { name = "data" }')

    tofu.apply("removed {\n from = warren_volume.data\n lifecycle { destroy = false }\n}")

    assert (tofu.state(), gateway.names("volumes")) == ({}, ["data"])


def test_a_renamed_service_takes_over_its_published_port(tofu: Tofu, gateway: Gateway) -> None:
    text = web("ports = [{ target = 80, published = 8080 }]")
    tofu.apply(text)

    output = tofu.apply(text.replace('name = "web"', 'name = "site"'))

    assert "The cluster would reject service site now" in output
    assert gateway.names("services") == ["site"]


def test_a_route_may_use_a_port_that_the_same_plan_adds(tofu: Tofu, gateway: Gateway) -> None:
    manifest = '{ host = "a.example", service = warren_service.web.name }'
    route = f'resource "warren_route" "a" {{\n name = "a"\n manifest = {manifest}\n}}\n'
    tofu.apply(web())

    tofu.apply(web("ports = [{ target = 80 }]") + route)

    assert gateway.names("routes") == ["a"]


def test_a_secret_is_removed_after_its_last_user_changes(tofu: Tofu, gateway: Gateway) -> None:
    key = secret('value_wo = "one"\nlifecycle { create_before_destroy = true }')
    tofu.apply(key + web("secrets = [{ name = warren_secret.key.name }]"))

    tofu.apply(web())

    assert gateway.names("secrets") == []


def test_a_volume_is_destroyed_only_with_delete_data(tofu: Tofu, gateway: Gateway) -> None:
    volume = 'resource "warren_volume" "data" {{\n name = "{}"\n{}\n}}'.format
    tofu.apply(volume("data", ""))

    refusals = [
        tofu.fail("plan", "-destroy"),
        tofu.fail("apply", "-auto-approve", "-replace=warren_volume.data"),
    ]
    tofu.write(volume("renamed", "delete_data = true"))
    refusals.append(tofu.fail("plan"))

    assert all("destroying volume data deletes its data" in each for each in refusals)
    assert gateway.names("volumes") == ["data"]
    tofu.apply(volume("data", "delete_data = true"))
    tofu.apply("")
    assert gateway.names("volumes") == []


def test_a_viewer_selects_nodes_by_label(tofu: Tofu, gateway: Gateway) -> None:
    gateway.ask("PATCH", "/nodes/m2", {"labels": {"zone": "a"}})
    tofu.environment |= gateway.variables(AccessRole.VIEWER)

    tofu.apply('data "warren_nodes" "a" { selector = "zone=a" }')

    (node,) = tofu.state()["data.warren_nodes.a"]["nodes"]
    assert (node["name"], node["state"], node["labels"]) == ("m2", "ready", {"zone": "a"})
