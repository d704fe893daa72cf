"""Tests `warren-dns-hook` against BIND and PowerDNS."""

import json
import logging
import signal
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from warren.drivers.acme import dns_hook, dns_zones
from warren.drivers.acme.dns_records import ChallengeRecords
from warren.manager.leader.issuer import CONCURRENT_ORDERS

from tests.contract.support import dns_servers
from tests.contract.support.dns_servers import (
    BIND,
    DELEGATED_CHALLENGE,
    DOWN,
    INTERNAL_RESOLVER,
    POWERDNS,
    RESOLVER,
    SECONDARY,
    TOKEN,
    powerdns,
    rfc2136,
    values,
)
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.usefixtures("name_servers")

Hook = Callable[..., str]
CORP, API = rfc2136("corp.example"), powerdns("api.example")
WITHOUT_PROVIDER = {"zone": "corp.example", "resolvers": [RESOLVER]}
OTHER_SECRET = "b3RoZXI="


@pytest.fixture
def hook(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Iterator[Hook]:
    """Returns a function that runs the hook with these zones, and returns its error."""

    def run(zones: Any, *arguments: str) -> str:
        path = tmp_path / "acme-dns.json"
        if zones is not None:
            path.write_text(json.dumps(zones))
        code = dns_hook.main(["--settings", str(path), *arguments])
        printed = capsys.readouterr()
        assert (printed.out, printed.err.count("\n")) == ("", 1 if code else 0)
        return printed.err.strip()

    handler = signal.getsignal(signal.SIGALRM)
    yield run
    signal.alarm(0)
    signal.signal(signal.SIGALRM, handler)
    logging.disable(logging.NOTSET)


def records_of(directory: Path, *zones: dict[str, Any]) -> ChallengeRecords:
    parsed = dns_zones.parse(json.dumps(zones))
    return ChallengeRecords(zones=parsed, lock_directory=directory, wait_seconds=60)


@pytest.mark.parametrize(("zone", "server"), [(CORP, BIND), (API, POWERDNS)], ids=["bind", "pdns"])
def test_a_name_holds_two_values_that_are_removed_one_by_one(
    hook: Hook, zone: Any, server: str
) -> None:
    name, seen = f"_acme-challenge.two.{zone['zone']}", []

    for step in "set one", "set -two", "set one", "unset one", "unset -two", "unset -two":
        verb, value = step.split()
        assert hook([zone], verb, name, value) == ""
        seen.append(values(server, name))

    assert seen == [{"one"}, {"one", "-two"}, {"one", "-two"}, {"-two"}, set(), set()]


@pytest.mark.parametrize(
    ("host", "zones", "server", "record"),
    [
        ("alias", [WITHOUT_PROVIDER, API], POWERDNS, "alias.api.example"),
        (
            "a.lab",
            [CORP, powerdns("lab.corp.example")],
            POWERDNS,
            "_acme-challenge.a.lab.corp.example",
        ),
        ("db", [powerdns(DELEGATED_CHALLENGE)], POWERDNS, DELEGATED_CHALLENGE),
        ("apps", [CORP], BIND, "_acme-challenge.apps.corp.example"),
        (
            "wiki",
            [{**WITHOUT_PROVIDER, "zone": "wiki.corp.example"}, CORP],
            BIND,
            "_acme-challenge.wiki.corp.example",
        ),
    ],
    ids=["cname", "delegation", "delegated challenge", "wildcard cname", "domain within a zone"],
)
def test_the_record_goes_where_the_ca_looks(
    hook: Hook, host: str, zones: Any, server: str, record: str
) -> None:
    name = f"_acme-challenge.{host}.corp.example"

    assert (hook(zones, "set", name, "value"), values(server, record)) == ("", {"value"})
    assert hook(zones, "unset", name, "value") == ""
    assert "value" not in values(server, record)


@pytest.mark.parametrize(
    ("host", "error"),
    [
        ("loop.corp.example", "the CNAME records of {} form a loop"),
        (
            "away.corp.example",
            "challenge.other.example, to which {} points, is in no zone of warren_acme_dns",
        ),
        ("notcorp.example", "{} is in no zone of warren_acme_dns"),
        (
            "b.lab.corp.example",
            "{} is in zone lab.corp.example, which has no provider in warren_acme_dns: "
            "add one, or a CNAME record to a zone that has one",
        ),
    ],
)
def test_a_name_without_a_provider_is_explained(hook: Hook, host: str, error: str) -> None:
    name = f"_acme-challenge.{host}"

    assert hook([CORP], "set", name, "value") == error.format(name)


def test_a_host_that_the_record_would_hide_from_a_dns_wildcard_keeps_resolving(hook: Hook) -> None:
    error = hook([CORP], "set", "_acme-challenge.a.dyn.corp.example", "value")

    assert error.startswith("a.dyn.corp.example resolves only through a DNS wildcard")
    assert values(BIND, "a.dyn.corp.example", "A") == {"192.0.2.1"}


@pytest.mark.parametrize("verb", ["check", "test"])
@pytest.mark.parametrize(
    ("zone", "error"),
    [
        (
            powerdns("api.example", auth_token="wrong"),
            "zone api.example: powerdns: 401 Client Error: Unauthorized",
        ),
        (powerdns("corp.example"), "zone corp.example: powerdns: 404 Client Error: Not Found"),
        (
            rfc2136("corp.example", secret=OTHER_SECRET),
            f"zone corp.example: rfc2136: {BIND} rejected the key",
        ),
        (
            rfc2136("corp.example", key_name="other"),
            f"zone corp.example: rfc2136: {BIND} rejected the key",
        ),
        (rfc2136("api.example"), f"zone api.example: rfc2136: {BIND} does not have the zone"),
        (
            rfc2136("corp.example", server=f"{DOWN}:54"),
            f"zone corp.example: rfc2136: cannot reach {DOWN} on TCP port 54",
        ),
        (rfc2136("crop.example"), "zone crop.example: DNS has no such zone"),
        (
            rfc2136("wiki.corp.example"),
            "zone wiki.corp.example: DNS has no such zone; its records are in zone corp.example",
        ),
        (
            rfc2136("corp.example", secret="no base64!"),
            "zone corp.example: rfc2136: options.secret: is not in base64",
        ),
        (
            rfc2136("corp.example", secret=""),
            "zone corp.example: rfc2136: options.secret: is required",
        ),
        (
            rfc2136("corp.example", algorithm="md5"),
            "zone corp.example: rfc2136: options.algorithm: is not one of hmac-sha1,",
        ),
        (
            rfc2136("corp.example", ttl="1m"),
            "zone corp.example: rfc2136: options.ttl: is not a number of seconds",
        ),
        (
            powerdns("api.example", auth_tokn="x1y2"),
            "zone api.example: powerdns: options.auth_tokn: unknown key (did you mean auth_token?)",
        ),
        (
            {**API, "provider": "powerdsn"},
            "zone api.example: powerdsn: is neither rfc2136 nor a provider of dns-lexicon",
        ),
        (
            {**API, "provider": "route53"},
            "zone api.example: route53: add dns-lexicon[route53] to warren_agent_packages",
        ),
        (
            {**API, "resolvers": ["dns.example"]},
            "zone api.example: the resolver dns.example is not an IP address",
        ),
        (
            {**API, "test_host": "corp.example"},
            "zone api.example: the test_host corp.example is not in it",
        ),
        ({**API, "zone": "*.api.example"}, "warren_acme_dns[0].zone: "),
        (
            {**API, "options": f"auth_token={TOKEN}"},
            "warren_acme_dns[0].options: must map names to strings or numbers",
        ),
        ({**API, "provider": None}, "warren_acme_dns[0].provider: is required with options"),
        (
            {**API, "resolver": []},
            "warren_acme_dns[0].resolver: unknown key (did you mean resolvers?)",
        ),
        ("api.example", "warren_acme_dns[0]: the value is not a mapping"),
    ],
)
def test_bad_settings_get_one_line_without_a_credential(
    hook: Hook, verb: str, zone: Any, error: str
) -> None:
    found = hook([zone], verb)

    assert found[: len(error)] == error
    assert not [each for each in (TOKEN, dns_servers.TSIG_SECRET, OTHER_SECRET) if each in found]


def test_other_spellings_are_accepted(hook: Hook) -> None:
    options = {"PDNS-Server": f"http://{POWERDNS}:8081/", "auth_token": f"{TOKEN}\n", "ttl": 120}
    api = {
        "zone": "API.Example.",
        "provider": "PowerDNS",
        "options": options,
        "resolvers": [f"{RESOLVER}@53"],
    }

    assert (
        hook([api, rfc2136("corp.example", server=f"{BIND}:53", algorithm="HMAC-SHA256")], "test")
        == ""
    )
    assert hook([api, API], "check") == "warren_acme_dns[1].zone: api.example is listed twice"


def test_a_credential_in_a_url_is_hidden(hook: Hook) -> None:
    url = f"http://anna:password@{POWERDNS}:8081/token%2Fof%2Bthe-tests"

    assert hook([powerdns("api.example", pdns_server=url)], "check").startswith(
        "zone api.example: powerdns: 404 Client Error: Not Found for url: "
        f"http://(hidden)@{POWERDNS}:8081/(hidden)/api/"
    )


def test_only_a_test_writes_and_it_leaves_nothing(hook: Hook) -> None:
    before = values(BIND, "corp.example", "SOA")

    assert (hook([CORP, API], "check"), values(BIND, "corp.example", "SOA")) == ("", before)
    assert hook([CORP, API], "test") == ""
    assert values(BIND, "corp.example", "SOA") != before
    assert values(BIND, "_acme-challenge.corp.example") == set()
    assert values(POWERDNS, "_acme-challenge.api.example") == set()


def test_a_key_for_other_names_is_refused_unless_the_test_uses_its_host(hook: Hook) -> None:
    locked = rfc2136("locked.example")

    assert hook([locked], "test") == (
        f"zone locked.example: rfc2136: {BIND} answered REFUSED: check that it is the zone's "
        "primary server, and that the key may update _acme-challenge.locked.example"
    )
    assert hook([{**locked, "test_host": "wiki.locked.example"}], "test") == ""


def test_a_lagging_secondary_is_awaited_and_one_that_is_down_is_not(
    hook: Hook, tmp_path: Path
) -> None:
    zone, name = rfc2136("slow.example"), "_acme-challenge.slow.example"
    assert f"is missing on {SECONDARY} after 0 s" in hook([zone], "--wait=0", "set", name, "one")

    with ThreadPoolExecutor() as pool:
        setting = pool.submit(records_of(tmp_path, zone).set, name, "two")
        wait_until(lambda: "two" in values(BIND, name), seconds=60)
        assert not setting.done()
        dns_servers.notify_secondary()
        setting.result()

    assert values(SECONDARY, name) == {"one", "two"}


def test_resolvers_select_the_public_view_of_a_split_zone(hook: Hook) -> None:
    public = rfc2136("split.example")

    error = hook([{**public, "resolvers": [INTERNAL_RESOLVER]}], "--wait=0", "test")

    assert error.endswith("set resolvers if this host sees an internal view of the zone")
    assert values(BIND, "_acme-challenge.split.example") == set()
    assert hook([public], "test") == ""


def test_a_resolver_that_has_cached_the_absence_delays_nothing(hook: Hook) -> None:
    name = "_acme-challenge.cached.corp.example"
    assert values(RESOLVER, name) == set()

    assert hook([CORP], "--wait=0", "set", name, "value") == ""

    assert (values(BIND, name), values(RESOLVER, name)) == ({"value"}, set())


def test_fifty_hosts_share_a_record_set_that_each_call_replaces(tmp_path: Path) -> None:
    records, hosts = records_of(tmp_path, WITHOUT_PROVIDER, API), [f"h{n}" for n in range(50)]
    names = [f"_acme-challenge.{host}.corp.example" for host in hosts]

    with ThreadPoolExecutor(CONCURRENT_ORDERS) as pool:
        list(pool.map(records.set, names, hosts))
        assert values(POWERDNS, "shared.api.example") == set(hosts)
        list(pool.map(records.unset, names[:10], hosts))

    assert values(POWERDNS, "shared.api.example") == set(hosts[10:])


def test_a_manager_without_the_settings_or_the_libraries_says_what_to_do(
    hook: Hook, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert hook(None, "check").endswith(
        "(No such file or directory): set warren_acme_dns, and run site.yml on all managers"
    )
    monkeypatch.setitem(sys.modules, "lexicon.client", None)
    assert " lacks the Python module lexicon.client: run site.yml on it" in hook([API], "check")
