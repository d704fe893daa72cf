"""Tests the policies in extensions/admission-policies/ against services and their sidecars."""

from dataclasses import fields, replace
from pathlib import Path

import pytest
from warren.client import declaration_files
from warren.core.admission import expressions, rules
from warren.core.admission.subjects import Subject
from warren.core.placement import permissions
from warren.model import declarations, manifest, sysctls
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.resources import ResourceReservations
from warren.model.security import Security
from warren.model.services import TaskTemplate
from warren.model.sidecars import Sidecar
from warren.model.volumes import MountSpec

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
DISKS = {"vendor.example/disk": "all"}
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
    ("no-privileged", {"security": {"apparmor": "lenient"}}),
    ("no-privileged", {"security": {"no_new_privileges": False}}),
    ("no-privileged", {"security": {"sysctls": {"net.ipv4.ip_forward": "1"}}}),
    ("no-privileged", {"security": {"ulimits": {"rtprio": "99"}}}),
    ("no-privileged", {"resources": {**GOOD["resources"], "reservations": {"gpus": 1}}}),
    ("no-privileged", {"resources": {**GOOD["resources"], "reservations": {"devices": DISKS}}}),
    ("no-host-mounts", {"mounts": [{"type": "bind", "source": "/", "target": "/host"}]}),
]
SHARED_WITH_THE_HOST = [
    *({"host_pid": True}, {"host_ipc": True}, {"network_mode": "host"}, {"oom_score_adj": -1}),
]
GRANTS_NOTHING = """
    name command args env working_dir restart placement pull registry_auth registry_secret
    stop_signal stop_grace_period drain_delay health secrets configs shm_size init hostname
    extra_hosts hostname_aliases architectures stack sidecars stateful placeholders identity proxy
    one_off once timeout optional hardened read_only groups gpus
    source target size mode from_image per_slot uid gid file
"""
"""The fields that give a task no access to its node. Rules see `gpus` among the `devices`."""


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
        assert rules.check(policy) == ()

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


@pytest.mark.parametrize("keys", SHARED_WITH_THE_HOST)
def test_the_namespaces_and_priorities_of_the_host_are_denied(keys):
    assert violated(keys) == ["no-privileged"]


def test_hardening_and_the_safe_sysctls_are_admitted():
    assert (
        violated({"security": {"hardened": True, "sysctls": dict.fromkeys(sysctls.SAFE, "1")}})
        == []
    )


def test_every_field_of_a_task_is_read_by_a_policy_or_known_to_grant_nothing():
    kinds = (TaskTemplate, Sidecar, Security, ResourceReservations, MountSpec)
    names = {each.name for kind in kinds for each in fields(kind)}
    read = {
        name
        for p in POLICIES.values()
        for name in expressions.compiled(p.require, "service").fields
    }

    assert sorted(names - read) == sorted(GRANTS_NOTHING.split())


def test_everything_that_a_node_must_allow_has_a_denied_example():
    examples = [*SHARED_WITH_THE_HOST, *(keys for _, keys in BAD)]
    specs = (manifest.parse_service({"name": "web", **GOOD, **keys})[0] for keys in examples)

    needed = {each.kind for spec in specs for each in permissions.required_permissions(spec)}

    assert needed == set(permissions.PermissionKind)


def test_params_exempt_a_service_and_allow_pushed_images():
    keys = {key: value for _, each in BAD for key, value in each.items()}

    assert violated(keys, ("web", "pushed")) == []
