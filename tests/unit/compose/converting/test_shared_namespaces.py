"""Tests the conversion of `pid`, `ipc`, `uts`, `cgroup` and `runtime`."""

from typing import Any

import pytest

from tests.unit.compose.converting.shop import convert_services, convert_web


@pytest.mark.parametrize(
    ("keys", "fields"),
    [
        ({"pid": "host"}, {"host_pid": True}),
        ({"ipc": "host", "shm_size": "1024"}, {"host_ipc": True}),
        ({"ipc": "shareable"}, {}),
        ({"runtime": "nvidia"}, {"resources": {"reservations": {"gpus": "all"}}}),
        (
            {"runtime": "nvidia", "gpus": [{"count": 2}]},
            {"resources": {"reservations": {"gpus": 2}}},
        ),
    ],
)
def test_a_key_becomes_a_field(keys: dict[str, Any], fields: dict[str, Any]) -> None:
    assert convert_web(**keys)[0] == fields


@pytest.mark.parametrize(
    ("keys", "is_accepted"),
    [
        ({"uts": "host", "network_mode": "host"}, True),
        ({"uts": "host"}, False),
        ({"cgroup": "host", "privileged": True}, True),
        ({"cgroup": "host"}, False),
        ({"ipc": "service:db", "network_mode": "service:db"}, True),
        ({"ipc": "service:db"}, False),
        ({"pid": "service:db"}, False),
        ({"runtime": "runsc"}, False),
    ],
)
def test_a_key_is_accepted_only_where_it_has_its_effect(
    keys: dict[str, Any], is_accepted: bool
) -> None:
    web = {"image": "web:1", "restart": "always", **keys}

    converted = convert_services({"db": {"image": "db:1"}, "web": web})

    expected = [] if is_accepted else [f"services.web.{next(iter(keys))}"]
    assert [each.path for each in converted.refusals] == expected
