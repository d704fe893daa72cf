"""Tests how the manager validates and plans the service mesh's settings, through the CLI."""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.core.assignments import assignment
from warren.model import manifest
from warren.model.identities import IdentitySettings
from warren.model.proxies import AppProtocol, MtlsMode, ProxySettings, TrafficPolicy
from warren.model.services import Port
from warren.state.apply.rollouts import ROLLOUT_HISTORY_LIMIT

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

Apply = Callable[..., CliResult]
HTTP = {"target": 8080, "protocol": "http"}
STRICT_WITHOUT_PROXY = (
    "mtls: strict has no effect without a proxy: set proxy: true, or mtls: permissive"
)


def a_service(name: str, **keys: Any) -> dict[str, Any]:
    quick = {"update": {"monitor": "0s"}, "drain_delay": "0s"}
    return {"name": name, "image": f"{name}:1", **quick, **keys}


def an_api(**keys: Any) -> dict[str, Any]:
    return a_service("api", **{"ports": [HTTP], "allow_from": ["web"], "proxy": True, **keys})


@pytest.fixture
def apply(warren: Run, tmp_path: Path) -> Apply:
    def run(*services: object, options: tuple[str, ...] = ("--detach",), **more: Any) -> CliResult:
        file = tmp_path / "services.yml"
        file.write_text(yaml.safe_dump({"services": list(services), **more}))
        return warren("apply", "-f", str(file), *options)

    return run


def pair_lines(text: str) -> list[str]:
    labels = ("mTLS", "plaintext", "locked out")
    return [line.strip() for line in text.splitlines() if line.strip().startswith(labels)]


def test_flags_turn_each_setting_on_and_off(warren: Run, manager: InMemoryManager) -> None:
    created = warren(
        *("service", "create", "api", "api:1", "-p", "8080/h2c", "--allow-from", "api"),
        *("--proxy-threads", "2", "--identity", "--mtls", "strict", "--detach"),
        *("--traffic-policy-retries", "0"),
    )
    spec = manager.state.services["api"].spec

    assert (created.code, created.err) == (0, "")
    assert (spec.proxy, spec.identity, spec.mtls, spec.traffic_policy, spec.ports) == (
        *(ProxySettings(threads=2), IdentitySettings(), MtlsMode.STRICT, TrafficPolicy(retries=0)),
        (Port(target=8080, app_protocol=AppProtocol.HTTP2),),
    )
    assert "8080/http2" in warren("service", "ls").out
    assert "unchanged" in warren("service", "update", "api", "--proxy", "--detach").out
    assert STRICT_WITHOUT_PROXY in warren("service", "update", "api", "--no-proxy").err

    off = ("--no-proxy", "--no-identity", "--mtls", "permissive", "--no-traffic-policy")
    assert warren("service", "update", "api", *off, "--detach").code == 0
    spec = manager.state.services["api"].spec
    assert (spec.proxy, spec.identity, spec.traffic_policy) == (None, None, None)


def test_a_switch_cannot_be_turned_off_and_configured(warren: Run) -> None:
    refused = warren("service", "create", "a", "a:1", "--no-proxy", "--proxy-threads", "2")

    assert "--proxy-threads: cannot be combined with --no-proxy" in refused.err


def test_a_ports_protocol_and_the_policy_change_in_place(
    apply: Apply, manager: InMemoryManager
) -> None:
    apply(an_api(ports=[{"target": 8080}]))
    changed = an_api(traffic_policy={"timeout": "5s"})

    planned = apply(changed, options=("--dry-run", "-o", "json"))
    apply(changed)

    assert json.loads(planned.out)[0]["changes"] == [
        {"path": "ports[0].protocol", "before": "tcp", "after": "http"},
        {"path": "traffic_policy.timeout", "before": "", "after": "5s"},
    ]
    assert manager.state.services["api"].revision == 1
    assert "no changes" in apply(changed, options=("--dry-run",)).out


def test_a_dropped_proxy_key_is_reset_with_prune_keys(
    apply: Apply, manager: InMemoryManager
) -> None:
    apply(a_service("web", proxy=True), options=("--owner", "shop", "--detach"))

    apply(a_service("web"), options=("--owner", "shop", "--prune-keys", "--detach"))

    assert manager.state.services["web"].spec.proxy is None


def test_contradictions_are_refused_with_their_paths(
    apply: Apply, manager: InMemoryManager
) -> None:
    checked = {"name": "side", "image": "s:1", "health": {"tcp": {"port": 15100}}}
    over_identity = [{"type": "tmpfs", "target": "/run/warren/identity"}]
    cases: list[tuple[dict[str, Any], str]] = [
        ({"proxy": False, "mtls": "strict"}, STRICT_WITHOUT_PROXY),
        ({"proxy": False, "traffic_policy": {"retries": 2}}, "traffic_policy: has no effect"),
        (
            {"ports": [{"target": 53, "protocol": "udp", "app_protocol": "http"}]},
            "ports[0].protocol: http requires a single TCP port, and cannot be used with UDP",
        ),
        ({"ports": [{**HTTP, "target": "80-90"}]}, "ports[0].protocol: http requires a single"),
        ({"ports": [HTTP, {"target": 8080}]}, "ports[1].protocol: must be http, as in ports[0]"),
        ({"traffic_policy": {"retries": 100}}, "traffic_policy.retries: "),
        ({"traffic_policy": {"timeout": 0}}, "traffic_policy.timeout: must be between 1ms and 24d"),
        (
            {"traffic_policy": {"circuit_breaker": {"ejection_time": "2h"}}},
            "traffic_policy.circuit_breaker.ejection_time: must be between 1s and 1h",
        ),
        (
            {"ports": [{"target": 15006}]},
            "ports[0].target: cannot be 15006: the proxy uses the TCP ports 15006 and 15100 to",
        ),
        ({"ports": [{"target": "15999-16010"}]}, "ports[0].target: cannot be 15999-16010"),
        ({"health": {"http": {"path": "/", "port": 15006}}}, "health.http.port: cannot be 15006"),
        ({"sidecars": [checked]}, "sidecars[0].health.tcp.port: cannot be 15100"),
        ({"open_ports": True}, "open_ports: cannot be combined with proxy"),
        ({"network_mode": "host", "allow_from": []}, "proxy: cannot be set with network_mode host"),
        ({"allow_from": []}, "allow_from: is required with proxy and ports"),
        (
            {"mtls": "strict", "ports": [HTTP, {"target": 53, "protocol": "udp"}]},
            "ports[1]: no other service could reach 53/udp",
        ),
        ({"identity": True, "mounts": over_identity}, "mounts[0].target: /run/warren/identity is"),
    ]

    for keys, message in cases:
        assert f"api.{message}" in apply(an_api(**keys)).err
    assert not manager.state.services


def test_a_closed_cluster_needs_no_callers_until_it_is_opened(apply: Apply) -> None:
    closed, opened = {"default_access": "closed"}, {"default_access": "open"}

    assert apply(an_api(allow_from=[]), cluster=closed).code == 0
    assert "a proxy and ports; set it for api" in apply(cluster=opened).err
    assert apply(an_api(), cluster=opened).code == 0


def test_a_plan_lists_the_pairs_and_where_the_caller_can_be_forged(apply: Apply) -> None:
    api = an_api(ports=[{**HTTP, "published": 8000}], allow_from=["web", "cron", "192.0.2.0/24"])
    db = a_service("db", ports=[{"target": 5432}], allow_from=["api"])
    apply(a_service("cron"), a_service("web", proxy=True), db)

    planned = apply(api, options=("--dry-run",))

    assert pair_lines(planned.out) == [
        "plaintext   cron -> api (no proxy in cron)",
        "plaintext   api -> db (no proxy in db)",
        "mTLS        web -> api",
    ]
    assert planned.err == (
        "api: Warren-Caller can be forged by cron and clients of the published port 8000, "
        "bypassing the proxy\n"
    )


def test_a_service_without_a_proxy_gets_no_new_output(apply: Apply) -> None:
    apply(an_api())

    planned = apply(a_service("web"), options=("--dry-run",))

    assert (pair_lines(planned.out), planned.err) == ([], "")


def test_settings_that_do_less_than_expected_get_warnings(apply: Apply) -> None:
    api = an_api(
        ports=[{"target": 5432}, {"target": 53, "protocol": "udp"}],
        traffic_policy={"timeout": "1s"},
        sidecars=[
            {"name": "vpn", "image": "v:1", "security": {"capabilities": {"add": ["NET_ADMIN"]}}}
        ],
    )

    warnings = json.loads(apply(api, options=("--dry-run", "-o", "json")).out)[0]["warnings"]

    assert [line[:50] for line in warnings] == [
        "api: port 53/udp bypasses the proxy, so calls to i",
        "api: traffic_policy applies only to new connection",
        "api: sidecar vpn can change the task's routes and ",
    ]


def test_strict_is_judged_on_the_result_of_the_whole_declaration(apply: Apply) -> None:
    strict = an_api(mtls="strict", allow_from=["web", "cron", "later"])
    apply(a_service("web"), a_service("cron"))

    refused = apply(strict)
    accepted = apply(strict, a_service("web", proxy=True), a_service("cron", proxy=True))

    assert "api.mtls: strict would lock out cron and web: set proxy: true on each" in refused.err
    assert accepted.code == 0


def test_a_caller_of_a_strict_service_cannot_be_without_a_proxy(apply: Apply, warren: Run) -> None:
    apply(an_api(mtls="strict", allow_from=["web", "later"]), a_service("web", proxy=True))

    removed = warren("service", "update", "web", "--no-proxy")
    created = warren("service", "create", "later", "later:1")
    together = apply(a_service("web", proxy=False), an_api(mtls="permissive"))

    assert "web.proxy: is required to call api (mtls: strict)" in removed.err
    assert "later.proxy: is required to call api (mtls: strict)" in created.err
    assert together.code == 0


def test_a_proxy_cannot_call_more_ports_than_it_has_listeners(apply: Apply) -> None:
    ports = [{"target": number} for number in range(1000, 1901)]
    apply(a_service("web", proxy=True))

    refused = apply(an_api(ports=ports))

    assert "web.proxy: would call 901 ports of services with a proxy, but the limit" in refused.err


def test_a_rollback_that_removes_a_callers_proxy_does_not_lock_it_out(
    apply: Apply, warren: Run, manager: InMemoryManager
) -> None:
    apply(a_service("web"))
    apply(a_service("web", proxy=True), an_api(mtls="strict"))

    planned = warren("rollout", "rollback", "web", "--dry-run")
    rolled_back = warren("rollout", "rollback", "web", "--detach")
    caller, callee = (warren("service", "update", name, "-dl", "a=b") for name in ("web", "api"))

    assert pair_lines(planned.out) == ["plaintext   web -> api (no proxy in web)"]
    assert (rolled_back.code, caller.code, callee.code) == (0, 0, 0)
    for result in (rolled_back, caller):
        assert "web: calls api (mtls: strict) in plaintext since a rollback: set" in result.err
    assert "api: mtls: strict does not apply to web since a rollback" in callee.err
    assert assignment.build(manager.state).services["web"].lost_proxy
    refused = warren("service", "update", "web", "-d", "--image", "web:2")
    assert "web.proxy: is required to call api (mtls: strict)" in refused.err


@pytest.mark.parametrize("is_automatic", [False, True])
def test_the_exemption_outlasts_the_history_and_ends_with_a_proxy(
    apply: Apply, warren: Run, manager: InMemoryManager, is_automatic: bool
) -> None:
    web = a_service("web", secrets=[{"name": "key"}], update={"monitor": "0s", "keep_revisions": 1})
    warren("secret", "create", "key", "--from-literal", "first")
    apply(web)
    image = "web:fails" if is_automatic else "web:2"
    apply(web | {"proxy": True, "image": image}, an_api(mtls="strict"), options=())
    if not is_automatic:
        assert warren("rollout", "rollback", "web").code == 0

    for value in range(ROLLOUT_HISTORY_LIMIT + 1):
        assert warren("secret", "rotate", "key", "--from-literal", str(value)).code == 0
        assert assignment.build(manager.state).services["web"].lost_proxy, value

    assert apply(web | {"proxy": True}, an_api(mtls="permissive"), options=()).code == 0
    assert apply(web | {"proxy": False}, options=()).code == 0
    assert not assignment.build(manager.state).services["web"].lost_proxy


def test_the_exemption_survives_a_rotation_that_older_managers_cannot_record(
    apply: Apply, warren: Run, manager: InMemoryManager
) -> None:
    web = a_service("web", secrets=[{"name": "key"}])
    warren("secret", "create", "key", "--from-literal", "first")
    apply(web)
    apply(web | {"proxy": True}, an_api(mtls="strict"), options=())
    assert warren("rollout", "rollback", "web").code == 0
    assert warren("secret", "rotate", "key", "--from-literal", "second").code == 0

    service = manager.state.services["web"]
    unrecorded = tuple(replace(each, lost_proxy=False) for each in service.rollouts)

    assert replace(service, rollouts=unrecorded).lost_proxy


def test_settings_that_see_only_the_ingress_warn_of_other_callers(apply: Apply) -> None:
    settings = {
        "routes": [{"host": "api.example", "tls": "off"}],
        "autoscale": {"max": 3, "requests_per_second": 5},
        "update": {"strategy": "blue_green", "pin": {"headers": {"X-Test": "1"}}},
    }

    applied = apply(a_service("web", proxy=True), an_api(**settings))

    assert "requests_per_second ignores the requests of web: set cpu_percent" in applied.err
    assert "pin.headers and cookies do not apply to the requests of web" in applied.err


def test_an_automatic_rollback_that_removes_the_proxy_says_so_and_blocks_no_edit(
    apply: Apply, warren: Run, manager: InMemoryManager
) -> None:
    manager.put(manifest.parse_service(an_api(proxy=False))[0])

    failed = apply(an_api(image="api:fails", mtls="strict"), options=())
    edited = warren("service", "update", "api", "-l", "a=b", "--detach")

    assert (failed.code != 0, edited.code) == (True, 0)
    for result in (failed, edited):
        assert f"api: {STRICT_WITHOUT_PROXY}" in result.err


def test_the_scheduler_reserves_memory_for_the_proxy(apply: Apply, warren: Run) -> None:
    own = {"reservations": {"memory": "100MiB"}}
    large = {"max_connections": 2000, "threads": 3}
    apply(a_service("web", proxy=True, resources=own), a_service("big", proxy=large))

    nodes = json.loads(warren("node", "ls", "-o", "json").out)

    assert sum(node["reserved"]["memory_bytes"] for node in nodes) == (116 + 36) * 2**20


@pytest.mark.parametrize(
    ("db", "code", "text"),
    [
        ({}, 1, "app could not connect, because a proxy needs to know the"),
        ({"x-warren": {"proxy": True, "ports": []}}, 0, "no other service can connect"),
        ({"expose": [5432]}, 0, "reach only the ports that are listed"),
    ],
)
def test_a_compose_service_with_a_proxy_must_list_the_ports_that_others_need(
    warren: Run, tmp_path: Path, db, code, text
) -> None:
    services = {
        "db": {"image": "db:1", "x-warren": {"proxy": True}, **db},
        "app": {"image": "app:1", "depends_on": ["db"]},
    }
    file = tmp_path / "compose.yaml"
    file.write_text(yaml.safe_dump({"name": "shop", "services": services}))

    result = warren("compose", "-f", str(file), "up", "-d")

    assert (bool(result.code), text in result.err) == (code, True), result.err


def test_a_compose_file_turns_the_service_mesh_on_and_off(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    def up(api: dict[str, Any], web: dict[str, Any]) -> CliResult:
        ports = [{"target": 8080, "app_protocol": "http"}]
        services = {
            "api": {"image": "api:1", "ports": ports, "x-warren": api},
            "web": {"image": "web:1", "x-warren": web},
        }
        file = tmp_path / "compose.yaml"
        file.write_text(yaml.safe_dump({"name": "shop", "services": services}))
        return warren("compose", "-f", str(file), "up", "-d")

    on = up({"proxy": True, "mtls": "strict"}, {"proxy": True})
    strict = manager.state.services["shop-api"].spec
    off = up({}, {})
    plain = manager.state.services["shop-api"].spec

    assert (on.code, off.code) == (0, 0), on.err + off.err
    assert (strict.mtls, strict.allow_from, strict.ports[0].app_protocol) == (
        (MtlsMode.STRICT, ("shop-web",), AppProtocol.HTTP)
    )
    assert (plain.proxy, plain.mtls, plain.open_ports) == (None, MtlsMode.PERMISSIVE, True)
