"""Tests the validation and the node requirements of `host_pid` and `host_ipc`."""

from typing import Any

import pytest
from warren.core.placement import permissions
from warren.core.specs import security_specs
from warren.model import features, manifest
from warren.model.errors import InvalidInput
from warren.model.security import Allowances
from warren.model.services import ServiceSpec
from warren.testing.builders import a_state


def spec_with(keys: dict[str, Any]) -> ServiceSpec:
    return manifest.parse_service({"name": "web", "image": "web:1", **keys})[0]


@pytest.mark.parametrize("key", ["host_pid", "host_ipc"])
def test_a_host_namespace_needs_a_new_agent_that_allows_privileged_tasks(key: str) -> None:
    spec = spec_with({key: True})

    (permission,) = permissions.required_permissions(spec)

    assert not permission.granted(Allowances(host_network=True, capabilities=("ALL",)))
    assert permission.granted(Allowances(privileged=True))
    assert features.required_features(spec) == (features.Feature.HOST_NAMESPACES,)


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        ({"host_pid": True, "security": {"hardened": True}}, "web.host_pid"),
        ({"host_ipc": True, "shm_size": "1GiB"}, "web.shm_size"),
        (
            {"host_ipc": True, "security": {"sysctls": {"kernel.shm_rmid_forced": "1"}}},
            "web.security.sysctls",
        ),
    ],
)
def test_a_setting_that_contradicts_the_namespace_is_rejected(
    keys: dict[str, Any], path: str
) -> None:
    with pytest.raises(InvalidInput) as error:
        security_specs.check(spec_with(keys), a_state())

    assert error.value.path == path
