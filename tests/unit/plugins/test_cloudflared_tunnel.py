"""Tests the validation of a Cloudflare tunnel's rules and credentials."""

import json

import pytest
from ansible.errors import AnsibleFilterError
from ansible_collections.warren.core.plugins.filter.cloudflared_tunnel import cloudflared_tunnel

TUNNEL = "6ff42ae2-765d-4adf-8112-31c55c1551ef"
CREDENTIALS = {"AccountTag": "account", "TunnelSecret": "c2VjcmV0", "TunnelID": TUNNEL}
LAST = {"service": "http_status:404"}
ACCESS = {"required": True, "teamName": "shop", "audTag": ["tag"]}


def a_rule(**keys):
    return {"hostname": "app.example.com", "service": "http://web:8080", **keys}


def config_of(*rules, **options):
    return json.loads(cloudflared_tunnel(rules, CREDENTIALS, **options)["config"])


def test_other_spellings_become_the_ones_that_cloudflared_understands():
    rule = {
        "Hostname": " App.Example.COM. ",
        "service": "HTTP://web:8080/",
        "origin_request": {"connect_timeout": 10, "noTlsVerify": "yes"},
    }

    assert config_of(rule, {"hostname": "*", **LAST}) == {
        "tunnel": TUNNEL,
        "originRequest": {},
        "ingress": [a_rule(originRequest={"connectTimeout": "10s", "noTLSVerify": True}), LAST],
    }


def test_global_access_is_copied_to_the_rules_because_cloudflared_ignores_it_elsewhere():
    public = a_rule(path="^/public/", originRequest={"access": {"required": False}})

    rules = config_of(public, a_rule(), LAST, origin_request={"access": ACCESS})["ingress"]

    assert [rule["originRequest"]["access"]["required"] for rule in rules] == [False, True, True]


@pytest.mark.parametrize(
    ("rules", "message"),
    [
        ([], "the last rule must match all requests"),
        ([a_rule()], "the last rule must match all requests"),
        ([{"path": "/", **LAST}], "the last rule must match all requests"),
        ([LAST, a_rule(), LAST], "[1]: is never used, because warren_cloudflared_ingress[0]"),
        ([a_rule(), a_rule(path="^/admin"), LAST], "[1]: is never used"),
        ([a_rule(hostname="*.example.com"), a_rule(), LAST], "[1]: is never used"),
        ([a_rule(hostname="app.example.com:443"), LAST], "without a scheme, port or path"),
        ([a_rule(hostname="app.*.com"), LAST], "[0].hostname: 'app.*.com' must be a name"),
        ([a_rule(host="x"), LAST], "[0]: unknown key host; valid keys are hostname"),
        ([a_rule(service="web:8080"), LAST], "must be an address such as"),
        ([a_rule(service="http://a:pw@web"), LAST], "'http://…@web' must be an address"),
        ([a_rule(service="http://web/api"), LAST], "must not have a path"),
        ([a_rule(service="http://localhost:80"), LAST], "is the tunnel's own container"),
        ([a_rule(path="*.css"), LAST], "is not a Go regular expression: nothing to repeat"),
        ([a_rule(path="^/(?!admin)"), LAST], "lookarounds and backreferences"),
        ([a_rule(originRequest={"acess": ACCESS}), LAST], "unknown key acess"),
        ([a_rule(originRequest={"access": {"teamName": "a"}}), LAST], "required: must be set"),
        ([a_rule(originRequest={"access": {"required": 1}}), LAST], "teamName: must be set"),
        ([a_rule(originRequest={"tlsTimeout": "soon"}), LAST], "must be a duration"),
        (["http://web", LAST], "[0]: must be a mapping"),
    ],
)
def test_an_invalid_rule_is_named(rules, message):
    with pytest.raises(AnsibleFilterError) as raised:
        config_of(*rules)

    assert message in str(raised.value)


def test_specific_rules_may_precede_general_ones():
    rules = [
        a_rule(path=r"^/\pL+"),
        a_rule(),
        a_rule(hostname="*.example.com"),
        a_rule(hostname="example.com", service="tcp://localhost:22"),
        LAST,
    ]

    assert config_of(*rules, host_network=True)["ingress"] == rules


def test_credentials_have_one_form_however_they_are_given():
    forms = (CREDENTIALS, "\ufeff" + json.dumps(CREDENTIALS, indent=2).replace("\n", "\r\n"))

    found = {cloudflared_tunnel([LAST], each)["credentials"] for each in forms}

    assert [json.loads(each) for each in found] == [CREDENTIALS]


@pytest.mark.parametrize(
    ("credentials", "message"),
    [
        ("", "is required"),
        ("eyJhIjoiaunter2", "is a tunnel token"),
        ('{"TunnelSecret": "hunter2"', "must be JSON"),
        ({**CREDENTIALS, "TunnelID": "hunter2"}, "must be JSON"),
    ],
)
def test_invalid_credentials_are_not_quoted(credentials, message):
    with pytest.raises(AnsibleFilterError, match=message) as raised:
        cloudflared_tunnel([LAST], credentials)

    assert "unter2" not in str(raised.value)
    assert raised.value.__context__ is None
