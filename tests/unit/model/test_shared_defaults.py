"""Tests that the fast writer of long lists agrees with the plain one."""

from hypothesis import given, settings
from warren.model import manifest
from warren.model.services import ServiceSpec

from tests.unit.strategies import specs

FULL = {
    "name": "web",
    "image": "web:1",
    "env": {"MODE": "production"},
    "ports": [{"target": 80, "protocol": "http"}, {"target": 53, "protocol": "udp"}],
    "resources": {"limits": {"memory": "1GiB"}},
    "registry_auth": {"username": "anna", "password": "hunter2"},
    "routes": [{"host": "shop.example"}],
    "update": {"monitor": "0s"},
    "proxy": True,
}


@settings(max_examples=20)
@given(specs())
def test_sharing_defaults_changes_neither_values_nor_their_order(spec: ServiceSpec) -> None:
    assert repr(manifest.to_shared_dict(spec)) == repr(manifest.to_dict(spec))


def test_nested_objects_and_secrets_are_written_as_usual() -> None:
    spec, _ = manifest.parse_service(FULL)

    written = repr(manifest.to_shared_dict(spec))

    assert written == repr(manifest.to_dict(spec))
    assert "hunter2" not in written


def test_the_top_level_of_a_result_can_be_modified() -> None:
    spec = ServiceSpec(name="web", image="web:1")

    manifest.to_shared_dict(spec).clear()

    assert manifest.to_shared_dict(spec) == manifest.to_dict(spec)
