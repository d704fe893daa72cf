"""Tests the policies in extensions/admission-policies/ against services and their sidecars."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.client import declaration_files
from warren.core.admission import rules
from warren.core.admission.subjects import Subject
from warren.model import declarations, manifest
from warren.model.provenance import ObjectKey, ObjectKind

LIBRARY = Path(__file__).parents[4] / "extensions" / "admission-policies"
_SECTIONS = declaration_files.sections_of([str(LIBRARY)], allow_empty=False)
POLICIES = {
    each.spec.name: each.spec
    for each in declarations.parse(_SECTIONS, declaration_files.read).admission_policies
}
GOOD = {
    "image": "registry.example/web:1",
    "user": "1000:1000",
    "resources": {"limits": {"memory": "64MiB", "cpus": 0.5}},
    "security": {"capabilities": {"add": ["net_bind_service"], "drop": ["ALL"]}},
    "mounts": [{"source": "data", "target": "/data"}, {"type": "tmpfs", "target": "/tmp"}],
}
BAD = [
    ("trusted-registries", {"image": "nginx"}),
    ("trusted-registries", {"image": "registry.example.other.example/web"}),
    ("trusted-registries", {"image": "other.example/registry.example/web"}),
    ("trusted-registries", {"pushed": True}),
    *(("no-root", {"user": user}) for user in ("", "0", "00", "0:1000", "root", "app")),
    ("limits-required", {"resources": {"limits": {"memory": "64MiB"}}}),
    ("limits-required", {"resources": {"limits": {"cpus": 1}}}),
    ("no-privileged", {"security": {"privileged": True}}),
    ("no-privileged", {"security": {"capabilities": {"add": ["SYS_ADMIN"]}}}),
    ("no-privileged", {"security": {"devices": [{"path": "/dev/sda"}]}}),
    ("no-privileged", {"security": {"seccomp": "unconfined"}}),
    ("no-privileged", {"security": {"apparmor": "unconfined"}}),
    ("no-host-mounts", {"mounts": [{"type": "bind", "source": "/", "target": "/host"}]}),
]


def violated(keys, params=None):
    spec, _ = manifest.parse_service({"name": "web", **GOOD, **keys})
    key = ObjectKey(kind=ObjectKind.SERVICE, name="web")
    evaluation = rules.Evaluation(Subject(kind="service", before=None, after=spec, key=key))
    policies = [replace(each, params=params or each.params) for each in POLICIES.values()]
    reasons = {each.name: evaluation.reason(each) for each in policies}
    assert all(reason in ("", POLICIES[name].message) for name, reason in reasons.items())
    return [name for name, reason in reasons.items() if reason]


def test_every_policy_is_valid_and_has_a_denied_example():
    for policy in POLICIES.values():
        rules.check(policy)

    assert {name for name, _ in BAD} == set(POLICIES)


def test_a_large_service_that_follows_them_is_admitted():
    env = {f"VARIABLE_{number}": "x" * 500 for number in range(200)}
    sidecars = [{"name": f"s{number}", **GOOD, "env": env} for number in range(8)]
    registries = (*(f"registry-{number}.example" for number in range(199)), "registry.example/")

    assert violated({"env": env, "sidecars": sidecars}, registries) == []


@pytest.mark.parametrize(("policy", "keys"), BAD)
def test_a_violation_is_found_in_any_container(policy, keys):
    sidecar = {"name": "helper", **GOOD, **keys}

    assert violated(keys) == [policy]
    assert violated({"sidecars": [sidecar]}) == [policy]
    assert violated({"sidecars": [{**sidecar, "once": True}]}) == [policy]


@pytest.mark.parametrize("keys", [{"host_pid": True}, {"host_ipc": True}, {"network_mode": "host"}])
def test_the_namespaces_of_the_host_are_denied(keys):
    assert violated(keys) == ["no-privileged"]


def test_params_exempt_a_service_and_allow_pushed_images():
    keys = {key: value for _, each in BAD for key, value in each.items()}

    assert violated(keys, ("web", "pushed")) == []
