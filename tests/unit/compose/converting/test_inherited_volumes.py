"""Tests the conversion of `volumes_from`."""

import pytest

from tests.unit.compose.converting.shop import convert_services

APP = {
    "image": "app:1",
    "container_name": "php",
    "volumes": [
        {"type": "volume", "target": "/www"},
        {"type": "volume", "source": "data", "target": "/data"},
    ],
}


@pytest.mark.parametrize("entry", ["app:ro", "container:php:ro"])
def test_a_service_mounts_the_same_volumes_except_over_its_own(entry: str) -> None:
    own = {"type": "tmpfs", "target": "/data"}
    web = {"image": "web:1", "volumes_from": [entry], "volumes": [own]}

    converted = convert_services({"app": APP, "web": web}, volumes={"data": {}})

    first, second = converted.sections["services"]
    assert second["mounts"] == [own, first["mounts"][0] | {"read_only": True}]
    assert [each["name"] for each in converted.sections["volumes"]] == ["shop-app-www", "shop-data"]


@pytest.mark.parametrize(
    ("entry", "reason"),
    [("db", "list their paths under its volumes"), ("container:x", "list its volumes instead")],
)
def test_volumes_that_the_file_does_not_list_are_rejected(entry: str, reason: str) -> None:
    web = {"image": "web:1", "volumes_from": [entry]}

    (refusal,) = convert_services({"db": {"image": "db:1"}, "web": web}).refusals

    assert refusal.text.endswith(reason)
