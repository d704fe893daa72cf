"""Tests the provider's admission policies, custom resource definitions and custom resources."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.model.accesses import AccessRole

from tests.contract.support.manager_processes import wait_until
from tests.terraform.gateway import Gateway
from tests.terraform.test_terraform_resources import WEB, web
from tests.terraform.tofu import Tofu

ORDERS = "warren_custom_resource.orders"
DENY_ALL = {"kinds": ["service"], "require": "false"}
DEAD_WEBHOOK = {"kinds": ["service"], "webhook": {"url": "https://127.0.0.1:1/"}}
POLICY = """
resource "warren_admission_policy" "registry" {
  name     = "registry"
  manifest = {
    kinds   = ["service"]
    require = "service.image.startsWith('registry.example/')"
    message = "images come from registry.example"
  }
}
"""


def database(properties: str, spec: str, *, controlled: bool = False) -> str:
    """Returns a definition and one object of its kind."""
    return f"""
    resource "warren_custom_resource_definition" "database" {{
      name     = "database"
      manifest = {{
        controlled = {str(controlled).lower()}
        schema     = {{ type = "object", properties = {{ {properties} }} }}
      }}
    }}
    resource "warren_custom_resource" "orders" {{
      kind     = warren_custom_resource_definition.database.name
      name     = "orders"
      manifest = {{ spec = {{ {spec} }} }}
    }}
    """


def test_a_denial_fails_the_plan(tofu: Tofu, gateway: Gateway) -> None:
    deployer = dict(tofu.environment)
    tofu.write(POLICY)
    assert "operator" in tofu.fail("plan")
    tofu.environment |= gateway.variables(AccessRole.OPERATOR)
    tofu.apply()
    assert tofu.plan().actions == {}
    tofu.succeed("state", "rm", "warren_admission_policy.registry")

    tofu.environment = deployer
    tofu.write(web())

    assert "registry denied service web: images come from registry.example" in tofu.fail("plan")


def test_a_denied_manifest_in_the_state_can_be_fixed(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(web())
    gateway.ask("PATCH", "/services/web", {"image": "registry.example/web:1"})
    policy = {"kinds": ["service"], "require": "service.image.startsWith('registry.example/')"}
    gateway.ask("PUT", "/admission-policies/registry", policy)

    assert "registry denied service web" in tofu.plan().output
    tofu.apply(web(image="registry.example/web:2"))


@pytest.mark.parametrize("policy", [DENY_ALL, DEAD_WEBHOOK], ids=["rule", "dead webhook"])
def test_a_policy_does_not_block_a_destroy(tofu: Tofu, gateway: Gateway, policy: object) -> None:
    def named(name: str, fields: str = "") -> str:
        return web(fields, "wait = false").replace('"web"', f'"{name}"')

    tofu.apply("".join(map(named, ("drifted", "gone", "tainted"))))
    gateway.ask("PATCH", "/services/drifted", {"labels": {"by": "hand"}})
    tofu.succeed("taint", "warren_service.tainted")
    gateway.ask("PUT", "/admission-policies/strict", policy)

    assert "admission policy strict" in tofu.plan().output
    tofu.fail("apply", "plan")
    gateway.ask("DELETE", "/services/gone")
    tofu.succeed("destroy", "-auto-approve")

    assert gateway.names("services") == []


def test_the_denial_of_an_edit_says_how_to_destroy(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(web("", "wait = false"))
    gateway.ask("PUT", "/admission-policies/strict", DENY_ALL)
    tofu.write(web("init = true", "wait = false"))

    assert "add -refresh=false" in tofu.fail("destroy", "-auto-approve")
    tofu.succeed("destroy", "-auto-approve", "-refresh=false")


@pytest.mark.parametrize("cause", ["renamed", "replaced", "tainted"])
def test_a_service_stays_if_its_replacement_is_denied(
    tofu: Tofu, gateway: Gateway, cause: str
) -> None:
    tofu.apply(web("", "wait = false"))
    gateway.ask("PUT", "/admission-policies/strict", DENY_ALL)
    if cause == "renamed":
        tofu.write(web().replace('name = "web"', 'name = "site"'))
    if cause == "tainted":
        tofu.succeed("taint", WEB)

    if cause == "replaced":
        outputs = [tofu.fail("plan", f"-replace={WEB}")]
    elif cause == "renamed":
        outputs = [tofu.fail("plan")]
    else:
        outputs = [tofu.plan().output, tofu.fail("apply", "plan")]

    assert all("admission policy strict denied" in each for each in outputs)
    assert not gateway.ask("GET", "/services/web")["removing"]
    tofu.succeed("destroy", "-auto-approve", "-refresh=false")


def test_a_schema_and_its_objects_change_together(tofu: Tofu, gateway: Gateway) -> None:
    tofu.environment |= gateway.variables(AccessRole.OPERATOR)
    tofu.apply(database("size = {}", "size = 1.5"))
    tofu.write(database("size = {}", "size = 1.5, note = null"))
    assert "note" in tofu.fail("plan")

    tofu.apply(database("size = {}, note = {}", "size = 1.5, note = null"))

    path = "/custom-resources/database/orders"
    assert gateway.ask("GET", path)["spec"] == {"size": 1.5, "note": None}
    assert tofu.plan().actions == {}
    gateway.ask("PUT", path, {"spec": {"size": 2**53 - 1, "note": [None, {"a": True}]}})
    drifted = tofu.plan().before[ORDERS]["manifest"]
    assert drifted == {"spec": {"size": 2**53 - 1, "note": [None, {"a": True}]}}
    tofu.succeed("state", "rm", ORDERS)
    assert "The ID must be KIND/NAME" in tofu.fail("import", ORDERS, "orders")
    tofu.succeed("import", ORDERS, "database/orders")
    assert tofu.state()[ORDERS]["manifest"] == drifted
    tofu.succeed("destroy", "-auto-approve")
    assert gateway.names("custom-resource-definitions") == []


def test_an_apply_waits_for_the_controller(tofu: Tofu, gateway: Gateway) -> None:
    tofu.environment |= gateway.variables(AccessRole.OPERATOR)
    tofu.write(database("", "", controlled=True))
    path = "/custom-resources/database/orders"
    token = gateway.client.create_token(
        "controller", role=AccessRole.DEPLOYER, valid=timedelta(hours=1), controls=["database"]
    )

    with tofu.start("apply", "-auto-approve") as process:
        wait_until(lambda: gateway.names("custom-resource-definitions"), "the definition exists")
        wait_until(lambda: gateway.names("custom-resources/database"), "the object exists")
        version = gateway.ask("GET", path)["version"]
        status = {"ready": True, "observed_version": version, "data": {"port": 5432}}
        replace(gateway, token=token.text).ask("PUT", f"{path}/status", status)
        output, _ = process.communicate()

    assert process.returncode == 0, output
    assert tofu.state()[ORDERS]["status"]["data"] == {"port": 5432}
    assert tofu.plan().actions == {}
