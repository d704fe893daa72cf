"""Tests that invalid health checks are rejected with the field path, and valid ones accepted."""

from datetime import timedelta
from typing import Any

import pytest
from warren.core.specs import health_specs
from warren.model.errors import InvalidInput
from warren.model.manifest import parse_service

HTTP = {"http": {"path": "/healthz"}}
EXEC = {"exec": {"command": ["pg_isready"]}}


def check(health: dict[str, Any], **values: Any) -> None:
    values.setdefault("ports", [{"target": 8080}])
    spec, _ = parse_service({"name": "web", "image": "example:1", "health": health, **values})
    health_specs.check(spec)


@pytest.mark.parametrize(
    ("health", "values"),
    [
        (HTTP, {}),
        ({"tcp": {}}, {}),
        ({"tcp": {"port": 5432}}, {"ports": []}),
        (EXEC, {"ports": []}),
        ({**HTTP, "interval": "100ms", "timeout": "30s"}, {}),
        ({"http": {"headers": {"Host": "web.example", "X-A": "b c"}, "status": "200,404-410"}}, {}),
    ],
)
def test_a_valid_check_is_accepted(health: dict[str, Any], values: dict[str, Any]) -> None:
    check(health, **values)


@pytest.mark.parametrize(
    ("health", "path", "message"),
    [
        ({"interval": "1s"}, "", "requires one of http, tcp, exec"),
        ({**HTTP, "tcp": {}}, "", "accepts only one of http, tcp, exec, but has http and tcp"),
        ({**HTTP, "interval": "0s"}, ".interval", "0s is not between 100ms and 1h"),
        ({**EXEC, "interval": "500ms"}, ".interval", "500ms is not between 1s and 1h"),
        ({**HTTP, "timeout": "0s"}, ".timeout", "0s is not between 10ms and 1h"),
        ({**HTTP, "start_period": "3651d"}, ".start_period", "3651d is not between 0s and 3650d"),
        ({"exec": {"command": []}}, ".exec.command", "must not be empty"),
        ({"exec": {"command": [""]}}, ".exec.command", "must not be empty"),
        (
            {"http": {"headers": {"a b": "c"}}},
            ".http.headers",
            "'a b' is not a valid header name",
        ),
        (
            {"http": {"headers": {"A": "b\r\nC: d"}}},
            ".http.headers.A",
            "'b\\r\\nC: d' is not a valid header value",
        ),
        (
            {"http": {"headers": {"Connection": "x"}}},
            ".http.headers",
            "Connection is set by the check itself",
        ),
        ({"http": {"headers": {"A": "1", "a": "2"}}}, ".http.headers", "a is specified twice"),
        (
            {"http": {"status": "500-200"}},
            ".http.status",
            "500-200: the start of the range is greater than its end",
        ),
    ],
)
def test_an_invalid_check_is_rejected_with_its_field(
    health: dict[str, Any], path: str, message: str
) -> None:
    with pytest.raises(InvalidInput) as refused:
        check(health)

    assert str(refused.value) == f"web.health{path}: {message}"


@pytest.mark.parametrize(
    ("health", "path", "message"),
    [
        (
            {"http": {"path": "healthz"}},
            ".http.path",
            "the value is not a path that starts with / and percent-encodes special characters",
        ),
        (
            {"http": {"path": "/a b"}},
            ".http.path",
            "the value is not a path that starts with / and percent-encodes special characters",
        ),
        (
            {"http": {"status": "ok"}},
            ".http.status",
            "'ok' is not a list of status codes such as 200-299,404",
        ),
        ({**HTTP, "retries": 0}, ".retries", "0 is not between 1 and 100"),
        ({"tcp": {"port": 70_000}}, ".tcp.port", "70000 is not between 0 and 65535"),
        ({"exec": {}}, ".exec.command", "is required"),
        ({"grpc": {}}, ".grpc", "unknown key (did you mean http?)"),
    ],
)
def test_invalid_values_are_rejected_when_parsed(
    health: dict[str, Any], path: str, message: str
) -> None:
    with pytest.raises(InvalidInput) as refused:
        check(health)

    assert str(refused.value).startswith(f"web.health{path}: {message.partition(' (')[0]}")


@pytest.mark.parametrize("kind", ["http", "tcp"])
@pytest.mark.parametrize("ports", [[], [{"target": 53, "protocol": "udp"}]])
def test_a_check_without_a_port_needs_a_tcp_port_of_the_service(
    kind: str, ports: list[dict[str, Any]]
) -> None:
    with pytest.raises(InvalidInput) as refused:
        check({kind: {}}, ports=ports)

    assert str(refused.value) == (
        f"web.health.{kind}.port: is required, because the service has no TCP port to use as the "
        "default"
    )


def test_the_drain_delay_has_a_limit() -> None:
    with pytest.raises(InvalidInput) as refused:
        check(HTTP, drain_delay="2h")

    assert str(refused.value) == "web.drain_delay: 2h is not between 0s and 1h"


def test_expected_statuses_are_numbers_and_ranges() -> None:
    spec, _ = parse_service(
        {"name": "web", "image": "x", "health": {"http": {"status": "200-204,404"}}}
    )
    assert spec.health is not None
    assert spec.health.http is not None

    accepted = [s for s in (199, 200, 204, 205, 404, 500) if spec.health.http.accepts(s)]

    assert accepted == [200, 204, 404]
    assert spec.health.interval == timedelta(seconds=5)
