"""Tests the manifest forms of `proxy`, `identity` and a port's application protocol."""

from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.model import manifest
from warren.model.errors import InvalidInput
from warren.model.identities import IdentitySettings
from warren.model.proxies import AppProtocol, ProxySettings
from warren.model.services import Port, ServiceSpec


def _parse(**keys: Any) -> ServiceSpec:
    return manifest.parse_service({"name": "api", "image": "api:1", **keys})[0]


@pytest.mark.parametrize("value", [True, "true", "yes", "True", " On ", 1, {}])
def test_a_true_value_turns_on_the_default_settings(value: object) -> None:
    spec = _parse(proxy=value, identity=value)

    assert (spec.proxy, spec.identity) == (ProxySettings(), IdentitySettings())


@pytest.mark.parametrize("value", [False, "false", "no", "OFF", 0, None])
def test_a_false_value_is_given_and_turns_the_feature_off(value: object) -> None:
    spec, fields = manifest.parse_service({"name": "api", "proxy": value}, partial=True)

    assert (spec.proxy, fields) == (None, ("proxy", "name"))


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        ("TCP", AppProtocol.TCP),
        ("http", AppProtocol.HTTP),
        ("HTTP/1.1", AppProtocol.HTTP),
        ("http2", AppProtocol.HTTP2),
        ("h2", AppProtocol.HTTP2),
        ("H2C", AppProtocol.HTTP2),
        ("gRPC", AppProtocol.GRPC),
    ],
)
@pytest.mark.parametrize("key", ["protocol", "app_protocol"])
def test_an_application_protocol_means_tcp(key: str, word: str, expected: AppProtocol) -> None:
    spec = _parse(ports=[{"target": 80, key: word}])

    assert spec.ports == (Port(target=80, app_protocol=expected),)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"proxy": "maybe"}, "api.proxy: 'maybe' is not true, false or a mapping of settings"),
        ({"identity": ["a"]}, "api.identity: a list is not true, false or a mapping of settings"),
        ({"proxy": {"thread": 2}}, "api.proxy.thread: unknown key (did you mean threads?)"),
        (
            {"ports": [{"target": 443, "protocol": "https"}]},
            "api.ports[0].protocol: 'https' is not one of tcp, udp, http, http2, grpc; use tcp for "
            "a port with its own TLS",
        ),
        (
            {"ports": [{"target": 80, "protocol": "http", "app_protocol": "grpc"}]},
            "api.ports[0].app_protocol: contradicts protocol http: remove it",
        ),
    ],
)
def test_an_invalid_form_is_refused_with_its_path(keys: dict[str, Any], message: str) -> None:
    with pytest.raises(InvalidInput) as raised:
        _parse(**keys)

    assert str(raised.value) == message


def test_the_short_forms_are_written_back() -> None:
    keys = {"proxy": True, "identity": True, "ports": [{"target": 80, "protocol": "grpc"}]}

    assert manifest.service_to_dict(_parse(**keys)) == {"name": "api", "image": "api:1", **keys}


@pytest.mark.parametrize("omit_defaults", [True, False])
def test_default_settings_survive_the_wire_and_an_export(*, omit_defaults: bool) -> None:
    spec = _parse(proxy=True, identity=True, ports=[{"target": 80, "protocol": "http"}])

    wire = warren_pb2.ServiceSpec.FromString(convert.to_message(spec).SerializeToString())
    received = convert.from_message(wire, ServiceSpec)
    exported = manifest.service_to_dict(received, omit_defaults=omit_defaults)

    assert manifest.parse_service(exported)[0] == spec
