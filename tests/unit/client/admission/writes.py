"""Applies manifests through a client, and reads the outcome of admission."""

import pytest
from warren.client import declaration_files
from warren.model import declarations
from warren.model.errors import FailedPrecondition, PermissionDenied

from tests.harness import documented

HOOK = {"name": "hook", "kinds": "service", "webhook": {"url": "https://policy.example"}}
GOOD = {
    "image": "registry.example/web:1",
    "user": "1000",
    "resources": {"limits": {"memory": "64MiB", "cpus": 0.5}},
}
"""A service that passes the ready-made policies."""
WEB = {"name": "web", **GOOD}
PRIVILEGED = {"security": {"privileged": True}}
FAST = {"monitor": "0s"}


def apply(client, *, dry_run=False, **sections):
    return client.apply_declaration(declarations.parse(sections, None), dry_run=dry_run)


def put(client, name, **keys):
    return apply(client, services=[{"name": name, **keys}])


def require(client, expression, kinds="service", **more):
    """Stores the policy `rule`, and returns the result."""
    policy = {"name": "rule", "kinds": kinds, "require": expression, "message": "no", **more}
    return apply(client, admission_policies=[policy]).admission_policies[0]


def store_ready_policies(client):
    library = documented.DOCS.parent / "extensions/admission-policies"
    sections = declaration_files.sections_of([str(library)], allow_empty=False)
    client.apply_declaration(declarations.parse(sections, declaration_files.read))


def denial(action, *arguments, **keys):
    with pytest.raises((FailedPrecondition, PermissionDenied)) as raised:
        action(*arguments, **keys)
    assert "admission policy" in str(raised.value)
    return str(raised.value)
