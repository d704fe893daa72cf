"""Stores one object of every extension kind in a cluster, and checks that all of them still work.

The tests of storage engines, restores and upgrades share this, so that none of them misses a kind.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from warren.client import issuing
from warren.client.client import Client
from warren.client.connection import Connection, Credentials
from warren.client.contexts import Context
from warren.model import declarations, json_objects, manifest
from warren.model.accesses import AccessRole
from warren.model.custom_resources import CustomResourceStatus
from warren.model.declarations import Declaration, Ownership
from warren.model.errors import InvalidInput, PermissionDenied, WarrenError
from warren.model.rankings import RankingSpec

VALID = timedelta(hours=1)
SCHEMA = {"type": "object", "properties": {"engine": {"enum": ["postgres", "mysql"]}}}
POLICY = {
    "name": "few-replicas",
    "kinds": ["service"],
    "when": "service.stack == 'checked'",
    "require": "service.replicas < 5",
    "message": "at most 4 replicas",
}
DEFINITION = {"name": "database", "schema": SCHEMA, "controlled": True}
ORDERS = {"kind": "database", "name": "orders", "spec": {"engine": "postgres"}}
SECTIONS: Mapping[str, list[dict[str, Any]]] = {
    "admission_policies": [POLICY],
    "custom_resource_definitions": [DEFINITION],
    "custom_resources": [ORDERS, {**ORDERS, "name": "retired"}],
}
RANKING = RankingSpec(name="cheap-power", exclude={"m1": "on battery"}, valid=VALID)
RANKED = {"name": "ranked", "image": "example/web:1", "placement": {"ranking": RANKING.name}}


@dataclass(frozen=True, slots=True, kw_only=True)
class Stored:
    """The objects as they were read back, and the credentials that were issued with them."""

    objects: Mapping[str, object]
    deployer: Context
    controller: Context


def store(client: Client) -> Stored:
    """Creates the objects, including a status and a deletion that waits for its controller."""
    client.apply_declaration(_declaration(SECTIONS), Ownership(owner="extensions"))
    client.apply_ranking(RANKING)
    client.delete_custom_resource("database", "retired")
    issue = partial(issuing.issue, client, role=AccessRole.DEPLOYER, valid=VALID)
    deployer, controller = issue("ci"), issue("databases", controls=["database"])
    with _client_of(controller) as controlling:
        controlling.set_custom_resource_status("database", "orders", _status(client))
    return Stored(objects=_objects(client), deployer=deployer, controller=controller)


def check(client: Client, stored: Stored) -> None:
    """Checks that the objects are unchanged and enforced. It changes nothing."""
    assert _objects(client) == stored.objects
    assert client.get_custom_resource("database", "orders").is_ready
    again = _declaration({**SECTIONS, "custom_resources": [ORDERS]})
    assert not client.apply_declaration(again, Ownership(owner="extensions")).changed
    many = {"name": "many", "image": "example/web:1", "stack": "checked", "replicas": 5}
    invalid = {**ORDERS, "spec": {"engine": "oracle"}}
    status = replace(_status(client), ready=False)
    with _client_of(stored.deployer) as deployer:
        with pytest.raises(WarrenError, match="at most 4 replicas"):
            deployer.apply_service(*manifest.parse_service(many))
        with pytest.raises(InvalidInput, match="engine"):
            deployer.apply_custom_resource(*manifest.parse_custom_resource(invalid))
        with pytest.raises(PermissionDenied):
            deployer.delete_admission_policy("few-replicas")
        with pytest.raises(PermissionDenied):
            deployer.set_custom_resource_status("database", "orders", status)
    with _client_of(stored.controller) as controller:
        planned = controller.set_custom_resource_status("database", "orders", status, dry_run=True)
        assert planned.changed
        assert controller.finish_custom_resource_deletion("database", "retired", dry_run=True)


def new_requests(client: Client) -> Mapping[str, Callable[[], object]]:
    """Returns a call for each way to store something that an older manager does not know."""
    token = partial(client.create_token, "early", valid=VALID)
    return {
        "policy": partial(client.apply_admission_policy, *manifest.parse_admission_policy(POLICY)),
        "definition": partial(
            client.apply_custom_resource_definition,
            *manifest.parse_custom_resource_definition(DEFINITION),
        ),
        "resource": partial(client.apply_custom_resource, *manifest.parse_custom_resource(ORDERS)),
        "ranking": partial(client.apply_ranking, RANKING),
        "ranked service": partial(client.apply_service, *manifest.parse_service(RANKED)),
        "deployer": partial(token, role=AccessRole.DEPLOYER),
        "controls": partial(token, role=AccessRole.OPERATOR, controls=["database"]),
        **{
            f"declaration with {name}": partial(
                client.apply_declaration,
                _declaration({name: items, "configs": [{"name": "early", "content": "x"}]}),
            )
            for name, items in {**SECTIONS, "services": [RANKED]}.items()
        },
    }


def _declaration(sections: declarations.Sections) -> Declaration:
    return declarations.parse(sections, lambda path: Path(path).read_bytes())


def _status(client: Client) -> CustomResourceStatus:
    return CustomResourceStatus(
        ready=True,
        message="running",
        observed_version=client.get_custom_resource("database", "orders").version,
        data=json_objects.encode({"port": 5432}),
    )


def _objects(client: Client) -> Mapping[str, object]:
    accesses = client.list_accesses()
    return {
        "policies": client.list_admission_policies(),
        "definitions": client.list_custom_resource_definitions(),
        "resources": client.list_custom_resources(),
        "rankings": [(each.spec, each.version, each.expires_at) for each in client.list_rankings()],
        "accesses": [each for each in accesses if each.role is AccessRole.DEPLOYER],
    }


def _client_of(context: Context) -> Client:
    credentials = Credentials(
        ca_cert=context.ca_cert, client_cert=context.client_cert, client_key=context.client_key
    )
    return Client(Connection(endpoints=context.endpoints, credentials=credentials, source="test"))
