"""Tests what CEL expressions see, and how invalid and costly ones are refused."""

from dataclasses import replace

import pytest
from warren.core.admission import expressions
from warren.core.admission.expressions import ExpressionError, Inputs
from warren.core.admission.subjects import Subject
from warren.model import manifest
from warren.model.provenance import ObjectKey, ObjectKind

WEB = {
    "name": "web",
    "image": "web:1",
    "replicas": 3,
    "labels": {"team": "shop"},
    "ports": [{"target": 80, "protocol": "http"}, {"target": 53, "protocol": "udp"}],
    "resources": {"limits": {"memory": "512M", "cpus": 1}},
    "stop_grace_period": "90s",
    "placement": {"with": ["db"]},
    "security": {"read_only": False},
    "registry_auth": {"username": "me", "password": "hunter2"},
    "sidecars": [{"name": "setup", "image": "setup:1", "once": True}],
}
PARAMS = ("a", '"\\ é😀')
DIGITS = str(list(range(10)))
TOO_COSTLY = "it exceeds the cost limit"


def evaluate(text, **keys):
    spec, _ = manifest.parse_service({**WEB, **keys})
    key = ObjectKey(kind=ObjectKind.SERVICE, name="web")
    before = replace(spec, replicas=2)
    subject = Subject(kind="service", before=before, after=spec, key=key, owner="shop")
    inputs = Inputs("service", subject, "alice")
    return expressions.compiled(text, "service", PARAMS).evaluate(inputs)


@pytest.mark.parametrize(
    "text",
    [
        "service.mode == 'replicated' && service.replicas == 3 && object.name == 'web'",
        "service.ports.map(p, p.protocol) == ['http', 'udp'] && service.ports[0].published == 0",
        "service.resources.limits.memory == quantity('512MiB')",
        "service.resources.limits.cpus <= 1.0",
        "service.stop_grace_period == duration('1m30s')",
        "service.placement.with == ['db'] && service.labels['team'] == service.labels.team",
        "service.update.strategy == 'rolling'",
        "!has(service.health) && !has(service.user) && has(service.image)",
        "service.stop_grace_period < duration('1d') && duration( \"1d12h\" ) == duration('36h')",
        "\"duration('1d')\".size() == 14 && duration('-1.5us') < duration('0s')",
        "service.registry_auth.password == '(hidden)'",
        "containers.map(c, c.name) == ['', 'setup'] && containers[1].image.endsWith('/setup:1')",
        "before.replicas == 2 && !creates && user == 'alice' && owner == 'shop'",
        r"params == ['a', '\x22\\ é😀'] // A comment can end an expression.",
        "service.image.split(':')[1].upperAscii() == '1'",
        "{'web': 3}[service.name] == 3 && service.labels.filter(k, k != 'x').size() == 1",
        r"!service.image.matches('^[a-z.]{1,63}/[a-z0-9/._-]+@sha256:[0-9a-f]{64}$')",
    ],
)
def test_an_expression_sees_the_keys_and_values_of_the_manifest(text):
    assert evaluate(text) is True


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("!has(service.securty)", "column 5: unknown field securty; did you mean security?"),
        ("servce.name == ''", "column 7: unknown variable or function servce; a service has"),
        ("service.name.beginsWith('a')", "column 24: unknown variable or function beginsWith"),
        ("service.replicas == '3'", "column 18: == cannot be applied to (int, string)"),
        ("service.resources.limits.cpus <= 1", "write a decimal number such as cpus with a point"),
        ("service.mode == 'Job'", "mode is never 'Job'; it is one of replicated, global, job"),
        ("containers.all(c, c.mounts.all(m, !(m.type in ['host'])))", "type is never 'host'"),
        ("service.ports.all(p, 'https' != p.protocol)", "it is one of tcp, udp, http, http2, grpc"),
        ("service.name", "must be true or false, but is of type string"),
        ("dyn(service.name)", "must be true or false"),
        ("{{ service.replicas > 1 }}", "is a Jinja template; write a CEL expression without {{ }}"),
        ("creates and user == 'or'", "column 9: CEL has no word and; write &&"),
        ("creates &&\n  not creates", "line 2, column 7: CEL has no word not; write !"),
        ("service.name = 'a'", "column 14: Syntax error"),
        ("service.name == “a”", "column 17: Syntax error"),
        ("(" * 300 + "true" + ")" * 300, "is nested too deeply"),
        ("1" + "+1" * 2000 + ">0", "is nested too deeply"),
        ("'a'" + ".trim()" * 500 + "==''", "is nested too deeply"),
        ("user.matches('(')", "matches: invalid regular expression: missing )"),
        ("user.matches(owner)", "the pattern of matches must be a string literal"),
        ("quantity('lots') > 0", "quantity: "),
        ("'%s'.format([user]) == ''", "the function format is not supported"),
        ("timestamp(0).getHours('Europe/Paris') == 1", "the function timestamp is not supported"),
        (f"{DIGITS}.all(a, {DIGITS}.all(b, {DIGITS}.all(c, {DIGITS}.all(d, true))))", "10,000"),
        (r"user.matches('\\pL{400}')", TOO_COSTLY),
        ("'aaaa'" + ".replace('a', 'aaaaaaaaaa')" * 9 + " == ''", TOO_COSTLY),
        ("['aaaa']" + ".map(s, s + s + s + s + s + s + s + s)" * 9 + ".size() > 0", TOO_COSTLY),
    ],
    ids=lambda value: value[:40],
)
def test_an_invalid_expression_is_refused_in_one_line(text, message):
    with pytest.raises(ExpressionError) as raised:
        expressions.compiled(text, "service").check_cost(Inputs("service", None))

    assert message in str(raised.value)
    assert str(raised.value).isprintable()


@pytest.mark.parametrize(
    ("text", "keys", "message"),
    [
        ("service.labels.tier == 'a'", {}, "there is no key 'tier'"),
        ("service.ports[2].target == 1", {}, "index"),
        ("service.args.all(a, true)", {"args": ["a"] * 10_001}, "exceed 10,000 iterations"),
        ("service.args[0].matches('(a|b){500}c')", {"args": ["a" * 50_000]}, TOO_COSTLY),
        ("service.args.all(a, a in service.args)", {"args": ["a"] * 5_000}, TOO_COSTLY),
    ],
)
def test_an_expression_without_a_result_says_why(text, keys, message):
    expressions.compiled(text, "service").check_cost(Inputs("service", None))

    with pytest.raises(ExpressionError, match=message):
        evaluate(text, **keys)


def test_a_large_value_costs_nothing_unless_it_is_read():
    text = "service.args.all(a, service.args.all(b, a.startsWith(b)))"

    assert evaluate(text, args=["a"] * 30, env={"LARGE": "x" * 100_000})


KEYS = "AKIA[0-9A-Z]{16}|ghp_[A-Za-z0-9]{36}|xox[baprs]-[0-9A-Za-z-]{10,48}"


@pytest.mark.parametrize(
    ("text", "variables"),
    [
        ("service.env.all(k, !service.env[k].matches('AKIA[0-9A-Z]{16}'))", 200),
        ("containers.all(c, c.env.all(k, !c.env[k].matches('AKIA[0-9A-Z]{16}')))", 200),
        (f"service.env.all(k, !service.env[k].matches('{KEYS}'))", 60),
        ("service.env.all(k, params.all(p, !service.env[k].lowerAscii().contains(p + '!')))", 200),
        (r"service.labels.team.matches('^[\\p{L}0-9-]+$')", 0),
        ("(service.sidecars + containers).all(c, !c.image.matches('^.{1,255}:latest$'))", 200),
        ("containers.filter(c, !c.once).all(c, !c.image.matches('^.{1,255}:latest$'))", 200),
    ],
)
def test_an_ordinary_rule_is_affordable_for_an_ordinary_service(text, variables):
    env = {f"VARIABLE_{number}": "v" * (number % 100) for number in range(variables)}

    assert evaluate(text, env={**env, "CA_PEM": "x" * 2000}) is True


def test_a_large_item_is_charged_to_whichever_map_it_is_read_from():
    text = "containers.all(a, containers.all(b, a.env.all(k, b.env[k].matches('(a|b){500}c'))))"
    sidecar = {"name": "side", "image": "side:1", "env": {"K": "a" * 50_000}}

    with pytest.raises(ExpressionError, match=TOO_COSTLY):
        evaluate(text, env={"K": "a"}, sidecars=[sidecar])


def evaluate_custom(text, kind, **values):
    spec, _ = manifest.parse_custom_resource({"kind": kind, "name": "a", "spec": values})
    key = ObjectKey(kind=ObjectKind.CUSTOM_RESOURCE, name=spec.key)
    inputs = Inputs(kind, Subject(kind=kind, before=None, after=spec, key=key))
    return expressions.compiled(text, kind).evaluate(inputs)


def test_a_string_of_a_custom_resource_does_not_end_at_a_nul():
    text = "site.spec.hosts.exists(h, h.endsWith('.corp.example'))"

    assert evaluate_custom(text, "site", hosts=["a.corp.example\0.other"]) is False
    with pytest.raises(ExpressionError, match="a key contains a NUL"):
        evaluate_custom("'a' in site.spec", "site", **{"a\0b": 1})


@pytest.mark.parametrize(
    "kind", ["type", "list", "map", "string", "int", "uint", "bool", "bytes", "double", "dyn"]
)
def test_a_kind_can_have_the_name_of_a_type(kind):
    assert evaluate_custom("type(object.spec.size) == int", kind, size=1) is True


def test_a_kind_named_role_keeps_its_variable():
    assert evaluate_custom("role.spec.size == 1", "role", size=1) is True
