"""Tests that rules and webhooks get the settings in effect, with one spelling for each value."""

import pytest
from warren.core.admission import findings, rules
from warren.core.admission.subjects import Subject
from warren.model import manifest
from warren.model.admission import AdmissionPolicySpec
from warren.model.provenance import ObjectKey, ObjectKind

DIGEST = f"sha256:{'a' * 64}"
HARDENED, PRIVILEGED = {"security": {"hardened": True}}, {"security": {"privileged": True}}
HTTP = {"ports": [{"target": 80, "protocol": "http"}]}


def subject(keys):
    spec, _ = manifest.parse_service({"name": "web", "image": "web:1", **keys})
    return Subject(kind="service", before=None, after=spec, key=ObjectKey(kind=ObjectKind.SERVICE))


def policy(rule, *params):
    return AdmissionPolicySpec(name="p", kinds=("service",), require=rule, params=params)


def reason(rule, keys, *params):
    return rules.Evaluation(subject(keys)).reason(policy(rule, *params))


def security(**keys):
    return {"security": keys}


def reserved(**keys):
    return {"resources": {"reservations": keys}}


def ports(numbers):
    return {"ports": [{"target": numbers, "published": numbers}]}


CONTAINERS = [
    ("c.security.no_new_privileges && !c.security.read_only", {}),
    ("c.security.seccomp == 'default' && c.security.apparmor == 'default'", {}),
    ("c.security.read_only && 'ALL' in c.security.capabilities.drop", HARDENED),
    ("c.resources.limits.pids > 0", HARDENED),
    ("c.security.seccomp == 'unconfined' && c.security.apparmor == 'unconfined'", PRIVILEGED),
    ("'NET_ADMIN' in c.security.capabilities.add", PRIVILEGED),
    ("'NET_ADMIN' in c.security.capabilities.add", security(capabilities={"add": ["all"]})),
    ("c.image == 'docker.io/library/nginx:latest'", {"image": "nginx"}),
    (f"c.image == 'docker.io/library/nginx@{DIGEST}'", {"image": f"nginx@{DIGEST}"}),
    (f"c.image == 'docker.io/library/nginx:1@{DIGEST}'", {"image": f"nginx:1@{DIGEST}"}),
    ("c.image == 'shop:latest'", {"image": "localhost/shop", "pushed": True}),
    ("c.resources.reservations.gpus == '2'", reserved(devices={"nvidia.com/gpu": 2})),
    ("c.secrets[0].target == '/run/secrets/key'", {"secrets": [{"name": "key"}]}),
]


@pytest.mark.parametrize(("rule", "keys"), CONTAINERS)
def test_a_rule_sees_the_settings_of_each_container(rule, keys):
    sidecars = [{"name": "side", "image": "side:1", **keys}]

    assert reason(f"[service].all(c, {rule})", keys) == ""
    assert reason(f"[containers[1]].all(c, {rule})", {"sidecars": sidecars}) == ""


@pytest.mark.parametrize(
    ("rule", "keys"),
    [
        ("service.traffic_policy.retries == 2", {"proxy": True}),
        ("service.traffic_policy.timeout == duration('60s')", {"proxy": True, **HTTP}),
        ("service.update.order == 'stop_first'", {"stateful": True, "update": {"delay": "1s"}}),
        ("service.ports.map(p, p.published) == [24, 25, 26]", ports("24-26")),
        ("service.ports.all(p, p.target_end == 26)", ports("24-26")),
        ("service.ports[0].published == 80", {"network_mode": "host", **HTTP}),
    ],
)
def test_a_rule_sees_the_settings_of_the_service(rule, keys):
    assert reason(rule, keys) == ""


@pytest.mark.parametrize(
    "spellings",
    [
        [{"image": each} for each in ("nginx", "library/nginx", "index.docker.io/nginx:latest")],
        [{"image": each} for each in ("registry.example/a", "Registry.Example/a:latest")],
        [security(capabilities={"add": [e]}) for e in ("NET_ADMIN", "net_admin", "CAP_NET_ADMIN")],
        [security(seccomp="default", no_new_privileges=True, read_only=False), {}],
        [security(sysctls={key: "1"}) for key in ("net.ipv4.ip_forward", "net.ipv4/ip_forward")],
        [security(ulimits={"core": each}) for each in ("unlimited", "-1", "-1:unlimited")],
        [reserved(gpus=1), reserved(devices={"nvidia.com/gpu": 1})],
        [reserved(gpus="0"), {}],
        [{"user": each} for each in ("0", "00", "+0", "0:")],
        [{"stop_signal": each} for each in ("SIGKILL", "kill", "9")],
        [{"allow_from": [each]} for each in ("192.0.2.1", "192.0.2.1/32")],
        [{"placement": {"constraints": [e]}} for e in ("node.name==a", "node.name  == a")],
        [{**HTTP, "health": {"tcp": each}} for each in ({}, {"port": 80})],
        [{"mounts": [{"type": "tmpfs", "target": "/t", "mode": e}]} for e in ("777", "0777")],
        [{"routes": [{"host": "a.example", "request_headers": {e: "1"}}]} for e in ("X-A", "x-a")],
    ],
    ids=lambda spellings: str(spellings[0]),
)
def test_a_webhook_gets_one_spelling(spellings):
    first, *others = (findings.webhook_change(subject(each)).after for each in spellings)

    assert others == [first] * len(others)


@pytest.mark.parametrize(
    ("rule", "is_admitted"),
    [
        ("p.published != 9090", False),
        ("p.published != 0x2382", False),
        ("!(p.published > 9000 && p.published < 9002)", False),
        ("!(string(p.published) in params)", False),
        ("p.published < 60000", False),
        ("p.published >= 1024 && p.published != 25", True),
    ],
)
def test_a_rule_finds_its_port_in_a_large_range(rule, is_admitted):
    found = reason(f"service.ports.all(p, {rule})", ports("1024-65535"), "5432")

    assert found == ("" if is_admitted else f"it must satisfy service.ports.all(p, {rule})")


@pytest.mark.parametrize(
    ("rule", "warning"),
    [
        ("service.image != 'nginx'", "is never 'nginx'; write 'docker.io/library/nginx:latest'"),
        ("containers.all(c, c.image.startsWith('ours/'))", "'ours/'; write 'docker.io/ours/'"),
        ("!('net_raw' in service.security.capabilities.add)", "never 'net_raw'; write 'NET_RAW'"),
        ("service.shm_size < quantity('500m')", "quantity('500m') is 500 MiB, as in a manifest"),
        (r"service.env.all(k, k.matches('\\pL'))", "cost limit for a service with 50 variables"),
    ],
)
def test_a_rule_that_will_surprise_is_stored_with_a_warning(rule, warning):
    (found,) = rules.check(policy(rule))

    assert found.startswith("admission_policies.p.require: ")
    assert warning in found


def test_a_rule_with_full_names_causes_no_warning():
    prefixes = ("registry.example", "registry.example/", "docker.io/library/ng", "localhost:5000/")

    assert (
        rules.check(policy(" || ".join(f"service.image.startsWith({e!r})" for e in prefixes))) == ()
    )
