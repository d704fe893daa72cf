"""Tests that the objects of a limited deployer stay within the stack and its grants.

tests/contract/manager/test_stack_limits.py calls every method with another stack's objects.
"""

import json
from contextlib import suppress
from dataclasses import fields, is_dataclass
from datetime import timedelta
from typing import get_args, get_type_hints

import pytest
from warren.api import warren_pb2
from warren.core.stacks import writes
from warren.core.stacks.scopes import StackScope
from warren.model.accesses import AccessRole
from warren.model.declarations import Ownership
from warren.model.errors import InvalidInput, NotFound, PermissionDenied
from warren.model.routes import NamedRoute
from warren.model.secrets import ConfigSpec, SecretSpec
from warren.model.services import ServiceSpec
from warren.model.volumes import VolumeSpec
from warren.state.commands import ForgetService

from tests.harness.in_memory.images import an_image
from tests.harness.stacks import PRIVATE, apply, objects_of

WEB = {"name": "shop-web", "image": "web:1"}
HTTP = {**WEB, "ports": [{"target": 80}]}
LOGIN = json.dumps({"username": "ci", "password": PRIVATE})
TARGET = {"repository": "rest:https://backups.example/", "password": "a long enough password"}
BIND = {"type": "bind", "source": "/etc", "target": "/host"}
SHARED = {
    "services": [{**HTTP, "name": "sso"}],
    "secrets": [
        {"name": "company-registry", "value": LOGIN},
        {"name": "pay-registry", "value": LOGIN},
        {"name": "pay-users", "value": "anna:password"},
    ],
    "volumes": [{"name": "assets"}],
    "backup_targets": [{"name": "pay-target", **TARGET}, {"name": "shop-target", **TARGET}],
}


@pytest.fixture(autouse=True)
def _shared(operator):
    apply(operator, **SHARED)


def denial(action):
    with pytest.raises(PermissionDenied) as denied:
        action()
    return str(denied.value).removeprefix("shop-ci is limited to the stack shop, and cannot ")


def mount(source, **more):
    return {"mounts": [{"source": source, "target": "/data", **more}]}


def sidecar(**more):
    return {"sidecars": [{"name": "side", "image": "side:1", **more}]}


def route(host="shop.example", **more):
    return {**HTTP, "routes": [{"host": host, "tls": "off", **more}]}


def test_a_stack_may_use_all_that_it_was_granted(shop):
    apply(shop, Ownership(owner="shop"), **objects_of("shop", "1"))
    web = {
        **WEB,
        "stack": "shop",
        "registry_secret": "company-registry",
        "ports": [
            {"target": 80, "published": 9000},
            {"target": 8140, "target_end": 8160, "published": 8140},
        ],
        "routes": [
            {
                "host": "a.b.apps.example",
                "tls": "off",
                "forward_auth": {"service": "sso", "port": 80},
            },
            {"host": "*.apps.example", "tls": "off"},
        ],
        "allow_from": ["pay-x"],
        "depends_on": ["pay-x"],
        "aliases": ["pay-x"],
        "hostname": "pay-x",
        "update": {"before": {"job": "shop-job"}},
        **mount("assets", read_only=True),
    }

    assert apply(shop, Ownership(owner="shop/web"), services=[web]).changed


@pytest.mark.parametrize("dry_run", [False, True])
@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"secrets": [{"name": "pay-x"}]}, "use secret pay-x, which is not in the stack shop or"),
        ({"secrets": [{"name": "pay-x", "env": "KEY"}]}, "use secret pay-x"),
        ({"configs": [{"name": "pay-x"}]}, "use config pay-x"),
        ({"registry_secret": "pay-registry"}, "use secret pay-registry"),
        (mount("pay-x"), "use volume pay-x"),
        ({"stateful": True, **mount("pay-db", per_slot=True)}, "use volume pay-db"),
        ({"stateful": True, **mount("assets", per_slot=True)}, "use volume assets"),
        (sidecar(secrets=[{"name": "pay-x"}]), "use secret pay-x"),
        (sidecar(registry_secret="pay-registry"), "use secret pay-registry"),
        (sidecar(**mount("pay-x")), "use volume pay-x"),
        (sidecar(mounts=[BIND]), "mount the node's path /etc"),
        (sidecar(security={"privileged": True}), "use a privilege that needs allow_privileged"),
        ({"host_pid": True}, "use a privilege that needs allow_privileged"),
        ({"network_mode": "host"}, "use a privilege that needs allow_host_network"),
        ({"security": {"capabilities": {"add": ["NET_ADMIN"]}}}, "use a privilege that needs"),
        ({"security": {"seccomp": "unconfined"}}, "use the seccomp profile unconfined"),
        ({"oom_score_adj": -1}, "use a negative oom_score_adj"),
        ({"priority": "high"}, "use priority high; the stack's max_priority is normal"),
        ({"placement": {"apart_from": ["pay-x"]}}, "use service pay-x"),
        ({"update": {"after": {"job": "pay-job"}}}, "use job pay-job"),
        ({"mode": "job", "stack": "shop", "one_off": {"service": "pay-db"}}, "use service pay-db"),
        (
            {"ports": [{"target": 80, "published": 8200}]},
            "publish port 8200/tcp; the stack's published_ports are 8100-8149, 8150-8199, 9000",
        ),
        ({"ports": [{"target": 8190, "target_end": 8200, "published": 8190}]}, "publish port 8190"),
        (route("PAY.example.", path="/login"), "route the host pay.example to the stack shop; it"),
        (route("pay.apps.example"), "route the host pay.apps.example to the stack shop; it is gr"),
        (route("*.example"), "route the host *.example to the stack shop; its hosts are shop.ex"),
        (route("*"), "route the host * to the stack shop"),
        (route(tls="auto", default_certificate=True), "set default_certificate"),
        (route(users_secret="pay-users"), "use secret pay-users"),
        (route(forward_auth={"service": "pay-x", "port": 80}), "use service pay-x"),
        (
            {
                "stateful": True,
                "slot_backup": {"target": "pay-target", "live": True},
                **mount("shop-db", per_slot=True),
            },
            "use backup target pay-target",
        ),
    ],
)
def test_a_service_cannot_reach_beyond_the_grants(shop, manager, keys, expected, dry_run):
    found = denial(lambda: apply(shop, dry_run=dry_run, services=[{**WEB, **keys}]))

    assert found.startswith(f"let shop-web {expected}")
    assert "shop-web" not in manager.state.services


def backed_up(**policy):
    live = {} if "before" in policy else {"live": True}
    return {"volumes": [{"name": "shop-db", "backup": {"target": "shop-target", **live, **policy}}]}


@pytest.mark.parametrize(
    ("sections", "expected"),
    [
        (
            {"routes": [{"name": "shop-r", "host": "shop.example", "service": "pay-x"}]},
            "let shop-r use service pay-x, which is not in the stack shop",
        ),
        (
            {
                "volumes": [
                    {
                        "name": "shop-db",
                        "driver": "nfs",
                        "options": {"server": "192.0.2.9", "path": "/pay"},
                    }
                ]
            },
            "let shop-db use the volume driver nfs, which is not in volume_drivers",
        ),
        (backed_up(before={"job": "pay-job"}), "let shop-db use job pay-job"),
        (backed_up(restore_test={"job": "pay-job"}), "let shop-db use job pay-job"),
        (backed_up(copy_of="pay-x"), "let shop-db use volume pay-x"),
        ({"services": [{**WEB, "name": "shopping"}]}, "change service shopping: its name must"),
        ({"cluster": {"task_history": 1}}, "declare cluster"),
        ({"nodes": [{"name": "m1"}]}, "declare nodes"),
        ({"custom_resource_definitions": [{"name": "shop-kind", "schema": {}}]}, "declare custom"),
    ],
)
def test_other_kinds_stay_within_the_grants(shop, sections, expected):
    assert denial(lambda: apply(shop, **sections)).startswith(expected)


def test_a_credential_for_two_stacks_cannot_mix_them(user):
    both = user("both", AccessRole.DEPLOYER, "shop", "pay")

    found = denial(lambda: apply(both, services=[{**WEB, "secrets": [{"name": "pay-x"}]}]))

    assert found.startswith("both is limited to the stacks pay, shop, and cannot let shop-web use")


def test_an_override_cannot_run_another_stacks_job(shop):
    apply(shop, services=[WEB])
    changed = {**WEB, "image": "web:2", "update_override": {"before": {"job": "pay-job"}}}

    assert denial(lambda: apply(shop, services=[changed])).startswith("let shop-web use job pay")


def test_owners_and_prunes_stay_in_the_stack(shop, operator, manager):
    apply(operator, Ownership(owner="shop"), configs=[{"name": "outside", "content": "1"}])
    taking = Ownership(owner="shop", take_over=True)

    assert [
        denial(lambda: apply(shop, Ownership(owner="pay", prune=True, allow_empty=True))),
        denial(lambda: apply(shop, Ownership(owner="pay"), services=[WEB])),
        denial(lambda: apply(shop, taking, configs=[{"name": "pay-x", "content": PRIVATE}])),
        denial(lambda: apply(shop, Ownership(owner="shop", prune=True), services=[WEB])),
    ] == [
        f"change {what}: its name must start with shop-"
        for what in ("owner pay", "owner pay", "config pay-x", "config outside")
    ]
    assert "outside" in manager.state.configs


def test_an_owner_does_not_bring_a_service_into_the_stack(shop, operator):
    apply(operator, Ownership(owner="shop"), services=[WEB, {**WEB, "name": "outside"}])

    assert [
        denial(lambda: list(shop._stream("Logs", warren_pb2.LogsRequest(stack="shop"), 10))),
        denial(lambda: shop.get_usage_history(stack="shop")),
    ] == ["read service outside: its name must start with shop-"] * 2


def test_followed_logs_leave_out_a_service_that_gets_the_owner_later(shop, operator, manager):
    names = ("shop-web", "outside", "shop-last")
    manager.hosts.log_lines += [
        warren_pb2.LogLine(task_id=f"{n}.1", line=n.encode()) for n in names
    ]
    apply(operator, Ownership(owner="shop"), services=[WEB])
    lines = shop._stream("Logs", warren_pb2.LogsRequest(stack="shop", follow=True), 20)
    first = next(lines)

    for name in names[1:]:
        apply(operator, Ownership(owner="shop"), services=[{**WEB, "name": name}])

    assert [first.line, next(lines).line] == [b"shop-web", b"shop-last"]


def test_a_service_without_a_name_is_denied_like_any_other(shop):
    request = warren_pb2.ApplyDeclarationRequest()
    spec = request.services.add(fields=["image", "registry_secret"]).spec
    spec.image, spec.registry_secret = "web:1", "pay-registry"

    with pytest.raises((InvalidInput, PermissionDenied)):
        shop._call("ApplyDeclaration", request)


def test_a_rollback_cannot_return_to_a_revision_from_before_the_limits(shop, operator):
    apply(operator, services=[{**WEB, "secrets": [{"name": "pay-x"}]}])
    apply(shop, services=[{**WEB, "secrets": [], "update": {"monitor": "0s"}}])

    assert denial(lambda: shop.roll_back_service("shop-web", 1)).startswith("let shop-web use sec")


def test_what_an_operator_granted_one_service_is_not_the_deployers(shop, operator):
    privileged = {**WEB, "secrets": [{"name": "pay-x"}]}
    apply(operator, services=[privileged, {**privileged, "name": "shop-job", "mode": "job"}])
    hooked = {**WEB, "name": "shop-api", "update": {"before": {"job": "shop-job"}}}

    found = [
        denial(lambda: apply(shop, services=[{**WEB, "image": "other:1"}])),
        denial(lambda: shop.execute("shop-web", ["env"], timeout=timedelta(seconds=5))),
        denial(lambda: shop.run_job("shop-job", args=["env"])),
        denial(lambda: apply(shop, services=[hooked])),
    ]

    assert [each.partition(",")[0] for each in found] == [
        f"let {name} use secret pay-x" for name in ("shop-web", "shop-web", "shop-job", "shop-job")
    ]
    assert shop.run_job("shop-job").changed
    assert shop.restart_service("shop-web").changed


def test_commands_respect_admission_policies(shop, operator):
    policy = {
        "name": "rule",
        "kinds": ["service"],
        "require": "true",
        "when": "!(service.name in params)",
    }
    apply(operator, services=[WEB, {**WEB, "name": "shop-exempt"}])
    apply(operator, admission_policies=[{**policy, "params": ["shop-exempt"]}])

    with pytest.raises(PermissionDenied, match="cannot enter service shop-exempt: admission pol"):
        shop.execute("shop-exempt", ["id"], timeout=timedelta(seconds=5))
    assert denial(lambda: shop.run("shop-web", ["id"], user="root")).startswith("choose the user")


def test_snapshots_of_other_volumes_and_targets_cannot_be_read(shop):
    apply(shop, **backed_up())

    assert [
        denial(lambda: shop.restore_volume("shop-db", source="pay-x")),
        denial(lambda: shop.list_snapshots("shop-db", target="pay-target")),
    ] == [
        "use volume pay-x, which is not in the stack shop",
        "use backup target pay-target, which is not in the stack shop or shared with it",
    ]


@pytest.mark.parametrize("name", ["postgres", "pay-api:1", "shop-registry.example/pay/api"])
def test_a_pushed_image_needs_a_name_in_the_stack(shop, tmp_path, name):
    found = denial(lambda: shop.push_image(an_image(tmp_path), name))

    assert found == f"change image {name}: its name must start with shop-"


@pytest.mark.parametrize("name", ["", "@", ":", "/", "Shop-web", "sha256:" + "0" * 64, "shop-é"])
def test_a_malformed_image_name_is_no_internal_error(shop, name):
    with suppress(PermissionDenied, InvalidInput):
        assert not shop.delete_pushed_image(name)


def test_the_runs_of_all_jobs_are_those_of_the_stack(shop, operator):
    apply(shop, **objects_of("shop", "1"))
    for name in ("pay-job", "shop-job"):
        operator.run_job(name)

    assert [each.service for each in shop.list_runs()] == ["shop-job"]


def test_a_push_cannot_replace_an_image_that_another_stack_pulls(shop, operator, tmp_path):
    apply(operator, services=[{"name": "pay-db", "image": "shop/tools:1"}])

    assert denial(lambda: shop.push_image(an_image(tmp_path), "shop/tools:1")) == (
        "push image shop/tools:1, which service pay-db pulls from a registry"
    )


def test_only_its_own_and_shared_images_can_be_run(shop, operator, tmp_path):
    operator.push_image(an_image(tmp_path, 1), "pay-api:1", source_hash="1" * 64)
    operator.push_image(an_image(tmp_path, 2), "base/python:3")
    shop.push_image(an_image(tmp_path, 3), "shop-web:1")

    apply(shop, services=[{**WEB, "image": "shop-web:1", **sidecar(image="base/python:3")}])

    assert denial(lambda: apply(shop, services=[{**WEB, "image": "pay-api:1"}])).startswith(
        "let shop-web use image pay-api"
    )
    assert denial(lambda: shop.resolve_image("shop", "pay-api:1")).startswith("use image pay-api")
    assert shop.find_pushed_image(source_hash="1" * 64) is None
    assert [each.image.names for each in shop.list_pushed_images()] == [("shop-web:1",)]


def test_a_denied_service_sends_no_password_to_its_registry(shop, manager):
    web = {**WEB, "image": "other.example/web:1", "registry_secret": "pay-registry"}

    denial(lambda: apply(shop, dry_run=True, services=[web]))

    assert PRIVATE not in manager.hosts.registry_passwords


def test_only_the_stack_itself_can_create_a_service_that_allow_from_names(shop, operator):
    apply(operator, services=[{"name": "pay-db", "image": "db:1", "allow_from": ["pay-later"]}])

    found = denial(lambda: apply(shop, services=[{**WEB, "name": "pay-later"}]))

    assert found == "change service pay-later: its name must start with shop-"


def test_a_missing_object_of_another_stack_looks_like_one_that_exists(shop):
    assert denial(lambda: shop.get_service("pay-none")).startswith("read service pay-none")
    with pytest.raises(NotFound):
        shop.get_service("shop-none")


def test_an_unknown_command_is_refused(manager, operator):
    state = manager.state
    scope = StackScope(user="shop-ci", stacks=("shop",), configured=state.cluster.spec.stacks)

    found = denial(lambda: writes.check(state, ForgetService(name="shop-web"), scope))

    assert found == "make a change of the type ForgetService"


def fields_in(kind, seen):
    if kind not in seen:
        seen.add(kind)
        hints = get_type_hints(kind)
        for field in fields(kind):
            yield f"{kind.__name__}.{field.name}"
            yield from (
                name for each in types_in(hints[field.name]) for name in fields_in(each, seen)
            )


def types_in(hint):
    if is_dataclass(hint):
        yield hint
    for each in get_args(hint):
        yield from types_in(each)


def test_every_field_of_a_spec_has_been_reviewed_for_references():
    seen = set()
    kinds = (ServiceSpec, NamedRoute, VolumeSpec, SecretSpec, ConfigSpec)

    count = sum(len(list(fields_in(kind, seen))) for kind in kinds)

    assert count == 372, (
        "if the new field names an object or grants a privilege, check it in "
        "core/stacks/grants.py; then update this number"
    )
