"""Tests what the provider says and keeps when an input, a rollout or a connection is bad."""

import json
import re
import signal

from warren.model.accesses import AccessRole
from warren.model.clusters import ClusterSpec

from tests.contract.support.manager_processes import wait_until
from tests.terraform.gateway import Gateway
from tests.terraform.test_terraform_resources import UPDATE, WEB, secret, web
from tests.terraform.tofu import Tofu

APPLY = ("apply", "-auto-approve")
SHORT_TIMEOUTS = 'timeouts {\n create = "3s"\n update = "3s"\n}'


def test_bad_arguments_fail_the_plan(tofu: Tofu, gateway: Gateway) -> None:
    resource = 'resource "warren_service" "web" {{\n name = "{}"\n manifest = {}\n}}'.format
    for text, message in {
        web("replicas = -1"): "web.replicas: (value of replicas) is not between 0 and 10000",
        web("replica = 2"): "web.replica: unknown key",
        web("", 'ignore = ["env.A"]'): '"env.A" is not a top-level key',
        web("", 'ignore = ["replica"]'): 'ignore: "replica" is not a field',
        web("", 'timeouts { create = "5" }'): "Invalid Attribute Value Time Duration",
        resource("web", '"image: web"'): "manifest: must be an object; for YAML, use manifest_yaml",
        web("", 'manifest_yaml = "{}"'): "set only one of manifest and manifest_yaml",
        resource("web/history", "{}"): 'name: "web/history" is not a valid name',
        resource("Web ?", '{ image = "a" }'): "Web ?",
        secret('manifest = { value = "x" }'): "the state would contain the secret's value",
        secret('value_wo = "x"\nvalue_base64_wo = "eA=="'): "set only one of",
        secret(""): "Cannot apply secret key",
    }.items():
        tofu.write(text)

        assert message in tofu.fail("plan")


def test_a_sensitive_value_is_not_shown_in_the_plan(tofu: Tofu) -> None:
    tofu.apply(web('env = { KEY = sensitive("hunter1") }'))

    output = tofu.plan(web('env = { KEY = sensitive("hunter2") }')).output

    assert "Plan for service web" in output
    assert "hunter" not in output


def test_a_warning_does_not_repeat_the_value_of_a_variable(tofu: Tofu, gateway: Gateway) -> None:
    policy = {"kinds": ["service"], "require": "false", "action": "warn", "message": "no hunter2"}
    gateway.ask("PUT", "/admission-policies/echo", policy)

    output = tofu.apply(web('env = { KEY = sensitive("hunter2") }', "wait = false"))

    assert "no (value of env.KEY)" in output
    assert "hunter" not in output


def test_an_error_does_not_repeat_a_value(tofu: Tofu, gateway: Gateway) -> None:
    manifests = [
        {"replicas": "hunter2"},
        {"replicas": "hunter2 " * 20},
        {"replicas": "a\nhunter2\t'\""},
        {"replicas": 7654321},
        {"env": ["KEY=hunter2"]},
        {"env": {"KEY": [0.7654321]}},
        {"stop_grace_period": "hunter2"},
        {"placement": {"constraints": ["hunter2 == x"]}},
        {"ports": [{"target": "80-hunter2"}]},
        {"mounts": [{"source": "data", "target": "hunter2"}]},
        {"mounts": [{"type": "tmpfs", "target": "/hunter2"}] * 2},
    ]
    texts = [json.dumps({"image": "web:1", **each}) for each in manifests]
    arguments = [
        *(f"manifest = sensitive({text})" for text in texts),
        *(f"manifest_yaml = sensitive({json.dumps(text)})" for text in texts),
    ]
    tofu.write(
        "".join(
            f'resource "warren_service" "s{index}" {{\n name = "web"\n {each}\n}}\n'
            for index, each in enumerate(arguments)
        )
    )

    output = tofu.fail("plan")

    assert output.count("Error: ") == len(arguments)
    assert re.findall(r".{40}(?:hunt|7654).{20}", output) == []


def test_a_name_that_exists_is_not_overwritten(tofu: Tofu, gateway: Gateway) -> None:
    tofu.plan(web())
    gateway.ask("PUT", "/services/web", {"image": "other:1"})

    outputs = tofu.fail("apply", "plan"), tofu.fail("plan")

    assert all('import it with the ID "web"' in each for each in outputs)
    assert gateway.ask("GET", "/services/web")["image"] == "other:1"
    assert tofu.state() == {}


def test_an_object_that_was_removed_by_hand_is_created_again(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(secret('value_wo = "one"'))

    gateway.ask("DELETE", "/secrets/key")

    assert tofu.plan().actions == {"warren_secret.key": "create"}


def test_a_change_made_after_the_plan_is_not_overwritten(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(web())
    tofu.plan(web("replicas = 2"))

    gateway.ask("PATCH", "/services/web", {"labels": {"by": "hand"}})

    assert "it was changed after the plan was made" in tofu.fail("apply", "plan")
    assert gateway.ask("GET", "/services/web")["labels"] == {"by": "hand"}


def test_another_owner_keeps_its_object_until_take_over(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(web())
    manifest = {"replicas": 2}
    gateway.ask("PATCH", "/services/web?owner=ansible&take_over=true", manifest)

    for arguments in (("plan",), ("plan", "-destroy")):
        assert "service web is owned by ansible, not by terraform" in tofu.fail(*arguments)
    assert "is owned by ansible" in tofu.fail(*APPLY, "-destroy", "-refresh=false")
    tofu.apply(web("", "take_over = true"))

    assert gateway.ask("GET", "/services/web")["owner"] == "terraform"


def test_a_rollback_fails_the_apply_and_stays_in_the_plan(tofu: Tofu) -> None:
    tofu.apply(web())
    tofu.write(web(image="fails:2"))

    output = tofu.fail(*APPLY)

    assert "rolled back to revision 1" in output
    assert tofu.state()[WEB]["manifest"]["image"] == "web:1"
    assert tofu.plan().actions == UPDATE
    assert tofu.plan(web()).actions == {}


def test_a_service_that_never_ran_is_tainted_and_replaced(tofu: Tofu, gateway: Gateway) -> None:
    tofu.write(web(image="fails:1"))
    assert "The change of service web failed" in tofu.fail(*APPLY)

    assert tofu.plan(web()).actions == {WEB: "delete+create"}
    tofu.succeed("apply", "plan")

    assert gateway.ask("GET", "/services/web")["status"]["converged"]


def test_a_timeout_stays_in_the_plan_until_the_service_is_ready(
    tofu: Tofu, gateway: Gateway
) -> None:
    constraint = 'placement = { constraints = ["node.labels.zone == a"] }'
    tofu.apply(web(f"replicas = 0, {constraint}"))
    tofu.write(web(f"replicas = 1, {constraint}", SHORT_TIMEOUTS))

    assert "timed out after 3s: " in tofu.fail(*APPLY)
    assert tofu.plan().actions == UPDATE
    assert "timed out after 3s: " in tofu.fail(*APPLY)

    gateway.ask("PATCH", "/nodes/m1", {"labels": {"zone": "a"}})
    assert tofu.plan().actions == {}


def test_a_paused_rollout_fails_every_apply(tofu: Tofu) -> None:
    tofu.apply(web())
    tofu.write(web(image="fails:2").replace('monitor = "0s"', 'on_failure = "pause"'))

    assert "the rollout is paused at revision 2" in tofu.fail(*APPLY)
    assert "the rollout is paused at revision 2" in tofu.fail(*APPLY)

    tofu.apply(web(image="web:3"))
    assert tofu.plan().actions == {}


def test_an_interrupted_apply_keeps_the_service_in_the_state(tofu: Tofu, gateway: Gateway) -> None:
    tofu.write(web(image="hangs:1"))

    with tofu.start(*APPLY) as process:
        wait_until(lambda: gateway.names("services"), "the service exists")
        process.send_signal(signal.SIGINT)
        process.communicate()

    assert list(tofu.state()) == [WEB]


def test_an_apply_without_waiting_ignores_the_tasks(tofu: Tofu) -> None:
    tofu.apply(web("", "wait = false", image="hangs:1"))

    assert tofu.plan().actions == {}


def test_a_revoked_token_fails_and_keeps_the_state(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(secret('value_wo = "one"'))

    gateway.client.revoke_access("terraform")

    assert "this token was revoked" in tofu.fail(*APPLY)
    assert list(tofu.state()) == ["warren_secret.key"]


def test_a_disabled_gateway_is_named_and_keeps_the_state(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(secret('value_wo = "one"'))

    gateway.client.apply_cluster(ClusterSpec(gateway_port=0), ("gateway_port",))

    assert "warren_gateway_port is set to this port" in tofu.fail(*APPLY)
    assert list(tofu.state()) == ["warren_secret.key"]


def test_the_404_of_a_wrong_url_keeps_the_state(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(secret('value_wo = "one"'))

    tofu.environment["WARREN_GATEWAYS"] += ":7442/wrong"

    assert "Cannot read secret key" in tofu.fail(*APPLY)
    assert list(tofu.state()) == ["warren_secret.key"]


def test_bad_settings_are_named(tofu: Tofu, gateway: Gateway) -> None:
    tofu.write(web())
    good = tofu.environment
    for variables, message in (
        ({"WARREN_CA_CERT": ""}, "check ca_cert"),
        ({"WARREN_TOKEN": ""}, "token: is required with endpoints"),
        ({"WARREN_GATEWAYS": ""}, "no cluster is configured"),
        (gateway.variables(AccessRole.VIEWER), "deployer"),
    ):
        tofu.environment = {**good, **variables}

        assert message in tofu.fail("plan")
