"""Tests that every cluster setting, including nested ones, is either changed or rejected on a
cluster with services.

A new field of `ClusterSpec` fails these tests until it is listed in `CHANGED` or `REFUSED`.
"""

import re
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.cluster import ClusterApi
from warren.manager.authorization import ROOT
from warren.model import manifest
from warren.model.certificates import AcmeSettings
from warren.model.clusters import ClusterSpec
from warren.model.errors import InvalidInput
from warren.model.services import Port
from warren.testing.builders import a_service

from tests.unit.manager.manager_kit import AUTHORITY, M1, Kit, a_cluster_state, a_kit

CHANGED: dict[str, Any] = {
    "heartbeat_interval": "2s",
    "node_down_after": "20s",
    "gateway_port": 7442,
    "extra_task_networks": ["10.96.0.0/14"],
    "dns_domain": "shop.internal",
    "dns_forwarders": ["192.0.2.53"],
    "drain_timeout": "9s",
    "identity_lifetime": "2m",
    "link_network": "10.104.0.0/16",
    "border_port": 51900,
    "mesh_mtu": 1300,
    "task_history": 7,
    "default_access": "closed",
    "protect_nodes": True,
    "survive_loss_of": "node",
    "acme.email": "ops@shop.example",
    "acme.directory": "https://ca.example/dir",
    "acme.ca": AUTHORITY.certificate,
    "acme.binding_secret": "binding",
    "acme.dns_hook": "/usr/local/bin/dns",
    "acme.dns_zones": ["corp.example"],
    "acme.wildcards": ["*.apps.corp.example"],
    "acme.profile": "shortlived",
    "notifications.delay": "2m",
    "trusted_proxies": ["192.0.2.0/24"],
    "ingress.proxy_protocol_from": ["2001:db8::/32"],
    "ingress.health_path": "/edge-health",
    "ingress.max_header_size": "64KiB",
    "ingress.allow_underscores": True,
    "ingress.access_log": True,
    "ingress.error_pages": {"404": "<h1>Not here</h1>"},
}
"""A new value for each setting that can change."""
REFUSED: dict[str, tuple[Any, Any]] = {
    "name": ("warren", "other"),
    "mesh_network": ("10.86.0.0/16", "10.99.0.0/16"),
    "task_network": ("10.88.0.0/14", "10.100.0.0/14"),
    "task_subnet_prefix": (24, 25),
    "vip_network": ("10.92.0.0/16", "10.98.0.0/16"),
    "api_port": (7443, 8443),
    "join_port": (7444, 8444),
    "raft_port": (7445, 8445),
    "mesh_port": (51820, 51821),
}
"""The current value and another one for each setting that is fixed at creation."""
NEED_SECRETS = ("notifications.channels", "notifications.heartbeat_secret", "state_backup")
"""The settings that the tests of notifications and backups change."""
OF_ACCESS = ("identity_providers", "stacks")
"""The settings that the tests of sign-ins and of stacks change."""
STATE = a_cluster_state(nodes=[M1], services=[a_service(ports=(Port(target=80, published=8080),))])
NEED_HOOK = ("acme.dns_zones", "acme.wildcards")
WITH_HOOK = a_cluster_state(nodes=[M1], acme=AcmeSettings(dns_hook="/bin/hook"))


def test_every_setting_is_listed() -> None:
    assert sorted(_paths(ClusterSpec())) == sorted([*CHANGED, *REFUSED, *NEED_SECRETS, *OF_ACCESS])


@pytest.mark.parametrize("path", CHANGED)
async def test_a_setting_changes_once_and_not_in_a_dry_run(path: str) -> None:
    async with a_kit(WITH_HOOK if path in NEED_HOOK else STATE) as kit:
        dry = await _apply(kit, path, CHANGED[path], dry_run=True)
        after_dry_run = list(kit.log.entries)
        first = await _apply(kit, path, CHANGED[path])
        second = await _apply(kit, path, CHANGED[path])

        assert after_dry_run == []
        assert (dry.changed, first.changed, second.changed) == (True, True, False)
        assert [change.path.removesuffix(".404") for change in first.changes] == [path]
        assert kit.state.cluster is not None
        stored: Any = manifest.to_dict(kit.state.cluster.spec)
        for key in path.split("."):
            stored = stored[key]
        assert stored == CHANGED[path]


@pytest.mark.parametrize("dry_run", [False, True])
@pytest.mark.parametrize("path", REFUSED)
async def test_a_fixed_setting_is_rejected_with_its_value(path: str, *, dry_run: bool) -> None:
    current, other = REFUSED[path]
    async with a_kit(STATE) as kit:
        same = await _apply(kit, path, current, dry_run=dry_run)
        with pytest.raises(InvalidInput) as refused:
            await _apply(kit, path, other, dry_run=dry_run)

        assert (same.changed, kit.log.entries) == (False, [])
        assert str(refused.value).startswith(
            f"cluster.{path}: cannot be changed from {current} to {other}: "
            "it is fixed when the cluster is created"
        )


@pytest.mark.parametrize(
    ("acme", "error"),
    [
        ({"dns_zones": ["corp.example"]}, "dns_hook: is required for dns_zones and wildcards"),
        ({"wildcards": ["*.corp.example"]}, "dns_hook: is required for dns_zones and wildcards"),
        ({"dns_zones": ["*.corp.example"]}, "is not a domain, such as corp.example"),
        ({"dns_zones": ["a.example, b.example"]}, "is not a domain, such as corp.example"),
        ({"wildcards": ["corp.example"]}, "is not a wildcard, such as *.apps.corp.example"),
        ({"wildcards": ["*.*.example"]}, "is not a wildcard, such as *.apps.corp.example"),
        ({"wildcards": ["*"]}, "is not a wildcard, such as *.apps.corp.example"),
    ],
)
async def test_unusable_dns_settings_are_rejected(acme: dict[str, Any], error: str) -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(InvalidInput, match=re.escape(error)):
            await _apply(kit, "acme", acme)

        assert kit.log.entries == []


def nested(path: str, value: Any) -> dict[str, Any]:
    """Returns a settings mapping that contains only `path`."""
    key, _, rest = path.partition(".")
    return {key: nested(rest, value) if rest else value}


def _paths(spec: Any) -> Iterator[str]:
    for field in fields(spec):
        value = getattr(spec, field.name)
        if is_dataclass(value):
            yield from (f"{field.name}.{path}" for path in _paths(value))
        else:
            yield field.name


async def _apply(
    kit: Kit, path: str, value: Any, *, dry_run: bool = False
) -> warren_pb2.ApplyClusterResponse:
    settings = nested(path, value)
    if path in NEED_HOOK:
        settings["acme"]["dns_hook"] = "/bin/hook"
    spec, given = manifest.parse_cluster(settings)
    request = warren_pb2.ApplyClusterRequest(
        spec=convert.to_message(spec), fields=given, dry_run=dry_run
    )
    return await ClusterApi(kit.context).apply_cluster(request, ROOT)
