"""Tests that the provider sends what the user wrote: nulls, YAML text and the planned digests."""

import json
from pathlib import Path

import pytest
from warren.model.images import ImageFindings

from tests.harness.in_memory.images import an_image
from tests.harness.in_memory.manager import InMemoryManager
from tests.terraform.gateway import Gateway
from tests.terraform.test_terraform_resources import UPDATE, WEB, web
from tests.terraform.tofu import Tofu

ONE, TWO, THREE = (f"sha256:{digit * 64}" for digit in "123")
ROUTE = {"host": "a.example", "request_headers": {"X-Admin": None}}
ROUTED = {"image": "web:1", "ports": [{"target": 80}], "routes": [ROUTE]}
RESOLVED = 'resolve = true, sidecars = [{ name = "side", image = "web:1" }]'
YAML = """\
# web.yml
service:
  name: web
  image: web:1
  replicas: 2
  env: {UMASK: 022, VERSION: 2.0, ZIP: 01234, DAY: 2026-06-01, N: x}
"""


def service(argument: str, value: object, more: str = "") -> str:
    lines = f'name = "web"\nwait = false\n{argument} = {json.dumps(value)}\n{more}'
    return f'resource "warren_service" "web" {{\n{lines}\n}}\n'


def tag(manager: InMemoryManager, digest: str) -> None:
    manager.hosts.image_findings["web:1"] = ImageFindings(digest=digest)


def images(manager: InMemoryManager) -> set[str]:
    spec = manager.state.services["web"].spec
    return {spec.image, spec.sidecars[0].image}


def test_a_null_is_sent_where_it_is_a_value_and_omitted_elsewhere(
    tofu: Tofu, gateway: Gateway
) -> None:
    optional = {"env": {"A": None, "B": "b", "C": None}, "labels": {"a.b": None}, "later": None}

    tofu.apply(service("manifest", {**ROUTED, **optional}))

    stored = gateway.ask("GET", "/services/web?manifest=true")
    assert stored == {"name": "web", **ROUTED, "env": {"B": "b"}}
    assert tofu.plan().actions == {}
    gateway.ask("PATCH", "/services/web", {"routes": [{"host": "a.example"}]})
    assert tofu.plan().actions == UPDATE


def test_a_null_whose_meaning_is_refused_is_not_omitted(tofu: Tofu) -> None:
    route = {**ROUTE, "request_headers": {"Content-Length": None}}
    tofu.write(service("manifest", {**ROUTED, "routes": [route]}))

    assert "request_headers: Content-Length is set by" in tofu.fail("plan")


def test_an_import_keeps_a_null_header(tofu: Tofu, gateway: Gateway) -> None:
    gateway.ask("PUT", "/services/web", ROUTED)
    tofu.write(f'import {{\n to = {WEB}\n id = "web"\n}}\n')

    tofu.succeed("plan", "-generate-config-out=generated.tf")
    tofu.apply()

    assert gateway.ask("GET", "/services/web?manifest=true")["routes"] == [ROUTE]


def test_yaml_keeps_its_spelling_through_drift_and_ignored_keys(
    tofu: Tofu, gateway: Gateway
) -> None:
    tofu.apply(service("manifest_yaml", YAML, 'ignore = ["replicas"]'))
    gateway.ask("PATCH", "/services/web", {"env": {"UMASK": "by-hand"}})

    plan = tofu.plan()
    gateway.ask("PATCH", "/services/web", {"replicas": 3})
    tofu.succeed("apply", "plan")

    assert "change env.UMASK" in plan.output
    assert "by-hand" not in plan.output
    stored = gateway.ask("GET", "/services/web")
    env = {"UMASK": "022", "VERSION": "2.0", "ZIP": "01234", "DAY": "2026-06-01", "N": "x"}
    assert (stored["env"], stored["replicas"]) == (env, 3)
    assert tofu.plan().actions == {}


def test_yaml_does_not_overwrite_a_change_made_after_the_plan(tofu: Tofu, gateway: Gateway) -> None:
    tofu.apply(service("manifest_yaml", YAML))
    gateway.ask("PATCH", "/services/web", {"replicas": 3})
    tofu.plan()

    gateway.ask("PATCH", "/services/web", {"replicas": 4})

    assert "it was changed after the plan was made" in tofu.fail("apply", "plan")


def test_an_apply_keeps_the_replica_count_that_a_backup_recorded(
    tofu: Tofu, gateway: Gateway
) -> None:
    mounts = 'mounts = [{ source = warren_volume.data.name, target = "/data" }]'
    volume = 'resource "warren_volume" "data" { name = "data" }\n'
    tofu.apply(volume + web(mounts, 'ignore = ["replicas"]\nwait = false'))
    labels = {"warren.replicas-of/web": "1"}
    gateway.ask("PATCH", "/volumes/data", {"labels": labels})
    gateway.ask("PATCH", "/services/web", {"replicas": 0})

    assert tofu.plan().actions == {}
    tofu.apply()

    assert gateway.ask("GET", "/volumes/data")["labels"] == labels


@pytest.mark.parametrize("edit", ["", ", init = true"], ids=["unchanged", "edited"])
def test_a_saved_plan_deploys_the_digest_that_it_showed(
    tofu: Tofu, manager: InMemoryManager, edit: str
) -> None:
    tag(manager, ONE)
    tofu.apply(web(RESOLVED, "wait = false"))
    tag(manager, TWO)
    plan = tofu.plan(web(RESOLVED + edit, "wait = false"))

    tag(manager, THREE)
    tofu.succeed("apply", "plan")

    assert images(manager) == {f"web:1@{TWO}"}
    assert TWO in plan.output
    tofu.apply()
    assert images(manager) == {f"web:1@{THREE}"}
    assert tofu.plan().actions == {}


def test_a_saved_plan_deploys_the_pushed_image_that_it_showed(
    tofu: Tofu, gateway: Gateway, manager: InMemoryManager, tmp_path: Path
) -> None:
    def push(version: int) -> str:
        return gateway.client.push_image(an_image(tmp_path, version), "web:1").digest

    push(1)
    tofu.apply(web("", "wait = false"))
    shown = push(2)
    tofu.plan()

    push(3)
    tofu.succeed("apply", "plan")

    assert manager.state.services["web"].spec.image == f"web:1@{shown}"


def test_a_tag_is_not_pinned_once_resolve_is_off(tofu: Tofu, manager: InMemoryManager) -> None:
    tag(manager, ONE)
    tofu.apply(web(RESOLVED, "wait = false"))

    tofu.apply(web(RESOLVED.replace("true", "false"), "wait = false"))

    assert images(manager) == {"web:1"}


def test_a_saved_plan_creates_no_service_with_another_digest(
    tofu: Tofu, gateway: Gateway, manager: InMemoryManager
) -> None:
    tag(manager, ONE)
    tofu.plan(web(RESOLVED, "wait = false"))

    tag(manager, TWO)

    assert "digests" in tofu.fail("apply", "plan")
    assert gateway.names("services") == []


def test_a_service_stays_if_the_tag_of_its_replacement_has_moved(
    tofu: Tofu, manager: InMemoryManager
) -> None:
    tag(manager, ONE)
    tofu.apply(web(RESOLVED, "wait = false"))
    tofu.succeed("plan", "-out=plan", f"-replace={WEB}")

    tag(manager, TWO)

    assert "plan again" in tofu.fail("apply", "plan")
    assert images(manager) == {f"web:1@{ONE}"}
    tofu.succeed("apply", "-auto-approve", f"-replace={WEB}")
    assert images(manager) == {f"web:1@{TWO}"}
