"""Tests warren_cloudflare and the role cloudflared against a mock of Cloudflare's API."""

import json

import pytest

from tests.modules.conftest import task
from tests.modules.fake_cloudflare import CREDENTIALS, TOKEN, TUNNEL, fake_cloudflare

TARGET = f"{TUNNEL}.cfargotunnel.com"
OTHER_TUNNEL = "11111111-2222-4333-8444-555555555555"


@pytest.fixture
def api():
    with fake_cloudflare("example.com", "eu.example.com") as served:
        yield served


@pytest.fixture
def zone(api):
    return api.zones["example.com"]


@pytest.fixture
def cloudflare(api, call):
    def run(*, check=False, **options):
        common = {"tunnel": TUNNEL, "zones": ["example.com"], "api_token": TOKEN}
        arguments = {**common, "api_url": api.url, **options}
        return call(task("warren_cloudflare", arguments, check=check)).result

    return run


def records(zone):
    return sorted((each["name"], each["content"], each["proxied"]) for each in zone.records)


def a_rule(name, expression="true"):
    return {"name": name, "expression": expression}


def test_check_mode_predicts_the_changes_and_a_second_run_makes_none(api, zone, cloudflare):
    options = {"hostnames": ["App.Example.com.", "bücher.example.com"], "waf_rules": [a_rule("a")]}

    planned = cloudflare(check=True, **options)
    assert api.writes == []
    applied, again = cloudflare(**options), cloudflare(**options)

    assert [each["changed"] for each in (planned, applied, again)] == [True, True, False]
    assert planned["diff"] == applied["diff"]
    assert api.writes == ["waf", "dns"]
    assert records(zone) == [
        ("app.example.com", TARGET, True),
        ("xn--bcher-kva.example.com", TARGET, True),
    ]


def test_only_records_that_were_created_for_the_same_tunnel_are_removed(zone, cloudflare):
    zone.add_record("www.example.com", "A", "192.0.2.1")
    zone.add_record("manual.example.com", "CNAME", TARGET, proxied=True)
    zone.add_record("app.example.com", "TXT", "verification")
    cloudflare(tunnel=OTHER_TUNNEL, hostnames=["other.example.com"])
    before = records(zone)
    cloudflare(hostnames=["app.example.com", "manual.example.com", "*.example.com"])
    assert len(zone.records) == len(before) + 2

    cloudflare(hostnames=[])

    assert records(zone) == before


def test_an_existing_record_stops_all_changes_unless_it_may_be_replaced(api, zone, cloudflare):
    zone.add_record("app.example.com", "A", "192.0.2.1")
    zone.add_record("app.example.com", "AAAA", "2001:db8::1")
    options = {"hostnames": ["app.example.com"], "waf_rules": [a_rule("a")]}

    refused = cloudflare(**options)
    assert "app.example.com A 192.0.2.1 (DNS only) does not point to this tunnel" in refused["msg"]
    assert api.writes == []

    cloudflare(replace_records=True, **options)
    assert records(zone) == [("app.example.com", TARGET, True)]


def test_a_name_goes_to_its_most_specific_zone_and_a_name_outside_causes_a_warning(api, cloudflare):
    result = cloudflare(zones=list(api.zones), hostnames=["a.eu.example.com", "notexample.com"])

    assert [records(each) for each in api.zones.values()] == [
        [],
        [("a.eu.example.com", TARGET, True)],
    ]
    assert "notexample.com gets no DNS record" in str(result["warnings"])


def test_other_waf_rules_keep_their_content_and_position(zone, cloudflare):
    cloudflare(waf_rules=[a_rule("first"), a_rule("second")])
    skip = {"action": "skip", "expression": "ssl", "description": "other", "logging": {}}
    keys = ("id", "ref", "action", "expression", "description")
    first, second = ({key: rule[key] for key in keys} for rule in zone.rules)
    zone.put_rules({"rules": [first, skip, second]})
    other = zone.rules[1]

    cloudflare(waf_rules=[a_rule("second"), a_rule("third"), a_rule("first", "false")])
    assert [each["description"] for each in zone.rules] == ["second", "other", "third", "first"]
    assert zone.rules[3]["id"] == first["id"]

    cloudflare(waf_rules=[])
    assert zone.rules == [other]


def test_an_invalid_expression_changes_nothing(api, zone, cloudflare):
    cloudflare(waf_rules=[a_rule("a")])

    result = cloudflare(waf_rules=[a_rule("b", "(ssl")], hostnames=["app.example.com"])

    assert result["msg"] == (
        "cannot change the WAF rules of example.com: Cloudflare responded with 400: "
        "'(ssl' is not a valid expression"
    )
    assert api.writes == ["waf"]


def test_a_token_needs_the_waf_permission_only_to_manage_rules(api, cloudflare):
    api.may_edit_waf = False

    assert cloudflare(waf_rules=[], hostnames=["app.example.com"])["changed"]
    assert "cannot read the WAF rules" in cloudflare(waf_rules=[a_rule("a")])["msg"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"api_token": "expired"}, "responded with 403: Invalid access token"),
        ({"api_token": "one\ntwo"}, "api_token: must be one line"),
        ({"zones": ["example.org"]}, "has no zone example.org that this API token can read"),
        ({"zones": []}, "zones: is empty"),
        ({"hostnames": ["https://app.example.com"]}, "without a scheme, port or path"),
        ({"waf_rules": [a_rule("No bots"), a_rule("no-bots")]}, "too similar"),
    ],
)
def test_bad_input_gets_one_line(api, cloudflare, options, message):
    result = cloudflare(**options)

    assert result["failed"]
    assert message in result["msg"]
    assert api.writes == []


def role(api, entry_point="main", **variables):
    common = {
        "credentials": json.dumps(CREDENTIALS),
        "ingress": [
            {"hostname": "app.example.com", "service": "http://web:8080"},
            {"service": "http_status:404"},
        ],
        "api_token": TOKEN,
        "api_url": api.url,
        "zones": "example.com",
        "waf_rules": [a_rule("a")],
    }
    return {
        "ansible.builtin.include_role": {
            "name": "warren.core.cloudflared",
            "tasks_from": entry_point,
        },
        "vars": {f"warren_cloudflared_{key}": value for key, value in (common | variables).items()},
    }


def test_the_role_prints_no_secret_and_removes_all_that_it_created(api, zone, play, call):
    done = play(blocks=[role(api), role(api, "absent", ingress=[])], flags=("-vvv", "--diff"))

    assert done.code == 0, done.output
    assert CREDENTIALS["TunnelSecret"] not in done.output
    assert TOKEN not in done.output
    assert api.writes == ["waf", "dns", "dns", "waf"]
    assert (zone.records, zone.rules) == ([], [])
    services, secrets = call(
        task("warren_service_info", {}), task("warren_secret_info", {})
    ).results
    assert (services["services"], secrets["secrets"]) == ([], [])


def test_the_role_changes_nothing_if_the_rules_lack_a_catch_all(api, play, call):
    rules = [{"hostname": "app.example.com", "service": "http://web:8080"}]
    rescue = [{"ansible.builtin.debug": {"msg": "the role failed"}}]

    done = play(blocks=[{"block": [role(api, ingress=rules)], "rescue": rescue}])

    assert "warren_cloudflared_ingress: the last rule must match all requests" in done.output
    assert api.writes == []
    assert call(task("warren_service_info", {})).result["services"] == []


def test_removing_the_service_alone_needs_no_credentials(api, play):
    done = play(blocks=[role(api, "absent", credentials="", api_token="")])

    assert done.code == 0, done.output
