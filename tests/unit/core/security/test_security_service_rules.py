"""Tests the checks of services and routes, and that each fix clears its finding."""

import re
from collections.abc import Iterable
from datetime import timedelta
from typing import Any

import pytest
import yaml
from warren.core.security import service_rules
from warren.core.security.checks import Finding
from warren.model import manifest
from warren.model.certificates import CertificateState
from warren.model.clusters import DefaultAccess
from warren.model.route_views import RouteView
from warren.testing.builders import NOON

from tests.harness import documented

DIGEST = f"@sha256:{'a' * 64}"
(GUIDE,) = documented.services_in("security/security-check.md")
SOUND = {**GUIDE, "image": GUIDE["image"] + DIGEST}
PUBLISHED = {"allow_from": [], "ports": [{"target": 8080, "published": 80}]}


def bind(source: str, *, read_only: bool = False) -> dict[str, Any]:
    return {"mounts": [{"type": "bind", "source": source, "target": "/x", "read_only": read_only}]}


def findings(service: dict[str, Any], access: str = "open") -> list[Finding]:
    spec, _ = manifest.parse_service(service)
    return list(service_rules.service_findings(spec, DefaultAccess(access)))


def names(found: Iterable[Finding]) -> list[str]:
    return sorted(f"{each.check} {each.item}".strip() for each in found)


def merged(base: Any, change: Any) -> Any:
    if not isinstance(base, dict) or not isinstance(change, dict):
        return change
    return {**base, **{key: merged(base.get(key), value) for key, value in change.items()}}


def fixed(declared: dict[str, Any], fix: str) -> dict[str, Any]:
    """Follows the first instruction of a fix, as a user would."""
    if found := re.match(r"Set `(.*?)`", fix):
        after = merged(declared, yaml.safe_load(found[1]))
        if found[1] == "resolve: true":
            after["image"] += DIGEST
        return dict(after)
    if found := re.match(r"Add `(.*?)` to the mount", fix):
        return {**declared, "mounts": [merged(declared["mounts"][0], yaml.safe_load(found[1]))]}
    found = re.match(r"Remove (\S+) from `(.*?)`", fix)
    assert found, fix
    change: Any = None
    for key in reversed(found[2].split(".")):
        change = {key: change}
    if secret := re.search(r"add `(.*?)` to `secrets`", fix):
        change["secrets"] = [yaml.safe_load(secret[1])]
    return dict(merged(declared, change))


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"security": {"privileged": True}}, "SVC-01"),
        ({"security": {"capabilities": {"add": ["cap_sys_admin"]}}}, "SVC-02 SYS_ADMIN"),
        (bind("/var/run/docker.sock", read_only=True), "SVC-03 /var/run/docker.sock"),
        (bind("/", read_only=True), "SVC-03 /"),
        (bind("/etc/cron.d"), "SVC-03 /etc/cron.d"),
        ({"env": {"DB_PASSWORD": "hunter2"}}, "SVC-04 DB_PASSWORD"),
        ({"user": "0:0"}, "SVC-05"),
        ({"user": "root"}, "SVC-05"),
        ({"user": ""}, "SVC-06"),
        ({"security": {"seccomp": "unconfined"}}, "SVC-07 seccomp"),
        ({"security": {"apparmor": "unconfined"}}, "SVC-07 apparmor"),
        ({"security": {"no_new_privileges": False}}, "SVC-07 no_new_privileges"),
        ({"security": {"capabilities": {"add": ["NET_ADMIN"]}}}, "SVC-08 NET_ADMIN"),
        ({"security": {"hardened": False}}, "SVC-09"),
        ({"security": {"read_only": False}}, "SVC-09"),
        ({"network_mode": "host"}, "SVC-10 network_mode"),
        ({"host_pid": True}, "SVC-10 host_pid"),
        ({"host_ipc": True}, "SVC-10 host_ipc"),
        (bind("/srv/data"), "SVC-11 /srv/data"),
        ({"security": {"devices": [{"path": "/dev/fuse"}]}}, "SVC-12 /dev/fuse"),
        ({"resources": None}, "SVC-13"),
        ({"health": None}, "SVC-14"),
        ({"image": "registry.example:5000/billing"}, "SVC-15"),
        ({"image": "billing:2"}, "SVC-16"),
        (PUBLISHED, "SVC-17 80/tcp"),
        ({**PUBLISHED, "allow_from": ["0.0.0.0/0"]}, "SVC-17 80/tcp"),
        ({**PUBLISHED, "ports": [{"target": 5432, "published": 15432}]}, "SVC-18 15432/tcp"),
        ({"allow_from": []}, "SVC-19"),
        ({"proxy": True}, "SVC-20"),
    ],
)
def test_an_unsafe_setting_has_one_finding_that_its_fix_clears(
    change: dict[str, Any], expected: str
) -> None:
    service = merged(SOUND, change)

    found = findings(service)

    assert names(found) == [expected]
    assert findings(fixed(service, found[0].fix)) == []


@pytest.mark.parametrize(
    "change",
    [
        {},
        bind("/etc/localtime", read_only=True),
        bind("/var/lib/warren-volumes", read_only=True),
        {"ports": [{"target": 5432, "published": 5432, "address": "127.0.0.1"}]},
        {"env": {"DB_PASSWORD_FILE": "/x", "TOKEN_TTL": "5m", "PWD": "/app", "BYPASS": "cache"}},
        {"env": {"ALLOW_EMPTY_PASSWORD": "Yes", "API_KEY": "", "TOKEN": "/run/secrets/token"}},
        {"security": {"capabilities": {"add": ["CHOWN"]}}},
        {"mode": "job", "health": None},
    ],
)
def test_a_safe_setting_has_no_finding(change: dict[str, Any]) -> None:
    assert findings(merged(SOUND, change)) == []


def test_a_closed_cluster_needs_no_allow_from() -> None:
    assert findings({**SOUND, "allow_from": []}, "closed") == []


@pytest.mark.parametrize("name", ["PGPASSWORD", "MYSQL_PWD", "SMTP_PASS", "apiKey", "JWT_SECRET"])
def test_a_password_is_named_without_its_value(name: str) -> None:
    found = findings({**SOUND, "env": {name: "hunter2"}})

    assert names(found) == [f"SVC-04 {name}"]
    assert "hunter2" not in repr(found)


def test_a_sidecar_has_its_own_findings() -> None:
    found = findings({**SOUND, "sidecars": [{"name": "tunnel", "image": f"tunnel{DIGEST}"}]})

    assert {each.object for each in found} == {"service billing/tunnel"}
    assert names(found) == ["SVC-06", "SVC-08", "SVC-09", "SVC-13"]


def route_findings(route: dict[str, Any], service: dict[str, Any], **view: Any) -> list[Finding]:
    spec, _ = manifest.parse_route(
        {"name": "r", "host": "a.example", "service": "billing", **route}
    )
    services = {"billing": manifest.parse_service(service)[0]}
    return list(service_rules.route_findings(RouteView(id="r", spec=spec, **view), services, NOON))


@pytest.mark.parametrize(("more", "expected"), [({}, "RTE-01"), ({"users_secret": "u"}, "RTE-02")])
def test_a_route_without_tls_is_found(more: dict[str, Any], expected: str) -> None:
    route = {"tls": "off", **more}

    (found,) = route_findings(route, SOUND)

    assert (found.check, found.object) == (expected, "route a.example/")
    assert route_findings(fixed(route, found.fix), SOUND) == []


def test_a_published_port_bypasses_only_a_route_with_access_rules() -> None:
    restricted, published = {"allow": ["192.0.2.0/24"]}, {**SOUND, **PUBLISHED}

    assert names(route_findings(restricted, published)) == ["RTE-04 80/tcp"]
    assert route_findings(restricted, SOUND) == route_findings({}, published) == []


@pytest.mark.parametrize(
    ("state", "days", "expected"),
    [("own", 13, ["RTE-03"]), ("own", 15, []), ("failed", 3, ["RTE-03"]), ("issued", 3, [])],
)
def test_a_certificate_is_found_if_it_will_expire(
    state: str, days: int, expected: list[str]
) -> None:
    expiry = NOON + timedelta(days=days)

    found = route_findings({}, SOUND, certificate=CertificateState(state), expires_at=expiry)

    assert names(found) == expected


def test_a_strict_service_is_closed_to_networks_but_not_on_a_published_port() -> None:
    strict = {**SOUND, "proxy": True, "mtls": "strict"}
    published = [{"target": 8080, "published": 80, "protocol": "http"}]

    assert findings({**strict, "allow_from": ["0.0.0.0/0"]}) == []
    assert names(findings({**strict, "ports": published})) == ["SVC-21 80/tcp"]
    assert names(findings({**strict, "export_to": "east"})) == ["SVC-22"]
